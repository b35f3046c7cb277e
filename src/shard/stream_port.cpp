#include "shard/stream_port.h"

#include <algorithm>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <functional>
#include <optional>
#include <random>
#include <system_error>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/memory_limit.h"
#include "delivery/accounts.h"
#include "delivery/delivery.h"
#include "jetstream/stream/stream_files.h"
#include "shard/api_relay.h"
#include "shard/control_messages.h"
#include "store/checkpoint.h"
#include "store/foreign_files.h"

namespace martlet::shard {
namespace {

jetstream::Settings SettingsOf(const session::ServerSettings& settings, JetStreamOptions options) {
  return {.options = Complete(std::move(options)),
          .server_name = settings.info.server_name,
          .max_payload_bytes = settings.options.max_payload_bytes,
          .max_pending_bytes = settings.options.max_pending_bytes};
}

// What cannot be read is not counted, which errs towards a lower limit.
uint64_t BytesBelow(const std::filesystem::path& directory) {
  namespace fs = std::filesystem;
  uint64_t bytes = 0;
  std::error_code error;
  for (fs::recursive_directory_iterator at(directory, fs::directory_options::skip_permission_denied,
                                           error);
       !error && at != fs::recursive_directory_iterator(); at.increment(error)) {
    std::error_code no_file;
    const uint64_t size = at->file_size(no_file);
    if (!no_file) bytes += size;
  }
  return bytes;
}

// The checkpoint with the name of the server that has the streams of the cluster.
constexpr char kElsewhere[] = "elsewhere";

}  // namespace

JetStreamOptions Complete(JetStreamOptions options) {
  std::error_code error;
  if (options.store_dir.empty()) {
    options.store_dir = std::filesystem::temp_directory_path(error) / "nats";
  }
  if (options.max_memory_bytes < 0) {
    options.max_memory_bytes = static_cast<int64_t>(base::MemoryLimit() / 4 * 3);
  }
  if (options.max_store_bytes < 0) {
    std::filesystem::path there = options.store_dir;  // it may have to be made
    while (!std::filesystem::exists(there, error) && there.has_relative_path()) {
      there = there.parent_path();
    }
    const std::filesystem::space_info space =
        std::filesystem::space(there.empty() ? "." : there, error);
    // As in the reference, a file system that does not tell its size counts as a large one.
    constexpr uint64_t kUnknownBytes = uint64_t{1} << 40U;
    options.max_store_bytes = static_cast<int64_t>(
        error ? kUnknownBytes
              : (space.available + BytesBelow(options.store_dir + "/martlet")) / 4 * 3);
  }
  return options;
}

absl::StatusOr<std::unique_ptr<store::FileDisk>> OpenStore(const std::string& store_dir,
                                                           base::Log& log) {
  absl::StatusOr<std::unique_ptr<store::FileDisk>> disk = store::FileDisk::Open(store_dir);
  if (!disk.ok()) return disk;
  if (store::IsOnlyForeignMounted(store_dir)) {
    log.Write(base::LogLevel::kWarning, "Streams are stored in " + store_dir +
                                            "/martlet, outside the volume at " +
                                            store::ForeignDirectory(store_dir) + ": mount it at " +
                                            store_dir + ", or a container will lose them");
  }
  std::optional<store::ReplayReport> report = store::Journal::Recover(**disk);
  if (!report) report = store::Journal::Recover(**disk);  // a full disk has the reserve now
  if (!report) {
    return absl::UnavailableError("cannot replay the journal in " + store_dir +
                                  "/martlet: " + (*disk)->error());
  }
  if (report->batches > 0) {
    log.Write(base::LogLevel::kInfo, "JetStream was not shut down; replayed " +
                                         std::to_string(report->batches) +
                                         " batches of its journal");
  }
  if (report->damaged_batches > 0) {
    log.Write(base::LogLevel::kError, "JetStream found " + std::to_string(report->damaged_batches) +
                                          " damaged batches in its journal: check the disk");
  }
  return disk;
}

absl::StatusOr<cluster::StreamsAtStart> ReadStreamsAtStart(store::Disk& disk,
                                                           const std::string& store_dir) {
  const auto failed = [&] {
    return absl::UnavailableError("cannot read " + store_dir + "/martlet: " + disk.error());
  };
  jetstream::StreamFiles::RemoveRemains(disk);
  const auto ids = jetstream::StreamFiles::ListIds(disk);
  if (!ids) return failed();
  cluster::StreamsAtStart found = {
      .enabled = true,
      .some = !ids->empty(),
      .elsewhere = {},
      .record = store_dir + "/martlet/" + kElsewhere + ".*",
  };
  store::Checkpoint elsewhere(disk, kElsewhere);
  if (!elsewhere.Load(found.elsewhere) && elsewhere.refused()) return failed();
  return found;
}

StreamPort::StreamPort(session::ShardContext& context, store::FileDisk& disk)
    : Service(context), disk_(disk) {
  disk_.set_durable_write(std::bind_front(&StreamPort::WriteJournal, this));
}

// Other shards have gone on sending since Stop().
StreamPort::~StreamPort() {
  if (engine_ != nullptr) engine_->Flush();
}

void StreamPort::Open() {
  jetstream::Host& host = *this;
  std::random_device entropy;
  const uint64_t seed = std::uniform_int_distribution<uint64_t>()(entropy);
  engine_ = std::make_unique<jetstream::Engine>(
      host, context_.timers, &disk_, seed,
      SettingsOf(*context_.settings, context_.settings->options.jetstream));
  context_.outbox.interconnect().interest_listeners().fetch_or(
      subject::ShardSet{1} << context_.shard, std::memory_order_relaxed);
  SetAccounts();
  engine_->Load();
  context_.stats.streams.offline.Set(engine_->offline_streams());
  OnStatsTimer();
  TellCluster();
}

void StreamPort::SetAccounts() {
  std::vector<jetstream::AccountSettings> accounts;
  for (const StreamAccount& account : StreamAccounts(context_.settings->options)) {
    accounts.push_back({context_.accounts.NumberOf(account.name), account.name, account.limits});
  }
  engine_->SetAccounts(accounts);
}

void StreamPort::OnSettings(const Options& before) {
  if (engine_ == nullptr) return;
  JetStreamOptions options = context_.settings->options.jetstream;
  // A default stays as it was measured at the start.
  if (options.max_store_bytes == before.jetstream.max_store_bytes) {
    options.max_store_bytes = engine_->settings().options.max_store_bytes;
  }
  engine_->SetSettings(SettingsOf(*context_.settings, std::move(options)));
  SetAccounts();
}

int64_t StreamPort::WriteJournal(int fd, uint64_t offset, std::string_view bytes) {
  if (writer_ == nullptr) {
    writer_ =
        io::DurableWriter::Create(context_.settings->options.io_backend, std::chrono::seconds(1),
                                  std::bind_front(&StreamPort::OnDiskStall, this));
  }
  return writer_->Write(fd, offset, bytes);
}

void StreamPort::OnDiskStall(bool stalled) {
  Report(stalled ? base::LogLevel::kWarning : base::LogLevel::kInfo,
         stalled ? "JetStream has waited 1s for its disk; streams pause until it answers"
                 : "JetStream's disk answers again");
}

void StreamPort::Place(const cluster::PlaceStreams& place) {
  store::Checkpoint elsewhere(disk_, kElsewhere);
  if (place.remember) {
    std::string known;
    if (!elsewhere.Load(known) || known != place.elsewhere) {
      if (!elsewhere.Save(place.elsewhere, true)) {
        Report(base::LogLevel::kError,
               "JetStream cannot record which server has the streams: " + disk_.error());
      }
    }
  } else {
    elsewhere.Remove();
  }
  if (place.here) {
    if (engine_ == nullptr) Open();
  } else if (engine_ != nullptr && !engine_->has_streams()) {
    engine_.reset();
  }
}

void StreamPort::TellCluster() {
  if (context_.settings->options.cluster.port == 0) return;
  if (std::exchange(told_streams_, engine_->has_streams()) == told_streams_) return;
  context_.outbox.SendPlain(
      context_.outbox.interconnect().control(),
      RouteEventRecord{.event = new cluster::Event(cluster::OwnStreams{told_streams_})});
}

void StreamPort::Work() {
  constexpr uint64_t kStatsMs = 100;
  if (engine_ == nullptr) return;
  engine_->Work();
  context_.stats.streams.disk_error.Set(
      engine_->disk_fails() ? static_cast<uint64_t>(disk_.error_number()) : 0);
  context_.stats.streams.offline.Set(engine_->offline_streams());
  TellCluster();
  if (!stats_timer_.armed()) context_.timers.Arm(stats_timer_, kStatsMs);
}

void StreamPort::OnStatsTimer() {
  const jetstream::Statistics now = engine_ == nullptr ? jetstream::Statistics() : engine_->Count();
  delivery::StreamStats& told = context_.stats.streams;
  told.memory_bytes.Set(static_cast<uint64_t>(now.usage.memory));
  told.store_bytes.Set(static_cast<uint64_t>(now.usage.store));
  told.reserved_memory_bytes.Set(static_cast<uint64_t>(now.usage.reserved_memory));
  told.reserved_store_bytes.Set(static_cast<uint64_t>(now.usage.reserved_store));
  told.accounts.Set(now.accounts);
  told.streams.Set(now.streams);
  told.consumers.Set(now.consumers);
  told.messages.Set(now.messages);
  told.bytes.Set(now.bytes);
  told.requests.Set(now.requests);
  told.errors.Set(now.errors);
}

void StreamPort::Answer(monitor::Piece& piece) const {
  piece.ClearAnswer();
  const monitor::StreamQuestion& question = piece.stream_question;
  monitor::StreamAnswer& answer = piece.stream_answer;
  if (engine_ == nullptr) return;
  answer.missing = engine_->FindMissing(question.account, question.stream, question.consumer);
  for (const auto& stream : engine_->FindOffline(question.account, question.stream)) {
    answer.offline.push_back({stream.account, stream.name, stream.Describe()});
  }
  if (!question.accounts) return;
  json::Writer json(answer.accounts);
  engine_->Write({.account = question.account,
                  .streams = question.streams,
                  .consumers = question.consumers,
                  .config = question.config},
                 json);
}

void StreamPort::Report(base::LogLevel level, const std::string& line) {
  context_.log.Write(level, line);
}

void StreamPort::OnInterestChanged(std::span<const char> record) {
  delivery::StreamInterestRecord change;
  std::memcpy(&change, record.data(), sizeof change);
  const std::string_view filter(record.data() + sizeof change, record.size() - sizeof change);
  if (filter.empty()) context_.outbox.interconnect().TakeUntoldInterest(change.shard);
  if (engine_ == nullptr) return;
  filter.empty() ? engine_->OnInterestChanged()
                 : engine_->OnInterestChanged(change.account, filter);
}

void StreamPort::OnMessage(const delivery::Subscription& subscription,
                           const delivery::Message& message) {
  const auto number = numbers_.find(&subscription);
  if (number == numbers_.end()) return;
  for (uint32_t i = 0; i < message.count; ++i) {
    std::string_view payload = message.payload_line(i);
    payload.remove_suffix(2);
    engine_->Take(number->second, {.account = message.account,
                                   .subject = message.subject,
                                   .reply = message.reply,
                                   .headers = payload.substr(0, message.header_bytes),
                                   .body = payload.substr(message.header_bytes)});
  }
  Service::WantWork();
}

uint64_t StreamPort::Subscribe(subject::AccountId account, std::string_view subject) {
  delivery::Subscription& subscription = Service::Subscribe(account, subject);
  subscriptions_.emplace(++subscriptions_made_, &subscription);
  numbers_.emplace(&subscription, subscriptions_made_);
  return subscriptions_made_;
}

void StreamPort::Unsubscribe(uint64_t subscription) {
  const auto found = subscriptions_.extract(subscription);
  if (found.empty()) return;
  numbers_.erase(found.mapped());
  Service::Unsubscribe(*found.mapped());
}

bool StreamPort::Publish(const jetstream::Outgoing& message) {
  return Service::Publish(message.account, message.subject, message.reply, message.headers,
                          message.body, message.shown_subject);
}

bool StreamPort::IsWanted(subject::AccountId account, std::string_view subject,
                          jetstream::Audience audience, std::string_view group) {
  const subject::MatchResult& match = context_.cache.Match(account, subject);
  // This shard has no connections, so its subscribers are streams and the API.
  const subject::ShardSet others = ~(subject::ShardSet{1} << context_.shard);
  const bool plain = (match.plain_shards & others) != 0 || !match.remote.empty();
  // A leaving member stays in the index for a moment, but takes no message.
  const auto is_open = [&](const subject::MatchResult::Group& one) {
    return context_.delivery->queue_members().IsOpen(one);
  };
  switch (audience) {
    case jetstream::Audience::kAnybodyOrStream:
      return !match.empty();
    case jetstream::Audience::kAnybody:
      return plain || std::any_of(match.groups.begin(), match.groups.end(), is_open);
    case jetstream::Audience::kPlain:
      return plain;
    case jetstream::Audience::kExact: {
      const auto is_exact = [&](const subject::Filter* one) { return one->text() == subject; };
      const auto is_client = [&](const subject::Filter* one) {
        return is_exact(one) && (one->Shards() & others) != 0;
      };
      return std::any_of(match.plain.begin(), match.plain.end(), is_client) ||
             std::any_of(match.remote.begin(), match.remote.end(), is_exact);
    }
    case jetstream::Audience::kGroup: {
      const auto* const found = match.FindGroup(group);
      return found != nullptr && is_open(*found);
    }
  }
  return false;
}

int64_t StreamPort::Now() { return base::UnixNanoseconds(); }

}  // namespace martlet::shard
