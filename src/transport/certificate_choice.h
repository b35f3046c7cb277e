// Which of several certificates to present.
#pragma once

#include <span>

#include "transport/certificate_files.h"

namespace martlet::transport {

/// The first pair that the peer can use, else the first of all. A client is judged by the name and
/// the algorithms in its hello, a server by the authorities and algorithms in its request.
/// REQUIRES: `pairs` is not empty.
const KeyPair& ChooseKeyPair(SSL* ssl, std::span<const KeyPair> pairs);

}  // namespace martlet::transport
