// A thread for questions that take long to answer.
#pragma once

#include <algorithm>
#include <cerrno>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <thread>
#include <unistd.h>
#include <utility>
#include <vector>

#include "base/cpus.h"
#include "base/exceptions.h"
#include "base/go_text.h"
#include "base/out_of_memory.h"
#include "base/unique_fd.h"

namespace martlet::control {

/// What the destructor of a Worker does about a question that is being answered.
enum class OpenWork : uint8_t { kAbandon, kAwait };

/// Answers questions on its own threads, one at a time on each. A thread is started when a question
/// arrives and no thread is free. While the system refuses even the first, Ask() does the work.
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
  /// `nice` is the priority of the threads; 0: that of the owner.
  Worker(const char* name, Find find, size_t threads_max = 1,
         OpenWork open_work = OpenWork::kAbandon, int nice = 0)
      : desk_(std::make_shared<Desk>(name, find)),
        threads_max_(threads_max),
        open_work_(open_work),
        nice_(nice) {}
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
      (void)base::StartThread(threads_, [desk = desk_, nice = nice_] { desk->Work(nice); });
    }
    if (threads_.empty()) {
      std::unique_lock lock(desk_->mutex);
      return desk_->AnswerNext(lock);
    }
    desk_->asked.notify_one();
  }
  /// Has each of its threads call `task` once, between two questions.
  void RunOnEachThread(void (*task)()) {
    {
      const std::lock_guard lock(desk_->mutex);
      desk_->task = task;
      desk_->tasks_due.clear();
      for (const std::thread& thread : threads_) desk_->tasks_due.push_back(thread.get_id());
    }
    desk_->asked.notify_all();
  }
  bool has_tasks_due() const {
    const std::lock_guard lock(desk_->mutex);
    return !desk_->tasks_due.empty();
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
        : name(name_in), find(find_in), ready(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
      if (!ready) base::EndWithReason("cannot create an eventfd: " + base::GoErrno(errno));
    }

    void Work(int nice) {
      base::NameThisThread(name);
      if (nice != 0) ::setpriority(PRIO_PROCESS, 0, nice);  // of this thread alone
      std::unique_lock lock(mutex);
      const std::thread::id self = std::this_thread::get_id();
      const auto has_task = [&] { return std::ranges::count(tasks_due, self) > 0; };
      for (;;) {
        asked.wait(lock, [&] { return ends || has_task() || !questions.empty(); });
        if (ends) return;
        has_task() ? RunTask(self, lock) : AnswerNext(lock);
      }
    }

    void RunTask(std::thread::id self, std::unique_lock<std::mutex>& lock) {
      const auto run = task;
      lock.unlock();
      run();
      lock.lock();
      std::erase(tasks_due, self);
    }

    void AnswerNext(std::unique_lock<std::mutex>& lock) {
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

    const char* const name;
    const Find find;
    const base::UniqueFd ready;
    std::mutex mutex;
    std::condition_variable asked;
    std::deque<Question> questions;
    std::vector<Answer> answers;
    void (*task)() = nullptr;
    std::vector<std::thread::id> tasks_due;
    size_t busy = 0;  // threads
    bool ends = false;
  };

  const std::shared_ptr<Desk> desk_;
  const size_t threads_max_;
  const OpenWork open_work_;
  const int nice_;
  std::vector<std::thread> threads_;
};

}  // namespace martlet::control
