// A recipient inside the server, without a connection.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "delivery/origin.h"
#include "delivery/recipient.h"
#include "proto/trace_headers.h"

namespace martlet::delivery {

/// Takes messages in place of an output. It must not publish during the call.
class MessageHandler {
 public:
  /// A message or a run for `subscription`. The views are borrowed until it returns.
  virtual void OnMessage(const Subscription& subscription, const Message& message,
                         const Source& source) = 0;
  /// For a trace: returns true if the subscription is that of a stream, and calls `done` later with
  /// what that would do with the message.
  virtual bool Try(const Subscription& /*subscription*/, const Message& /*message*/,
                   const Source& /*source*/,
                   const std::function<void(proto::StreamTrial)>& /*done*/) {
    return false;
  }

 protected:
  ~MessageHandler() = default;
};

/// Owns the subscriptions of a service in the index. It has no input, output or limits, so the
/// events of a connection never reach it.
class ServiceRecipient final : private Transport, public Recipient {
 public:
  ServiceRecipient(ShardCore& core, MessageHandler& handler)
      : Recipient(core, *this, 0), handler_(handler) {
    format_ = Format::kService;
  }

  MessageHandler& handler() const { return handler_; }

 private:
  void OnBytes(std::string_view, base::KeptMemory*) override {}
  void OnResume() override {}
  void Detach() override {}
  void Log(base::LogLevel, std::string_view) const override {}
  WriteLimit write_limit() const override { return {}; }
  void Expire(Subscription&) override {}
  void Stall(uint32_t, bool) override {}
  void Hold() override {}
  void Release() override {}

  MessageHandler& handler_;
};

}  // namespace martlet::delivery
