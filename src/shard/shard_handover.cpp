#include "shard/shard_handover.h"

#include <algorithm>
#include <string>
#include <unistd.h>
#include <utility>
#include <vector>

#include "base/heap_trim.h"
#include "base/shrink.h"
#include "handover/record_file.h"
#include "session/client/client_handover.h"
#include "session/client/client_session.h"
#include "session/interest/leaf_board.h"
#include "session/leaf/leaf_link.h"
#include "session/mqtt/mqtt_service.h"
#include "shard/connection.h"
#include "shard/shard.h"

namespace martlet::shard {
namespace {

// Clients in a turn, which takes about half a millisecond.
constexpr size_t kSliceClients = 128;

// To cancel and arm thousands of receives would be a third of the pause. So it is done before and
// after it for clients that are unlikely to send just then. Their output is not held.
bool IsQuiet(const session::ClientSession& client) {
  constexpr uint64_t kQuietNs = 1'000'000'000;
  return client.context().now_ns >= client.last_input_ns() + kQuietNs;
}

}  // namespace

void ShardHandover::OnRecord(const HandoverRecord& record) {
  --records_;
  step_ = record.step;
  features_ = record.features;
  began_ms_ = next_look_ms_ = shard_.now_ms();
  progress_ms_ = shard_.context_.timers.now();
  if (record.step == HandoverStep::kAnnounce || record.step == HandoverStep::kPrepare) {
    unprepared_.clear();
    for (const auto& [id, client] : shard_.context_.clients) unprepared_.push_back(id);
  }
  // At once, because a shutdown may follow in the same turn.
  if (record.step == HandoverStep::kCancel && shard_.streams_ != nullptr)
    shard_.streams_->handover().Cancel();
}

void ShardHandover::Continue() {
  ReleaseHeld();
  if (!step_) return;
  HandoverRecord answer = {.step = *step_, .shard = shard_.id_};
  if (!Perform(answer)) return;
  step_.reset();
  answer.records = records_;
  // The control shard's next step must find all that this one has sent to other shards.
  shard_.PublishAndWake();
  shard_.context_.outbox.SendPlain(shard_.shared_.interconnect.control(), answer);
  shard_.PublishAndWake();
  if (answer.step != HandoverStep::kExport) return;
  while (shard_.context_.outbox.blocked()) {
    shard_.context_.outbox.FlushWaiting();
    shard_.PublishAndWake();
    ::usleep(kPollNs / 1000);
  }
  for (;;) ::pause();  // until the exec ends this thread
}

bool ShardHandover::Perform(HandoverRecord& answer) {
  switch (answer.step) {
    case HandoverStep::kCount:
    case HandoverStep::kAnnounce:
      if (answer.step == HandoverStep::kAnnounce && !Shrink()) return false;
      Count(answer, answer.step == HandoverStep::kAnnounce);
      return true;
    case HandoverStep::kCloseStreams:
      return CloseStreams(answer);
    case HandoverStep::kCloseClients:
      return CloseClients();
    case HandoverStep::kCloseRoutes:
      // Another shard may have passed on a client before it stopped listening.
      return CloseClients() && (ClosePeers() || IsStalled(1));
    case HandoverStep::kPrepare:
      return Prepare();
    case HandoverStep::kFreeze:
      return Freeze();
    case HandoverStep::kExport:
      answer.state = new handover::Writer;
      Export(*answer.state);
      return true;
    case HandoverStep::kCancel:
      return true;
  }
  return true;
}

void ShardHandover::Count(HandoverRecord& answer, bool announces) const {
  for (const auto& [id, recipient] : shard_.context_.clients) {
    session::ClientSession& client = session::AsClient(*recipient);
    if (client.closing()) continue;
    const bool stays = static_cast<Connection&>(client.transport()).can_stay();
    Staying::Count& count = client.is_leaf_link() ? answer.staying.links : answer.staying.clients;
    ++(stays ? count.stay : count.reconnect);
    if (announces && !stays && !client.is_leaf_link() && client.SendLameDuckInfo())
      ++answer.announced;
  }
  for (const PeerLinks* const links : shard_.peer_links()) links->Count(answer.staying);
}

bool ShardHandover::CloseStreams(HandoverRecord& answer) {
  if (shard_.streams_ == nullptr) return true;
  StreamHandover& streams = shard_.streams_->handover();
  if (streams.Close()) return true;
  if (streams.failure().empty()) return false;
  answer.failure = new std::string(streams.failure());
  return true;
}

// Routes stay open meanwhile, for the events and the last messages of these clients.
bool ShardHandover::CloseClients() {
  shard_.admission_.Suspend();
  if (shard_.mqtt_ != nullptr) shard_.mqtt_->set_leaving(session::MqttService::Leaving::kUpgrade);
  // Turns are short under load, and each look visits all connections.
  if (shard_.now_ms() < next_look_ms_) return false;
  next_look_ms_ = shard_.now_ms() + 1;
  const bool is_late = shard_.now_ms() >= began_ms_ + kFlushMs;
  std::vector<Connection*> leaving = Leaving();
  for (const PeerLinks* const links : shard_.peer_links())
    std::erase_if(leaving, [&](const Connection* one) { return links->Has(*one); });
  for (Connection* const connection : leaving) {
    if (is_late) {
      connection->Abort();
    } else if (!connection->is_undecided()) {
      connection->session().Close(delivery::CloseReason::kServerShutdown);
    }
  }
  return is_late || (leaving.empty() && !shard_.admission_.is_listening());
}

bool ShardHandover::ClosePeers() {
  bool all_stay = true;
  for (PeerLinks* const links : shard_.peer_links()) all_stay &= links->CloseThoseThatCannotStay();
  return all_stay;
}

// A copy, because closing one handles records, which may bring new connections.
std::vector<Connection*> ShardHandover::Leaving() const {
  std::vector<Connection*> leaving;
  for (Connection* const connection : shard_.connections_) {
    if (!connection->can_stay()) leaving.push_back(connection);
  }
  return leaving;
}

template <class Each>
void ShardHandover::TakeSlice(std::vector<uint64_t>& clients, Each each) {
  for (size_t i = 0; i < kSliceClients && !clients.empty(); ++i, clients.pop_back()) {
    const auto found = shard_.context_.clients.find(clients.back());
    if (found == shard_.context_.clients.end()) continue;
    session::ClientSession& client = session::AsClient(*found->second);
    each(client, static_cast<Connection&>(client.transport()));
  }
  if (clients.empty()) base::ShrinkToFit(clients);
}

// Before anybody waits. For 10,000 clients with TLS it would be a quarter of the pause.
bool ShardHandover::Shrink() {
  TakeSlice(unprepared_, [this](const session::ClientSession&, Connection& connection) {
    has_shrunk_ |= connection.can_stay() && connection.ShrinkForExport();
  });
  if (!unprepared_.empty()) return false;
  if (std::exchange(has_shrunk_, false)) base::TrimHeap();
  return true;
}

bool ShardHandover::Prepare() {
  TakeSlice(unprepared_, [](const session::ClientSession& client, Connection& connection) {
    if (!connection.can_stay()) return;
    connection.KeepOpenOnExec();
    connection.HoldInput(IsQuiet(client));
  });
  return unprepared_.empty();
}

void ShardHandover::ReleaseHeld() {
  TakeSlice(held_, [](const session::ClientSession&, Connection& connection) {
    connection.HoldInput(false);
  });
}

// It is asked again and again, because records of other shards may bring new connections or end
// some.
bool ShardHandover::Freeze() {
  const bool is_late = shard_.now_ms() >= began_ms_ + kFlushMs;
  if (is_frozen_ && !is_late && shard_.loop().Poll()) return false;
  is_frozen_ = true;
  shard_.context_.failover.Flush();
  if (shard_.streams_ != nullptr) shard_.streams_->handover().Freeze();
  std::vector<Connection*> busy;
  bool all_stay = true;
  for (Connection* const connection : shard_.connections_) {
    if (!connection->can_stay()) {
      all_stay = false;
      continue;
    }
    connection->Freeze();
    if (!connection->is_still()) busy.push_back(connection);
  }
  if (!all_stay) {
    for (Connection* const connection : Leaving()) connection->Abort();
  }
  if (!busy.empty()) {
    if (!IsStalled(busy.size())) return false;
    LOG_WARN(shard_.context_.log,
             "Upgrade: closing %zu connections that the kernel has not released", busy.size());
    for (Connection* const connection : busy) connection->Abort();
    return false;
  }
  if (is_late) return true;
  const session::ShardContext& context = shard_.context_;
  return all_stay && !shard_.admission_.is_listening() && !context.outbox.blocked() &&
         context.touched.empty() && context.services_at_work.empty() &&
         shard_.departures_.empty() && shard_.delivery_.pick_fence().is_idle() &&
         shard_.routes_.is_idle();
}

bool ShardHandover::IsStalled(size_t awaited) {
  const uint64_t now_ms = shard_.context_.timers.now();
  if (std::exchange(awaited_, awaited) != awaited) progress_ms_ = now_ms;
  return now_ms >= progress_ms_ + kKernelMs;
}

void ShardHandover::Export(handover::Writer& out) {
  session::ShardContext& context = shard_.context_;
  context.exports_groups_apart = (features_ & handover::kGroupsApart) != 0;
  // More than they usually take; pages that stay untouched cost nothing.
  constexpr size_t kConnectionBytes = 1024;
  constexpr size_t kSubscriptionBytes = 128;
  out.Reserve(shard_.connections_.size() * kConnectionBytes +
              context.stats.subscriptions.Get() * kSubscriptionBytes);
  const handover::Writer::Group group(out);
  context.stats.Export(out);
  out.Number(context.next_event_sequence);
  delivery::ShardCore::ExportTraffic(context.route_traffic, out);
  const absl::flat_hash_set<int> kept_open = ExportClients(out);
  shard_.delivery_.imports().replies().Export(out);
  shard_.api_relay_.Export(out);
  shard_.routes_.Export(out);
  shard_.streams_ != nullptr ? shard_.streams_->handover().Export(out)
                             : shard_.clients_.remote().Export(out);
  if (shard_.streams_ != nullptr) {
    shard_.streams_->peers().Export(out);
  } else {
    context.interest->leaves().Export(out);
    shard_.system_requests_.linked_servers().Export(out);
    if (shard_.mqtt_ != nullptr) shard_.mqtt_->Export(out);
    if (context.gateway != nullptr) shard_.gateways_.Export(out);
  }
  std::vector<int> others = out.descriptors();
  std::erase_if(others, [&](int fd) { return kept_open.contains(fd); });
  handover::KeepOpen(others);
}

// In the order of their arrival, in which the monitor lists them.
absl::flat_hash_set<int> ShardHandover::ExportClients(handover::Writer& out) {
  std::vector<std::pair<uint64_t, Connection*>> staying;
  for (const auto& [id, client] : shard_.context_.clients) {
    auto& connection = static_cast<Connection&>(client->transport());
    if (connection.can_stay() && connection.session().is_frozen())
      staying.emplace_back(id, &connection);
  }
  std::sort(staying.begin(), staying.end());
  absl::flat_hash_set<int> kept_open;
  kept_open.reserve(staying.size());
  const handover::Writer::Group all(out);
  for (const auto& [id, connection] : staying) {
    const handover::Writer::Group one(out);
    out.Descriptor(connection->descriptor());
    if (connection->is_kept_open()) kept_open.insert(connection->descriptor());
    connection->Export(out);
  }
  return kept_open;
}

ShardHandover::Imported ShardHandover::Import(handover::Reader& in) {
  shard_.Begin();
  session::ShardContext& context = shard_.context_;
  context.stats.Import(in);
  shard_.measured_copies_ = context.stats.all_out_messages();
  shard_.settled_bytes_ = context.stats.all_out_bytes();
  context.next_event_sequence = in.Number();
  context.route_traffic = delivery::ShardCore::ImportTraffic(in);
  ImportClients(in);
  shard_.delivery_.imports().replies().Import(in);
  shard_.api_relay_.Import(in);
  shard_.routes_.Import(in);
  if (shard_.streams_ != nullptr) {
    shard_.streams_->handover().Import(in);
    shard_.streams_->peers().Import(in);
    return {};
  }
  in.IsolateNext([&](handover::Reader& counts) { shard_.clients_.remote().Import(counts); });
  Imported imported = {.links = FinishLinks(in), .has_routes = !shard_.routes_.empty()};
  if (shard_.mqtt_ != nullptr)
    in.IsolateNext([&](handover::Reader& sessions) { shard_.mqtt_->Import(sessions); });
  if (context.gateway != nullptr) shard_.gateways_.Import(in);
  return imported;
}

void ShardHandover::ImportClients(handover::Reader& in) {
  for (handover::Reader all = in.Group(); all.more();) {
    handover::Reader one = all.Group();
    if (shard_.streams_ != nullptr) return one.Fail("a stream shard has a client");
    const int fd = handover::Reader(one).Descriptor();
    if (!one.Isolate([&](handover::Reader& client) { shard_.admission_.Import(client); }))
      LeaveOut(fd);
  }
}

std::vector<leaf::LinkUp> ShardHandover::FinishLinks(handover::Reader& in) {
  // Without it nobody knows what the peers were told, so the links have to begin anew.
  const bool has_interest = in.IsolateNext(
      [&](handover::Reader& told) { shard_.context_.interest->leaves().Import(told); });
  in.IsolateNext(
      [&](handover::Reader& ids) { shard_.system_requests_.linked_servers().Import(ids); });
  std::vector<leaf::LinkUp> links;
  if (shard_.context_.stats.leaves.Get() == 0) return links;
  for (const auto& [id, client] : shard_.context_.clients) {
    if (!client->is_leaf_link()) continue;
    links.push_back(session::AsClient(*client).leaf()->Describe());
    if (!has_interest) LeaveOut(client->transport().descriptor());
  }
  return links;
}

void ShardHandover::CloseUnusable() {
  if (unusable_.empty()) return;
  std::vector<Connection*> made;
  for (Connection* const connection : shard_.connections_) {
    if (unusable_.erase(connection->descriptor()) > 0) made.push_back(connection);
  }
  for (const int fd : std::exchange(unusable_, {})) ::close(fd);
  for (Connection* const connection : made) connection->Abort();
}

void ShardHandover::FinishImport() {
  for (PeerLinks* const links : shard_.peer_links()) links->FinishImport();
  CloseUnusable();
  for (const auto& [id, recipient] : shard_.context_.clients) {
    session::ClientSession& client = session::AsClient(*recipient);
    session::ClientHandover::OnTakenOver(client);
    if (!IsQuiet(client)) continue;
    static_cast<Connection&>(client.transport()).HoldInput(true);
    held_.push_back(id);
  }
  if (shard_.mqtt_ != nullptr) shard_.mqtt_->OnTakenOver();
}

}  // namespace martlet::shard
