// The negotiated parameters of a TLS connection.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace martlet::proto {

struct TlsFacts {
  /// Of a certificate's subject.
  struct Attribute {
    std::string type;   // "CN" for the types that Go has a name for, else "1.2.840.113549.1.9.1"
    std::string value;  // UTF-8
    int rdn = 0;        // equal for the attributes of a multi-valued part
    bool is_named() const { return !type.empty() && type.front() > '9'; }
  };
  struct Certificate {
    std::string subject;                // "CN=alice,OU=eng,O=Acme", as Go prints it
    std::string short_subject;          // the same with only the named attributes
    std::vector<Attribute> attributes;  // in the order of the certificate
    std::vector<std::string> emails;
    std::vector<std::string> dns_names;
    std::vector<std::string> uris;
    std::string spki_sha256;
    std::string sha256;
  };
  std::string_view version;               // "1.3"
  std::string cipher_suite;               // as Go names it: "TLS_AES_128_GCM_SHA256"
  bool first = false;                     // TLS began before the INFO
  std::vector<Certificate> certificates;  // all that the client sent
  std::vector<std::string> chain;         // the verified one in PEM, for an auth callout

  /// Whether the client's certificate is one of `pins` (`pinned_certs`). Without any, all are.
  bool IsPinned(const std::vector<std::string>& pins) const {
    return pins.empty() ||
           (!certificates.empty() &&
            std::find(pins.begin(), pins.end(), certificates.front().spki_sha256) != pins.end());
  }
};

}  // namespace martlet::proto
