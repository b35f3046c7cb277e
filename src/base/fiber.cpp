#include "base/fiber.h"

#include <boost/context/detail/fcontext.hpp>
#include <sys/mman.h>
#include <utility>

#include "base/check.h"
#include "base/guest.h"
#include "base/out_of_memory.h"

#if defined(__has_feature)
#define MARTLET_HAS_FEATURE(name) __has_feature(name)
#else
#define MARTLET_HAS_FEATURE(name) 0
#endif
#if defined(__SANITIZE_ADDRESS__) || MARTLET_HAS_FEATURE(address_sanitizer)
#define MARTLET_ASAN
#include <sanitizer/asan_interface.h>
#endif
#if defined(__SANITIZE_THREAD__) || MARTLET_HAS_FEATURE(thread_sanitizer)
#define MARTLET_TSAN
#include <sanitizer/tsan_interface.h>
#endif

namespace martlet::base {
namespace {

// Boost's own fiber class tells the sanitizers of a switch only in a build that makes a system call
// for each, so this uses the layer below it.
namespace context = boost::context::detail;

constexpr size_t kStackBytes = size_t{512} << 10;
constexpr size_t kGuardBytes = size_t{64} << 10;  // whole pages on every architecture
constexpr size_t kIdleMax = 256;

thread_local Fiber* current_fiber = nullptr;

}  // namespace

struct Fiber::Stack {
  Stack() {
    void* const mapped = ::mmap(nullptr, kStackBytes, PROT_READ | PROT_WRITE,
                                MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK | MAP_NORESERVE, -1, 0);
    if (mapped == MAP_FAILED) EndWithoutMemory();
    memory = static_cast<char*>(mapped);
    (void)::mprotect(memory, kGuardBytes, PROT_NONE);
  }
  ~Stack() {
#ifdef MARTLET_ASAN
    // The sanitizer frees the megabytes of a fake stack only when its fiber leaves for good, so
    // this reports a switch there and back.
    void* own_frames = nullptr;
    __sanitizer_start_switch_fiber(&own_frames, memory, kStackBytes);
    __sanitizer_finish_switch_fiber(fake_stack, &thread_bottom, &thread_bytes);
    __sanitizer_start_switch_fiber(nullptr, thread_bottom, thread_bytes);
    __sanitizer_finish_switch_fiber(own_frames, nullptr, nullptr);
    __asan_unpoison_memory_region(memory, kStackBytes);
#endif
#ifdef MARTLET_TSAN
    __tsan_destroy_fiber(tsan_fiber);
#endif
    ::munmap(memory, kStackBytes);
  }
  Stack(const Stack&) = delete;
  Stack& operator=(const Stack&) = delete;

  char* memory = nullptr;
  context::fcontext_t other = nullptr;  // the fiber while it waits, else the thread
#ifdef MARTLET_ASAN
  void* fake_stack = nullptr;  // while it waits
  const void* thread_bottom = nullptr;
  size_t thread_bytes = 0;
#endif
#ifdef MARTLET_TSAN
  void* tsan_fiber = __tsan_create_fiber(0);
  void* tsan_thread = nullptr;
#endif
};

Fiber::Fiber(Fibers& fibers) : fibers_(fibers), stack_(std::make_unique<Stack>()) {
  stack_->other = context::make_fcontext(stack_->memory + kStackBytes, kStackBytes - kGuardBytes,
                                         [](context::transfer_t from) {
                                           Fiber& fiber = *static_cast<Fiber*>(from.data);
                                           fiber.stack_->other = from.fctx;
                                           fiber.Main();
                                         });
}

Fiber::~Fiber() = default;

Fiber* Fiber::Current() { return current_fiber; }

void Fiber::Main() {
#ifdef MARTLET_ASAN
  __sanitizer_finish_switch_fiber(nullptr, &stack_->thread_bottom, &stack_->thread_bytes);
#endif
  for (;;) {
    ContainFaults(run_);
    run_ = nullptr;
    Leave();
  }
}

void Fiber::Enter() {
  Stack& stack = *stack_;
#ifdef MARTLET_ASAN
  void* frames = nullptr;
  __sanitizer_start_switch_fiber(&frames, stack.memory, kStackBytes);
#endif
#ifdef MARTLET_TSAN
  stack.tsan_thread = __tsan_get_current_fiber();
  __tsan_switch_to_fiber(stack.tsan_fiber, 0);
#endif
  stack.other = context::jump_fcontext(stack.other, this).fctx;
#ifdef MARTLET_ASAN
  __sanitizer_finish_switch_fiber(frames, nullptr, nullptr);
#endif
}

void Fiber::Leave() {
  Stack& stack = *stack_;
#ifdef MARTLET_ASAN
  __sanitizer_start_switch_fiber(&stack.fake_stack, stack.thread_bottom, stack.thread_bytes);
#endif
#ifdef MARTLET_TSAN
  __tsan_switch_to_fiber(stack.tsan_thread, 0);
#endif
  stack.other = context::jump_fcontext(stack.other, nullptr).fctx;
#ifdef MARTLET_ASAN
  __sanitizer_finish_switch_fiber(stack.fake_stack, &stack.thread_bottom, &stack.thread_bytes);
#endif
}

void Fiber::Yield() {
  Fiber* const fiber = current_fiber;
  if (fiber == nullptr) return;
  fiber->fibers_.yielded_.PushBack(*fiber);
  fiber->fibers_.on_ready_();
  fiber->Leave();
}

Fibers::~Fibers() { CHECK(busy_ == 0); }

void Fibers::Start(const void* owner, std::function<void()> run) {
  if (idle_.empty()) idle_.push_back(std::make_unique<Fiber>(*this));
  Fiber& fiber = *idle_.back().release();
  idle_.pop_back();
  ++busy_;
  fiber.owner_ = owner;
  fiber.run_ = std::move(run);
  Continue(fiber);
}

void Fibers::Continue(Fiber& fiber) {
  CHECK(current_fiber == nullptr);
  current_fiber = &fiber;
  fiber.Enter();
  current_fiber = nullptr;
  if (fiber.run_) return;
  --busy_;
  idle_.emplace_back(&fiber);
  if (idle_.size() > kIdleMax) idle_.pop_back();
}

void Fibers::RunReady(const std::function<bool()>& goes_on) {
  while (ListNode* const node = yielded_.First()) {
    node->Unlink();
    ready_.PushBack(*node);
  }
  while (ListNode* const node = ready_.First()) {
    if (!goes_on()) return;
    node->Unlink();
    Continue(*static_cast<Fiber*>(node));
  }
}

void FiberQueue::Wait() {
  Fiber* const fiber = current_fiber;
  CHECK(fiber != nullptr);
  waiting_.PushBack(*fiber);
  fiber->Leave();
}

bool FiberQueue::WakeOne() {
  ListNode* const node = waiting_.First();
  if (node == nullptr) return false;
  Fibers& fibers = static_cast<Fiber*>(node)->fibers_;
  node->Unlink();
  fibers.ready_.PushBack(*node);
  fibers.on_ready_();
  return true;
}

}  // namespace martlet::base
