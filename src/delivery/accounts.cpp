#include "delivery/accounts.h"

#include "base/check.h"

namespace martlet::delivery {

AccountId Accounts::NumberOf(std::string_view name) {
  const std::lock_guard lock(mutex_);
  const auto known = numbers_.find(name);
  return known != numbers_.end() ? known->second : Add(name);
}

std::optional<AccountId> Accounts::NumberOfMentioned(std::string_view name) {
  const std::lock_guard lock(mutex_);
  const auto known = numbers_.find(name);
  if (known != numbers_.end()) return known->second;
  if (only_mentioned_.size() >= kMentionedMax || numbers_.size() >= kDefinedMax)
    return std::nullopt;
  return *only_mentioned_.insert(Add(name)).first;
}

std::optional<AccountId> Accounts::NumberOfDefined(std::string_view name) {
  const std::lock_guard lock(mutex_);
  const auto known = numbers_.find(name);
  if (known != numbers_.end()) {
    only_mentioned_.erase(known->second);
    return known->second;
  }
  if (numbers_.size() >= kDefinedMax) return std::nullopt;
  return Add(name);
}

std::optional<AccountId> Accounts::Find(std::string_view name) const {
  const std::lock_guard lock(mutex_);
  const auto known = numbers_.find(name);
  if (known == numbers_.end()) return std::nullopt;
  return known->second;
}

AccountId Accounts::Add(std::string_view name) {
  const size_t number = numbers_.size();
  CHECK(number < kBlock * kBlocks);
  std::unique_ptr<Block>& block = blocks_[number / kBlock];
  if (block == nullptr) block = std::make_unique<Block>();
  std::unique_ptr<Account>& account = (*block)[number % kBlock];
  account = std::make_unique<Account>(name);
  const auto id = static_cast<AccountId>(number);
  numbers_.emplace(account->name, id);
  return id;
}

}  // namespace martlet::delivery
