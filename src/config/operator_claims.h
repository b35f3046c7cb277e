// What an operator's JWT says. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <absl/status/statusor.h>

#include <martlet/options.h>

namespace martlet::config {

struct OperatorClaims {
  TrustedOperator trusted;
  bool is_self_signed = false;
  int64_t not_before = 0;
  std::string system_account;
  std::string account_server_url;
  std::string server_version_min;  // assert_server_version
};

/// Checks the signature and the type. The error does not repeat the token.
absl::StatusOr<OperatorClaims> DecodeOperator(std::string_view token);

}  // namespace martlet::config
