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

#include "archive/sources_state.h"
#include "base/log_line.h"
#include "jetstream/backup/foreign_stream.h"
#include "jetstream/stream/stream_draft.h"
#include "store/disk.h"

namespace martlet::jetstream {

/// Reads the files of a nats-server in `store_dir`, and writes the same streams, messages,
/// consumers and positions in sources in our format. Damaged parts are skipped and reported. Given
/// the directories of several members of a cluster, it takes the most advanced replica of each
/// stream and of each consumer.
///
/// It stops with an error if a file cannot be read or written, if messages are missing that no
/// damage explains, or if an interest stream or a work queue would lack a consumer.
///
/// Thread: one.
/// Bound:  one file of messages in memory, and the index of one stream.
/// Source: docs/internals/spec/jetstream-cluster-and-store.md section 3.
class StoreImport {
 public:
  using Report = absl::FunctionRef<void(base::LogLevel level, const std::string& line)>;

  /// With kKeep, a server that starts in a cluster copies each stream to as many members as it had.
  enum class Replicas : uint8_t { kOne, kKeep };

  struct Result {
    size_t streams = 0;  // taken over now
    size_t consumers = 0;
    uint64_t messages = 0;
    size_t problems = 0;  // lines that are no information
    std::string error;    // the import is incomplete: call Undo()
  };

  /// `from` is its `store_dir`, which is only read. A stream that `to` has already stays as it is
  /// there. UnlockStreams() must have accepted `to`. All are borrowed.
  StoreImport(store::Disk& from, store::Disk& to, Report report);
  StoreImport(std::vector<store::Disk*> from, store::Disk& to, Report report,
              Replicas replicas = Replicas::kOne);

  Result Run();
  /// Removes everything that Run() has written.
  void Undo();

 private:
  struct Source {
    std::string account;
    std::string name;
    std::vector<ForeignStreamFiles> replicas;
  };

  void FindKnown();
  std::vector<Source> FindSources();
  void ImportStream(const Source& source);
  std::optional<ForeignStream> ReadStream(const Source& source, const ForeignStreamFiles& files);
  void CheckConfig(const Source& source, StreamConfig& config);
  void ImportMessages(const Source& source, const ForeignStreamFiles& files,
                      const StreamConfig& original, StreamDraft& draft);
  void ImportPositions(const Source& source, const ForeignStreamFiles& files,
                       const StreamDraft& draft, const std::string& id);
  archive::SourcesState ReadPositions(const Source& source, const ForeignStreamFiles& files);
  std::optional<int64_t> FindCreated(const std::string& account, const std::string& name) const;
  void ImportConsumers(const Source& source, StreamDraft& draft);
  void ImportConsumer(const Source& source, const std::string& name, StreamDraft& draft);
  static std::string Line(const Source& source, const std::string& what);
  void Warn(const Source& source, const std::string& what);
  void Fail(const std::string& error);
  bool failed() const { return !result_.error.empty(); }

  const std::vector<store::Disk*> from_;
  store::Disk& to_;
  const Report report_;
  const Replicas replicas_;
  Result result_;
  std::vector<Source> sources_;
  std::set<std::pair<std::string, std::string>> known_;  // accounts and names
  std::vector<std::string> made_;                        // ids
};

}  // namespace martlet::jetstream
