// The endpoint /jsz, and what other endpoints say about JetStream.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "json/writer.h"
#include "monitor/inquiry.h"
#include "monitor/query.h"

namespace martlet::monitor {

struct JszQuery {
  StreamQuestion question;
  bool leader_only = false;
  /// Tools give up if several servers say that they lead. So this one then does not.
  bool has_other_meta_group = false;
  bool account_only = false;  // the answer is the element of `account_details`
};

/// Returns nothing if a parameter is invalid; query.error() has the reason.
std::optional<JszQuery> ReadJsz(Query& query);

/// Whether this server stores streams, and does not leave that to another one.
bool RunsJetStream(const ServerSnapshot& server);
/// The members `config` and `stats` of /varz.
void WriteJetStream(const ServerSnapshot& server, json::Writer& json);

/// Source: docs/internals/spec/jetstream-api.md section 7; reference Jsz.
http::Response Jsz(const JszQuery& query, const ServerSnapshot& server);

/// Asks the first stream shard, for /jsz with details and for /healthz of a stream.
class StreamsInquiry final : public Inquiry {
 public:
  using Page = std::function<http::Response(const ServerSnapshot&)>;

  StreamsInquiry(StreamQuestion question, unsigned shard, Page page)
      : question_(std::move(question)), shard_(shard), page_(std::move(page)) {}

  std::optional<unsigned> Next(Piece& piece) override;
  void Take(Piece& piece) override;
  http::Response Answer(const ServerSnapshot& server) override;

 private:
  const StreamQuestion question_;
  const unsigned shard_;
  const Page page_;
  bool asked_ = false;
  StreamAnswer answer_;
};

}  // namespace martlet::monitor
