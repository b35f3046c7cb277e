#include "session/exported_tls.h"

namespace martlet::session {
namespace {

void ExportCertificate(const proto::TlsFacts::Certificate& certificate, handover::Writer& out) {
  const handover::Writer::Group group(out);
  for (const std::string* text : {&certificate.subject, &certificate.short_subject,
                                  &certificate.spki_sha256, &certificate.sha256}) {
    out.Text(*text);
  }
  for (const auto* names : {&certificate.emails, &certificate.dns_names, &certificate.uris})
    out.Texts(*names);
  const handover::Writer::Group attributes(out);
  for (const proto::TlsFacts::Attribute& attribute : certificate.attributes) {
    out.Text(attribute.type);
    out.Text(attribute.value);
    out.Number(static_cast<uint64_t>(attribute.rdn));
  }
}

proto::TlsFacts::Certificate ImportCertificate(handover::Reader fields) {
  proto::TlsFacts::Certificate certificate;
  for (std::string* text : {&certificate.subject, &certificate.short_subject,
                            &certificate.spki_sha256, &certificate.sha256}) {
    *text = fields.Text();
  }
  for (auto* names : {&certificate.emails, &certificate.dns_names, &certificate.uris})
    *names = fields.Texts();
  for (handover::Reader all = fields.Group(); all.more();) {
    certificate.attributes.push_back({std::string(all.Text()), std::string(all.Text()),
                                      static_cast<int>(all.Number(INT32_MAX))});
  }
  return certificate;
}

}  // namespace

void ExportTlsFacts(const proto::TlsFacts& tls, handover::Writer& out) {
  const handover::Writer::Group group(out);
  out.Text(tls.version);
  out.Text(tls.cipher_suite);
  out.Flag(tls.first);
  out.Texts(tls.chain);
  const handover::Writer::Group certificates(out);
  for (const auto& certificate : tls.certificates) ExportCertificate(certificate, out);
}

proto::TlsFacts ImportTlsFacts(handover::Reader fields) {
  proto::TlsFacts tls;
  tls.version = fields.Text() == "1.3" ? "1.3" : "1.2";
  tls.cipher_suite = fields.Text();
  tls.first = fields.Flag();
  tls.chain = fields.Texts();
  for (handover::Reader all = fields.Group(); all.more();)
    tls.certificates.push_back(ImportCertificate(all.Group()));
  return tls;
}

}  // namespace martlet::session
