// A whole hand-over record, taken over by real shards on a fake kernel and a simulated disk.
//
// Input: the record, and one more group. That has two texts for each descriptor of the shards: what
// the peer sends after the upgrade (or the bytes of the file with the memory streams), and what the
// peer then has to get. No descriptor of the input is used: each is replaced by a new one.
//
// Held to be true, whatever comes: the shards refuse the record or serve on, come to rest, and end
// when they are stopped. With HANDOVER_RECORDS_ARE_VALID in the environment, nothing is refused,
// and each peer gets its text.
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <string>
#include <string_view>
#include <sys/stat.h>
#include <unistd.h>
#include <vector>

#include <gtest/gtest.h>

#include "base/check.h"
#include "config/config.h"
#include "config/recorded_files.h"
#include "config/system_environment.h"
#include "config/validate.h"
#include "control/account/resolver_start.h"
#include "control/upgrade/process_state.h"
#include "delayed_disk.h"
#include "fake_kernel.h"
#include "field_tree.h"
#include "handover/program.h"
#include "handover/record_file.h"
#include "handover/role.h"
#include "input.h"
#include "leaf/remotes/remotes.h"
#include "ops/upgrade_request.h"
#include "shard/shard.h"
#include "simulated_disk.h"

namespace martlet::fuzz {
namespace {

using delivery::DecodePlain;
using delivery::RecordKind;

constexpr unsigned kShardsMax = 4;
constexpr size_t kDescriptorsMax = 64;
constexpr uint64_t kAgeNs = 10'000'000'000;  // of the process, so that recorded times are recent
// NOLINTNEXTLINE(concurrency-mt-unsafe): before main()
const bool kAreValid = std::getenv("HANDOVER_RECORDS_ARE_VALID") != nullptr;

void ExpectOfValidRecord(bool holds, const std::string& otherwise) {
  if (holds || !kAreValid) return;
  std::fprintf(stderr, "%s\nRecords of earlier releases must stay readable: see kFormat.\n",
               otherwise.c_str());
  std::abort();
}

base::Log& SharedLog() {
  static base::Log* const log =
      base::Log::Open({.file = kAreValid ? "" : "/dev/null"}).value().release();
  return *log;
}

// A shard may refuse a record before it has taken all of its descriptors.
class Descriptors {
 public:
  ~Descriptors() {
    for (const auto& [fd, inode] : made_) {
      if (InodeOf(fd) == inode) ::close(fd);
    }
  }
  void Add(int fd) { made_.emplace_back(fd, InodeOf(fd)); }
  size_t size() const { return made_.size(); }

 private:
  static ino_t InodeOf(int fd) {
    struct stat facts {};
    return ::fstat(fd, &facts) == 0 ? facts.st_ino : 0;
  }

  std::vector<std::pair<int, ino_t>> made_;
};

// As server::Server does it, with the test in the place of the control shard.
class Successor {
 public:
  Successor(const control::ProcessState& process, const Options& options)
      : count_(process.shards),
        open_(process.open_shards),
        index_(count_),
        interconnect_(count_, size_t{1} << 18),
        placement_(count_, open_),
        settings_(options, {.server_id = process.identity.id,
                            .server_name = options.server_name.empty() ? process.identity.id
                                                                       : options.server_name}),
        kernel_(process.first_start_ns % (uint64_t{1} << 60) + kAgeNs),
        shared_{index_,
                interconnect_,
                placement_,
                SharedLog(),
                settings_,
                {.why = {},
                 .batching = {},
                 .budget = {.completions = 64, .received_bytes = size_t{256} << 10},
                 .send_bytes_max = size_t{256} << 10},
                kernel_.now_ns(),
                {},
                {}},
        outbox_(interconnect_, interconnect_.control()) {
    shared_.identity = process.identity;
    shared_.stats.resize(count_);
    for (unsigned id = 0; id <= count_; ++id)
      shared_.wakers.push_back({.ring_fd = -1, .event_fd = static_cast<int>(id)});
    if (count_ > open_) shared_.streams = std::make_unique<jetstream::Directory>(count_ - open_);
    shared_.open_disk = [this](store::FileIo&) {
      return std::make_unique<store::DelayedDisk>(disk_, 1, false);
    };
  }

