// /connz: the connections, sorted and divided into pages.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include <absl/container/flat_hash_set.h>

#include "http/response.h"
#include "metrics/search.h"
#include "monitor/inquiry.h"
#include "monitor/link_interest.h"
#include "monitor/query.h"
#include "monitor/snapshot.h"

namespace martlet::monitor {

enum class ConnzSort : uint8_t {
  kCid,
  kStart,
  kSubs,
  kPending,
  kMsgsTo,
  kMsgsFrom,
  kBytesTo,
  kBytesFrom,
  kLast,
  kIdle,
  kUptime,
  kStop,
  kReason,
  kRtt,
};

struct ConnzQuery {
  ConnzSort sort = ConnzSort::kCid;
  bool auth = false;
  bool subs = false;
  bool subs_detail = false;
  bool open = true;     // include open connections
  bool closed = false;  // include closed connections
  uint64_t offset = 0;
  uint64_t limit = 1024;
  uint64_t cid = 0;  // only this one; 0: all
  std::string user;
  std::string account;
  std::string mqtt_client;
  std::string filter_subject;  // only those with a subscription that overlaps it
  metrics::Search search;
};

/// A fault in the parameters of a request.
struct BadQuery {
  std::string text;
  bool counts = false;  // whether varz counts the request nevertheless
};
/// The options `subs` and `subs=detail`, which are two in JSON.
void ReadSubs(Query& query, bool& subs, bool& detail);
std::variant<ConnzQuery, BadQuery> ReadConnz(Query& query);

/// Whether the server has this account. The empty name stands for all of them.
bool HasAccount(const ServerSnapshot& server, std::string_view account);

/// Collects connections from all shards, keeps those of the requested page, and then requests their
/// subscriptions if needed.
///
/// Bound:      keeps at most twice as many connections as there are up to the end of the page. So a
///             page near the start is cheap, however many connections there are.
/// Source:     docs/internals/spec/monitoring-and-logs.md section 2, /connz; reference Connz.
class ConnzInquiry final : public Inquiry {
 public:
  /// `now_ns` is the time since 1970. The duration of connections is measured up to it.
  ConnzInquiry(ConnzQuery query, unsigned shards, int64_t now_ns, bool has_links = false);

  std::optional<unsigned> Next(Piece& piece) override;
  void Take(Piece& piece) override;
  http::Response Answer(const ServerSnapshot& server) override;

 private:
  enum class Step : uint8_t {
    kLinkFilter,
    kFilter,
    kOpen,
    kClosed,
    kSubscriptions,
    kLinkInterest,
    kDone
  };

  // The place of a connection, for the request for its subscriptions.
  struct Found {
    ConnectionInfo info;
    unsigned shard;
  };

  bool Wants(const ConnectionInfo& info) const;
  bool IsOfAccount(const ConnectionInfo& info) const {
    return query_.account.empty() || info.account == query_.account;
  }
  uint64_t End() const;
  void TakeConnections(Piece& piece);
  void TakeSubscriptions(Piece& piece);
  void KeepBest();
  void EndStep();
  void CutPage();
  bool SeekSubscriptions();
  int Compare(const ConnectionInfo& a, const ConnectionInfo& b) const;
  bool Before(const Found& a, const Found& b) const;

  const ConnzQuery query_;
  const unsigned shards_;
  const int64_t now_ns_;
  Step step_ = Step::kOpen;
  unsigned shard_ = 0;
  bool first_ = true;           // the next piece starts a new walk
  std::vector<size_t> wanted_;  // kSubscriptions: indices into found_, for this shard
  size_t at_ = 0;               // ... and the present one among them
  uint64_t total_ = 0;          // of the account, before paging
  std::vector<Found> found_;
  absl::flat_hash_set<uint64_t> subscribers_;       // of `filter_subject`
  absl::flat_hash_set<uint64_t> subscribed_links_;  // the same, by key
  LinkInterest link_interest_;
};

/// For /gatewayz, in the form of a row of /connz.
void WriteGatewayConnection(const ConnectionInfo& info, const ServerSnapshot& server,
                            json::Writer& json);

}  // namespace martlet::monitor
