// Errors that JetStream answers with.
#pragma once

#include <initializer_list>
#include <string>
#include <string_view>

#include "json/writer.h"

namespace martlet::jetstream {

/// Clients test `number`; the texts are the reference's.
///
/// Source: docs/internals/spec/jetstream-api.md section 2.
struct ApiError {
  int number = 0;  // err_code; 0: no error
  std::string text;
  int code = 400;

  explicit operator bool() const { return number != 0; }
};

/// A request needs replicas, and this server is not in a cluster that has them.
inline constexpr int kNotClusteredError = 10074;

// Those that several parts of the API use.
ApiError BadRequest();
ApiError NotEnabledForAccount();
/// The account has limits by tiers, but none for so many replicas.
ApiError NoTier();
ApiError StreamNotFound();
ApiError ConsumerNotFound();
ApiError NameInUse();
ApiError LimitsViolated(const std::string& consumers);
/// There is no leader, or it has changed during the request.
ApiError NoCluster();
ApiError InvalidJson(std::string_view why);
/// "stream name can not...": an invalid configuration, with a text of its own.
ApiError InvalidStream(std::string text);
/// A stream cannot store a message.
ApiError StoreFailed(std::string text);

/// A request that is `pedantic` would have been corrected.
ApiError Pedantic(std::string_view text);

/// The member `error`.
void WriteError(const ApiError& error, json::Writer& json);
/// An object with only that member.
std::string ErrorResponse(const ApiError& error);

/// For the members of a request that are times. An empty one was not given.
ApiError CheckTimes(std::initializer_list<std::string_view> times);

}  // namespace martlet::jetstream
