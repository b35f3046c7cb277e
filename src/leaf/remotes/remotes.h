// Decides when and where the remotes are dialled, and which links stay. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <martlet/options.h>

#include "base/random.h"
#include "cluster/alarms.h"
#include "cluster/events.h"
#include "handover/fields.h"
#include "leaf/events.h"
#include "leaf/remotes/accepted_links.h"
#include "leaf/remotes/actions.h"
#include "leaf/remotes/remote_urls.h"

namespace martlet::leaf {

/// Takes events with the time, and appends actions. An attempt reads the credentials file, looks up
/// the name, and connects; a shard then has the link until it reports LinkClosed.
///
/// Invariants: a remote has at most one of a timer, an attempt and a link. It has none only if it
/// is
///             disabled, or after Stop().
/// Source:     docs/internals/spec/leafnodes.md sections 1.5, 3 and 4.
class Remotes {
 public:
  /// What monitoring shows of a remote that is not disabled.
  struct State {
    const LeafRemoteOptions* options;  // valid until the next Configure()
    bool is_connected;
    uint64_t down_ms;
    std::string error;  // of the last attempt or link
  };

  explicit Remotes(uint64_t seed) : random_(seed) {}

  /// At the start, and for each reload. REQUIRES: the options are valid.
  void Configure(const Options& options, uint64_t now_ms, Actions& out);
  /// Ends all attempts and begins no more. Links stay.
  void Stop(Actions& out);
  /// What each remote has learned. The shards have the links.
  void Export(uint64_t now_ms, handover::Writer& out) const;
  /// For a new one, with the options of the exported one. All remotes are due at once, and are
  /// dialled by the next Configure() or OnTimer(). `out` gets the bars to leaders again.
  void Import(handover::Reader& in, const Options& options, uint64_t now_ms, Actions& out);
  /// After Import(), for each link that has stayed. Its remote is not due any more.
  void Keep(const LinkUp& link, uint64_t now_ms, Actions& out);

  void OnCredentials(CredentialsRead event, uint64_t now_ms, Actions& out);
  void OnResolved(const cluster::Resolved& event, uint64_t now_ms, Actions& out);
  /// Returns nothing if the attempt was abandoned; the caller then closes the socket.
  std::optional<Solicitation> OnDialed(const cluster::Dialed& event);
  void OnDialFailed(const cluster::DialFailed& event, uint64_t now_ms, Actions& out);
  void OnEvent(const Event& event, uint64_t now_ms, Actions& out);
  void OnTimer(uint64_t now_ms, Actions& out);
  /// UINT64_MAX: none.
  uint64_t NextTimer() const;

  /// In the order of the configuration.
  std::vector<State> States(uint64_t now_ms) const;

 private:
  struct Remote {
    Remote(RemoteId id_in, const LeafRemoteOptions& from, base::Random& random)
        : id(id_in), urls(from, random) {}

    const RemoteId id;
    size_t index = 0;
    std::shared_ptr<const LeafRemoteOptions> options;
    RemoteUrls urls;

    cluster::DialId dial = 0;     // of the attempt
    CredentialsRead credentials;  // the same
    LinkId link = 0;
    bool is_up = false;
    bool is_closing = false;     // its link was told to
    bool is_first = true;        // no link has ended since it was enabled
    uint64_t failures = 0;       // of attempts in a row
    bool file_failed = false;    // the last of them was the credentials file's
    bool is_restricted = false;  // by that file, when it was last read
    bool is_of_system_account = false;
    bool is_replacement = false;  // of a removed link, until its own first link ends

    uint64_t down_since_ms = 0;
    std::string error;
    bool bars_leaders = false;
  };

  void Update(Remote& remote, const LeafRemoteOptions& wanted, uint64_t first_delay_ms,
              uint64_t now_ms, Actions& out);
  void Disable(Remote& remote, Actions& out);
  static void Close(Remote& remote, CloseLink::Why why, Actions& out);

  void Try(Remote& remote, Actions& out);
  void LookUp(Remote& remote, Actions& out);
  void ConnectTo(Remote& remote, cluster::Endpoint to, Actions& out) const;
  void Fail(Remote& remote, std::string error, bool of_file, uint64_t now_ms, Actions& out);
  void EndAttempt(Remote& remote);
  void Wait(const Remote& remote, uint64_t until_ms);
  uint64_t Jitter();

  void On(const LinkUp& event, uint64_t now_ms, Actions& out);
  void On(const UrlsCame& event, Actions& out);
  void On(const LinkClosed& event, uint64_t now_ms);
  void PlanReplacements(const std::string& account, uint64_t now_ms);

  void PlanMigration(const Remote& remote);
  void SetBarsLeaders(Remote& remote, bool bars, Actions& out);

  Remote* Find(RemoteId id);
  Remote* OfDial(cluster::DialId dial);

  base::Random random_;
  uint64_t reconnect_ms_ = 0;
  uint64_t dial_timeout_ms_ = 0;
  int64_t connect_error_reports_ = 0;
  int64_t reconnect_error_reports_ = 0;
  std::string compression_;  // of accepted links

  std::map<RemoteId, Remote> remotes_;
  std::vector<RemoteId> order_;  // as configured
  std::map<cluster::DialId, RemoteId> dials_;
  cluster::Alarms<RemoteId> attempts_;
  cluster::Alarms<RemoteId> migrations_;
  std::map<std::string, int> barred_;  // remotes that bar leaders, by account
  // Links of removed or disabled remotes that have not ended yet, with their accounts.
  std::map<LinkId, std::string> removed_links_;
  AcceptedLinks accepted_;
  RemoteId last_remote_ = 0;
  cluster::DialId last_dial_ = 0;
  bool stopped_ = false;
};

}  // namespace martlet::leaf
