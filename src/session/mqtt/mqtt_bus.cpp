#include "session/mqtt/mqtt_bus.h"

#include <algorithm>
#include <charconv>
#include <utility>

namespace martlet::session {

void MqttBus::Inbox::Close() {
  if (bus_ == nullptr) return;
  bus_->inboxes_.erase(number_);
  std::exchange(bus_, nullptr)->Unsubscribe(*subscription_);
}

void MqttBus::Open(Inbox& inbox, AccountId account, std::string_view filter, Handler handler) {
  if (inbox.is_open()) return;
  inbox.bus_ = this;
  inbox.number_ = ++last_inbox_;
  inbox.handler_ = std::move(handler);
  inbox.subscription_ = &Subscribe(account, filter, std::to_string(inbox.number_));
  if (inbox.handler_ != nullptr) inboxes_.emplace(inbox.number_, &inbox);
}

bool MqttBus::HasInterest(AccountId account, std::string_view subject,
                          std::string_view filter_prefix) {
  const subject::MatchResult& match = context_.cache.MatchOnce(account, subject);
  const auto is_it = [&](const subject::Filter* one) {
    return one->text().starts_with(filter_prefix);
  };
  return std::ranges::any_of(match.plain, is_it) || std::ranges::any_of(match.remote, is_it) ||
         std::any_of(match.leaves.begin(), match.leaves.end(), is_it);
}

bool MqttBus::HasRoutedInterest(AccountId account, std::string_view subject,
                                std::string_view filter_prefix) {
  return std::ranges::any_of(
      context_.cache.MatchOnce(account, subject).remote, [&](const subject::Filter* one) {
        return one->leaf() == nullptr && one->text().starts_with(filter_prefix);
      });
}

bool MqttBus::HasClusterInterest(AccountId account, std::string_view subject,
                                 std::string_view filter_prefix) {
  const auto is_it = [&](const subject::Filter* one) {
    return one->text().starts_with(filter_prefix);
  };
  return std::ranges::any_of(context_.cache.MatchOnce(account, subject).plain, is_it) ||
         HasRoutedInterest(account, subject, filter_prefix);
}

Message MqttBus::Describe(AccountId account, std::string_view subject, size_t header_bytes,
                          std::string_view payload) {
  const auto digits = [](std::array<char, 20>& text, size_t number) {
    return std::string_view(text.data(), std::to_chars(text.begin(), text.end(), number).ptr);
  };
  return {.account = account,
          .subject = subject,
          .header_size_text =
              header_bytes == 0 ? std::string_view() : digits(header_digits_, header_bytes),
          .size_text = digits(size_digits_, payload.size()),
          .header_bytes = static_cast<uint32_t>(header_bytes),
          .payload = payload};
}

Message MqttBus::Compose(AccountId account, std::string_view subject, std::string_view headers,
                         std::string_view first_body, uint32_t count, size_t stride) {
  const size_t bytes = headers.size() + first_body.size();
  if (lines_.size() < count * (bytes + 2)) lines_.resize(count * (bytes + 2));
  char* to = lines_.data();
  for (uint32_t i = 0; i < count; ++i) {
    to = std::copy_n(headers.data(), headers.size(), to);
    to = std::copy_n(first_body.data() + i * stride, first_body.size(), to);
    *to++ = '\r';
    *to++ = '\n';
  }
  Message message = Describe(account, subject, headers.size(), {lines_.data(), bytes});
  message.count = count;
  message.stride = bytes + 2;
  return message;
}

bool MqttBus::Send(AccountId account, std::string_view subject, std::string_view reply,
                   std::string_view headers, std::string_view body, Recipient* publisher) {
  // Worth an allocation, because its receivers can then share it.
  constexpr size_t kLargeBytes = size_t{16} << 10;
  if (body.size() < kLargeBytes) {
    Message message = Compose(account, subject, headers, body);
    message.reply = reply;
    return context_.delivery->Publish(message, publisher);
  }
  std::string line;
  line.reserve(headers.size() + body.size() + 2);
  line.append(headers).append(body).append("\r\n");
  auto* const kept = new base::KeptText(std::move(line));
  const base::BufferRef memory(kept);
  Message message =
      Describe(account, subject, headers.size(), {kept->text.data(), kept->text.size() - 2});
  message.reply = reply;
  message.memory = kept;
  return context_.delivery->Publish(message, publisher);
}

void MqttBus::OnMessage(const Subscription& subscription, const Message& message,
                        const delivery::Source& source) {
  const std::string_view sid = subscription.sid();
  Queued queued = {};
  queued.is_from_link = IsFromLeaf(source.origin) || !message.leaf_origin().empty();
  std::from_chars(sid.data(), sid.data() + sid.size(), queued.inbox);
  for (uint32_t i = 0; i < message.count; ++i) {
    const std::string_view payload = message.payload_line(i).substr(0, message.payload.size());
    size_t part = 0;
    for (const std::string_view text :
         {message.subject, message.shown_subject, message.reply,
          payload.substr(0, message.header_bytes), payload.substr(message.header_bytes)}) {
      queued.sizes[part++] = static_cast<uint32_t>(text.size());
      queued_bytes_ += text;
    }
    queued_.push_back(queued);
  }
  WantWork();
}

void MqttBus::Work() {
  constexpr size_t kKeptBytes = size_t{256} << 10;
  working_.swap(queued_);
  working_bytes_.swap(queued_bytes_);
  const char* at = working_bytes_.data();
  const auto take = [&at](uint32_t bytes) {
    return std::string_view(std::exchange(at, at + bytes), bytes);
  };
  for (const Queued& one : working_) {
    const BusMessage message = {take(one.sizes[0]), take(one.sizes[1]), take(one.sizes[2]),
                                take(one.sizes[3]), take(one.sizes[4]), one.is_from_link};
    const auto found = inboxes_.find(one.inbox);
    // A copy, because the handler may destroy its inbox.
    if (found != inboxes_.end()) Handler(found->second->handler_)(message);
  }
  working_.clear();
  working_bytes_.clear();
  if (working_bytes_.capacity() > kKeptBytes) {
    std::string().swap(working_bytes_);
    working_.shrink_to_fit();
  }
}

}  // namespace martlet::session
