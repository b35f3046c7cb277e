#include "session/mqtt/import_spool.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "auth/nkey.h"
#include "base/go_text.h"
#include "mqtt/headers.h"
#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_limits.h"
#include "session/mqtt/mqtt_service.h"
#include "session/mqtt/publication.h"

namespace martlet::session {
namespace {

// The subject in the exporter's account, and the hash of that in the importer's.
constexpr std::string_view kSpoolSourceHeader = "Martlet-Mqtt-Source";
constexpr std::string_view kSpoolTargetHeader = "Martlet-Mqtt-Target";

// The exporter's users can write to the stream, so the imports decide where an entry may go.
std::vector<Importers::Copy> CopiesOfEntry(MqttAccount& exporter, std::string_view headers) {
  const std::string_view source = mqtt::LastHeader(headers, kSpoolSourceHeader);
  if (!handover::IsWord(source) || !subject::IsValidLiteral(source) ||
      !mqtt_limits::FitsAsSubject(source.size(), *exporter.context().options))
    return {};
  return exporter.service().importers().CopiesOf(exporter.id(), source);
}

std::string HeadersOfSpooledCopy(std::string_view entry) {
  std::string headers = mqtt::StoredHeaders(entry);
  const auto keep = [&](std::string_view name, std::string_view as) {
    const std::string_view value = mqtt::LastHeader(entry, name);
    if (!value.empty() && value.find('\r') == value.npos) mqtt::AddHeader(as, value, headers);
  };
  keep(kCopyTrailHeader, kCopyTrailHeader);
  keep(mqtt::kHeldIdHeader, "Nats-Msg-Id");
  return headers;
}

}  // namespace

/// Passes on the entries for one importer: reads a batch, stores it, and then removes it.
class ImportSpool::Drain final : private StoreQueue::Host {
 public:
  Drain(ImportSpool& spool, MqttAccount& importer)
      : spool_(spool), importer_(importer), writes_(importer, this, /*is_backlog=*/true) {}

  bool is_active() const { return step_ != Step::kIdle; }
  /// Otherwise publishers keep their new copies until it is empty, so that it does become empty.
  bool is_stalled() const { return is_active() && writes_.is_stalled(); }

  void Wake() {
    has_news_ = true;
    if (is_active()) return;
    Rewind();
    Begin();
  }
  /// The next batch looks again at the entries that no import has explained.
  void Rewind() { rewinds_ = true; }

 private:
  enum class Step : uint8_t { kIdle, kReading, kStoring, kRemoving };

  void Send(ApiRequest request, void (Drain::*then)(const mqtt::ApiReply&)) {
    request.repairs = false;
    spool_.account_.api().Send(call_, std::move(request),
                               [this, then](const mqtt::ApiReply& reply) { (this->*then)(reply); });
  }

  void Begin(uint64_t delay_ms = 0) {
    step_ = Step::kReading;
    prefix_ = spool_.PrefixOf(importer_.id());
    if (std::exchange(rewinds_, false)) last_stray_ = 0;
    last_sequence_ = last_stray_;
    batch_.clear();
    has_news_ = false;
    ApiRequest request = spool_.ReadRequest(prefix_, last_sequence_ + 1);
    request.delay_ms = delay_ms;
    Send(std::move(request), &Drain::OnRead);
  }

  void OnRead(const mqtt::ApiReply& reply) {
    constexpr size_t kBatchMax = 256;
    std::optional<mqtt::StoredMessage> entry = mqtt::ReadStoredMessage(reply.body);
    if (entry && entry->sequence > last_sequence_) {
      last_sequence_ = entry->sequence;
      Take(*std::move(entry));
      if (batch_.size() < kBatchMax && !writes_.is_full())
        return Send(spool_.ReadRequest(prefix_, last_sequence_ + 1), &Drain::OnRead);
    }
    if (!batch_.empty()) {
      step_ = Step::kStoring;
      return OnStoreProgress();
    }
    if (reply.error != mqtt::ApiError::kNoMessageFound) return Begin(mqtt_limits::kRetryMs);
    // In a stream that was made anew, the news may lie before the last stray.
    if (has_news_) Rewind();
    if (rewinds_) return Begin();
    step_ = Step::kIdle;
    importer_.service().OnBacklogEmpty(importer_.id());
  }

  void Take(mqtt::StoredMessage entry) {
    std::vector<Importers::Copy> copies = CopiesOfEntry(spool_.account_, entry.headers);
    std::erase_if(copies,
                  [this](const Importers::Copy& one) { return one.account != importer_.id(); });
    // The server that has stored it may know of an import that has not reached this one yet.
    if (copies.empty()) {
      last_stray_ = entry.sequence;
      spool_.has_strays_ = true;
      return;
    }
    batch_.push_back(entry.subject);
    const std::string_view target = mqtt::LastHeader(entry.headers, kSpoolTargetHeader);
    // A weighted mapping draws anew, and an import may have changed.
    const auto same = std::ranges::find_if(
        copies, [&](const Importers::Copy& one) { return auth::ShortHash(one.subject) == target; });
    writes_.Add({.kind = StoreQueue::Kind::kImported,
                 .account = importer_.id(),
                 .subject = std::string(mqtt::kMessagePrefix) +
                            (same == copies.end() ? copies.front() : *same).subject,
                 .headers = HeadersOfSpooledCopy(entry.headers),
                 .body = std::move(entry.body)});
  }

