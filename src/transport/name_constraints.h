// The names for which an authority may issue certificates.
#pragma once

#include <string>

#include "transport/openssl.h"

namespace martlet::transport {

/// Why the name constraints of `authority` forbid `certificate`. Empty: they do not.
///
/// Unlike NAME_CONSTRAINTS_check, Go ignores the subject, lets a domain cover its subdomains in
/// e-mail addresses and URIs too, and refuses a wildcard that covers an excluded name.
std::string NameConstraintError(const X509* authority, const X509* certificate);

}  // namespace martlet::transport