  bool ImportAccounts(handover::Reader& in) {
    interconnect_.accounts().Import(in);
    if (!in.ok()) return false;
    shared_.catalog.Configure(settings_.options);
    handover::Reader resolver = handover::Reader(in).Group();
    const absl::Status status =
        control::ResumeAccounts(settings_.options, in, shared_.catalog, SharedLog()).status();
    ExpectOfValidRecord(status.ok(), std::string(status.message()));
    shared_.first_accounts = shared_.catalog.TakeChanges(0);

    // The options name no directory, so the resolver has not read this part.
    for (int i = 0; i < 3; ++i) resolver.Group();
    handover::Reader directory = resolver.Group();
    resolver::Store store(nullptr, settings_.options);
    store.Import(directory);
    store.Hash(1);
    store.List(1);
    store.Deletions();
    return status.ok() && in.ok();
  }

  void Run(std::span<Field> states, handover::Reader script) {
    std::vector<std::string> bytes;
    for (Field& state : states) {
      ReplaceDescriptors(state, /*are_sockets=*/bytes.size() < open_, script);
      bytes.push_back(state.Inside());
    }
    std::vector<handover::Failure> failures(count_);
    for (unsigned id = 0; id < count_; ++id) {
      kernel_.Start([&, id](std::unique_ptr<io::Loop> loop) {
        RunShard(id, std::move(loop), {bytes[id], failures[id]});
      });
    }
    kernel_.Start([this](std::unique_ptr<io::Loop> loop) { RunControl(*loop); });
    bool is_taken = true;
    for (unsigned id = 0; id < count_; ++id) {
      kernel_.Turn(id);
      const std::string losses = failures[id].DescribeLosses();
      ExpectOfValidRecord(losses.empty(), losses);
      is_taken &= failures[id].reason.empty();
    }
    if (is_taken) Serve();
    Stop();
  }

 private:
  struct Peer {
    io::FakePeer& socket;
    std::string sends;
    std::string expects;
  };

  void ReplaceDescriptors(Field& state, bool are_sockets, handover::Reader& script) {
    std::vector<Field*> all;
    state.List(all);
    for (Field* const field : all) {
      if (field->type != Field::kDescriptor || field->number == 0) continue;
      field->number = 0;
      if (descriptors_.size() == kDescriptorsMax) continue;
      const std::string sends(script.Text());
      const std::string expects(script.Text());
      int fd = -1;
      if (are_sockets) {
        peers_.push_back({kernel_.Inherit(fd), sends, expects});
      } else {
        fd = handover::NewMemoryFile("streams")->Release();
        CHECK(::write(fd, sends.data(), sends.size()) == static_cast<ssize_t>(sends.size()));
      }
      descriptors_.Add(fd);
      field->number = static_cast<uint64_t>(fd) + 1;
    }
  }

  void RunShard(unsigned id, std::unique_ptr<io::Loop> loop, handover::Reader state) {
    shard::Shard shard(id, {.cpu = 0, .allowed = {0}}, shared_);
    shard.Open(std::move(loop));
    shared_.stats[id] = &shard.context().stats;
    shard.handover().Import(state);
    shard.loop().SubmitAndWait(0);  // until all have imported
    shard.handover().FinishImport();
    shard.Run();
  }

  // It answers nothing.
  void RunControl(io::Loop& loop) {
    while (!have_ended_) {
      loop.SubmitAndWait(-1);
      outbox_.Drain(SIZE_MAX, Discard);
    }
  }

  static void Discard(std::span<const char> record) {
    const RecordKind kind = delivery::KindOf(record);
    if (kind == RecordKind::kRouteEvent) delete DecodePlain<shard::RouteEventRecord>(record).event;
    if (kind == RecordKind::kLeafEvent) delete DecodePlain<session::LeafEventRecord>(record).event;
    if (kind == RecordKind::kResolver) delete DecodePlain<shard::ResolverRecord>(record).batch;
    if (kind == RecordKind::kLookUpAccount)
      delete DecodePlain<session::AccountLookupRecord>(record).lookup;
    if (kind == RecordKind::kCheckPassword)
      delete DecodePlain<session::CheckPasswordRecord>(record).question;
    if (kind == RecordKind::kSystemRequest)
      delete DecodePlain<session::SystemRequestRecord>(record).request;
  }

  void Serve() {
    kernel_.Advance(10);
    for (const Peer& peer : peers_) {
      if (!peer.sends.empty()) peer.socket.Send(peer.sends);
    }
    kernel_.Advance(5100);  // past the timeouts of logins and barriers
    for (const Peer& peer : peers_) {
      const std::string got = peer.socket.Take();
      ExpectOfValidRecord(got.find(peer.expects) != got.npos,
                          "A peer expects\n" + peer.expects + "\nand has got\n" + got);
    }
  }

