// Compresses the answers to the system account. Pure.
#pragma once

#include <string>
#include <string_view>

namespace martlet::control {

/// Compresses `body` as the header Accept-Encoding of the request asks, and returns the header
/// block of the answer; empty: it needs none. Source: reference getAcceptEncoding.
std::string EncodeAnswer(std::string_view accepted, std::string& body);

}  // namespace martlet::control
