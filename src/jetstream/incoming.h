// A message for JetStream, and what takes it.
#pragma once

#include <string_view>

#include "jetstream/host.h"

namespace martlet::jetstream {

/// A published message. The views are valid during the call.
struct Incoming {
  AccountId account = subject::kGlobalAccount;
  std::string_view subject;
  std::string_view reply;
  std::string_view headers;
  std::string_view body;

  /// Whether it is a request through an import, whose Nats-Request-Info a server has written.
  /// Clients are refused such reply subjects.
  bool is_imported() const { return reply.starts_with("_R_."); }
};

/// What is known of a message when it is queued.
struct Arrival {
  bool is_publish : 1 = false;
  bool reaches_successor : 1 = false;  // during a transfer, the other leader gets a copy too
  bool is_from_hub : 1 = false;        // see Sender
  bool is_in_transfer : 1 = false;
  bool is_early : 1 = false;  // see IncomingTransfer::IsEarly()
};

/// A method that takes messages.
class Handler {
 public:
  template <auto Method, class Owner>
  static Handler Bind(Owner* owner) {
    return {owner, [](void* self, const Incoming& message) {
              (static_cast<Owner*>(self)->*Method)(message);
            }};
  }
  template <auto Function, class Owner>
  static Handler BindFunction(Owner* owner) {
    return {owner, [](void* self, const Incoming& message) {
              Function(*static_cast<Owner*>(self), message);
            }};
  }
  void operator()(const Incoming& message) const { call_(owner_, message); }

 private:
  using Call = void (*)(void* owner, const Incoming& message);
  Handler(void* owner, Call call) : owner_(owner), call_(call) {}
  void* owner_;
  Call call_;
};

}  // namespace martlet::jetstream
