#include "session/leaf/leaf_handover.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/leaf_remote.h"
#include "session/client/client_session.h"
#include "session/leaf/leaf_handshake.h"
#include "session/leaf/leaf_link.h"

namespace martlet::session {
namespace {

// In the order of the record. The account is that of the login.
template <class Role, class Flag, class Text, class List>
void VisitRole(Role& role, const Flag& flag, const Text& text, const List& list) {
  for (auto* one : {&role.is_spoke, &role.is_isolated, &role.takes_headers, &role.traces,
                    &role.allows_responses, &role.sends.given, &role.takes.given}) {
    flag(*one);
  }
  for (auto* one : {&role.origin, &role.peer_name, &role.peer_account}) text(*one);
  for (auto* one : {&role.sends.allow, &role.sends.deny, &role.takes.allow, &role.takes.deny,
                    &role.denied, &role.denied_out}) {
    list(*one);
  }
  flag(role.takes_passed_on);
}

void ExportRole(const leaf::Role& role, handover::Writer& out) {
  const handover::Writer::Group group(out);
  VisitRole(
      role, [&](bool flag) { out.Flag(flag); }, [&](const std::string& text) { out.Text(text); },
      [&](const std::vector<std::string>& list) { out.Texts(list); });
}

leaf::Role ImportRole(handover::Reader fields) {
  leaf::Role role;
  VisitRole(
      role, [&](bool& flag) { flag = fields.Flag(); },
      [&](std::string& text) { text = fields.Text(); },
      [&](std::vector<std::string>& list) { list = fields.Texts(); });
  return role;
}

}  // namespace

void LeafHandover::ExportRemote(const ShardContext& context, const leaf::Solicitation& solicitation,
                                handover::Writer& out) {
  const std::vector<LeafRemoteOptions>& remotes = context.settings->options.leafnodes.remotes;
  const std::string key = base::RemoteKey(*solicitation.options);
  const auto is_it = [&](const LeafRemoteOptions& one) { return base::RemoteKey(one) == key; };
  size_t index = solicitation.index;
  if (index >= remotes.size() || !is_it(remotes[index]))  // a reload has moved it
    index = static_cast<size_t>(std::ranges::find_if(remotes, is_it) - remotes.begin());
  out.Number(index);
}

leaf::Solicitation LeafHandover::ImportRemote(const ShardContext& context, handover::Reader& in) {
  const std::vector<LeafRemoteOptions>& remotes = context.settings->options.leafnodes.remotes;
  leaf::Solicitation solicitation;
  solicitation.index = in.As<size_t>();
  if (solicitation.index >= remotes.size()) {
    in.Fail("a link has no remote");
    return solicitation;
  }
  solicitation.remote = leaf::FirstRemoteId(solicitation.index);
  solicitation.options = std::make_shared<LeafRemoteOptions>(remotes[solicitation.index]);
  return solicitation;
}

void LeafHandover::Export(const LeafLink& link, handover::Writer& out) {
  const handover::Writer::Group group(out);
  out.Text(link.peer_name_);
  out.Text(link.peer_id_);
  out.Enum(link.refusal_);
  out.Text(link.last_error_);
  out.Number(link.seat_.ticket());
  link.compression_.Export(out);
  link.input_.Export(out);
  link.awaited_pongs_.Export(out);
  ExportRole(link.traffic_->role(), out);
  link.traffic_->Export(out);
}

void LeafHandover::Import(LeafLink& link, handover::Reader& in) {
  ClientSession& client = link.client_;
  ShardContext& context = client.context();
  handover::Reader fields = in.Group();
  link.peer_name_ = fields.Text();
  link.peer_id_ = fields.Text();
  link.refusal_ = fields.Enum(leaf::Refusal::kPermissions);
  link.last_error_ = fields.Text();
  if (const uint64_t ticket = fields.Number(INT64_MAX); ticket != 0)
    link.seat_.Restore(context.accounts[client.account()], SeatKind::kLink, client.id(), ticket);
  link.ConfigureCompression();
  link.compression_.Import(fields);
  // Over WebSocket, that layer compresses and has kept its level.
  if (client.identity().websocket() == nullptr) link.ApplyLevel();
  link.input_.Import(fields);
  link.awaited_pongs_.Import(fields);

  leaf::Role role = ImportRole(fields.Group());
  role.account = client.account();
  link.handshake_.reset();
  link.granted_ = client.shared_user();
  link.traffic_ = std::make_unique<LeafTraffic>(client, link.output_, std::move(role));
  link.traffic_->Import(fields);
  context.stats.leaves.Add();
}

}  // namespace martlet::session
