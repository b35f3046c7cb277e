#include "jetstream/offload/stub_rebuilder.h"

#include <algorithm>
#include <utility>

#include <absl/strings/str_cat.h>

#include "base/simulator_hooks.h"
#include "jetstream/engine_context.h"
#include "jetstream/offload/object_scan.h"
#include "jetstream/offload/shard_offload.h"
#include "jetstream/stream/stream_files.h"
#include "store/log_stubs.h"

namespace martlet::jetstream {

std::string StubRebuilder::Reason(const Rebuild& rebuild) {
  return "files of its offloaded messages are lost or damaged, and are rebuilt from the bucket" +
         (rebuild.error.empty() ? "" : ", which has failed so far: " + rebuild.error);
}

std::string StubRebuilder::Obstacle(const std::string& files) const {
  const auto found = rebuilds_.find(files);
  return found == rebuilds_.end() || found->second.blocks.empty() ? "" : Reason(found->second);
}

std::string StubRebuilder::Check(const std::string& files, const OffloadState& state,
                                 store::MessageLog& log, std::vector<store::SequenceRange> lost) {
  if (state.objects().empty()) return {};
  const store::LogBlocks& blocks = store::LogStubs(log).blocks();
  // Without the inventory, only the manifest's records show that a message was removed.
  if (state.folder().manifest && !blocks.files()->inventory().is_whole())
    std::ranges::copy(UnexplainedGaps(blocks, state), back_inserter(lost));
  std::ranges::copy(RangesWithRemoved(blocks, state), back_inserter(lost));
  lost = store::UnitedRanges(std::move(lost));
  const std::vector<RebuiltBlock> plan = PlanRebuild(blocks, state, lost);
  Rebuild& rebuild = rebuilds_[files];
  // What the last round has left is not in the bucket either.
  if (plan.empty() || (rebuild.error.empty() && rebuild.lost == lost)) {
    rebuilds_.erase(files);
    return {};
  }
  base::RareState("stubs are rebuilt");
  rebuild.state = state;
  rebuild.lost = std::move(lost);
  rebuild.blocks.assign(plan.begin(), plan.end());
  BeginNext(files);
  return Reason(rebuild);
}

absl::Status StubRebuilder::Fetch(bucket::Bucket& bucket, const OffloadFolder& folder,
                                  const std::vector<OffloadObject>& objects,
                                  const RebuiltBlock& block, Fetched& out) {
  absl::Status status;
  for (auto object = objects.begin(); object != objects.end() && status.ok(); ++object) {
    const auto left = ReadRangesLeft(bucket, folder, *object);
    // Removed messages that return are better than lost ones.
    if (!left.ok() && !absl::IsDataLoss(left.status())) return left.status();
    status = ScanObject(bucket, folder, *object, [&](const store::StoredMessage& message) {
      const auto has = [&](const auto& ranges) {
        return store::RangesHave(ranges, message.sequence);
      };
      if ((has(block.intact) || has(block.lost)) && (!left.ok() || has(*left)))
        out.stubs.Add(message);
    });
  }
  if (!absl::IsNotFound(status) && !absl::IsDataLoss(status)) return status;
  std::vector<std::string> names;
  if (absl::Status listed = bucket.List(folder.name, "", names); !listed.ok()) return listed;
  if (names.empty())
    return absl::UnavailableError("the bucket has nothing in the folder " + folder.name +
                                  "; check the mount and the url");
  out.loss = std::string(status.message());
  return absl::OkStatus();
}

void StubRebuilder::BeginNext(const std::string& files) {
  Rebuild& rebuild = rebuilds_.at(files);
  const RebuiltBlock& block = rebuild.blocks.front();
  const std::vector<OffloadObject>& all = rebuild.state.objects();
  const std::vector<OffloadObject> objects(
      std::ranges::lower_bound(all, block.first, {}, &OffloadObject::last),
      std::ranges::upper_bound(all, block.last, {}, &OffloadObject::first));
  rebuild.fetched = std::make_shared<Fetched>();
  rebuild.job = std::make_unique<BucketJob>(
      engine_, engine_.offload->reads,
      [objects, block, folder = rebuild.state.folder(), out = rebuild.fetched](
          bucket::Bucket& bucket) { return Fetch(bucket, folder, objects, block, *out); },
      [this, files] { engine_.offload->InBackground([this, files] { OnFetched(files); }); });
}

void StubRebuilder::OnFetched(const std::string& files) {
  Rebuild& rebuild = rebuilds_.at(files);
  const RebuiltBlock& block = rebuild.blocks.front();
  const std::shared_ptr<const Fetched> fetched = std::move(rebuild.fetched);
  rebuild.error = std::exchange(rebuild.job, nullptr)->error();
  if (rebuild.error.empty() && !fetched->loss.empty()) {
    engine_.host.Report(base::LogLevel::kError,
                        absl::StrCat("JetStream cannot rebuild messages ", block.first, " to ",
                                     block.last, " of streams/", files, ": ", fetched->loss));
  } else if (rebuild.error.empty() &&
             !store::LogStubs::WriteFiles(*StreamFiles(*engine_.disk, files).Blocks(), block.first,
                                          block.last, fetched->stubs.Views())) {
    rebuild.error = engine_.disk->error();
  }
  if (!rebuild.error.empty()) return rebuild.blocks.clear();  // the next load begins again
  rebuild.blocks.pop_front();
  if (!rebuild.blocks.empty()) return BeginNext(files);
  rebuild.state = {};
  on_rebuilt_();
}

}  // namespace martlet::jetstream
