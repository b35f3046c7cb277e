// The facts of a TLS connection in a hand-over record.
#pragma once

#include "handover/fields.h"
#include "proto/tls_facts.h"

namespace martlet::session {

/// Writes one group, whose fields ImportTlsFacts() takes.
void ExportTlsFacts(const proto::TlsFacts& tls, handover::Writer& out);
proto::TlsFacts ImportTlsFacts(handover::Reader fields);

}  // namespace martlet::session
