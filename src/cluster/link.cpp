#include "cluster/link.h"

#include "cluster/peers.h"

namespace martlet::cluster {
namespace {

// Both in the order of the record. A new member goes to the end of its group.
constexpr bool Link::*kExportedFlags[] = {&Link::dialled,        &Link::was_up,
                                          &Link::solicited,      &Link::configured,
                                          &Link::retry,          &Link::no_redial,
                                          &Link::has_url,        &Link::wanted_there,
                                          &Link::connect_came,   &Link::negotiated,
                                          &Link::compresses,     &Link::follows_round_trip,
                                          &Link::no_pool,        &Link::withholds_jetstream,
                                          &Link::answered,       &Link::dial_next,
                                          &Link::forward,        &Link::peer_gave_up,
                                          &Link::hides_leaf_port};
// A reload checks the user and the password again.
constexpr std::string Link::*kExportedTexts[] = {&Link::peer_name, &Link::account, &Link::sought,
                                                 &Link::told_by,   &Link::user,    &Link::password};

}  // namespace

void Link::BecomeSolicited(const base::Url& from, bool by_configuration) {
  if (!solicited || (by_configuration && !configured)) url = from;
  solicited = true;
  configured |= by_configuration;
}

void Link::Inherit(const Link& closed) {
  if (closed.solicited) BecomeSolicited(closed.url, closed.configured);
  if (closed.configured) configured = true;
  wanted_there |= closed.wanted_there;
  // The other side may do the same to the connection that stays here.
  retry = true;
}

bool Link::EndedByError(proto::CloseReason reason) const {
  switch (reason) {
    case proto::CloseReason::kReadError:
    case proto::CloseReason::kWriteError:
    case proto::CloseReason::kStaleConnection:
    case proto::CloseReason::kSlowConsumerPendingBytes:
    case proto::CloseReason::kSlowConsumerWriteDeadline:
      return true;
    default:
      return peer_gave_up;
  }
}

void Link::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Number(id);
  out.Text(remote.ip);
  out.Number(remote.port);
  out.Number(began_ms);
  out.Number(up_ms);
  ExportUrl(url, out);
  ExportInfo(info, out);
  out.Number(early_ends);
  out.Signed(gossip_mode);
  out.Enum(compression);
  out.Signed(slot);
  {
    const handover::Writer::Group flags(out);
    for (const auto flag : kExportedFlags) out.Flag(this->*flag);
  }
  {
    const handover::Writer::Group texts(out);
    for (const auto text : kExportedTexts) out.Text(this->*text);
  }
  ExportCertificateNames(tls.get(), out);
}

void Link::Import(handover::Reader& in, const TimeShift& times) {
  handover::Reader fields = in.Group();
  phase = Phase::kUp;
  id = fields.Number();
  remote.ip = fields.Text();
  remote.port = fields.As<uint16_t>();
  began_ms = times.ReadPast(fields);
  up_ms = times.ReadPast(fields);
  url = ImportUrl(fields);
  info = ImportInfo(fields);
  early_ends = fields.Number();
  gossip_mode = fields.Signed();
  compression = fields.Enum(CompressionMode::kS2Auto);
  slot = fields.Signed();
  handover::Reader flags = fields.Group();
  for (const auto flag : kExportedFlags) this->*flag = flags.Flag();
  handover::Reader texts = fields.Group();
  for (const auto text : kExportedTexts) this->*text = texts.Text();
  tls = ImportCertificateNames(fields);
  if (account.empty() ? slot < 0 || slot >= Peer::kPoolMax : slot != -1) {
    in.Fail("a route has an invalid slot");
  }
}

}  // namespace martlet::cluster
