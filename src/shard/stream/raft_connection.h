// A connection between this stream shard and that of another member.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/shared_view.h"
#include "proto/raft_connection.h"
#include "shard/connection.h"
#include "transport/tls_layer.h"

namespace martlet::shard {

/// Moves the records of proto/raft_connection.h, with the TLS of the routes. Its host decides what
/// they mean.
///
/// Ownership: its shard's.
class RaftConnection final : public Connection, public transport::TlsHost {
 public:
  class Host {
   public:
    /// False: the record must not come now, and the connection closes.
    virtual bool OnRecord(RaftConnection& from, proto::RaftRecord kind, std::string_view body) = 0;
    /// Input has kept coming without a break for `for_ms`. It is repeated every kCongestedMs.
    virtual void OnCongested(RaftConnection& connection, uint64_t for_ms) = 0;
    /// The last call about it.
    virtual void OnClosed(RaftConnection& connection) = 0;

   protected:
    ~Host() = default;
  };

  static constexpr uint64_t kCongestedMs = 100;

  /// `dialed_hosts` are the names that the certificate may have; none: the other side has dialed.
  RaftConnection(Shard& shard, Host& host, base::UniqueFd fd, std::string address,
                 std::vector<std::string> dialed_hosts);
  /// For one that was handed over.
  RaftConnection(Shard& shard, Host& host, base::UniqueFd fd, std::string address);

  void Start() { Open(); }
  /// Instead of Start(), and after Trust().
  void Import(handover::Reader& in);
  /// REQUIRES: it can stay, and is still. It is of no use afterwards.
  void Export(handover::Writer& out) override;
  /// The login has succeeded, so records may be long, and it can stay in an upgrade.
  void Trust(size_t body_bytes_max) {
    session_.reader.set_body_bytes_max(body_bytes_max);
    is_trusted_ = true;
  }
  void Send(proto::RaftRecord kind, std::string_view body = {}, std::string_view more = {},
            const base::SharedView& tail = {});
  /// Without waiting for its output. `why` is for the log.
  void Close(base::LogLevel level, std::string_view why);
  /// Frees the buffer of a long record.
  void Shrink() { session_.reader.Shrink(); }

  const std::string& address() const { return session_.address; }
  bool is_closing() const { return session_.closing(); }
  size_t pending_bytes() const { return session_.outbound().pending_bytes(); }
  uint64_t heard_ms() const { return session_.heard_ms; }
  uint64_t sent_ms() const { return sent_ms_; }
  void Log(base::LogLevel level, std::string_view text) const { session_.Log(level, text); }

  bool OnHandshake() override { return true; }
  void OnSecured(proto::TlsFacts /*tls*/) override {}

 private:
  class RecordSession final : public delivery::Session {
   public:
    RecordSession(delivery::ShardCore& core, RaftConnection& connection, std::string its_address);

    void OnBytes(std::string_view bytes, base::KeptMemory* memory) override;
    void OnResume() override {}
    void Detach() override {}
    void Log(base::LogLevel level, std::string_view text) const override;
    delivery::WriteLimit write_limit() const override;

    const std::string address;
    proto::RaftRecordReader reader;
    uint64_t heard_ms;

   private:
    base::Counter& slow_count() const override;
    void WatchInput();

    RaftConnection& connection_;
    std::optional<uint64_t> busy_since_ms_;  // no input since then has ended with a record
    uint64_t reported_ms_ = 0;
  };

  handover::Features session_needs() const override {
    return is_trusted_ && !is_closing() ? 0 : handover::kNotExportable;
  }
  void LeaveBooks() override { host_.OnClosed(*this); }

  Host& host_;
  RecordSession session_;
  uint64_t sent_ms_ = 0;
  bool is_trusted_ = false;
};

}  // namespace martlet::shard
