#include "transport/system_trust.h"

#include <unistd.h>

#include <openssl/err.h>
#include <openssl/x509.h>

#include "base/system_ca.h"

namespace martlet {

void TrustSystemAuthorities(X509_STORE* store) {
  ::X509_STORE_set_default_paths(store);
  if (::access(::X509_get_default_cert_dir(), F_OK) == 0) return;
  const char* const file = SystemCaFile();
  if (file != nullptr && ::X509_STORE_load_file(store, file) != 1) ::ERR_clear_error();
}

}  // namespace martlet
