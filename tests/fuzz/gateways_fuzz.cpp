// Strange clusters against the decider of gateways: their bytes go through the parser of routes, in
// any order and on any number of links, while the server is reloaded and upgraded.
//
// Input: one byte of settings, then lines. The first letter says what happens; a digit behind it,
// to which link, the newest being 0.
//   a  somebody connects     d  f  a dial succeeds, fails     r  a name is found
//   t DIGIT  time passes     k BIT  a password is checked     n BYTE  other members
//   R BYTE  reload           u  upgrade                       m BYTE DIGITS  the same with a
//   damaged record g JSON  gossip of a route                                 X DIGIT  the link ends
//   < DIGIT BYTES  input, with CR LF                          > DIGIT BYTES  the same without
//
// Held to be true: actions name links that are open; a link goes on only when it stood still; lines
// are whole; no link is registered without the login, or as the second outbound one to its cluster;
// no password is logged; dials and timers do not run away.
#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <iterator>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "base/check.h"
#include "gateway/gateways.h"
#include "input.h"
#include "proto/route_parser.h"

namespace martlet::gateway {
namespace {

constexpr size_t kLinksMax = 64;
constexpr size_t kLinesMax = 400;
// It is only in a URL. Peers send "p".
constexpr std::string_view kSecret = "\x01hidden\x02";

Settings SettingsOf(uint8_t bits) {
  Settings settings = {.server_id = "ID_A", .server_name = "a1", .address = {"10.0.0.1", 7222}};
  GatewayOptions& options = settings.options;
  options.name = "A";
  if ((bits & 1) != 0) options.remotes.push_back({"B", {"nats://u:%01hidden%02@10.0.1.1:7222"}});
  if ((bits & 2) != 0) options.remotes.push_back({"C", {"nats://c.example:7222"}});
  if ((bits & 4) != 0) options.user = "u", options.password = "p";
  settings.password_is_hashed = (bits & 8) != 0;
  options.reject_unknown = (bits & 16) != 0;
  settings.has_store = (bits & 32) != 0;
  options.connect_backoff = (bits & 64) != 0;
  options.connect_retries = bits >> 7;
  return settings;
}

class Driver {
 public:
  explicit Driver(uint8_t bits) : gateways_(std::make_unique<Gateways>(SettingsOf(bits), 1)) {
    gateways_->Start(now_ms_, actions_);
    PerformAll();
  }

  void Do(char what, std::string_view line) {
    const auto byte = static_cast<uint8_t>(line.empty() ? 0 : line[0]);
    switch (what) {
      case 'a':
        if (links_.size() < kLinksMax) Give(cluster::Accepted{.link = Add(false)});
        return;
      case 'd':
      case 'f':
        return EndDial(what == 'd');
      case 'r':
        return EndLookUp(true);
      case 't':
        return Pass(uint64_t{4} << (2 * (byte % 8)));
      case 'k':
        return EndCheck(line.ends_with('1'));
      case 'n':
        return Give(cluster::Neighbourhood{
            {{byte % 4U + 1000, "a2", std::string(line.substr(line.empty() ? 0 : 1)), byte > 99}},
            (byte & 4) != 0});
      case 'R':
        gateways_->Reload(SettingsOf(byte), now_ms_, actions_);
        return PerformAll();
      case 'u':
        return Upgrade({});
      case 'm':
        return Upgrade(line);
      case 'g':
        if (const auto info = proto::ReadRouteInfo(line); info.ok())
          Give(cluster::GatewayNews{info->gateway, info->gateway_urls});
        return;
      default:
        if (line.empty() || byte % 16U >= links_.size()) return;
        return OfLink(what, std::next(links_.rbegin(), byte % 16)->first, line.substr(1));
    }
  }

  void End() {
    gateways_->Stop(actions_);
    PerformAll();
    CHECK(links_.empty() && gateways_->Registered().empty() && dials_.empty());
  }

 private:
  struct State {
    bool is_outbound = false;
    bool stands = false;  // input waits for Proceed
    bool has_user = false;
    bool is_closing = false;
    std::string cluster;  // empty: it is not registered
    std::string unread;
  };

