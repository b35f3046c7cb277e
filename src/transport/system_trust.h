// The certificate authorities that count where a configuration names none.
#pragma once

#include <openssl/types.h>

namespace martlet {

/// Adds those of this host to `store`. If they cannot be read, it trusts nobody.
void TrustSystemAuthorities(X509_STORE* store);

}  // namespace martlet
