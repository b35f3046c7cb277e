#include "jetstream/offload/manifest_follower.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <set>
#include <string_view>
#include <utility>

#include "base/simulator_hooks.h"
#include "jetstream/offload/listed_folder.h"
#include "jetstream/offload/manifest_access.h"
#include "jetstream/offload/object_scan.h"
#include "jetstream/stream/stream.h"
#include "store/log_stubs.h"

namespace martlet::jetstream {

void ManifestFollower::Step(const ManifestHead& head, const FolderSecrets& secrets,
                            const OffloadSteps::Then& on_end) {
  if (is_idle()) {
    const auto names = std::make_shared<OffloadSteps::Names>();
    const auto manifest = std::make_shared<absl::StatusOr<Manifest>>();
    const std::optional<ManifestRecord>& own = state().folder().manifest;
    const bool descends = own && IsSuccessor(*own, head);
    return steps_.Call(
        [=](bucket::Bucket& bucket) {
          absl::Status listed = bucket.List(secrets.folder, "", *names);
          if (!listed.ok() || !descends) return listed;
          return (*manifest = ReadManifest(bucket, head, secrets)).status();
        },
        [=, this] {
          Plan(*names, descends ? &manifest->value().objects : nullptr);
          if (is_idle()) on_end();
        });
  }
  if (!updates_.front().kept) return ReadSuccessor();
  if (context_.stream->config().is_hidden()) return steps_.Fail("the stream is being moved");
  OffloadChange change = {state().folder()};
  size_t budget = kSliceSteps;
  for (; !is_idle() && updates_.front().kept && RemoveGone(updates_.front(), budget);
       updates_.pop_front()) {
    change.dropped.push_back(updates_.front().row.id);
    if (const auto& successor = updates_.front().successor) change.added.push_back(*successor);
  }
  if (change.dropped.empty()) return budget == 0 ? void() : steps_.Fail(context_.disk->error());
  steps_.Record(std::move(change), [this, on_end] {
    if (is_idle()) on_end();
  });
}

void ManifestFollower::Plan(const OffloadSteps::Names& names,
                            const std::vector<OffloadObject>* manifest) {
  const std::set<std::string_view> listed(names.begin(), names.end());
  has_all_ = false;
  // Or this may be the empty directory under a mount.
  if (!listed.contains(kManifestName)) return;
  const uint64_t published = state().published_up_to();
  removed_up_to_ = 0;
  for (const OffloadObject& row : state().objects()) {
    const std::vector<store::SequenceRange> all = {{row.first, row.last}};
    if (listed.contains(ObjectName(row))) {
      if (row.removals_id == 0 || listed.contains(RemovalsName(row))) continue;
      updates_.push_back({row, row, all});
      updates_.back().successor.value().removals_id = 0;
    } else if (row.first > published) {
      // Its bodies are still here.
      if (!log().IsStub(store::LogStubs(log()).blocks().Next(row.first)))
        updates_.push_back({row, std::nullopt, all});
    } else if (manifest != nullptr) {
      const auto other = std::ranges::lower_bound(*manifest, row.first, {}, &OffloadObject::last);
      if (other == manifest->end() || other->first > row.last) {
        updates_.push_back({row, std::nullopt, std::vector<store::SequenceRange>()});
      } else if (other->id != row.id) {
        updates_.push_back({row, *other, std::nullopt});
        updates_.back().successor.value().has_erased |= row.has_erased;
      }
    }
  }
  std::set<uint64_t> known;
  for (const OffloadObject& row : state().objects()) known.insert(row.id);
  for (const Update& update : updates_) known.insert(update.successor.value_or(update.row).id);
  has_all_ = manifest != nullptr && std::ranges::all_of(*manifest, [&](const OffloadObject& one) {
               return known.contains(one.id);
             });
  if (!is_idle()) base::RareState("a store follows the manifest");
}

void ManifestFollower::ReadSuccessor() {
  const auto kept = std::make_shared<std::vector<store::SequenceRange>>();
  const auto status = std::make_shared<absl::Status>();
  steps_.Call(
      [=, folder = state().folder(),
       object = updates_.front().successor.value()](bucket::Bucket& bucket) {
        *status = ScanObject(bucket, folder, object, [&](const store::StoredMessage& message) {
          store::ExtendRanges(message.sequence, *kept);
        });
        return absl::OkStatus();
      },
      [=, this] {
        if (status->ok()) return void(updates_.front().kept = std::move(*kept));
        Reset();  // the owner may have replaced that one too
        steps_.Fail(std::string(status->message()));
      });
}

bool ManifestFollower::RemoveGone(Update& update, size_t& budget) {
  const store::LogBlocks& blocks = store::LogStubs(log()).blocks();
  const std::vector<store::SequenceRange>& kept = update.kept.value();
  for (uint64_t at = std::max(update.row.first, removed_up_to_ + 1);
       (at = blocks.Next(at)) != 0 && at <= update.row.last; ++at) {
    const auto range = std::ranges::lower_bound(kept, at, {}, &store::SequenceRange::last);
    if (range != kept.end() && range->first <= at) {
      at = range->last;
    } else if (budget == 0 || !context_.stream->Remove(at)) {
      return false;
    } else {
      --budget;
    }
    removed_up_to_ = at;
  }
  return true;
}

}  // namespace martlet::jetstream