  LinkId Add(bool is_outbound) {
    links_[++last_link_].is_outbound = is_outbound;
    return last_link_;
  }

  void EndDial(bool well) {
    if (dials_.empty()) return;
    const cluster::DialId dial = dials_.front();
    dials_.pop_front();
    CHECK(!gateways_->DestinationOf(dial).value().tls_hosts.empty());
    if (well && links_.size() < kLinksMax) return Give(cluster::Dialed{dial, Add(true)});
    Give(cluster::DialFailed{dial, "refused"});
  }

  void EndLookUp(bool well) {
    if (names_.empty()) return;
    const cluster::DialId dial = names_.front();
    names_.pop_front();
    Give(cluster::Resolved{dial, {{"10.0.2.1", 7222}}, well ? "" : "no such host"});
  }

  void EndCheck(bool is_right) {
    if (checks_.empty()) return;
    const cluster::PasswordChecked verdict = {checks_[0].link, checks_[0].check, is_right};
    checks_.pop_front();
    Give(verdict);
  }

  void Pass(uint64_t ms) {
    const uint64_t until_ms = now_ms_ + ms;
    for (uint64_t fired = 0; gateways_->NextTimer() <= until_ms; ++fired) {
      CHECK(fired <= kLinesMax * (2 + ms / 250));
      now_ms_ = std::max(now_ms_, gateways_->NextTimer());
      gateways_->OnTimer(now_ms_, actions_);
      PerformAll();
      if (until_ms - now_ms_ < 1000) continue;  // these attempts are left to the input
      while (!dials_.empty() || !names_.empty()) dials_.empty() ? EndLookUp(false) : EndDial(false);
    }
    now_ms_ = until_ms;
  }

  /// `damage`: a byte, and where a copy of the record gets it.
  void Upgrade(std::string_view damage) {
    gateways_->Suspend(actions_);
    PerformAll();
    CHECK(dials_.empty() && names_.empty());
    handover::Writer record;
    gateways_->Export(now_ms_, record);
    if (!damage.empty()) {
      std::string bytes = record.bytes();
      bytes[std::strtoul(std::string(damage.substr(1)).c_str(), nullptr, 10) % bytes.size()] =
          damage[0];
      Actions ignored;
      if (const auto other = Import(bytes)) other->Start(now_ms_, ignored), other->Stop(ignored);
    }
    gateways_ = Import(record.bytes());
    CHECK(gateways_ != nullptr);
    std::erase_if(links_, [](const auto& one) { return one.second.cluster.empty(); });
    CHECK(gateways_->Registered().size() == links_.size());
    checks_.clear();
    gateways_->Start(now_ms_, actions_);
    PerformAll();
  }

  std::unique_ptr<Gateways> Import(std::string_view bytes) const {
    auto next = std::make_unique<Gateways>(gateways_->settings(), 2);
    handover::Failure failure;
    handover::Reader in(bytes, failure);
    next->Import(now_ms_, in);
    return in.ok() ? std::move(next) : nullptr;
  }

  void OfLink(char what, LinkId link, std::string_view bytes) {
    if (what == 'X') return Close(link);
    State& state = links_.at(link);
    if ((what != '<' && what != '>') || state.stands) return;
    const std::string input =
        std::exchange(state.unread, {}) + std::string(bytes) + (what == '<' ? "\r\n" : "");
    proto::RouteParser parser;
    parser.Push(input);
    proto::RouteOp op;
    const proto::RouteParser::Result result = parser.Next({}, op);
    if (result == proto::RouteParser::Result::kError) return Close(link);
    if (result == proto::RouteParser::Result::kOp) return Hear(link, state, op);
    state.unread = input;
  }

  void Hear(LinkId link, State& state, const proto::RouteOp& op) {
    using Kind = proto::RouteOpKind;
    if (op.kind == Kind::kConnect) {
      const auto connect = proto::ReadRouteConnect(op.argument);
      if (!connect.ok()) return Close(link);
      state.stands = state.cluster.empty();
      state.has_user = connect->user == "u";
      Give(cluster::ConnectCame{link, *connect});
    } else if (op.kind == Kind::kInfo) {
      const auto info = proto::ReadRouteInfo(op.argument);
      if (!info.ok()) return Close(link);
      state.stands = state.cluster.empty();
      Give(cluster::InfoCame{link, *info});
    } else if (op.kind == Kind::kErr) {
      Give(cluster::ErrorCame{link, std::string(op.argument)});
      Close(link);
    } else if (op.subject == "$JS.API.>") {
      Give(SystemApiWanted{link, op.kind == Kind::kRoutedSub});
    }
  }

