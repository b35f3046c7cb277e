// From the bytes of a connection to the operations in them.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "base/kept_memory.h"
#include "delivery/session.h"
#include "session/unread_input.h"
#include "session/vocabulary.h"

namespace martlet::session {

/// A session's parser, and the memory that its input lies in.
///
/// Chunks are parsed in place. After a pause, the rest of a chunk waits in `unread` and is read
/// first when the session resumes.
///
/// Ownership: owned by the session, which is passed to each call.
/// Thread:    the session's shard.
template <class Parser>
class Intake {
 public:
  Parser& parser() { return parser_; }
  UnreadInput& unread() { return unread_; }
  const UnreadInput& unread() const { return unread_; }

  /// A new chunk. `work()` takes operations from the parser until there is none, or the session
  /// takes no more.
  template <class Work>
  void Take(const Session& session, std::string_view bytes, base::KeptMemory* memory, Work&& work) {
    if (!session.paused() && unread_.empty()) bytes = Read(session, bytes, memory, work);
    if (!bytes.empty()) unread_.Add(bytes, memory);
  }
  /// Resumes with the unread input.
  template <class Work>
  void Resume(const Session& session, Work&& work) {
    unread_.Resume(session, [&](std::string_view bytes, base::KeptMemory* memory) {
      return Read(session, bytes, memory, work);
    });
  }

  /// All input that has come and was not executed.
  void Export(handover::Writer& out) const {
    const handover::Writer::Group group(out);
    if (!parser_.unfinished().empty()) out.Text(parser_.unfinished());
    unread_.Export(out);
  }
  /// The input waits until the session resumes.
  void Import(handover::Reader& in) { unread_.Import(in.Group()); }

  /// Of the present chunk; null: it cannot be kept.
  base::KeptMemory* memory() const { return memory_; }
  /// The memory that holds the last operation, if it can be retained. The caller may keep it.
  base::KeptMemory* OperationMemory() {
    if (!parser_.holds()) return memory_;
    std::string text = parser_.TakeHeld();
    return text.empty() ? nullptr : new base::KeptText(std::move(text));
  }

 private:
  // Returns the input left unread by a pause.
  template <class Work>
  std::string_view Read(const Session& session, std::string_view bytes, base::KeptMemory* memory,
                        Work& work) {
    memory_ = memory;
    parser_.Push(bytes);
    work();
    const std::string_view rest = session.paused() ? parser_.TakeRest() : std::string_view();
    parser_.Save();
    memory_ = nullptr;
    return rest;
  }

  Parser parser_;
  base::KeptMemory* memory_ = nullptr;
  UnreadInput unread_;
};

}  // namespace martlet::session
