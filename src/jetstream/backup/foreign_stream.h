// Reads the directory of one stream of nats-server, and adopts its positions in its sources.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "jetstream/sources/source_positions.h"
#include "jetstream/stream/stream_config.h"
#include "store/disk.h"

namespace martlet::jetstream {

/// The files below `jetstream/<account>/streams/<name>`, as nats-server would find them at a start.
///
/// Thread: one.
/// Errors: a file that cannot be read looks like a missing one and sets `error`, if that is empty.
///         Check it before acting on what is missing.
/// Source: docs/internals/spec/jetstream-cluster-and-store.md section 3.
class ForeignStreamFiles {
 public:
  struct Meta {
    std::string text;
    bool has_right_sum = false;
  };
  /// Orders the replicas of a stream: the greatest has applied the most.
  struct Progress {
    uint64_t last_sequence = 0;
    uint64_t removed = 0;  // 0 if unknown

    bool operator<(const Progress& other) const {
      return last_sequence != other.last_sequence ? last_sequence < other.last_sequence
                                                  : removed < other.removed;
    }
  };

  /// `disk` and `error` are borrowed.
  ForeignStreamFiles(store::Disk& disk, std::string directory, std::string name,
                     std::string& error);

  const std::string& directory() const { return directory_; }
  bool IsEncrypted() const { return Read("meta.key").has_value(); }
  std::optional<Meta> ReadMeta() const { return ReadMetaIn("", name_); }
  Progress ReadProgress() const;

  /// Ascending numbers of the blocks that have a file or an index.
  std::vector<uint64_t> Blocks() const;
  std::string ReadBlock(uint64_t number) const;
  std::optional<std::string> ReadBlockIndex(uint64_t number) const;
  std::optional<std::string> ReadIndex() const { return Read(messages_ + "/index.db"); }
  std::optional<std::string> ReadSources() const { return Read("sources.db"); }

  std::vector<std::string> Consumers() const;
  std::optional<Meta> ReadConsumerMeta(const std::string& name) const;
  std::optional<std::string> ReadConsumerState(const std::string& name) const;

 private:
  std::optional<std::string> Read(const std::string& path) const;
  std::optional<Meta> ReadMetaIn(const std::string& prefix, const std::string& key) const;

  store::Disk& disk_;
  const std::string directory_;
  const std::string name_;
  std::string& error_;
  std::string messages_ = "msgs";
};

/// The sorted names in a directory of nats-server, without those that it has begun to delete.
/// Errors: as above.
std::vector<std::string> ListForeign(store::Disk& disk, const std::string& path,
                                     std::string& error);

/// The name that nats-server has for a source. Unlike StreamSource::Key(), it also tells apart
/// sources with another API prefix or with a consumer of their own.
///
/// Source: reference composeIName.
std::string ForeignSourceKey(const StreamSource& source);

/// Makes the position that nats-server had in a source usable here: it gets our key and, since
/// releases before 2.15 recorded none, the identity of the present origin, if there is one. Without
/// that the origin would count as new and be copied from its beginning. Returns whether `positions`
/// have changed.
bool AdoptSourcePosition(const StreamSource& source, std::optional<int64_t> origin_created_ns,
                         SourcePositions& positions);

}  // namespace martlet::jetstream
