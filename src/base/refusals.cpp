#include "base/refusals.h"

#include <algorithm>

#include "base/go_text.h"

namespace martlet::base {
namespace {

using RefusalWeight = RefusalTexts::Weight;

// clang-format off
constexpr std::array<RefusalTexts, kRefusalCount> kRefusalTexts = {{
  {Refusal::kMaxFile, "max_file", RefusalWeight::kLimit,
   "messages", "its file streams have reached jetstream.max_file",
   "If the disk has room, raise max_file and reload; if it was not set, restart. Purging a "
   "stream or lowering its limits also makes room, but deletes messages."},
  {Refusal::kMaxMem, "max_mem", RefusalWeight::kLimit,
   "messages", "its memory streams have reached jetstream.max_mem",
   "If the host has the memory, set or raise max_mem and reload. Purging a stream makes room, "
   "but deletes messages, and a restart deletes those of memory streams without replicas."},
  {Refusal::kDiskFull, "disk_full", RefusalWeight::kLimit,
   "messages", "the disk of store_dir is nearly full, here or on other replicas",
   "Enlarge the volume, or move other programs' files off it. Purging a stream also makes room, "
   "but deletes messages. Remove no file in store_dir."},
  {Refusal::kLowMemory, "low_memory", RefusalWeight::kLimit,
   "new clients, subscriptions or messages", "it or another replica is near its memory limit",
   "Move clients or streams to other servers, or raise the limit and restart. A restart deletes "
   "the messages of memory streams without replicas, as purging a stream does."},
  {Refusal::kAccountStorage, "account_storage", RefusalWeight::kLimit,
   "messages", "the account has used up its storage",
   "Raise the account's max_file or max_mem, in the file or in its JWT. Purging one of its "
   "streams also makes room, but deletes messages."},
  {Refusal::kAccountTier, "account_tier", RefusalWeight::kLimit,
   "messages or requests", "the account has no limits for that number of replicas",
   "Add that tier to the account's JWT."},
  {Refusal::kStreamFull, "stream_full", RefusalWeight::kLimit,
   "messages", "the stream has reached its max_msgs or max_bytes, and has discard: new",
   "Raise that limit, or for a work queue let its workers catch up. A purge or discard: old "
   "also makes room, but deletes messages."},
  {Refusal::kSubjectFull, "subject_full", RefusalWeight::kRequest,
   "messages", "a subject has max_msgs_per_subject, and the stream has discard_new_per_subject",
   "If that is not intended, raise max_msgs_per_subject."},
  {Refusal::kMessageSize, "message_size", RefusalWeight::kRequest,
   "messages", "they or their headers are too large",
   "Send smaller messages, or raise the stream's max_msg_size."},
  {Refusal::kSealed, "stream_sealed", RefusalWeight::kRequest,
   "messages", "the stream is sealed",
   "Sealing is final, so publish to another stream."},
  {Refusal::kOpenBatches, "batch_limit", RefusalWeight::kRequest,
   "batches", "they are too large, or too many are open",
   "Send smaller or fewer batches, or raise jetstream.limits.batch."},
  {Refusal::kMaxStreams, "max_streams", RefusalWeight::kLimit,
   "new streams", "the account has as many as it may",
   "Raise the account's max_streams, in the file or in its JWT."},
  {Refusal::kMaxConsumers, "max_consumers", RefusalWeight::kLimit,
   "new consumers", "a stream has as many as it may",
   "Raise max_consumers of the stream, the account or the server, or find the application that "
   "leaves consumers behind."},
  {Refusal::kReservation, "reservation", RefusalWeight::kLimit,
   "new or larger streams", "the max_bytes of all streams would exceed max_file or max_mem",
   "Ask for a smaller max_bytes, or raise the limit of the server or the account. Lowering "
   "another stream's max_bytes below its size deletes messages."},
  {Refusal::kMaxHaAssets, "max_ha_assets", RefusalWeight::kLimit,
   "further replicas", "a server has reached jetstream.limits.max_ha_assets",
   "Raise max_ha_assets, or add servers."},
  {Refusal::kPlacement, "placement", RefusalWeight::kRequest,
   "new or changed streams", "too few servers are online with the tags and the room for them",
   "The error of the request says what is missing. Start or add servers, or change its placement."},
  {Refusal::kStalled, "stalled", RefusalWeight::kLogged,
   "messages from routes and other streams", "JetStream was stalled",
   "Check the disk. These messages were not acknowledged, so their publishers can retry."},
  {Refusal::kMaxConnections, "max_connections", RefusalWeight::kLimit,
   "new clients", "it has reached max_connections",
   "Raise max_connections and reload, or add servers. /connz shows who has the connections."},
  {Refusal::kAccountConnections, "account_connections", RefusalWeight::kLimit,
   "new clients or leaf nodes", "the account has as many as it may",
   "Raise the account's max_connections or max_leafnodes, in the file or in its JWT."},
  {Refusal::kMaxSubscriptions, "max_subscriptions", RefusalWeight::kLimit,
   "subscriptions", "a connection has as many as it may",
   "Raise max_subscriptions of the server, the account or the user. /connz?sort=subs shows "
   "whether a client leaves subscriptions behind."},
  {Refusal::kDescriptors, "descriptors", RefusalWeight::kLimit,
   "new connections", "it has no file descriptors left",
   "Raise the limit of open files: with prlimit for this process, and with LimitNOFILE= or "
   "ulimit -n for the next start."},
  {Refusal::kConnectionRate, "connection_rate", RefusalWeight::kLogged,
   "new clients", "they come faster than tls.connection_rate_limit allows",
   "Let clients keep their connections, or raise connection_rate_limit."},
  {Refusal::kMaxPayload, "max_payload", RefusalWeight::kLogged,
   "messages", "they exceed max_payload",
   "Send smaller messages, or raise max_payload of the server, the account or the user."},
  {Refusal::kMaxControlLine, "max_control_line", RefusalWeight::kLogged,
   "clients", "a line of theirs exceeds max_control_line",
   "Use shorter subjects or credentials, or raise max_control_line."},
  {Refusal::kLogin, "login", RefusalWeight::kLogged,
   "clients", "their login has failed",
   "The log names each. Check their credentials, and any resolver or callout service."},
  {Refusal::kPermissions, "permissions", RefusalWeight::kLogged,
   "messages or subscriptions", "their users lack the permission",
   "The log names each subject. Correct the client, or its permissions."},
}};
// clang-format on

constexpr bool TextsFollowReasons() {
  for (size_t index = 0; index < kRefusalCount; ++index) {
    if (static_cast<size_t>(kRefusalTexts[index].reason) != index) return false;
  }
  return true;
}
static_assert(TextsFollowReasons());

// Another thread may have read the clock later, and yet have come first.
bool IsLongAgo(uint64_t then_ms, uint64_t now_ms) { return now_ms >= then_ms + Refusals::kKeptMs; }

}  // namespace

const RefusalTexts& TextsOf(Refusal reason) { return kRefusalTexts[static_cast<size_t>(reason)]; }

std::string Refusals::Case::Describe() const {
  const RefusalTexts& texts = TextsOf(reason);
  std::string text = "The server refuses " + std::string(texts.what);
  if (!stream.empty()) text += " for stream " + GoQuote(stream);
  if (!account.empty()) text += " in account " + GoQuote(account);
  return text + ": " + std::string(texts.why) + ".";
}

std::string Refusals::Add(Refusal reason, uint64_t now_ms, std::string_view account,
                          std::string_view stream) {
  const std::lock_guard lock(mutex_);
  std::vector<Case>& cases = cases_[static_cast<size_t>(reason)];
  std::erase_if(cases, [&](const Case& one) { return IsLongAgo(one.last_ms, now_ms); });
  const auto find = [&] {
    return std::ranges::find_if(
        cases, [&](const Case& one) { return one.account == account && one.stream == stream; });
  };
  auto found = find();
  if (found == cases.end() && cases.size() >= kNamedMax) {
    account = stream = {};
    found = find();
  }
  if (found == cases.end())
    found = cases.insert(found, Case{reason, std::string(account), std::string(stream)});
  found->last_ms = std::max(found->last_ms, now_ms);
  const bool is_due = ++found->count == 1 || IsLongAgo(found->logged_ms, now_ms);
  const RefusalTexts& texts = TextsOf(reason);
  if (!is_due || texts.weight == RefusalWeight::kLogged) return {};
  found->logged_ms = now_ms;
  return found->Describe() + " " + std::string(texts.fix);
}

std::vector<Refusals::Case> Refusals::Recent(uint64_t now_ms) const {
  const std::lock_guard lock(mutex_);
  std::vector<Case> recent;
  for (const std::vector<Case>& cases : cases_) {
    for (const Case& one : cases) {
      if (!IsLongAgo(one.last_ms, now_ms)) recent.push_back(one);
    }
  }
  return recent;
}

void Refusals::Clear() {
  const std::lock_guard lock(mutex_);
  for (std::vector<Case>& cases : cases_) cases.clear();
}

}  // namespace martlet::base
