// The expected content of a stream that a benchmark has filled.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "companion/load/plan.h"

namespace martlet::load {

/// The messages that each client has published, and where the server has said that they are.
///
/// Places are kept as a sum, so that any number of messages needs the same memory: readers add up
/// what they find, and the sums are equal only if each message is where its acknowledgment said.
///
/// Thread:     each client's part belongs to its thread; others read it after that has ended.
struct StreamBook {
  struct Client {
    uint64_t sent = 0;
    uint64_t places = 0;
  };
  std::vector<Client> clients;

  uint64_t sent() const {
    uint64_t sum = 0;
    for (const Client& client : clients) sum += client.sent;
    return sum;
  }

  /// The part of a sum for message `number` of a client at `sequence` of the stream.
  static uint64_t PlaceOf(uint64_t number, uint64_t sequence) {
    uint64_t mixed = number * 0x9e3779b97f4a7c15ULL ^ sequence;
    mixed = (mixed ^ mixed >> 30) * 0xbf58476d1ce4e5b9ULL;
    mixed = (mixed ^ mixed >> 27) * 0x94d049bb133111ebULL;
    return mixed ^ mixed >> 31;
  }
};

/// The names of a plan's stream, and the subject of each message.
///
/// Streams:    ROOT                    all messages of all clients
/// Buckets:    $KV.BUCKET.3.4711       a key for each message
class StreamNames {
 public:
  explicit StreamNames(const Plan& plan);

  const std::string& stream() const { return stream_; }
  bool bucket() const { return bucket_; }
  /// All subjects of the stream.
  std::string filter() const { return bucket_ ? root_ + ">" : root_; }
  size_t subject_bytes_max() const { return root_.size() + size_t{2} * 21; }
  /// Writes the subject to `out` and returns its end.
  char* WriteSubject(uint32_t client, uint64_t number, char* out) const;
  bool IsSubject(std::string_view subject, uint32_t client, uint64_t number) const;

 private:
  bool bucket_;
  std::string stream_;
  std::string root_;
};

}  // namespace martlet::load
