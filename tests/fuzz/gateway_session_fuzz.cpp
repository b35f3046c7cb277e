// Both links to another cluster and a client, in two shards without sockets.
//
// Input: a byte of settings, then what they send, the outbound link first. Bytes from 0xf9 on are
// no text but steer:
//   f9, fa, fb  now the outbound link, the inbound one, the client sends
//   fc  a second passes       fd  the terms for JetStream change
//   fe  the outbound link is made again       ff  the inbound one is
//
// Held to be true, whatever comes: both links write the route protocol; messages leave only by the
// outbound one and interest only by the inbound one; at the end no interest of the peer is left.
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "gateway.h"
#include "proto/route_parser.h"

namespace martlet::session {
namespace {

void CheckOutput(Gateway& link) {
  using proto::RouteOpKind;
  const std::string text = link.Take();
  proto::RouteParser parser;
  parser.Push(text);
  proto::RouteOp op;
  proto::RouteParser::Result result;
  while ((result = parser.Next({}, op)) == proto::RouteParser::Result::kOp) {
    const bool is_message = op.kind == RouteOpKind::kRmsg || op.kind == RouteOpKind::kHmsg;
    const bool is_interest =
        op.kind == RouteOpKind::kRoutedSub || op.kind == RouteOpKind::kRoutedUnsub;
    CHECK(link.session.is_outbound() ? !is_interest : !is_message);
  }
  CHECK(result == proto::RouteParser::Result::kNeedMore);
}

void Play(std::string_view input) {
  const auto terms_of = [](unsigned bits) {
    return gateway::StreamTerms{(bits & 1U) == 0, (bits & 2U) != 0};
  };
  unsigned settings = static_cast<uint8_t>(input.front());
  input.remove_prefix(1);
  GatewayWorld server;
  Gateway* out = &server.Outbound("B", terms_of(settings));
  Gateway* in = &server.Inbound("B", terms_of(settings));
  Client& client = server.world().Connect(settings >> 2U & 1U, R"("headers":true)");
  for (uint8_t sender = 0xf9; !input.empty();) {
    size_t length = 0;
    while (length < input.size() && static_cast<uint8_t>(input[length]) < 0xf9) ++length;
    const std::string_view text = input.substr(0, length);
    sender == 0xfb ? server.Feed(client, text) : server.Feed(sender == 0xf9 ? *out : *in, text);
    CheckOutput(*out);
    CheckOutput(*in);
    if (length == input.size()) break;
    const auto step = static_cast<uint8_t>(input[length]);
    input.remove_prefix(length + 1);
    if (step <= 0xfb) sender = step;
    if (step == 0xfc) server.world().Advance(1100);
    if (step == 0xfd) {
      ++settings;
      for (Gateway* const link : {out, in}) link->session.SetStreamTerms(terms_of(settings));
    }
    if (step < 0xfe) continue;
    (step == 0xfe ? out : in)->session.Close(CloseReason::kClientClosed);
    server.Settle();
    if (step == 0xfe) out = &server.Outbound("B", terms_of(settings));
    if (step == 0xff) in = &server.Inbound("B", terms_of(settings));
  }
  out->session.Close(CloseReason::kClientClosed);
  server.Settle();
  CHECK(server.world().stats(1).gateway_subscriptions.Get() == 0);
}

}  // namespace
}  // namespace martlet::session

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size > 0) martlet::session::Play({reinterpret_cast<const char*>(data), size});
  return 0;
}
