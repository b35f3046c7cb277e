#include "auth/password_queue.h"

#include <array>
#include <utility>

#include <openssl/evp.h>

#include "auth/nkey.h"
#include "base/check.h"

namespace martlet::auth {

PasswordQueue::PasswordQueue(size_t crowd_max) : crowd_max_(crowd_max), salt_(NewNuid()) {}

std::string PasswordQueue::KeyOf(const Question& question) const {
  // The hashes have no NUL, so the parts cannot be confused.
  std::string text = salt_ + question.hash;
  text += '\0';
  text += question.alternate_hash;
  text += '\0';
  text += question.password;
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest;
  unsigned size = 0;
  CHECK(EVP_Digest(text.data(), text.size(), digest.data(), &size, EVP_sha256(), nullptr) == 1);
  return {digest.begin(), digest.begin() + size};
}

bool PasswordQueue::Ask(Question question) {
  std::string key = KeyOf(question);
  if (right_.contains(key)) return true;
  if (asks_until_sweep_-- == 0) RemoveAbandoned();
  const Number number = ++last_number_;
  const auto [open, is_new] = open_.try_emplace(key);
  if (is_new) {
    open->second.comparison = {key, std::move(question.password), std::move(question.hash),
                               std::move(question.alternate_hash)};
  }
  open->second.waiters.insert(number);
  if (!open->second.is_in_work) {
    const auto [line, is_first] = lines_.try_emplace(question.address);
    if (is_first) turns_.push_back(question.address);
    line->second.insert(number);
  }
  waiters_.emplace(number, Waiter{std::move(key), std::move(question.address),
                                  std::move(question.ticket), question.asker});
  return false;
}

std::optional<PasswordQueue::Comparison> PasswordQueue::Next() {
  while (!turns_.empty()) {
    std::string address = std::move(turns_.front());
    turns_.pop_front();
    const std::set<Number>& line = lines_.at(address);
    while (!line.empty() && waiters_.at(*line.begin()).ticket.expired()) Remove(*line.begin());
    if (line.empty()) {
      lines_.erase(address);
      continue;
    }
    Open& open = open_.at(waiters_.at(*line.begin()).key);
    open.is_in_work = true;
    for (const Number number : open.waiters) lines_.at(waiters_.at(number).address).erase(number);
    turns_.push_back(std::move(address));
    return std::move(open.comparison);
  }
  return std::nullopt;
}

std::vector<PasswordQueue::Answer> PasswordQueue::Finish(const std::string& key, bool right) {
  if (right) {
    if (right_.size() >= kRememberedMax) right_.clear();
    right_.insert(key);
  }
  std::vector<Answer> answers;
  // A copy, because Remove() changes the set.
  for (const Number number : std::set(open_.at(key).waiters)) {
    const Waiter waiter = Remove(number);
    answers.push_back({waiter.asker, right ? Outcome::kRight : Outcome::kWrong});
    const auto line = lines_.find(waiter.address);
    if (right || line == lines_.end() || line->second.size() <= crowd_max_) continue;
    RemoveAbandonedOf(line->second);
    while (line->second.size() > crowd_max_)
      answers.push_back({Remove(*line->second.rbegin()).asker, Outcome::kCrowdedOut});
  }
  open_.erase(key);
  return answers;
}

PasswordQueue::Waiter PasswordQueue::Remove(Number number) {
  Waiter waiter = std::move(waiters_.extract(number).mapped());
  const auto open = open_.find(waiter.key);
  open->second.waiters.erase(number);
  if (open->second.is_in_work) return waiter;
  lines_.at(waiter.address).erase(number);
  if (open->second.waiters.empty()) open_.erase(open);
  return waiter;
}

void PasswordQueue::RemoveAbandonedOf(const std::set<Number>& numbers) {
  for (auto next = numbers.begin(); next != numbers.end();) {
    const Number number = *next++;
    if (waiters_.at(number).ticket.expired()) Remove(number);
  }
}

// Its cost is spread over as many questions as remain.
void PasswordQueue::RemoveAbandoned() {
  for (auto next = waiters_.begin(); next != waiters_.end();) {
    const auto& [number, waiter] = *next++;
    if (waiter.ticket.expired()) Remove(number);
  }
  std::erase_if(turns_, [this](const std::string& address) {
    return lines_.at(address).empty() && lines_.erase(address) != 0;
  });
  asks_until_sweep_ = waiters_.size();
}

}  // namespace martlet::auth
