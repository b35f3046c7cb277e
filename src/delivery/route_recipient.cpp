#include "delivery/route_recipient.h"

#include <string>

#include "delivery/marked_queues.h"
#include "delivery/message_writer.h"
#include "delivery/origin.h"
#include "delivery/protocol_trace.h"

namespace martlet::delivery {

using base::LogLevel;

namespace {

[[gnu::noinline]] MarkedQueues WithMarksOf(const Message& message, std::string_view queues) {
  MarkedQueues all = message.is_private ? WithMark(kPrivateMark, queues)
                                        : MarkedQueues(queues.begin(), queues.end());
  AppendTrailMark(message.trail(), all);
  return message.is_in_transfer ? WithMark(ViewOf(all), kTransferMark) : all;
}

}  // namespace

void RouteRecipient::Deliver(const Message& message, std::string_view queues) {
  if (withholds_jetstream_ && message.subject.starts_with("$JS.")) [[unlikely]]
    return;
  const std::string_view account = accounts_.NameInLine(message.account);
  const auto append = message.leaf_origin_bytes != 0 && takes_leaf_origins_
                          ? &AppendRoutedLeafMessage
                          : &AppendRouteMessage;
  if ((message.is_private || message.is_in_transfer || message.trail_bytes != 0) && is_martlet_)
      [[unlikely]] {
    const MarkedQueues marked = WithMarksOf(message, queues);
    append(message, account, ViewOf(marked), takes_headers_, out());
  } else {
    append(message, account, queues, takes_headers_, out());
  }
  const uint64_t bytes = message.count * message.payload.size();
  core_.stats.route_out_messages.Add(message.count);
  core_.stats.route_out_bytes.Add(bytes);
  CountOut(message.count, bytes);
  ShardCore::RouteTraffic& of_account = core_.RouteTrafficOf(message.account);
  of_account.out_msgs += message.count;
  of_account.out_bytes += bytes;
  if (Logs(LogLevel::kTrace)) [[unlikely]] {
    Log(LogLevel::kTrace,
        TraceOut("RMSG " + std::string(account) + " " + std::string(message.subject)));
  }
  Touch();
}

void RouteRecipient::DeliverToClients(const Message& message, std::string_view queues) {
  if (!is_martlet_) return Deliver(message, queues);
  const MarkedQueues marked = WithMark(kForClientsOnly, queues);
  Deliver(message, ViewOf(marked));
}

bool RouteRecipient::Hold(uint64_t publisher, unsigned shard) {
  if (held_.empty()) OnFull();
  return held_.emplace(publisher, shard).second;
}

}  // namespace martlet::delivery
