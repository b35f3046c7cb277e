// An operator's request to delete accounts. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "resolver/trust.h"

namespace martlet::resolver {

/// A JWT that an operator key issues about itself. It is also the proof that other servers get.
struct Deletion {
  std::string error;  // empty: it is valid
  std::string signer;
  int64_t issued_at = 0;  // it covers the JWTs that were issued until then
  int64_t expires = 0;    // of the request; as a proof it does not expire
  std::vector<std::string> accounts;
};

/// Source: reference validateDeleteClaim.
Deletion DecodeDeletion(std::string_view token, Operators operators,
                        std::string_view system_account, int64_t now);

}  // namespace martlet::resolver