  void OnStoreProgress() override {
    if (writes_.is_stalled()) return LookUpImporter();
    lookup_.reset();
    if (!writes_.empty() || step_ != Step::kStoring) return;
    step_ = Step::kRemoving;
    Remove(0);
  }

  // A range would include the strays. Each entry has a subject of its own.
  void Remove(uint64_t delay_ms) {
    const bool is_range = last_stray_ == 0;
    ApiRequest request = is_range ? spool_.ReadRequest(prefix_, last_sequence_)
                                  : PurgeRequest(mqtt::PurgeBody(batch_.back()));
    request.delay_ms = delay_ms;
    Send(std::move(request), is_range ? &Drain::OnLastRead : &Drain::OnRemoved);
  }

  ApiRequest PurgeRequest(std::string body) const {
    return {.subject = spool_.account_.ApiSubject("STREAM.PURGE", mqtt::kHeldStream),
            .body = std::move(body)};
  }

  // An account without the stream has no session that could miss them.
  void LookUpImporter() {
    if (lookup_ != nullptr) return;
    importer_.api().Send(lookup_,
                         {.subject = importer_.ApiSubject("STREAM.INFO", mqtt::kMessageStream),
                          .kind = ApiRequest::Kind::kSetup},
                         [this](const mqtt::ApiReply& reply) {
                           if (reply.error != mqtt::ApiError::kStreamNotFound) return;
                           importer_.service().importers().OnSilent(importer_.id());
                           writes_.FailAll(reply.description);
                         });
  }

  // In a stream that was made anew meanwhile, these sequences belong to other entries.
  void OnLastRead(const mqtt::ApiReply& reply) {
    if (!reply.ok() && reply.error != mqtt::ApiError::kNoMessageFound)
      return Remove(mqtt_limits::kRetryMs);
    const std::optional<mqtt::StoredMessage> entry = mqtt::ReadStoredMessage(reply.body);
    if (!entry || entry->sequence != last_sequence_ || entry->subject != batch_.back())
      return Begin();
    Send(PurgeRequest(mqtt::PurgeBeforeBody(prefix_ + ">", last_sequence_ + 1)), &Drain::OnRemoved);
  }

  // Storing the batch again would repeat it once its ids are forgotten.
  void OnRemoved(const mqtt::ApiReply& reply) {
    if (reply.ok()) {
      batch_.pop_back();
      return last_stray_ == 0 || batch_.empty() ? Begin() : Remove(0);
    }
    spool_.account_.LogRarely("Unable to remove imported MQTT messages from " +
                              std::string(mqtt::kHeldStream) + " of account " +
                              base::GoQuote(spool_.account_.name()) + ": " + reply.description);
    Remove(mqtt_limits::kRetryMs);
  }

  void OnAckDue(StoreQueue::Write& /*write*/) override {}
  void CheckSession() override {}
  Recipient* publisher() override { return nullptr; }

