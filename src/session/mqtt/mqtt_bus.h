// How the parts of MQTT send and receive messages of NATS.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "session/system/service.h"

namespace martlet::session {

/// Its views are valid during the call of the handler.
struct BusMessage {
  std::string_view subject;
  std::string_view stored_subject;  // of a consumer's delivery
  std::string_view reply;
  std::string_view headers;
  std::string_view body;
  bool is_from_link = false;  // to a leaf node or a hub, of any member
};

/// Calls a handler for each message to an inbox, in the same turn and outside the delivery, so that
/// it may publish, subscribe and close any inbox.
///
/// Thread: its shard's.
/// Bound:  the messages of one turn.
class MqttBus final : public Service {
 public:
  using Handler = std::function<void(const BusMessage&)>;

  /// A subscription that ends with its owner.
  class Inbox {
   public:
    Inbox() = default;
    ~Inbox() { Close(); }
    Inbox(const Inbox&) = delete;
    Inbox& operator=(const Inbox&) = delete;

    bool is_open() const { return bus_ != nullptr; }
    void Close();

   private:
    friend class MqttBus;
    MqttBus* bus_ = nullptr;
    Subscription* subscription_ = nullptr;
    uint64_t number_ = 0;
    Handler handler_;
  };

  using Service::Service;

  /// Without a handler it only shows interest. Does nothing if the inbox is open.
  void Open(Inbox& inbox, AccountId account, std::string_view filter, Handler handler = nullptr);
  /// Whether `subject` is wanted, on any server, by a filter that begins with `filter_prefix`.
  bool HasInterest(AccountId account, std::string_view subject, std::string_view filter_prefix);

  /// The same, but only on other members of the cluster.
  bool HasRoutedInterest(AccountId account, std::string_view subject,
                         std::string_view filter_prefix);
  /// The same, on this server or another member.
  bool HasClusterInterest(AccountId account, std::string_view subject,
                          std::string_view filter_prefix);

  /// Publishes for a client, or as the server (null). Returns false if nobody wants it.
  bool Send(AccountId account, std::string_view subject, std::string_view reply,
            std::string_view headers, std::string_view body, Recipient* publisher = nullptr);
  /// The same for a subject that is used once.
  using Service::PublishOnce;
  /// `count` messages whose bodies lie `stride` bytes apart. Valid until the next call, or Send().
  Message Compose(AccountId account, std::string_view subject, std::string_view headers,
                  std::string_view first_body, uint32_t count = 1, size_t stride = 0);

 private:
  struct Queued {
    uint64_t inbox;
    bool is_from_link;
    std::array<uint32_t, 5> sizes;  // of the members of BusMessage, which follow each other
  };

  void OnMessage(const Subscription& subscription, const Message& message,
                 const delivery::Source& source) override;
  void Work() override;
  Message Describe(AccountId account, std::string_view subject, size_t header_bytes,
                   std::string_view payload);

  absl::flat_hash_map<uint64_t, Inbox*> inboxes_;
  uint64_t last_inbox_ = 0;
  std::vector<Queued> queued_, working_;
  std::string queued_bytes_, working_bytes_;
  std::string lines_;  // of Compose()
  std::array<char, 20> header_digits_{};
  std::array<char, 20> size_digits_{};
};

}  // namespace martlet::session
