#include "cluster/exported_values.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

namespace martlet::cluster {

// Not as its text, which need not parse to the same parts.
void ExportUrl(const base::Url& url, handover::Writer& out) {
  const handover::Writer::Group group(out);
  for (const std::string* const part : {&url.scheme, &url.user, &url.password, &url.host, &url.path,
                                        &url.opaque, &url.query, &url.fragment}) {
    out.Text(*part);
  }
  for (const bool has : {url.has_user, url.has_password, url.has_empty_host}) out.Flag(has);
}

base::Url ImportUrl(handover::Reader& in) {
  handover::Reader fields = in.Group();
  base::Url url;
  for (std::string* const part : {&url.scheme, &url.user, &url.password, &url.host, &url.path,
                                  &url.opaque, &url.query, &url.fragment}) {
    *part = fields.Text();
  }
  for (bool* const has : {&url.has_user, &url.has_password, &url.has_empty_host}) {
    *has = fields.Flag();
  }
  return url;
}

void ExportInfo(const proto::RouteInfo& info, handover::Writer& out) {
  std::string line;
  proto::WriteRouteInfo(info, line);
  const size_t begin = line.find('{');
  out.Text(std::string_view(line).substr(begin, line.rfind('}') + 1 - begin));
}

proto::RouteInfo ImportInfo(handover::Reader& in) {
  absl::StatusOr<proto::RouteInfo> info = proto::ReadRouteInfo(in.Text());
  if (info.ok()) return *std::move(info);
  in.Fail("the INFO of a route is invalid");
  return {};
}

void ExportCertificateNames(const proto::TlsFacts* facts, handover::Writer& out) {
  const handover::Writer::Group group(out);
  if (facts == nullptr || facts->certificates.empty()) return;
  const proto::TlsFacts::Certificate& certificate = facts->certificates.front();
  out.Text(certificate.short_subject);
  for (const auto* names : {&certificate.emails, &certificate.dns_names, &certificate.uris}) {
    out.Texts(*names);
  }
  const handover::Writer::Group attributes(out);
  for (const proto::TlsFacts::Attribute& attribute : certificate.attributes) {
    out.Text(attribute.type);
    out.Text(attribute.value);
  }
}

std::shared_ptr<const proto::TlsFacts> ImportCertificateNames(handover::Reader& in) {
  handover::Reader fields = in.Group();
  if (!fields.more()) return nullptr;
  auto facts = std::make_shared<proto::TlsFacts>();
  proto::TlsFacts::Certificate& certificate = facts->certificates.emplace_back();
  certificate.short_subject = fields.Text();
  for (auto* names : {&certificate.emails, &certificate.dns_names, &certificate.uris}) {
    *names = fields.Texts();
  }
  for (handover::Reader all = fields.Group(); all.more();) {
    certificate.attributes.push_back({std::string(all.Text()), std::string(all.Text())});
  }
  return facts;
}

uint64_t TimeShift::Read(handover::Reader& in) const {
  constexpr uint64_t kAheadMaxMs = uint64_t{1} << 40U;  // so that no sum overflows
  const uint64_t time_ms = in.Number();
  if (time_ms == UINT64_MAX) return time_ms;
  if (time_ms >= then_ms_) return now_ms_ + std::min(time_ms - then_ms_, kAheadMaxMs);
  return now_ms_ - std::min(then_ms_ - time_ms, now_ms_);
}

uint64_t TimeShift::ReadPast(handover::Reader& in) const { return std::min(Read(in), now_ms_); }

}  // namespace martlet::cluster
