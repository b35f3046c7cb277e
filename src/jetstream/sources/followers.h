// The origin's side of mirrors and sources.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "jetstream/context.h"
#include "jetstream/sources/fetch.h"

namespace martlet::jetstream {

/// Answers the requests of the streams that copy this one, with messages that it has in its files.
/// The stream may be created later, deleted, and created again.
///
/// An origin that keeps messages only until they are acknowledged gets a consumer for each feed. A
/// request acknowledges all messages before its position.
///
/// Ownership: its strand's.
/// Bound:     one request for each feed; a reply has at most 1,024 messages and about 1 MiB.
class Followers {
 public:
  explicit Followers(Context& context) : context_(context) {}

  bool empty() const { return waiting_.empty(); }
  void Add(FetchRequest request);
  /// The feed has ended. Unless `consumer` is empty, so has the need for its consumer.
  void Remove(const std::string& follower, uint64_t feed, const std::string& consumer);
  /// The same for all feeds of a follower.
  void RemoveAll(const std::string& follower, const std::string& consumer);
  /// Another server has the stream now, and gets the requests when they are repeated.
  void Clear() { waiting_.clear(); }
  /// At the end of each turn.
  void Serve();

 private:
  void DeleteConsumer(const std::string& consumer);
  ApiError Attach(const FetchRequest& request);
  /// False: there is nothing to say yet.
  bool Answer(FetchRequest& request, FetchReply& reply);
  void Describe(const FetchRequest& request, FetchReply& reply) const;
  void Read(FetchRequest& request, FetchReply& reply);
  Lag CountLag(const FetchRequest& request, uint64_t sent) const;
  void Send(const FetchRequest& request, FetchReply reply);

  Context& context_;
  std::map<std::pair<std::string, uint64_t>, FetchRequest> waiting_;
  bool has_new_ = false;
  uint64_t served_up_to_ = 0;
};

}  // namespace martlet::jetstream
