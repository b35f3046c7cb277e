// The owner of a subscription, as the delivery sees it.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "auth/directory.h"
#include "auth/reply_permits.h"
#include "delivery/message.h"
#include "delivery/message_writer.h"
#include "delivery/session.h"
#include "delivery/subscription.h"

namespace martlet::delivery {

class MqttOutput;

/// The part of a login that deliveries read and change.
class Access {
 public:
  virtual ~Access() = default;

  /// Null: the client did not have to authenticate, and may do everything.
  const auth::User* user() const { return user_.get(); }
  const auth::UserPointer& shared_user() const { return user_; }
  /// The client gets a message with this reply subject, and may be allowed to answer it.
  void OnRequest(std::string_view reply, ShardCore& core);

  /// The client as services of other accounts see it. It is kept for a while, so that a request
  /// does not have to write it.
  struct Description {
    std::string text;
    uint64_t until_ns = 0;
    auth::UserPointer user;
  };
  Description& description(bool detailed) {
    if (descriptions_ == nullptr) descriptions_ = std::make_unique<std::array<Description, 2>>();
    return (*descriptions_)[detailed ? 1 : 0];
  }

 protected:
  auth::UserPointer user_;
  std::optional<auth::ReplyPermits> replies_;

 private:
  std::unique_ptr<std::array<Description, 2>> descriptions_;
};

/// A session that has subscriptions and receives messages.
///
/// Everything that a message needs is data of this class. The virtual functions are for the end of
/// a subscription and for overload.
///
/// Thread:     its shard's.
/// Lifetime:   outlives its subscriptions.
class Recipient : public Session {
 public:
  /// The client's options, with the defaults that apply until its CONNECT.
  struct Wishes {
    bool verbose = true;
    bool pedantic = true;
    bool echo = true;
    bool headers = false;
    bool no_responders = false;
    uint8_t protocol = 0;
  };

  /// How it gets its messages.
  enum class Format : uint8_t {
    kNats,     // MSG and HMSG, by the functions below
    kService,  // it is a ServiceRecipient
    kMqtt,     // PUBLISH, by its MqttOutput
  };

  Recipient(ShardCore& core, Transport& transport, uint64_t id);
  ~Recipient() override;

  /// A message or a run for one of its subscriptions, counted against its maximum by the caller.
  void Deliver(const Subscription& subscription, const Message& message, Audience audience);
  /// The same, where the message is written already as this subscription gets it.
  void DeliverShared(const Subscription& subscription, const Message& message,
                     const SharedBytes& written);
  /// The answer of the server itself on a subscription: `block` is a header block, body empty.
  void DeliverStatus(const Subscription& subscription, std::string_view reply,
                     std::string_view block);

  /// A subscription has had all the messages it wanted.
  virtual void Expire(Subscription& subscription) = 0;

  /// A subscriber is slow: pauses this publisher's input for the given time, as far as
  /// ProducerStall allows. `for_each_mib`: the time is per MiB sent since the last such pause.
  virtual void Stall(uint32_t milliseconds, bool for_each_mib) = 0;

  /// Another server cannot take its messages now: it gives no input until each route that holds it
  /// has let go.
  virtual void Hold() = 0;
  virtual void Release() = 0;

  /// Reads nothing, or too slowly for stalling its publishers to help. A stalled publisher still
  /// sends a chunk every ProducerStall::kMaxMs; a reader that keeps up with that drains a third of
  /// the largest send buffer (so the socket accepts more) well within this time.
  bool stuck() const { return send_waits_ms() >= kStuckMs; }
  static constexpr uint64_t kStuckMs = 250;

  uint64_t id() const { return id_; }
  const Wishes& wishes() const { return wishes_; }
  Format format() const { return format_; }
  bool is_service() const { return format_ == Format::kService; }
  /// Null: its format is another one, or it has been detached.
  MqttOutput* mqtt_output() const { return mqtt_output_.get(); }
  /// Whether it is a link to a leaf node or a hub.
  bool is_leaf_link() const { return is_leaf_link_; }
  /// Null: it has no login.
  Access* access() const { return access_.get(); }
  /// The user that it has authenticated as. Null: it did not have to.
  const auth::User* user() const { return access_ == nullptr ? nullptr : access_->user(); }
  auth::UserPointer shared_user() const {
    return access_ == nullptr ? nullptr : access_->shared_user();
  }
  /// The permissions of its user. Null: it may do everything.
  const auth::Permissions* permissions() const {
    const auth::User* const who = user();
    return who == nullptr ? nullptr : &who->permissions;
  }

  /// What limits its reads of stored messages: the rules of a link, or its user's permissions.
  /// Null: no subject is denied.
  const auth::Permissions* read_limits() const {
    if (is_leaf_link_) return link_limits_;
    const auth::Permissions* const own = permissions();
    return own != nullptr && own->has_subscribe_deny() ? own : nullptr;
  }
  /// They stay valid until the next call.
  void set_link_limits(const auth::Permissions* limits) { link_limits_ = limits; }

  /// Whether its permissions cover the subject, not counting permitted replies.
  bool HasPublishPermission(std::string_view subject) const {
    return permissions() == nullptr || permissions()->MayPublish(subject);
  }

  /// Returns false if it already has this mark, which lets a delivery detect a second visit.
  bool TakeMark(uint64_t mark) { return std::exchange(mark_, mark) != mark; }

 protected:
  /// Has the output sent, or closes the session if too much of it waits.
  [[gnu::always_inline]] void AfterAppend() {
    Touch();
    const int64_t limit = core_.options->max_pending_bytes;
    if (static_cast<int64_t>(outbound().pending_bytes()) <= limit || closing()) [[likely]]
      return;
    CloseAsSlow("MaxPending", static_cast<uint64_t>(limit));
  }

  Wishes wishes_;
  Format format_ = Format::kNats;
  bool is_leaf_link_ = false;
  std::unique_ptr<Access> access_;  // null: it has no login
  std::unique_ptr<MqttOutput> mqtt_output_;

 private:
  friend class LeafOutput;
  friend class MqttOutput;

  base::Counter& slow_count() const final {
    return is_leaf_link_ ? core_.stats.slow_leaves : core_.stats.slow_consumers;
  }
  void AfterMessage(const Subscription& subscription, const Message& message);
  [[gnu::cold, gnu::noinline]] void LogMessage(const Subscription& subscription,
                                               const Message& message) const;

  const auth::Permissions* link_limits_ = nullptr;
  uint64_t mark_ = 0;
  const uint64_t id_;
};

}  // namespace martlet::delivery
