// The clients and links that accounts with a limit on them have on other servers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/timer_wheel.h"
#include "session/login/client_seat.h"
#include "session/system/service.h"
#include "session/vocabulary.h"

namespace martlet::session {

/// Follows the CONNS events of the system account, so that a limit holds for all clusters.
/// In operator mode the limit on clients also spans links that share the system account. Without
/// an operator, an account of the same name beyond a link may be another tenant's.
///
/// The events come late, so servers can admit too many at once. Then the clients that have just
/// come are closed. When a limit is lowered, or a surplus outlasts that, as after a partition,
/// servers keep their clients in the order of their ids, so that they do not all close the same
/// surplus.
///
/// Bound:  kServersMax counts for each account with a limit, and kBytesMax of unread events.
/// Thread: its shard's; each shard with clients has one.
/// Source: reference remoteConnsUpdate.
class RemoteClients final : public Service {
 public:
  static constexpr size_t kServersMax = 256;
  static constexpr size_t kBytesMax = size_t{16} << 20;

  using Service::Service;
  ~RemoteClients() override { Close(); }

  /// Does nothing if it has been opened or closed, or while no other servers are configured.
  void Open();
  void Close();

  /// Starts or stops following the account, and closes this shard's surplus over its limit.
  void OnAccountChanged(AccountId account, const accounts::Version* before);
  /// What other servers leave of the limit, for a login. Less than 0: no limit.
  int64_t RoomIn(AccountId account, SeatKind kind, int64_t clients_max);

  /// What the other servers have told, so that the limits hold from the first login on.
  void Export(handover::Writer& out) const;
  /// REQUIRES: after Open().
  void Import(handover::Reader& in);

  void OnMessage(const Subscription& subscription, const Message& message,
                 const delivery::Source& source) override;
  void Work() override;

 private:
  struct Count {
    std::string server;
    int64_t clients = 0;
    int64_t links = 0;
    uint64_t until_ms = 0;  // then it is too old
  };
  struct Followed {
    Subscription* subscription = nullptr;
    std::vector<Count> counts;
    uint64_t asks_until_ms = 0;     // later, the repeated events have told everything
    uint64_t changed_until_ms = 0;  // the limit is new
    uint64_t settles_at_ms = 0;     // then its last event has had all its effects; 0: that is over
  };

  struct Event {
    std::string text;
    bool has_crossed_link = false;
  };

  void Follow(const accounts::Version& version);
  void Ask(AccountId account, Followed& followed);
  void Read(const Event& event);
  void CloseLastingSurplus();
  // Of all servers, or of those whose id is lower than that of this one.
  int64_t Sum(Followed& followed, SeatKind kind, bool only_earlier);

  bool may_open_ = true;
  bool is_open_ = false;
  AccountId system_ = 0;
  std::string inbox_;  // empty until an account is followed
  std::map<AccountId, Followed> followed_;
  std::vector<std::string> to_ask_;
  std::vector<Event> events_;
  size_t event_bytes_ = 0;
  base::Timer timer_ = base::Timer::Bind<&RemoteClients::CloseLastingSurplus>(this);
};

}  // namespace martlet::session
