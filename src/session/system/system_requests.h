// Receives the system account's requests to this server.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "delivery/shard_messages.h"
#include "session/system/jetstream_refusal.h"
#include "session/system/linked_servers.h"
#include "session/system/service.h"
#include "session/vocabulary.h"

namespace martlet::session {

/// A request on `$SYS.REQ.SERVER.PING`, or another one of the server's subjects.
struct SystemRequest {
  std::string subject;
  std::string reply;
  std::string body;
  std::string accepted_encoding;
  std::string answer_headers;
  std::string answer;                 // empty: none
  size_t bytes = 0;                   // that it counts for; 0: the server has made it itself
  bool tells_of_newcomer = false;     // it is no request: see TellOfNewcomer()
  bool is_from_system_user = false;   // for certain: neither through an import nor over a link
  bool has_other_meta_group = false;  // it asks all servers, from a cluster with its own JetStream
  bool only_encodes = false;          // `body` is an answer for a user, and `reply` its address

  bool is_of_account() const { return only_encodes || subject.starts_with("$SYS.REQ.ACCOUNT."); }
};
/// For the control shard, which knows the server as a whole; and back with the answer. The receiver
/// owns the request.
struct SystemRequestRecord {
  RecordKind kind = RecordKind::kSystemRequest;
  SystemRequest* request = nullptr;
};

class ClientSession;

inline constexpr std::string_view kSubscribersSubject = "$SYS.DEBUG.SUBSCRIBERS";

/// Passes on a request by which a client asks all servers about `account`: its own, or the one
/// whose import has made the request. False: `request` is none of these.
bool AskAboutAccount(AccountId account, const Message& request, ClientSession& client);

/// Source: docs/internals/spec/monitoring-and-logs.md section 5.
/// Bound:  kBytesMax of requests under way about accounts, and as much about the server. Further
///         ones get no answer. kCountsMax counts of subscribers wait for other servers.
class SystemRequests final : public Service {
 public:
  static constexpr size_t kBytesMax = size_t{4} << 20;
  static constexpr size_t kCountsMax = 1024;
  static constexpr uint64_t kCountMs = 500;  // as in the reference

  using Service::Service;
  ~SystemRequests() override;

  /// The system account is known, and this shard is the one that answers.
  void Open();
  void Close() {
    UnsubscribeAll();
    linked_servers_.Close();
    jetstream_refusal_.Close();
    counts_timer_.Disarm();
  }

  void OnMessage(const Subscription& subscription, const Message& message,
                 const delivery::Source& source) override;
  void Work() override;
  void OnAnswer(const SystemRequestRecord& record);
  LinkedServers& linked_servers() { return linked_servers_; }

 private:
  // From any server, for a client of this one.
  struct Returned {
    std::string address;  // what follows the inbox in its subject
    std::string body;
    bool is_local = false;
  };
  // The answers so far to a `$SYS.DEBUG.SUBSCRIBERS`.
  struct Count {
    uint64_t sum = 0;
    size_t answers = 0;
    uint64_t due_ms = 0;
    bool has_local = false;  // else it is late for one that is answered
  };

  void Return(const Returned& answer, std::string_view headers = {});
  void Encode(Returned answer);
  size_t ExpectedAnswers();
  void ReturnCount(const std::string& address, const Count& count);
  void AddToCount(const Returned& answer);
  void OnCountsTimer();

  LinkedServers linked_servers_{context_};
  JetStreamRefusal jetstream_refusal_{context_};
  std::optional<AccountId> account_;
  std::string inbox_;
  std::array<size_t, 2> bytes_{};  // by is_of_account()
  std::vector<std::unique_ptr<SystemRequest>> answered_;
  std::vector<Returned> returned_;
  std::map<std::string, Count> counts_;  // by address
  base::Timer counts_timer_ = base::Timer::Bind<&SystemRequests::OnCountsTimer>(this);
};

}  // namespace martlet::session
