#include "jetstream/offload/offload_state.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <utility>

#include <absl/strings/escaping.h>

#include "jetstream/offload/listed_folder.h"
#include "jetstream/shared/wire.h"

namespace martlet::jetstream {

OffloadState::OffloadState(std::optional<OffloadRecord> record) {
  if (!record) return;
  record_ = *std::move(record);
  std::string bytes;
  is_malformed_ = !folder().is_valid() || !absl::Base64Unescape(record_.objects, &bytes) ||
                  !WireReader(bytes).ReadAll(objects_);
  if (is_malformed_) objects_.clear();
  has_erased_ = std::ranges::any_of(objects_, &OffloadObject::has_erased);
  OnSaved();
}

const OffloadObject* OffloadState::Find(uint64_t sequence) const {
  const auto found = std::ranges::lower_bound(objects_, sequence, {}, &OffloadObject::last);
  return found != objects_.end() && found->first <= sequence ? &*found : nullptr;
}

void OffloadState::Apply(const OffloadChange& change, uint64_t store, bool is_recent) {
  ++changes_;
  const bool is_new = change.folder.name != folder().name;
  if (is_new) {
    objects_.clear();
    record_.removals.clear();
    record_.store = store;
  }
  // Only a leader that owns the folder draws a token, or in release 0.4.0 a claim.
  const uint64_t token = change.folder.next_token();
  if (is_recent &&
      (change.folder.claims != folder().claims || (token != 0 && token != folder().next_token())))
    record_.store = store;
  record_.folder = change.folder;
  const std::set<uint64_t> dropped(change.dropped.begin(), change.dropped.end());
  std::set<uint64_t> with_erased;  // also after the leader has copied the row
  std::vector<std::string> files;
  std::erase_if(objects_, [&](const OffloadObject& one) {
    if (!dropped.contains(one.id)) return false;
    AddFilesOf(one, files);
    if (one.has_erased) with_erased.insert(one.id);
    return true;
  });
  for (OffloadObject one : change.added) {
    one.has_erased |= with_erased.contains(one.id);
    objects_.insert(std::ranges::lower_bound(objects_, one.first, {}, &OffloadObject::first), one);
  }
  UpdateRemovals(change, files);
  saved_up_to_ = std::min(saved_up_to_, up_to());
  is_saved_ = false;
  if (is_new || !change.dropped.empty() || !change.added.empty()) OnListChanged();
}

void OffloadState::UpdateRemovals(const OffloadChange& change,
                                  const std::vector<std::string>& dropped) {
  std::vector<std::string>& names = record_.removals;
  const auto before = std::ssize(names);
  names.insert(names.end(), dropped.begin(), dropped.end());
  names.insert(names.end(), change.abandoned.begin(), change.abandoned.end());
  std::sort(names.begin() + before, names.end());
  std::inplace_merge(names.begin(), names.begin() + before, names.end());
  names.erase(std::unique(names.begin(), names.end()), names.end());
  std::vector<std::string> spared = change.deleted;
  for (const OffloadObject& one : change.added) AddFilesOf(one, spared);
  std::ranges::sort(spared);
  std::erase_if(names, [&](const std::string& name) {
    return change.forgets_removals || std::ranges::binary_search(spared, name);
  });
}

void OffloadState::OnErased(uint64_t sequence) {
  const OffloadObject* const object = Find(sequence);
  if (object == nullptr || object->has_erased) return;
  objects_[static_cast<size_t>(object - objects_.data())].has_erased = true;
  OnListChanged();
}

void OffloadState::OnListChanged() {
  std::string bytes;
  WireWriter(bytes).WriteAll(objects_);
  if (!is_malformed_) record_.objects = absl::Base64Escape(bytes);
  has_erased_ = std::ranges::any_of(objects_, &OffloadObject::has_erased);
  is_saved_ = false;
}

std::optional<OffloadRecord> OffloadState::Record() const {
  return empty() ? std::nullopt : std::optional(record_);
}

void OffloadState::OnSaved() {
  is_saved_ = true;
  saved_up_to_ = up_to();
}

void OffloadState::MarkUnsaved() {
  is_saved_ = empty();
  saved_up_to_ = 0;
}

}  // namespace martlet::jetstream
