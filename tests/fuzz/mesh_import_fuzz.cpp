// The parts of a hand-over record that describe the mesh and the remotes.
//
// Input: one byte of settings, then the fields of a mesh, then those of leaf::Remotes.
//
// Held to be true: what was imported runs on, names only links that it has, lets go of all of them,
// has no timer that runs away, and exports a record that is valid.
#include <algorithm>
#include <cstdint>
#include <set>
#include <utility>
#include <variant>

#include "base/check.h"
#include "cluster/mesh.h"
#include "handover/fields.h"
#include "input.h"
#include "leaf/remotes/remotes.h"

namespace martlet::cluster {
namespace {

constexpr uint64_t kImportedAtMs = 5000;

Settings SettingsOf(uint8_t bits) {
  Settings settings;
  settings.server_id = "ID_A";
  settings.server_name = "A";
  settings.name = "C1";
  settings.port = 21101;
  settings.client_urls = {"127.0.0.1:21001"};
  settings.streams.enabled = settings.streams.replicates = (bits & 1) != 0;
  if ((bits & 2) != 0) settings.streams.store = {.store = 7, .cluster = 5};
  if ((bits & 4) != 0) settings.routes = {*base::ParseUrl("nats-route://127.0.0.1:21102")};
  settings.pool_size = (bits & 8) != 0 ? 3 : -1;
  if (settings.pool_size > 0) settings.pinned_accounts = {"$SYS"};
  if ((bits & 16) != 0) settings.user = "u";
  settings.awaits_mesh = (bits & 32) != 0;
  return settings;
}

class Successor {
 public:
  Successor(Mesh& mesh, uint8_t bits) : mesh_(mesh), bits_(bits) {
    for (const LinkView& view : mesh_.Registered()) CHECK(links_.insert(view.link).second);
  }

  void Run() {
    mesh_.Resume(now_ms_, actions_);
    Perform();
    for (const LinkId link : std::set(links_)) Give(PongCame{.link = link});
    Pass(12'000);
    mesh_.Reload(SettingsOf(static_cast<uint8_t>(bits_ ^ (bits_ >> 3U & 24U))), now_ms_, actions_);
    Perform();
    mesh_.Members(now_ms_);
    if (!links_.empty()) Close(*links_.begin());
    mesh_.Suspend(now_ms_, actions_);
    Perform();
    CheckExport();
    while (!links_.empty()) Close(*links_.begin());
    CHECK(mesh_.links() == 0);
    CheckExport();
  }

 private:
  void CheckExport() const {
    handover::Writer record;
    mesh_.Export(now_ms_, record);
    handover::Failure failure;
    handover::Reader reader(record.bytes(), failure);
    Mesh next(SettingsOf(bits_), 1);
    next.Import(now_ms_, reader);
    CHECK(reader.ok() && next.links() == mesh_.links());
  }

  void Pass(uint64_t ms) {
    const uint64_t until_ms = now_ms_ + ms;
    for (int fired = 0; mesh_.NextTimer() <= until_ms; ++fired) {
      CHECK(fired < 100'000);
      now_ms_ = std::max(now_ms_, mesh_.NextTimer());
      mesh_.OnTimer(now_ms_, actions_);
      Perform();
    }
    now_ms_ = until_ms;
  }

  void Close(LinkId link) {
    if (links_.erase(link) > 0) Give(LinkClosed{link, proto::CloseReason::kServerShutdown});
  }

  void Give(const Event& event) {
    mesh_.OnEvent(event, now_ms_, actions_);
    Perform();
  }

  void Perform() {
    const Mesh::Actions actions = std::exchange(actions_, {});
    for (const Action& action : actions) {
      if (const auto* send = std::get_if<Send>(&action)) CHECK(links_.contains(send->link));
    }
    for (const Action& action : actions) {
      if (const auto* close = std::get_if<cluster::Close>(&action)) Close(close->link);
      if (const auto* dial = std::get_if<Connect>(&action)) Give(DialFailed{dial->dial, "refused"});
      if (std::holds_alternative<SaveStoreRecord>(action)) Give(StoreRecordSaved{});
      if (std::holds_alternative<SaveIncarnations>(action)) Give(IncarnationsSaved{true});
    }
  }

  Mesh& mesh_;
  const uint8_t bits_;
  std::set<LinkId> links_;
  Mesh::Actions actions_;
  uint64_t now_ms_ = kImportedAtMs;
};

void ImportRemotes(handover::Reader& in) {
  Options options;
  options.leafnodes.remotes.resize(1);
  options.leafnodes.remotes[0].urls = {"nats-leaf://10.0.0.1:7422"};
  leaf::Remotes remotes(1);
  leaf::Actions actions;
  remotes.Import(in, options, kImportedAtMs, actions);
  if (!in.ok()) return;
  const size_t bars = actions.size();
  remotes.Configure(options, kImportedAtMs, actions);
  CHECK(actions.size() > bars);
  CHECK(remotes.States(kImportedAtMs).at(0).down_ms <= kImportedAtMs);
}

}  // namespace
}  // namespace martlet::cluster

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace martlet;
  fuzz::Input input(data, size);
  const uint8_t bits = input.Byte();
  handover::Failure failure;
  handover::Reader reader(input.Rest(), failure);
  cluster::Mesh mesh(cluster::SettingsOf(bits), 1);
  mesh.Import(cluster::kImportedAtMs, reader);
  if (!reader.ok()) return 0;
  cluster::Successor(mesh, bits).Run();
  cluster::ImportRemotes(reader);
  return 0;
}
