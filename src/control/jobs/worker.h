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
#include <sched.h>
#include <sys/eventfd.h>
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

/// A thread with kBatch does not take the CPU from a shard when it wakes up, but gets its full
/// share. A higher nice value would also put it behind all other programs of a busy host.
enum class Scheduling : uint8_t { kUsual, kBatch };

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
  Worker(const char* name, Find find, size_t threads_max = 1,
         OpenWork open_work = OpenWork::kAbandon, Scheduling scheduling = Scheduling::kUsual)
      : desk_(std::make_shared<Desk>(name, find)),
        threads_max_(threads_max),
        open_work_(open_work),
        scheduling_(scheduling) {}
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
      (void)base::StartThread(threads_, [desk = desk_, how = scheduling_] { desk->Work(how); });
    }
    if (threads_.empty()) {
      std::unique_lock lock(desk_->mutex);
      return desk_->AnswerNext(lock);
    }
    desk_->asked.notify_one();
  }
  /// Lets all but `kept` threads end. REQUIRES: no question is open, and no task is due.
  void ReleaseThreads(size_t kept) {
    if (threads_.size() <= kept) return;
    {
      const std::lock_guard lock(desk_->mutex);
      for (; threads_.size() > kept; threads_.pop_back()) {
        desk_->released.push_back(threads_.back().get_id());
        threads_.back().detach();
      }
    }
    desk_->asked.notify_all();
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

    void Work(Scheduling scheduling) {
      base::NameThisThread(name);
      if (scheduling == Scheduling::kBatch && ::sched_getscheduler(0) == SCHED_OTHER) {
        const sched_param none = {};
        ::sched_setscheduler(0, SCHED_BATCH, &none);  // of this thread alone
      }
      std::unique_lock lock(mutex);
      const std::thread::id self = std::this_thread::get_id();
      const auto has_task = [&] { return std::ranges::count(tasks_due, self) > 0; };
      const auto leaves = [&] { return ends || std::ranges::count(released, self) > 0; };
      for (;;) {
        asked.wait(lock, [&] { return leaves() || has_task() || !questions.empty(); });
        if (leaves()) break;
        has_task() ? RunTask(self, lock) : AnswerNext(lock);
      }
      std::erase(released, self);  // the next thread may get this id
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
    std::vector<std::thread::id> released;
    size_t busy = 0;  // threads
    bool ends = false;
  };

  const std::shared_ptr<Desk> desk_;
  const size_t threads_max_;
  const OpenWork open_work_;
  const Scheduling scheduling_;
  std::vector<std::thread> threads_;
};

}  // namespace martlet::control
