#include "delivery/carried_accounts.h"

#include <algorithm>
#include <utility>

#include "proto/pool_slot.h"

namespace martlet::delivery {

bool CarriedAccounts::Assign(std::string dedicated, int64_t slot, int64_t pool_size,
                             std::vector<std::string> without) {
  Rule rule = {std::move(dedicated), slot, pool_size, std::move(without)};
  if (std::exchange(assigned_, true) && rule == rule_) return false;
  rule_ = std::move(rule);
  known_.clear();
  return true;
}

bool CarriedAccounts::Rule::Has(const std::string& account) const {
  if (!dedicated.empty()) return dedicated == account;
  return pool_size < 1 || (std::ranges::find(without, account) == without.end() &&
                           proto::PoolSlot(account, pool_size) == slot);
}

bool CarriedAccounts::Look(AccountId account) const {
  if (!assigned_) return false;
  const bool has = rule_.Has(accounts_[account].name);
  if (account >= known_.size()) known_.resize(account + size_t{1}, Known::kNotYet);
  known_[account] = has ? Known::kYes : Known::kNo;
  return has;
}

std::optional<AccountId> CarriedAccounts::Find(std::string_view name) {
  if (!rule_.dedicated.empty()) name = rule_.dedicated;
  if (name == last_name_ && !name.empty()) [[likely]]
    return last_;
  const auto known = numbers_.find(name);
  return Remember(known == numbers_.end() ? accounts_.Find(name) : known->second);
}

std::optional<AccountId> CarriedAccounts::FindOrAdd(std::string_view name) {
  if (const auto known = Find(name)) return known;
  return Remember(accounts_.NumberOfMentioned(rule_.dedicated.empty() ? name : rule_.dedicated));
}

std::optional<AccountId> CarriedAccounts::Remember(std::optional<AccountId> account) {
  if (!account) return account;
  last_ = *account;
  last_name_ = accounts_[last_].name;
  numbers_.emplace(last_name_, last_);
  return account;
}

void CarriedAccounts::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Text(rule_.dedicated);
  out.Signed(rule_.slot);
  out.Signed(rule_.pool_size);
  out.Texts(rule_.without);
}

void CarriedAccounts::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  rule_.dedicated = fields.Text();
  rule_.slot = fields.Signed();
  rule_.pool_size = fields.Signed();
  rule_.without = fields.Texts();
  assigned_ = true;
  known_.clear();
}

}  // namespace martlet::delivery
