#include "resolver/retried_files.h"

namespace martlet::resolver {

absl::StatusOr<std::vector<std::string>> RetriedFiles::List() {
  absl::StatusOr<std::vector<std::string>> names = disk_->List();
  if (!names.ok()) return names;
  for (const std::string& name : OwedNames()) Find(name);
  std::erase_if(*names, [this](const std::string& name) { return owed_.contains(name); });
  for (const auto& [name, change] : owed_) {
    if (change.text) names->push_back(name);
  }
  return names;
}

absl::StatusOr<std::string> RetriedFiles::Read(const std::string& name) {
  const Change* const change = Find(name);
  if (change == nullptr) return disk_->Read(name);
  if (!change->text) return absl::NotFoundError(name);
  return *change->text;
}

absl::Status RetriedFiles::WriteOnce(const std::string& name, std::string_view text,
                                     bool is_durable) {
  absl::Status status = disk_->Write(name, text, is_durable);
  if (status.ok()) Forget(name);
  return status;
}

absl::Status RetriedFiles::Write(const std::string& name, std::string_view text, bool is_durable) {
  absl::Status status = WriteOnce(name, text, is_durable);
  if (!status.ok() && bytes_ + text.size() <= kOwedBytesMax) Owe(name, std::string(text));
  return status;
}

absl::Status RetriedFiles::Remove(const std::string& name) {
  absl::Status status = disk_->Remove(name);
  status.ok() ? Forget(name) : Owe(name, std::nullopt);
  return status;
}

bool RetriedFiles::Owes(const std::string& name, std::string_view text) const {
  const auto found = owed_.find(name);
  return found != owed_.end() && found->second.text == text;
}

// Backwards, so that the proof of a deletion is there before its JWT goes.
absl::Status RetriedFiles::Retry() {
  absl::Status first;
  const std::vector<std::string> names = OwedNames();
  for (auto name = names.rbegin(); name != names.rend(); ++name) {
    const Change* const change = Find(*name);
    if (change == nullptr) continue;
    const absl::Status status = change->text
                                    ? disk_->Write(*name, *change->text, /*is_durable=*/true)
                                    : disk_->Remove(*name);
    if (status.ok()) Forget(*name);
    first.Update(status);
  }
  return first;
}

void RetriedFiles::Owe(const std::string& name, std::optional<std::string> text) {
  Forget(name);
  Change change = {std::move(text), disk_->Read(name).value_or("")};
  bytes_ += change.text ? change.text->size() : 0;
  owed_.emplace(name, std::move(change));
}

void RetriedFiles::Forget(const std::string& name) {
  const auto found = owed_.find(name);
  if (found == owed_.end()) return;
  bytes_ -= found->second.text ? found->second.text->size() : 0;
  owed_.erase(found);
}

const RetriedFiles::Change* RetriedFiles::Find(const std::string& name) {
  const auto found = owed_.find(name);
  if (found == owed_.end()) return nullptr;
  const std::string& before = found->second.replaces;
  if (before.empty() || disk_->Read(name).value_or(before) == before) return &found->second;
  Forget(name);
  return nullptr;
}

std::vector<std::string> RetriedFiles::OwedNames() const {
  std::vector<std::string> names;
  names.reserve(owed_.size());
  for (const auto& [name, change] : owed_) names.push_back(name);
  return names;
}

void RetriedFiles::Export(handover::Writer& out) const {
  const handover::Writer::Group all(out);
  for (const auto& [name, change] : owed_) {
    const handover::Writer::Group one(out);
    out.Text(name);
    out.Text(change.replaces);
    out.Flag(change.text.has_value());
    out.Text(change.text.value_or(""));
  }
}

void RetriedFiles::Import(handover::Reader& in) {
  for (handover::Reader all = in.Group(); all.more();) {
    handover::Reader one = all.Group();
    const std::string name(one.Text());
    Change change = {std::nullopt, std::string(one.Text())};
    const bool is_write = one.Flag();
    const std::string_view text = one.Text();
    if (name.empty() || name.find('/') != name.npos)
      return one.Fail("a file name of the resolver is invalid");
    if (is_write) change.text = text;
    if (owed_.emplace(name, std::move(change)).second && is_write) bytes_ += text.size();
  }
}

}  // namespace martlet::resolver
