#include "gateway/link.h"

#include <utility>

namespace martlet::gateway {
namespace {

// What a login looks at, so that a reload can check it again.
void ExportCertificate(const proto::TlsFacts* tls, handover::Writer& out) {
  const handover::Writer::Group group(out);
  if (tls == nullptr || tls->certificates.empty()) return;
  const proto::TlsFacts::Certificate& leaf = tls->certificates.front();
  out.Text(leaf.subject);
  out.Text(leaf.short_subject);
  out.Texts(leaf.emails);
  out.Texts(leaf.dns_names);
  out.Texts(leaf.uris);
  const handover::Writer::Group attributes(out);
  for (const proto::TlsFacts::Attribute& attribute : leaf.attributes) {
    const handover::Writer::Group one(out);
    out.Text(attribute.type);
    out.Text(attribute.value);
    out.Signed(attribute.rdn);
  }
}

std::shared_ptr<const proto::TlsFacts> ImportCertificate(handover::Reader& in) {
  handover::Reader fields = in.Group();
  if (!fields.more()) return nullptr;
  auto tls = std::make_shared<proto::TlsFacts>();
  proto::TlsFacts::Certificate& leaf = tls->certificates.emplace_back();
  leaf.subject = fields.Text();
  leaf.short_subject = fields.Text();
  leaf.emails = fields.Texts();
  leaf.dns_names = fields.Texts();
  leaf.uris = fields.Texts();
  for (handover::Reader attributes = fields.Group(); attributes.more();) {
    handover::Reader one = attributes.Group();
    leaf.attributes.push_back(
        {std::string(one.Text()), std::string(one.Text()), static_cast<int>(one.Signed())});
  }
  return tls;
}

}  // namespace

void Link::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Number(id);
  out.Flag(is_outbound);
  out.Text(cluster);
  out.Text(peer_name);
  out.Flag(is_martlet);
  out.Number(told_info);
  out.Flag(streams.shares_plain);
  out.Flag(streams.has_domain);
  out.Text(user);
  out.Text(password);
  ExportCertificate(tls.get(), out);
  out.Number(check);
  out.Flag(has_lasted);
  for (const bool flag : {has_separate_streams, streams.shares_streams, streams.keeps_domain,
                          streams.keeps_short_acks})
    out.Flag(flag);
  out.Text(peer_id);
}

void Link::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  phase = Phase::kUp;
  id = fields.Number();
  is_outbound = fields.Flag();
  cluster = fields.Text();
  peer_name = fields.Text();
  is_martlet = fields.Flag();
  told_info = fields.Number();
  streams = {.shares_plain = fields.Flag(), .has_domain = fields.Flag()};
  user = fields.Text();
  password = fields.Text();
  tls = ImportCertificate(fields);
  check = fields.Number();
  has_lasted = fields.Flag();
  for (bool* const flag : {&has_separate_streams, &streams.shares_streams, &streams.keeps_domain,
                           &streams.keeps_short_acks})
    *flag = fields.Flag();
  if (fields.more()) peer_id = fields.Text();
}

}  // namespace martlet::gateway
