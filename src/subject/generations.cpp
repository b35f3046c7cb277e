#include "subject/generations.h"

#include <algorithm>
#include <bit>

#include "subject/subject.h"

namespace martlet::subject {
namespace {

bool IsWildcardToken(std::string_view token) { return token == "*" || token == ">"; }

uint32_t PrefixHash(AccountId account, std::string_view prefix) {
  return static_cast<uint32_t>(TableHash(prefix, ~uint64_t{account}));
}

// Beyond that, reading a counter would miss the cache more often than a match is saved.
constexpr unsigned kScaleMax = 16;

}  // namespace

Generations::Generations(unsigned shards)
    : mask_(4096 * std::min(std::bit_ceil(shards), kScaleMax) - 1),
      counters_(kTwoTokensAt + 2 * (size_t{mask_} + 1)) {}

uint32_t Generations::OneTokenAt(AccountId account, std::string_view token) {
  return kRoots + PrefixHash(account, token) % kOneToken;
}

uint32_t Generations::TwoTokensAt(AccountId account, std::string_view tokens) const {
  return kTwoTokensAt + (PrefixHash(account, tokens) & mask_);
}

Generations::Stamp Generations::Read(AccountId account, std::string_view subject, uint64_t hash,
                                     size_t first_end, size_t second_end) const {
  Stamp stamp = {.counters = counters_.data(),
                 .at = {LiteralAt(static_cast<uint32_t>(hash >> 32U)),
                        OneTokenAt(account, subject.substr(0, first_end)),
                        TwoTokensAt(account, subject.substr(0, second_end)), RootAt(account)}};
  for (size_t i = 0; i < stamp.at.size(); ++i) stamp.sum += stamp.Load(i);
  return stamp;
}

void Generations::BumpWildcard(AccountId account, std::string_view filter) {
  const size_t first = filter.find('.');
  const std::string_view one = filter.substr(0, first);
  if (IsWildcardToken(one)) return BumpRoot(account);
  const size_t second = filter.find('.', first + 1);
  const std::string_view two = filter.substr(0, second);
  if (IsWildcardToken(two.substr(one.size() + 1))) return Bump(OneTokenAt(account, one));
  Bump(TwoTokensAt(account, two));
}

}  // namespace martlet::subject
