// Requests on `$JS.API.>`.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <absl/functional/function_ref.h>

#include "jetstream/account.h"
#include "jetstream/api_error.h"
#include "jetstream/context.h"
#include "jetstream/fields.h"
#include "json/writer.h"

namespace martlet::jetstream {

/// The subjects below `$JS.API.` that address the server, rather than one stream or consumer.
inline constexpr const char* kApiSubjects[] = {"*",
                                               "STREAM.>",
                                               "META.>",
                                               "SERVER.>",
                                               "ACCOUNT.>",
                                               "CONSUMER.*",
                                               "CONSUMER.*.*",
                                               "CONSUMER.*.*.*",
                                               "CONSUMER.CREATE.*.*.>",
                                               "CONSUMER.DURABLE.*.*.*",
                                               "CONSUMER.LEADER.*.*.*",
                                               "CONSUMER.PEER.*.*.*"};

struct ApiRequest {
  Account& account;
  Context& context;
  const Incoming& message;
  std::vector<std::string_view> names;  // tokens behind the operation; the last one may be several
  const ReadingRules rules;

  /// Whether the body is an object or array. Several requests take anything else for none.
  bool HasObject() const;
  const StreamRegistry& registry() const { return *context.engine.registry; }
  /// Whether the body is empty, or an object without members.
  bool IsEmpty() const;
};

/// An answer in the making: one JSON object that begins with its type.
class ApiAnswer {
 public:
  /// `type` is a constant.
  explicit ApiAnswer(std::string_view type);

  /// To be called before members that only successful answers have.
  void Fail(const ApiError& error);
  /// The same for a request that was not looked at. `always` is JSON text behind the error.
  void Refuse(const ApiError& error, std::string_view always);
  bool failed() const { return failed_; }
  int error_number() const { return error_number_; }
  /// A step-down fails with the error of placements, but has asked for no resource.
  bool is_refusal() const { return failed_ && !type_.ends_with("_stepdown"); }
  /// Its client may now use new subjects. Those of a consumer reach this cluster anyway.
  Barrier barrier() const {
    if (failed_ || are_subjects_known_) return Barrier::kNone;
    if (type_ == "stream_create" || type_ == "stream_update" || type_ == "stream_restore")
      return Barrier::kClusters;
    return type_ == "consumer_create" ? Barrier::kMembers : Barrier::kNone;
  }
  void set_subjects_known() { are_subjects_known_ = true; }
  json::Writer& json() { return json_; }
  std::string_view Finish();
  /// A whole block, or empty.
  std::string& headers() { return headers_; }
  /// Not counted, and no audit advisory.
  void set_silent() { silent_ = true; }
  bool silent() const { return silent_; }
  /// Another server or a later turn answers.
  void Defer() { deferred_ = true; }
  bool deferred() const { return deferred_; }

 private:
  friend class DeferredAnswer;

  const std::string_view type_;
  std::string headers_;
  std::string body_;
  json::Writer json_{body_};
  int error_number_ = 0;
  bool failed_ = false;
  bool are_subjects_known_ = false;
  bool silent_ = false;
  bool deferred_ = false;
};

/// Takes the place of an answer, for a request that succeeds when a job of its stream has ended.
class DeferredAnswer {
 public:
  DeferredAnswer(const ApiRequest& request, ApiAnswer& answer);
  /// `write` adds the members behind the type.
  void Send(absl::FunctionRef<void(json::Writer&)> write) const;
  void Fail(const ApiError& error) const;
  /// Sends the answer if `fill` returns true, and returns the same.
  bool Try(absl::FunctionRef<bool(ApiAnswer&)> fill) const;

