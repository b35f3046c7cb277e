// Reference-counted memory with several users on one thread.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

namespace martlet::base {

/// Base of memory that lives as long as there is a reference to it. The count is not atomic,
/// because all users are on one thread.
struct KeptMemory {
  uint32_t keepers = 0;
  uint32_t waits = 0;                          // users that keep it until a client has read it
  uint32_t bytes = 0;                          // its size; 0: its creator counts or bounds it
  bool scarce = false;                         // belongs to a shared pool: keep it only briefly
  void (*unused)(KeptMemory& self) = nullptr;  // called when the last user lets go

  void Keep() { ++keepers; }
  void Release() {
    if (--keepers == 0) unused(*this);
  }

  /// The same for what waits to be read: in `total` its bytes are counted once, however many wait.
  void KeepWaiting(uint64_t& total) {
    Keep();
    if (waits++ == 0) total += bytes;
  }
  void ReleaseWaiting(uint64_t& total) {
    if (--waits == 0) total -= bytes;
    Release();
  }
};

/// Keeps memory, or nothing, as long as it lives itself.
class BufferRef {
 public:
  explicit BufferRef(KeptMemory* memory) : memory_(memory) {
    if (memory_ != nullptr) memory_->Keep();
  }
  ~BufferRef() {
    if (memory_ != nullptr) memory_->Release();
  }
  BufferRef(BufferRef&& other) noexcept : memory_(std::exchange(other.memory_, nullptr)) {}
  BufferRef& operator=(BufferRef&& other) noexcept {
    std::swap(memory_, other.memory_);
    return *this;
  }

  KeptMemory* get() const { return memory_; }

 private:
  KeptMemory* memory_;
};

/// A text on the heap, freed when the last user lets go.
struct KeptText : KeptMemory {
  explicit KeptText(std::string t) : text(std::move(t)) {
    bytes = static_cast<uint32_t>(text.size());
    unused = [](KeptMemory& self) { delete static_cast<KeptText*>(&self); };
  }
  const std::string text;
};

}  // namespace martlet::base
