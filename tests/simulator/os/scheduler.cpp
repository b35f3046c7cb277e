#include "os/scheduler.h"

#include <algorithm>
#include <boost/context/detail/fcontext.hpp>
#include <cerrno>
#include <link.h>
#include <map>
#include <optional>
#include <span>
#include <sys/mman.h>
#include <utility>

#include "base/check.h"
#include "os/chance.h"

namespace martlet::simulator {
namespace {

namespace context = boost::context::detail;

constexpr size_t kStackBytes = size_t{1} << 20;

// Those with equal keys stay in the order of their insertion.
using Events = std::multimap<Time, std::function<void()>>;
using Waiters = std::multimap<const void*, Thread*>;

Time now = 0;
Events events;
Waiters waiters;
Thread* current = nullptr;
std::vector<char*> free_stacks;
// The thread-local variables of the program, without those of shared libraries.
std::span<char> locals;
std::vector<char> initial_locals;

int FindLocals(dl_phdr_info* program, size_t /*size*/, void* /*argument*/) {
  for (const auto& segment : std::span(program->dlpi_phdr, program->dlpi_phnum)) {
    if (segment.p_type != PT_TLS) continue;
    // NOLINTNEXTLINE(performance-no-int-to-ptr)
    const auto* const image = reinterpret_cast<const char*>(program->dlpi_addr + segment.p_vaddr);
    locals = {static_cast<char*>(program->dlpi_tls_data), segment.p_memsz};
    initial_locals.assign(image, image + segment.p_filesz);
    initial_locals.resize(segment.p_memsz);
  }
  return 1;
}

char* TakeStack() {
  if (free_stacks.empty()) {
    void* const stack = ::mmap(nullptr, kStackBytes, PROT_READ | PROT_WRITE,
                               MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    CHECK(stack != MAP_FAILED);
    return static_cast<char*>(stack);
  }
  char* const stack = free_stacks.back();
  free_stacks.pop_back();
  return stack;
}

}  // namespace

// Never freed, so that a handle stays valid.
struct Thread {
  Thread(ThreadGroup* its_group, std::function<void()> its_run)
      : group(its_group), run(std::move(its_run)) {
    if (group != nullptr) group->threads_.push_back(this);
  }

  static void Main(context::transfer_t from) {
    Thread& thread = *current;
    thread.other = from.fctx;
    thread.run();
    for (; !thread.at_exit.empty(); thread.at_exit.pop_back()) thread.at_exit.back()();
    thread.End();
    thread.Leave();
  }

  void RunAt(Time time) {
    const Time latency = OsChance().Spread(kMicrosecond, group ? group->latency_max : 50'000);
    event = events.emplace(std::max(time, now) + latency, [this] { Enter(); });
  }

  void Unschedule() {
    if (event) events.erase(*std::exchange(event, std::nullopt));
    if (waiter) waiters.erase(*std::exchange(waiter, std::nullopt));
  }

  void Enter() {
    event.reset();
    Unschedule();
    if (group != nullptr && group->is_frozen_) return group->held_.push_back(this);
    current = this;
    std::ranges::copy(own_locals, locals.begin());
    other = context::jump_fcontext(other, nullptr).fctx;
    std::ranges::copy(locals, own_locals.begin());
    current = nullptr;
  }

  void Leave() {
    const int error = errno;
    other = context::jump_fcontext(other, nullptr).fctx;
    errno = error;
  }

  void End() {
    if (std::exchange(has_ended, true)) return;
    Unschedule();
    free_stacks.push_back(stack);
    Wake(this);
  }

  ThreadGroup* const group;
  const std::function<void()> run;
  char* const stack = TakeStack();
  // The thread while it waits, else the scheduler.
  context::fcontext_t other = context::make_fcontext(stack + kStackBytes, kStackBytes, Main);
  std::vector<char> own_locals = initial_locals;
  std::vector<std::function<void()>> at_exit;
  std::optional<Events::iterator> event;
  std::optional<Waiters::iterator> waiter;
  bool is_woken = false;
  bool has_ended = false;
};

void ThreadGroup::KillThreads() {
  for (Thread* const thread : std::exchange(threads_, {})) thread->End();
  held_.clear();
  if (CurrentGroup() == this) current->Leave();
}

void ThreadGroup::SetFrozen(bool is_frozen) {
  is_frozen_ = is_frozen;
  for (Thread* const thread : std::exchange(held_, {})) thread->RunAt(now);
}

Time Now() { return now; }

void Spend(Time time) { now += time; }

void At(Time time, std::function<void()> event) { events.emplace(time, std::move(event)); }

void Simulate(std::function<void()> main) {
  ::dl_iterate_phdr(FindLocals, nullptr);
  for (const Thread* const thread = StartThread(nullptr, std::move(main)); !thread->has_ended;) {
    CHECK(!events.empty());
    const Events::node_type next = events.extract(events.begin());
    now = std::max(now, next.key());
    next.mapped()();
  }
}

Thread* StartThread(ThreadGroup* group, std::function<void()> run) {
  auto* const thread = new Thread(group, std::move(run));
  thread->RunAt(now);
  return thread;
}

void Join(Thread* thread) {
  while (!thread->has_ended) Wait(thread);
}

Thread* CurrentThread() { return current; }

ThreadGroup* CurrentGroup() { return current == nullptr ? nullptr : current->group; }

void AtThreadExit(std::function<void()> run) { current->at_exit.push_back(std::move(run)); }

bool Wait(const void* address, Time deadline) {
  CHECK(current != nullptr);
  Thread& thread = *current;
  if (address != nullptr) thread.waiter = waiters.emplace(address, &thread);
  if (deadline != kNever) thread.RunAt(deadline);
  thread.Leave();
  return std::exchange(thread.is_woken, false);
}

void Wake(const void* address, size_t count) {
  for (; count > 0; --count) {
    const auto found = waiters.lower_bound(address);
    if (found == waiters.end() || found->first != address) return;
    Thread& thread = *found->second;
    thread.Unschedule();
    thread.is_woken = true;
    thread.RunAt(now);
  }
}

void MaybePreempt() {
  if (OsChance().OneIn(16)) Sleep(0);
}

}  // namespace martlet::simulator
