// Decides whether the certificate of another server is its login, for routes and gateways.
#pragma once

#include <string>
#include <vector>

#include <martlet/options.h>

#include "base/url.h"
#include "proto/tls_facts.h"

namespace martlet::cluster {

/// Whether the certificate replaces user and password. They are then not looked at.
bool LogsInByCertificate(const TlsOptions& tls);

/// Whether the peer's verified certificate names `user` (`verify_and_map`), or has a DNS name for a
/// host of `known_urls` (`verify_cert_and_check_known_urls`). Either is enough. False without
/// `facts`, and without one of these settings. Pure.
///
/// Source:     reference isRouterAuthorized and isGatewayAuthorized.
bool IsCertificateAuthorized(const TlsOptions& tls, const proto::TlsFacts* facts,
                             const std::string& user, const std::vector<base::Url>& known_urls);

}  // namespace martlet::cluster
