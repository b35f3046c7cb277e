// Which streams there are, and where: on this server alone, or as a cluster has agreed.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "jetstream/api_error.h"
#include "json/writer.h"

namespace martlet::jetstream {

class Account;
class ApiAnswer;
struct ApiRequest;
struct Context;
struct EngineContext;
struct PlannedStream;
struct Report;
struct ReportRequest;
class Stream;
class StreamCatalog;
struct StreamConfig;
namespace note {
struct AccountUsage;
struct Fetch;
struct Fetched;
}  // namespace note

/// All that the API, accounts and sources do differently in a replicated cluster. A server that
/// founds or joins one exchanges its registry while it runs, so callers take it from the
/// EngineContext each time.
///
/// Ownership: static; it has no state of its own.
/// Thread:    that of an engine. What changes or lists streams may wait, in the turn of a request.
class StreamRegistry {
 public:
  StreamRegistry(const StreamRegistry&) = delete;
  StreamRegistry& operator=(const StreamRegistry&) = delete;

  /// Whether a stream can have several replicas and a placement.
  virtual bool places_streams() const = 0;

  /// All streams of the account, wherever they are.
  virtual StreamCatalog& Listing(const Account& account) const = 0;
  /// Whether a restore must not take that name, because other servers have the stream.
  virtual bool IsElsewhere(const Account& account, const std::string& stream) const = 0;
  /// The stream runs here now, or has another configuration.
  virtual void OnListed(const Stream& stream) const = 0;

  // Between a mirror or source and its origin, if places_streams().

  /// To the leader of the origin. It may be lost.
  virtual void Send(EngineContext& engine, note::Fetch fetch) const = 0;
  virtual void Send(EngineContext& engine, uint64_t server, note::Fetched fetched) const = 0;

  // These answer the request, or defer the answer. `config` is as it was sent.

  virtual void Create(const ApiRequest& request, StreamConfig config, bool pedantic,
                      ApiAnswer& answer) const = 0;
  virtual void Update(const ApiRequest& request, StreamConfig config, bool pedantic,
                      ApiAnswer& answer) const = 0;
  virtual void Delete(const ApiRequest& request, ApiAnswer& answer) const = 0;

  /// An error if the files of that stream cannot be used, and nobody else has it.
  virtual ApiError CheckOnline(const Account& account, std::string_view stream) const = 0;
  /// In the first seconds of a cluster, more servers may be about to join. True: too few have yet,
  /// and the request will be performed again.
  virtual bool DeferForServers(const ApiRequest& request, int64_t replicas,
                               ApiAnswer& answer) const = 0;
  /// Whether there are servers for a new stream.
  virtual ApiError CheckPlacement(const Account& account, const StreamConfig& config) const = 0;
  /// For each of them, why it would not fit; or an empty text.
  virtual std::vector<std::string> CheckCapacity(
      const Account& account, const std::vector<PlannedStream>& streams) const = 0;
  virtual note::AccountUsage Usage(const Account& account) const = 0;
  /// The names of the other servers that lack the block `jetstream.offload`, with commas.
  virtual std::string ServersWithoutBucket(const EngineContext& engine) const = 0;
  /// The elements of a list of streams; nothing for one that has not answered.
  virtual std::vector<std::optional<std::string>> Describe(
      Context& asker, const Account& account, const std::vector<std::string>& names) const = 0;

  // Members of the info of the context's stream.

  /// `cluster`, also for one of its consumers.
  virtual void WriteGroup(const Context& context, json::Writer& json, std::string_view consumer,
                          int64_t consumer_replicas) const = 0;
  /// What only the answer to STREAM.INFO has.
  virtual void WriteInfoDetails(const Context& context, json::Writer& json) const = 0;
  /// What /jsz has if it is asked for the names of groups.
  virtual void WriteGroupNames(const Context& context, bool of_consumers,
                               json::Writer& json) const = 0;

  // For the monitor, about the replicas here that do not lead. These may wait too.

  /// An object for each name that has one.
  virtual std::vector<std::optional<std::string>> DescribeFollowers(
      const Account& account, const std::vector<std::string>& names,
      const ReportRequest& request) const = 0;
  virtual bool FollowerHasConsumer(const Account& account, const std::string& stream,
                                   const std::string& consumer) const = 0;
  /// Adds what this server leads, and the state of its cluster.
  virtual void AddToReport(Context& asker, const std::vector<const Account*>& accounts,
                           const ReportRequest& request, Report& report) const = 0;

 protected:
  StreamRegistry() = default;
  ~StreamRegistry() = default;
};

/// For a single server, and for the one that holds all streams of a cluster.
const StreamRegistry& LocalRegistry();
/// REQUIRES: the engine has a Cluster.
const StreamRegistry& ClusterRegistry();

}  // namespace martlet::jetstream
