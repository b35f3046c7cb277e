// Where this host keeps the certificates of the authorities that it trusts.
#pragma once

namespace martlet {

/// SSL_CERT_FILE, or else the first bundle that exists where some distribution has it, or null.
/// OpenSSL and libcurl know only the place of the system that built them, and the tarball takes
/// both to other systems.
const char* SystemCaFile();

}  // namespace martlet
