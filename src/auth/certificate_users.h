// Users that are known by their certificate (`verify_and_map`).
#pragma once

#include <functional>
#include <optional>
#include <string>

#include <absl/container/flat_hash_map.h>
#include <absl/functional/function_ref.h>

#include "base/hash.h"
#include "proto/tls_facts.h"

namespace martlet::auth {

/// Finds the user whose name a certificate contains.
///
/// Thread: any, once all are added.
/// Source: docs/internals/spec/tls-and-websocket.md section 1.5; reference
/// checkClientTLSCertSubject.
class CertificateUsers {
 public:
  /// A line for the log, at debug level.
  using Say = absl::FunctionRef<void(std::string line)>;

  void Add(const std::string& user);
  /// Returns the user's name. Nothing: there is none.
  std::optional<std::string> Find(const proto::TlsFacts::Certificate& certificate, Say say) const;

 private:
  using Names = absl::flat_hash_map<std::string, std::string, base::TextHash, std::equal_to<>>;

  Names users_;      // by their own names
  Names in_order_;   // by DistinguishedName::Key()
  Names any_order_;  // by DistinguishedName::KeyOfAnyOrder()
};

}  // namespace martlet::auth
