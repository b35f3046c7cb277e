#include "jetstream/outbox.h"

#include <array>
#include <utility>

namespace martlet::jetstream {

bool Outbox::Send(const Outgoing& message) {
  if (state_ == State::kOpen) return Publish(message);
  if (state_ == State::kBetweenTurns) host_.WantWork();
  Item item{.account = message.account, .purpose = message.purpose, .sizes = {}};
  size_t part = 0;
  for (const std::string_view text :
       {message.subject, message.shown_subject, message.reply, message.headers, message.body}) {
    text_.append(text);
    item.sizes[part++] = static_cast<uint32_t>(text.size());
  }
  items_.push_back(item);
  return true;
}

void Outbox::Open(std::string_view refusal) {
  state_ = State::kOpen;
  // What is published may come back as a message to a stream, but not in here.
  const std::string text = std::exchange(text_, {});
  std::string_view rest = text;
  for (const Item& item : std::exchange(items_, {})) {
    std::array<std::string_view, 5> parts;
    for (size_t i = 0; i < parts.size(); ++i) {
      parts[i] = rest.substr(0, item.sizes[i]);
      rest.remove_prefix(item.sizes[i]);
    }
    const Outgoing message{item.account, parts[0], parts[1],    parts[2],
                           parts[3],     parts[4], item.purpose};
    // The status of a consumer promises nothing about the disk, and a subscriber would take a
    // refusal in its place for a message.
    if (refusal.empty() || item.purpose == Purpose::kDelivery) {
      Publish(message);
    } else if (item.purpose == Purpose::kResponse) {
      Refuse(message, refusal);
    }
  }
}

// Clients take any body for the confirmation of an ack; only a status tells them that it failed.
void Outbox::Refuse(const Outgoing& response, std::string_view refusal) {
  const bool confirms = response.headers.empty() && response.body.empty();
  Publish({.account = response.account,
           .subject = response.subject,
           .headers = confirms ? "NATS/1.0 503\r\n\r\n" : "",
           .body = confirms ? "" : refusal});
}

bool Outbox::Publish(Outgoing message) {
  if (!subject::MaySend(message.purpose, message.subject)) return false;
  // A backup or a transform can give a stored message any subject.
  if (subject::BreaksControlLine(message.shown_subject)) message.shown_subject = {};
  clients_only_ = !subject::MayStore(message.purpose);
  const bool delivered = host_.Publish(message);
  clients_only_ = false;
  return delivered;
}

}  // namespace martlet::jetstream