  ImportSpool& spool_;
  MqttAccount& importer_;
  Step step_ = Step::kIdle;
  bool has_news_ = false;  // an entry may have been stored behind the read that is under way
  std::string prefix_;
  bool rewinds_ = false;
  std::vector<std::string> batch_;  // the subjects of its entries
  uint64_t last_sequence_ = 0;      // that was read
  uint64_t last_stray_ = 0;         // all entries before it are strays too, or in the batch
  StoreQueue writes_;
  ApiClient::Pending call_, lookup_;
};

ImportSpool::ImportSpool(MqttAccount& exporter) : account_(exporter) {}

ImportSpool::~ImportSpool() = default;

// No client's held message has as many tokens. Servers that share a stream over a link have
// accounts of their own, and only configured names outlast a restart.
std::string ImportSpool::PrefixOfSide() const {
  const Options& options = *account_.context().options;
  const std::string& name = options.cluster.port != 0 ? options.cluster.name : options.server_name;
  return std::string(mqtt::kHeldPrefix) + "import." +
         (account_.has_local_streams() ? "_" : auth::ShortHash(name)) + ".";
}

std::string ImportSpool::PrefixOf(AccountId importer) const {
  return PrefixOfSide() + auth::ShortHash(account_.context().accounts[importer].name) + ".";
}

ApiRequest ImportSpool::ReadRequest(const std::string& prefix, uint64_t from) const {
  return {.subject = account_.ApiSubject("STREAM.MSG.GET", mqtt::kHeldStream),
          .body = mqtt::NextMessageBody(prefix + ">", from),
          .repairs = false};
}

ImportSpool::Entry ImportSpool::EntryOf(const StoreQueue::Write& copy, uint64_t writer) const {
  // The same for each attempt.
  const std::string name = account_.service().origin() + "-" + std::to_string(writer) + "-" +
                           std::to_string(copy.number);
  Entry entry = {PrefixOf(copy.account) + name, mqtt::StoredHeaders(copy.headers)};
  const std::string_view id = mqtt::LastHeader(copy.headers, "Nats-Msg-Id");
  mqtt::AddHeader(mqtt::kHeldIdHeader,
                  id.empty() ? std::string(mqtt::kQos2IdPrefix) + name : std::string(id),
                  entry.headers);
  if (const std::string_view trail = mqtt::LastHeader(copy.headers, kCopyTrailHeader);
      !trail.empty())
    mqtt::AddHeader(kCopyTrailHeader, trail, entry.headers);
  mqtt::AddHeader(kSpoolSourceHeader, copy.source, entry.headers);
  mqtt::AddHeader(
      kSpoolTargetHeader,
      auth::ShortHash(std::string_view(copy.subject).substr(mqtt::kMessagePrefix.size())),
      entry.headers);
  return entry;
}

ImportSpool::Drain& ImportSpool::DrainOf(AccountId importer) {
  std::unique_ptr<Drain>& own = drains_[importer];
  if (own == nullptr) own = std::make_unique<Drain>(*this, account_.service().AccountOf(importer));
  return *own;
}

void ImportSpool::OnStored(AccountId importer) {
  Drain& drain = DrainOf(importer);
  if (!drain.is_active()) {
    account_.Log(base::LogLevel::kWarning,
                 "Imported MQTT messages for account " +
                     base::GoQuote(account_.context().accounts[importer].name) + " wait in " +
                     std::string(mqtt::kHeldStream) + " of account " +
                     base::GoQuote(account_.name()) + ": its stream does not answer");
    account_.WakeSweepers();  // so that the other servers go on if this one fails
  }
  drain.Wake();
}

bool ImportSpool::Delays(AccountId importer) {
  if (start_ == Start::kUnread) {
    start_ = Start::kReading;
    // Only the order depends on the answer, so it is not worth failing a publish for.
    ShardContext& context = account_.context();
    context.timers.Arm(start_timer_, mqtt_limits::ApiTimeoutMs(*context.options) / 2 + 1);
    Scan();
  }
  const auto found = drains_.find(importer);
  return start_ == Start::kReading || (found != drains_.end() && found->second->is_active());
}

bool ImportSpool::TakesNewCopies(AccountId importer) const {
  const auto found = drains_.find(importer);
  return found != drains_.end() && found->second->is_stalled();
}

void ImportSpool::Scan() {
  scans_again_ = scan_ != nullptr;
  if (scans_again_) return;
  // The stream may have been made anew, and without entries it costs nothing to begin again.
  if (!has_strays_ &&
      std::ranges::none_of(drains_, [](const auto& one) { return one.second->is_active(); }))
    scanned_ = 0;
  ScanFrom(scanned_ + 1);
}

void ImportSpool::OnAccountsChanged() {
  if (!std::exchange(has_strays_, false)) return;
  for (const auto& [importer, drain] : drains_) drain->Rewind();
  scan_.reset();
  scanned_ = 0;
  ScanFrom(1);
}

void ImportSpool::ScanFrom(uint64_t sequence) {
  account_.api().Send(scan_, ReadRequest(PrefixOfSide(), sequence),
                      [this](const mqtt::ApiReply& reply) { OnScanned(reply); });
}

void ImportSpool::OnScanned(const mqtt::ApiReply& reply) {
  const std::optional<mqtt::StoredMessage> entry = mqtt::ReadStoredMessage(reply.body);
  if (!entry || entry->sequence <= scanned_) {
    const bool retries = reply.is_temporary && account_.service().importers().HasAny(account_.id());
    if (std::exchange(scans_again_, false) || retries) ScanFrom(scanned_ + 1);
    return EndStart();
  }
  scanned_ = entry->sequence;
  const std::vector<Importers::Copy> copies = CopiesOfEntry(account_, entry->headers);
  const auto own = std::ranges::find_if(copies, [&](const Importers::Copy& one) {
    return entry->subject.starts_with(PrefixOf(one.account));
  });
  if (own != copies.end()) DrainOf(own->account).Wake();
  has_strays_ |= own == copies.end();
  ScanFrom(scanned_ + 1);
}

void ImportSpool::EndStart() {
  start_timer_.Disarm();
  if (std::exchange(start_, Start::kOver) == Start::kReading)
    account_.service().OnSpoolRead(account_.id());
}

}  // namespace martlet::session