  void Stop() {
    for (unsigned id = 0; id < count_; ++id) {
      for (const RecordKind kind : {RecordKind::kStop, RecordKind::kStopRoutes})
        outbox_.SendPlain(id, shard::NoticeRecord{kind, 0});
    }
    outbox_.Publish([this](unsigned member) { kernel_.Wake(member); });
    kernel_.Advance(10'000);
    have_ended_ = true;
    kernel_.Turn(count_);
    for (unsigned id = 0; id < count_; ++id) CHECK(kernel_.HasEnded(id));
  }

  const unsigned count_;
  const unsigned open_;
  Descriptors descriptors_;
  store::SimulatedDisk disk_{1};
  subject::SubjectIndex index_;
  delivery::Interconnect interconnect_;
  shard::Placement placement_;
  const session::ServerSettings settings_;
  io::FakeKernel kernel_;
  shard::Shared shared_;
  delivery::ShardOutbox outbox_;
  std::vector<Peer> peers_;
  bool have_ended_ = false;
};

// The command line is not run, since it could ask for a signal. Nor has the resolver a directory
// or a URL.
bool ReadOptions(const config::RecordedFiles& files, Options& options) {
  if (files.empty()) return false;
  config::SystemEnvironment system;
  config::ReplayEnvironment environment(system, files);
  auto read = config::ReadConfig(files.begin()->first, environment);
  if (!read.ok() || !read->problems.errors().empty() || !config::Validate(read->config).empty())
    return false;
  options = std::move(read->config.options);
  options.resolver = {};
  return true;
}

// The parts of Upgrader::Import() that need no control shard. mesh_import has the mesh.
void ImportControl(handover::Reader fields, const Options& options) {
  fields.Number();
  fields.Text();
  fields.Text();
  fields.Number();
  ops::UpgradeResults results;
  results.Import(fields);
  ops::PublishedState::Values values;
  results.AddTo(values);
  fields.Group();
  leaf::Remotes remotes(1);
  leaf::Actions actions;
  remotes.Import(fields, options, 1, actions);
  if (fields.ok()) remotes.Configure(options, 1, actions);
}

// Returns whether it has come as far as the shards.
bool TakeOver(std::string_view bytes, handover::Failure& failure) {
  handover::Reader in(bytes, failure);
  handover::ReadHeader(in);
  const handover::Program program = handover::Program::Import(in);
  const config::RecordedFiles files = config::ImportFiles(in);
  const control::ProcessState process = control::ProcessState::Import(in);
  Options options;
  if (!in.ok() || process.shards > kShardsMax || !ReadOptions(files, options) ||
      options.jetstream.enabled != (process.shards > process.open_shards)) {
    return false;
  }
  CHECK(!program.arguments.empty() && !program.shown.empty());

  Successor successor(process, options);
  if (!successor.ImportAccounts(in)) return false;
  ImportControl(in.Group(), options);
  Field record;
  if (!in.ok() || !record.Parse(bytes) || record.fields.size() <= process.shards) return false;
  const std::string script = record.fields.back().Inside();
  record.fields.pop_back();
  handover::Failure ignored;
  successor.Run(std::span(record.fields).last(process.shards), {script, ignored});
  return true;
}

}  // namespace
}  // namespace martlet::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace martlet;
  const std::string_view bytes = fuzz::Input(data, size).Rest();
  if (const auto role = handover::Role::Parse(bytes))
    CHECK(handover::Role::Parse(role->Text())->Text() == role->Text());
  handover::Failure failure;
  const bool has_run = fuzz::TakeOver(bytes, failure);
  fuzz::ExpectOfValidRecord(has_run, "The record is refused. " + failure.reason);
  CHECK(!testing::Test::HasFailure());  // of the fake kernel
  return 0;
}

// Only libFuzzer has it.
extern "C" [[gnu::weak]] size_t LLVMFuzzerMutate(uint8_t* data, size_t size, size_t size_max);

// A change of random bytes nearly always breaks a length, and the record is refused at once.
extern "C" size_t LLVMFuzzerCustomMutator(uint8_t* data, size_t size, size_t size_max,
                                          unsigned seed) {
  using namespace martlet;
  base::Random random(seed);
  fuzz::Field record;
  std::vector<fuzz::Field*> all;
  if (record.Parse(fuzz::Input(data, size).Rest())) record.List(all);
  if (all.empty() || random.Next() % 8 == 0) return LLVMFuzzerMutate(data, size, size_max);
  const fuzz::Field other = *all[random.Next() % all.size()];
  all[random.Next() % all.size()]->Mutate(other, random);
  return record.Inside().copy(reinterpret_cast<char*>(data), size_max);
}
