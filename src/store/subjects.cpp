#include "store/subjects.h"

#include <algorithm>
#include <cstring>
#include <new>
#include <utility>

#include "subject/subject.h"

namespace martlet::store {

Subject* Subjects::Find(std::string_view text) const {
  if (latest_ != nullptr && latest_->text() == text) return latest_;
  const auto found = by_text_.find(text);
  if (found == by_text_.end()) return nullptr;
  return latest_ = *found;
}

Subject& Subjects::Take(std::string_view text) {
  if (latest_ != nullptr && latest_->text() == text) return *latest_;
  const auto place = by_text_.lower_bound(text);
  if (place != by_text_.end() && (*place)->text() == text) return *(latest_ = *place);
  auto* const subject = new (::operator new(sizeof(Subject) + text.size())) Subject;
  subject->text_bytes = static_cast<uint32_t>(text.size());
  std::memcpy(reinterpret_cast<char*>(subject + 1), text.data(), text.size());
  subject->serial = ++serials_;
  if (free_ids_.empty()) {
    subject->id = static_cast<uint32_t>(by_id_.size());
    by_id_.push_back(subject);
  } else {
    subject->id = free_ids_.back();
    free_ids_.pop_back();
    by_id_[subject->id] = subject;
  }
  by_text_.insert(place, subject);
  return *(latest_ = subject);
}

void Subjects::Erase(Subject& subject) {
  by_text_.erase(&subject);
  by_id_[subject.id] = nullptr;
  free_ids_.push_back(subject.id);
  if (latest_ == &subject) latest_ = nullptr;
  subject.~Subject();
  ::operator delete(&subject);
}

void Subjects::Clear() {
  by_text_.clear();
  for (Subject* const subject : std::exchange(by_id_, {nullptr})) {
    if (subject == nullptr) continue;
    subject->~Subject();
    ::operator delete(subject);
  }
  free_ids_.clear();
  latest_ = nullptr;
}

std::string_view Subjects::LiteralPrefix(std::string_view filter) {
  size_t end = 0;
  subject::ForEachToken(filter, [&](std::string_view token) {
    if (token == "*" || token == ">") return false;
    end = static_cast<size_t>(token.data() + token.size() - filter.data());
    return true;
  });
  return filter.substr(0, end);
}

bool Subjects::Matches(std::string_view filter, std::string_view subject) {
  return filter.empty() || filter == subject || subject::Matches(filter, subject);
}

}  // namespace martlet::store
