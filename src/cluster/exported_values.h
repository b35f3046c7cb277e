// Values that several parts of the mesh write to a hand-over record.
#pragma once

#include <cstdint>
#include <memory>

#include "base/url.h"
#include "handover/fields.h"
#include "proto/route_info.h"
#include "proto/tls_facts.h"

namespace martlet::cluster {

void ExportUrl(const base::Url& url, handover::Writer& out);
base::Url ImportUrl(handover::Reader& in);

/// As the JSON of the wire, which all versions read.
void ExportInfo(const proto::RouteInfo& info, handover::Writer& out);
proto::RouteInfo ImportInfo(handover::Reader& in);

/// As much of the peer's certificate as IsCertificateAuthorized() needs at a later reload. Null:
/// there is none, or the release that wrote the record did not keep it.
void ExportCertificateNames(const proto::TlsFacts* facts, handover::Writer& out);
std::shared_ptr<const proto::TlsFacts> ImportCertificateNames(handover::Reader& in);

/// Moves exported times to the clock of the importing process. That clock leaves out the time
/// during which its process stood still, so the two need not agree. A value.
class TimeShift {
 public:
  TimeShift(uint64_t exported_at_ms, uint64_t now_ms) : then_ms_(exported_at_ms), now_ms_(now_ms) {}

  /// Reads a time. It is as far from now as it was from the export. UINT64_MAX stays.
  uint64_t Read(handover::Reader& in) const;
  /// The same for a time that cannot be in the future.
  uint64_t ReadPast(handover::Reader& in) const;

 private:
  uint64_t then_ms_;
  uint64_t now_ms_;
};

}  // namespace martlet::cluster
