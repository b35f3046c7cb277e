// Takes over the streams of a nats-server that has stopped.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/functional/function_ref.h>

#include "base/log_line.h"
#include "jetstream/stream_draft.h"
#include "store/disk.h"

namespace martlet::jetstream {

/// Reads the files of a nats-server in `store_dir`, and writes the same streams, messages and
/// consumers in our format. Damaged parts are skipped and reported.
///
/// Thread: one.
/// Bound:  one file of messages in memory, and the index of one stream.
/// Source: docs/spec/jetstream-cluster-and-store.md section 3.
class StoreImport {
 public:
  using Report = absl::FunctionRef<void(base::LogLevel level, const std::string& line)>;

  struct Result {
    size_t streams = 0;  // taken over now
    size_t consumers = 0;
    uint64_t messages = 0;
    size_t problems = 0;  // lines that are no information
    std::string error;    // of the target disk: the import is incomplete
  };

  /// `from` is its `store_dir`, which is only read. A stream that `to` has already stays as it is
  /// there. All are borrowed.
  StoreImport(store::Disk& from, store::Disk& to, Report report);

  Result Run();
  /// Removes everything that Run() has written.
  void Undo();

 private:
  struct Source {
    std::string account;
    std::string directory;  // of the stream
    std::string label;      // for reports
  };

  void ImportStream(const Source& source);
  std::optional<ForeignStream> ReadStream(const Source& source);
  void CheckConfig(const Source& source, StreamConfig& config);
  void ImportMessages(const Source& source, StreamDraft& draft);
  void ImportBlock(const Source& source, uint64_t number, StreamDraft& draft);
  void ImportConsumer(const Source& source, const std::string& name, StreamDraft& draft);
  bool ReadFile(const std::string& path, std::string& text);
  void Warn(const Source& source, const std::string& what);
  void Fail() { result_.error = to_.error(); }

  store::Disk& from_;
  store::Disk& to_;
  const Report report_;
  Result result_;
  std::set<std::pair<std::string, std::string>> known_;  // accounts and names
  std::vector<std::string> made_;                        // ids
};

}  // namespace martlet::jetstream
