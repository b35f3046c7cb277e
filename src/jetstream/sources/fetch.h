// What a mirror or a stream with sources asks of its origin, and what it gets.
#pragma once

#include <cstdint>
#include <string>

#include "jetstream/api_error.h"
#include "store/subject_filter.h"

namespace martlet::jetstream {

/// How many wanted messages an origin has behind a position.
struct Lag {
  uint64_t messages = 0;
  uint64_t counted_up_to = 0;  // 0: it was not counted
};

/// A feed has one request under way. The origin keeps it until it has something to say.
struct FetchRequest {
  std::string follower;  // the name of its stream
  uint64_t feed = 0;
  std::string consumer;  // for an origin that keeps messages only until they are acknowledged
  store::SubjectFilter filter;
  uint64_t start_sequence = 0;
  std::string start_time;
  int64_t origin_created_ns = 0;  // of the stream that the rest is about; 0: none is known
  uint64_t next = 0;              // all before it are stored by the follower
  Lag lag;
  uint64_t round = 0;   // the same for a request that is repeated
  uint64_t server = 0;  // in a cluster: of the follower
};

struct FetchReply {
  uint64_t feed = 0;
  ApiError error;
  int64_t origin_created_ns = 0;  // 0: there is no such stream

  // If that is not the stream of the request.
  uint64_t first_sequence = 0;
  uint64_t first_wanted = 0;  // by start sequence or time
  int64_t last_time_ns = 0;

  // If it is.
  std::string records;  // as store::AppendRecord() writes them
  uint64_t messages = 0;
  Lag lag;  // behind these. If it is not: no count, but the last message that the stream has
  uint64_t round = 0;
};

}  // namespace martlet::jetstream
