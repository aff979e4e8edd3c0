# SPDX-License-Identifier: Apache-2.0
# An unprivileged image of the daemon and the client; see doc/container.md.

FROM debian:12-slim AS build
COPY . /src
WORKDIR /src
RUN contrib/install-packages contrib/debian-packages \
    && autoreconf -fi && mkdir /build && cd /build \
    && /src/configure --prefix=/usr --sysconfdir=/etc \
    && make -j"$(nproc)" && make install DESTDIR=/stage

FROM debian:12-slim
# Percona's operator runs bash, curl, jq, sed and mktemp in the pod.
RUN apt-get update \
    && apt-get install -y --no-install-recommends ca-certificates curl jq \
        libck0 libcurl4 libh2o-evloop0.13 libjansson4 libmariadb3 libmsgpackc2 \
        libpcre2-8-0 libsqlite3-0 libssl3 libzookeeper-mt2 \
    && rm -rf /var/lib/apt/lists/*
COPY --from=build /stage/usr/bin/orchestrator /usr/bin/orchestrator
COPY --from=build /stage/usr/bin/orchestrator-client /usr/bin/orchestrator-client
COPY contrib/container/add_mysql_nodes.sh /usr/bin/add_mysql_nodes.sh
COPY contrib/container/entrypoint /usr/bin/orchestrator-entrypoint
# Operators choose their own user and group, so any user can write to these directories.
RUN useradd --uid 1001 --gid 0 --home-dir /var/lib/orchestrator --shell /usr/sbin/nologin orchestrator \
    && install -d -o 1001 -g 0 -m 777 /var/lib/orchestrator /etc/orchestrator /etc/orchestrator/config \
    && printf '[client]\nuser=\npassword=\n' > /etc/orchestrator/orc-topology.cnf \
    && mkdir /usr/local/orchestrator \
    && ln -s /usr/bin/orchestrator /usr/local/orchestrator/orchestrator
USER 1001
WORKDIR /var/lib/orchestrator
EXPOSE 3000 10008
ENTRYPOINT ["/usr/bin/orchestrator-entrypoint"]
CMD ["/usr/local/orchestrator/orchestrator", "-config", "/etc/orchestrator/orchestrator.conf.json", "http"]