  void Close(LinkId link) {
    if (links_.erase(link) != 0) Give(cluster::LinkClosed{link});
  }

  void Give(const Event& event) {
    gateways_->OnEvent(event, now_ms_, actions_);
    PerformAll();
  }

  void PerformAll() {
    for (const Action& action : std::exchange(actions_, {}))
      std::visit([&](const auto& one) { Perform(one); }, action);
    CHECK(dials_.size() + names_.size() <= kLinesMax);
    for (const RemoteView& view : gateways_->Remotes(now_ms_)) {
      CHECK(view.name != "A" && view.down_ms <= now_ms_);
      CHECK(view.outbound == 0 || links_.at(view.outbound).cluster == view.name);
      for (const LinkId link : view.inbound) CHECK(links_.at(link).cluster == view.name);
    }
    const auto closing =
        std::ranges::find_if(links_, [](const auto& one) { return one.second.is_closing; });
    if (closing != links_.end()) Close(closing->first);
  }

  static void CheckLine(const std::string& line) {
    CHECK(line.size() >= 2 && line.find_first_of("\r\n") == line.size() - 2);
  }
  void Perform(const cluster::Resolve& wish) { names_.push_back(wish.dial); }
  void Perform(const cluster::Connect& wish) { dials_.push_back(wish.dial); }
  void Perform(const cluster::Abandon& wish) {
    CHECK(std::erase(dials_, wish.dial) + std::erase(names_, wish.dial) == 1);
  }
  void Perform(const cluster::CheckPassword& wish) { checks_.push_back(wish); }
  static void Perform(const cluster::LogLine& line) {
    CHECK(line.text.find_first_of("\r\n") == std::string::npos);
    CHECK(line.text.find(kSecret) == std::string::npos);
  }
  static void Perform(const ToRoute& wish) { CheckLine(wish.line); }
  static void Perform(const RelayRequests&) {}
  void Perform(const ToLink& wish) {
    State& state = links_.at(wish.link);
    CHECK(!state.is_closing);
    state.is_closing = std::holds_alternative<cluster::Close>(wish.action);
    if (const auto* send = std::get_if<cluster::Send>(&wish.action)) CheckLine(send->bytes);
    if (std::holds_alternative<cluster::Proceed>(wish.action))
      CHECK(std::exchange(state.stands, false));
    if (std::holds_alternative<SetStreamTerms>(wish.action)) CHECK(!state.cluster.empty());
    const auto* const known = std::get_if<Register>(&wish.action);
    if (known == nullptr) return;
    CHECK(state.cluster.empty() && !known->cluster.empty() && !known->peer_id.empty());
    CHECK(state.is_outbound || state.has_user || gateways_->settings().options.user.empty());
    for (const auto& [id, other] : links_)
      CHECK(!state.is_outbound || !other.is_outbound || other.cluster != known->cluster);
    state.cluster = known->cluster;
  }

  std::unique_ptr<Gateways> gateways_;
  Actions actions_;
  uint64_t now_ms_ = 1000;
  LinkId last_link_ = 0;
  std::map<LinkId, State> links_;
  std::deque<cluster::DialId> dials_;
  std::deque<cluster::DialId> names_;
  std::deque<cluster::CheckPassword> checks_;
};

}  // namespace
}  // namespace martlet::gateway

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  martlet::fuzz::Input input(data, size);
  martlet::gateway::Driver driver(input.Byte());
  std::string_view text = input.Rest();
  for (size_t lines = 0; !text.empty() && lines < martlet::gateway::kLinesMax; ++lines) {
    const size_t end = std::min(text.find('\n'), text.size());
    if (end > 0) driver.Do(text[0], text.substr(1, end - 1));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  driver.End();
  return 0;
}
