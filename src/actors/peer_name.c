/* SPDX-License-Identifier: Apache-2.0 */
/* See peer_name.h. */
#include "config.h"

#include "actors/peer_name.h"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

bool
certificate_names_host(X509 *certificate, const char *host)
{
	return X509_check_host(certificate, host, 0, 0, NULL) == 1 ||
	       X509_check_ip_asc(certificate, host, 0) == 1;
}

int
peer_name_verify(int chain_is_valid, X509_STORE_CTX *check)
{
	const SSL *ssl = X509_STORE_CTX_get_ex_data(
	    check, SSL_get_ex_data_X509_STORE_CTX_idx());
	const char *host = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);

	if (!chain_is_valid || X509_STORE_CTX_get_error_depth(check) > 0)
		return chain_is_valid;
	if (host != NULL && certificate_names_host(
				X509_STORE_CTX_get_current_cert(check), host))
		return 1;
	X509_STORE_CTX_set_error(check, X509_V_ERR_HOSTNAME_MISMATCH);
	return 0;
}
