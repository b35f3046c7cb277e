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

void Accounts::Export(handover::Writer& out) const {
  const std::lock_guard lock(mutex_);
  const handover::Writer::Group all(out);
  for (AccountId id = 0; id < numbers_.size(); ++id) {
    const Account& account = (*this)[id];
    const handover::Writer::Group one(out);
    out.Text(account.name);
    out.Flag(only_mentioned_.contains(id));
    for (const auto* count : {&account.in_msgs, &account.in_bytes, &account.out_msgs,
                              &account.out_bytes, &account.slow_consumers}) {
      out.Number(count->load(std::memory_order_relaxed));
    }
  }
}

void Accounts::Import(handover::Reader& in) {
  handover::Reader all = in.Group();
  for (AccountId id = 0; all.more(); ++id) {
    handover::Reader one = all.Group();
    if (NumberOfDefined(one.Text()) != id) return one.Fail("the accounts are out of order");
    if (one.Flag()) only_mentioned_.insert(id);
    Account& account = (*this)[id];
    for (auto* count : {&account.in_msgs, &account.in_bytes, &account.out_msgs, &account.out_bytes,
                        &account.slow_consumers}) {
      count->store(one.Number(), std::memory_order_relaxed);
    }
  }
}

AccountId Accounts::Read(handover::Reader& in) const {
  const std::lock_guard lock(mutex_);
  return static_cast<AccountId>(in.Number(numbers_.size() - 1));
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
