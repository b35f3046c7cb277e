#include "jetstream/supercluster/shared_usage.h"

#include <algorithm>
#include <utility>

#include "jetstream/account.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/shared/wire.h"

namespace martlet::jetstream {
namespace {

int64_t AsCount(uint64_t sum) {
  return static_cast<int64_t>(std::min<uint64_t>(sum, INT64_MAX / 8));
}

}  // namespace

SharedUsage::SharedUsage(Context& context, const DirectoryStore& store)
    : engine_(context.engine),
      store_(store),
      inlet_(context, context.settings.system_account.value(), kUsageSubject,
             Handler::Bind<&SharedUsage::OnMessage>(this)) {}

void SharedUsage::Review(const std::string& account) {
  std::array<StreamDirectory::OfTier, kTiers> tiers = {};
  note::AccountUsage used;
  bool has_move = false;
  std::map<std::string, note::AccountUsage>& heard = heard_[account];
  for (const auto& [name, cluster] : store_.directory().clusters()) {
    const auto found = cluster.accounts.find(account);
    if (found == cluster.accounts.end()) heard.erase(name);
    if (found == cluster.accounts.end()) continue;
    has_move |= found->second.moves != 0;
    if (name == engine_.settings.gateway_name) continue;
    if (heard.contains(name)) used.Add(heard.at(name));
    for (size_t i = 0; i < kTiers; ++i) {
      tiers[i].streams += found->second.tiers[i].streams;
      tiers[i].reserved_memory += found->second.tiers[i].reserved_memory;
      tiers[i].reserved_store += found->second.tiers[i].reserved_store;
    }
  }
  if (heard.empty()) heard_.erase(account);
  // Both copies of a moving stream would count, and could stop the publishers of a half-full
  // account.
  if (has_move) used = {};
  used.tiers.resize(kTiers);
  const Account* const known = engine_.find_account(account);
  const bool is_tiered = known != nullptr && known->tiers() != nullptr;
  ElsewhereTotals& totals = engine_.directory.CatalogOf(account).elsewhere();
  StreamDirectory::OfTier all;
  const auto set = [](TierTotals& to, const StreamDirectory::OfTier& listed, const auto& usage) {
    to.streams = AsCount(listed.streams);
    to.reserved_memory = AsCount(listed.reserved_memory);
    to.reserved_store = AsCount(listed.reserved_store);
    to.memory = usage.memory;
    to.store = usage.store;
    to.consumers = usage.consumers;
  };
  for (size_t i = 0; i < kTiers; ++i) {
    set(totals.tiers[i], tiers[i], used.tiers[i]);
    const uint64_t copies = is_tiered ? 1 : i + 1;
    all.streams += tiers[i].streams;
    all.reserved_memory += copies * tiers[i].reserved_memory;
    all.reserved_store += copies * tiers[i].reserved_store;
  }
  set(totals.all, all, used);
}

std::map<std::string, note::AccountUsage> SharedUsage::OwnUsage() const {
  std::map<std::string, note::AccountUsage> all;
  for (const auto& [name, entries] :
       store_.directory().Of(engine_.settings.gateway_name).accounts) {
    if (const Account* const account = engine_.find_account(name))
      all[name] = note::AccountUsage::Of(name, account->catalog(), account->tiers() != nullptr);
  }
  if (engine_.cluster == nullptr) return all;
  for (const auto& [id, status] : engine_.cluster->servers().statuses()) {
    for (const note::AccountUsage& usage : status.usage) {
      if (const auto own = all.find(usage.account); own != all.end()) own->second.Add(usage);
    }
  }
  return all;
}

void SharedUsage::Tick() {
  const uint64_t now = engine_.timers.now();
  if (!store_.term() || !store_.is_settled()) tells_all_at_ = 0;
  if (!store_.term() || !store_.is_settled() || now < tells_at_) return;
  tells_at_ = now + kChangesMs;
  if (now >= tells_all_at_) {
    tells_all_at_ = now + kAllMs;
    told_.clear();
  }
  UsageMessage message = {engine_.settings.gateway_name};
  std::map<std::string, std::string> before = std::exchange(told_, {});
  for (auto& [name, usage] : OwnUsage()) {
    usage.requests = usage.errors = 0;
    if ((told_[name] = ToWire(usage)) != before[name]) message.accounts.push_back(std::move(usage));
  }
  if (message.accounts.empty()) return;
  const std::string body = ToWire(message);
  for (const ClusterLink& link : engine_.interest.ClusterLinks()) {
    if (!link.shares_streams) continue;
    engine_.host.SendToCluster(link.name, {.account = engine_.settings.system_account.value(),
                                           .subject = kUsageSubject,
                                           .body = body});
  }
}

void SharedUsage::OnMessage(const Incoming& message) {
  std::optional<UsageMessage> read = ReadUsageMessage(message.body);
  if (!read) return;
  for (const note::AccountUsage& usage : read->accounts) {
    if (!store_.directory().Of(read->sender).accounts.contains(usage.account)) continue;
    heard_[usage.account][read->sender] = usage;
    Review(usage.account);
  }
}

}  // namespace martlet::jetstream
