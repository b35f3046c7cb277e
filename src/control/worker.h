// A thread for questions that take long to answer.
#pragma once

#include <algorithm>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <sys/eventfd.h>
#include <thread>
#include <unistd.h>
#include <utility>
#include <vector>

#include "base/cpus.h"
#include "base/guest.h"
#include "base/unique_fd.h"

namespace martlet::control {

/// What the destructor of a Worker does about a question that is being answered.
enum class OpenWork : uint8_t { kAbandon, kAwait };

/// Answers questions on its own threads, one at a time on each. A thread is started when a question
/// arrives and no thread is free.
///
/// Thread:     the owner asks; the worker's threads answer, and make ready_fd() readable.
/// Bound:      the number of questions that the owner has open.
/// Lifetime:   by default the destructor does not wait, because a look-up can take many seconds if
///             a name server is silent. The thread shares ownership of what it still needs, so
///             `find` must use nothing but its question, and nothing that exit() destroys.
template <typename Question, typename Answer>
class Worker {
 public:
  using Find = Answer (*)(const Question& question);

  /// `name` is shown by ps and top, and has at most 15 bytes. `find` is the function that blocks.
  Worker(const char* name, Find find, size_t threads_max = 1,
         OpenWork open_work = OpenWork::kAbandon)
      : desk_(std::make_shared<Desk>(name, find)),
        threads_max_(threads_max),
        open_work_(open_work) {}
  ~Worker() {
    bool abandons = false;
    {
      const std::lock_guard lock(desk_->mutex);
      desk_->ends = true;
      abandons = desk_->busy > 0 && open_work_ == OpenWork::kAbandon;
    }
    desk_->asked.notify_all();
    for (std::thread& thread : threads_) abandons ? thread.detach() : thread.join();
  }
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;

  void Ask(Question question) {
    size_t open = 0;
    {
      const std::lock_guard lock(desk_->mutex);
      desk_->questions.push_back(std::move(question));
      open = desk_->questions.size() + desk_->busy;
    }
    if (threads_.size() < std::min(open, threads_max_)) {
      threads_.emplace_back(base::AsGuest([desk = desk_] { desk->Work(); }));
    }
    desk_->asked.notify_one();
  }
  /// Readable when answers have arrived.
  int ready_fd() const { return desk_->ready.get(); }
  std::vector<Answer> TakeAnswers() {
    uint64_t count;
    (void)!::read(desk_->ready.get(), &count, sizeof count);
    const std::lock_guard lock(desk_->mutex);
    return std::exchange(desk_->answers, {});
  }

 private:
  struct Desk {
    Desk(const char* name_in, Find find_in)
        : name(name_in), find(find_in), ready(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {}

    void Work() {
      base::NameThisThread(name);
      std::unique_lock lock(mutex);
      for (;;) {
        asked.wait(lock, [this] { return ends || !questions.empty(); });
        if (ends) return;
        const Question question = std::move(questions.front());
        questions.pop_front();
        ++busy;
        lock.unlock();
        Answer answer = find(question);
        lock.lock();
        --busy;
        answers.push_back(std::move(answer));
        const uint64_t one = 1;
        (void)!::write(ready.get(), &one, sizeof one);
      }
    }

    const char* const name;
    const Find find;
    const base::UniqueFd ready;
    std::mutex mutex;
    std::condition_variable asked;
    std::deque<Question> questions;
    std::vector<Answer> answers;
    size_t busy = 0;  // threads
    bool ends = false;
  };

  const std::shared_ptr<Desk> desk_;
  const size_t threads_max_;
  const OpenWork open_work_;
  std::vector<std::thread> threads_;
};

}  // namespace martlet::control