 private:
  Account* account_;
  Context* context_;
  std::string_view type_;
  std::string subject_;
  std::string reply_;
  std::string headers_;
  std::string body_;
};

/// Who performs a request in a cluster.
enum class Scope : uint8_t {
  kStream,   // the leader of the stream that it names
  kAccount,  // the meta leader, which only reads
  kChange,   // the meta leader, in order with its other changes
  kRestore,  // the meta leader, which has the stream until that is placed
};

/// The strand in whose turn a request is performed.
struct RequestTarget {
  std::string_view name;       // empty: nobody answers such a request
  bool is_stream = false;      // else it is one of the reserved names
  bool makes_files = false;    // probably; it decides only how soon the turn begins
  std::string_view type = {};  // of its answer
  Scope scope = Scope::kStream;
  bool repeats = false;  // performing it twice does no harm
  bool steps_down = false;
  bool is_recorded = false;        // see RequestRecord
  std::string_view consumer = {};  // the token behind the stream's name

  bool only_reads() const { return repeats && !steps_down && !type.ends_with("_create"); }
};
RequestTarget TargetOf(const Incoming& message);

/// Of a subject of the API.
std::string WithoutDomain(std::string_view subject);
/// Whether one of kApiSubjects matches this subject of the API.
bool IsForServer(std::string_view subject);

/// Performs a request and answers it. Source: docs/internals/spec/jetstream-api.md section 1.
/// With a `refusal` it only answers that. Returns whether a job of the stream will answer.
bool PerformRequest(Account& account, Context& context, const Incoming& message,
                    const ApiError& refusal = {});
/// Also counts the request and publishes its advisory.
void SendAnswer(Account& account, Context& context, const Incoming& message, ApiAnswer& answer);

/// The same where JetStream is off for the account.
void RefuseRequest(Context& context, const Incoming& message);

inline constexpr size_t kConsumerNamesMax = 1024;  // on a page
inline constexpr size_t kConsumerInfosMax = 256;
/// Writes the members of a page up to the beginning of its array. Returns the offset.
size_t BeginConsumerPage(int64_t wanted, size_t total, size_t limit, json::Writer& json);

// The handlers in the table of requests in api.cpp.
using Perform = void (*)(const ApiRequest& request, ApiAnswer& answer);
/// Refuses a placement in another cluster of the supercluster.
ApiError CheckOwnCluster(const ApiRequest& request, const StreamConfig& config);

void AccountInfo(const ApiRequest& request, ApiAnswer& answer);
void CreateStream(const ApiRequest& request, ApiAnswer& answer);
void UpdateStream(const ApiRequest& request, ApiAnswer& answer);
void ListStreamNames(const ApiRequest& request, ApiAnswer& answer);
void ListStreams(const ApiRequest& request, ApiAnswer& answer);
void StreamInfo(const ApiRequest& request, ApiAnswer& answer);
void DeleteStream(const ApiRequest& request, ApiAnswer& answer);
void BackUpStream(const ApiRequest& request, ApiAnswer& answer);
void RestoreStream(const ApiRequest& request, ApiAnswer& answer);
void PurgeStream(const ApiRequest& request, ApiAnswer& answer);
void GetMessage(const ApiRequest& request, ApiAnswer& answer);
void DeleteMessage(const ApiRequest& request, ApiAnswer& answer);
void CreateConsumer(const ApiRequest& request, ApiAnswer& answer);
void CreateDurable(const ApiRequest& request, ApiAnswer& answer);
void ListConsumerNames(const ApiRequest& request, ApiAnswer& answer);
void ListConsumers(const ApiRequest& request, ApiAnswer& answer);
void ConsumerInfo(const ApiRequest& request, ApiAnswer& answer);
void DeleteConsumer(const ApiRequest& request, ApiAnswer& answer);
void PauseConsumer(const ApiRequest& request, ApiAnswer& answer);
void UnpinConsumer(const ApiRequest& request, ApiAnswer& answer);
// Only in a cluster.
void StepDown(const ApiRequest& request, ApiAnswer& answer);
void RemovePeer(const ApiRequest& request, ApiAnswer& answer);
void RemoveConsumerPeer(const ApiRequest& request, ApiAnswer& answer);
void CancelStreamMove(const ApiRequest& request, ApiAnswer& answer);
void MoveOwnStream(const ApiRequest& request, ApiAnswer& answer);
void CancelOwnMove(const ApiRequest& request, ApiAnswer& answer);
void RescueStream(const ApiRequest& request, ApiAnswer& answer);

}  // namespace martlet::jetstream
