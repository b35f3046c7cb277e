#include "base/system_ca.h"

#include <cstdlib>
#include <initializer_list>
#include <unistd.h>

namespace martlet {

const char* SystemCaFile() {
  const char* const named = std::getenv("SSL_CERT_FILE");  // NOLINT(concurrency-mt-unsafe)
  if (named != nullptr) return named;
  for (const char* const path : {
           "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Ubuntu, Arch
           "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // RHEL, Fedora, Amazon Linux
           "/etc/ssl/ca-bundle.pem",                             // SUSE
       }) {
    if (::access(path, F_OK) == 0) return path;
  }
  return nullptr;
}

}  // namespace martlet
