// Subjects that address JetStream through the name of its domain. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "subject/reserved.h"

namespace martlet::subject {

/// What follows `$JS.<domain>.API.` in the subjects that servers map. Source: reference
/// generateJSMappingTable.
inline constexpr const char* kDomainSubjects[] = {"INFO",      "STREAM.>", "CONSUMER.>",
                                                  "DIRECT.>",  "META.>",   "SERVER.>",
                                                  "ACCOUNT.>", "$KV.>",    "$OBJ.>"};

struct DomainAlias {
  std::string_view domain;
  std::string subject;  // what the alias stands for
};

/// `$JS.<domain>.API.X` stands for `$JS.API.X`, or for X itself if that is a subject of a key-value
/// or object store. Returns nothing for other subjects.
inline std::optional<DomainAlias> ParseDomainAlias(std::string_view subject) {
  constexpr std::string_view kRoot = "$JS.";
  constexpr std::string_view kApi = ".API.";
  if (subject.starts_with("$JS.API.") || !IsStreamApi(subject)) return std::nullopt;
  subject.remove_prefix(kRoot.size());
  const size_t end = subject.find(kApi);
  if (end == 0 || end == subject.npos) return std::nullopt;
  const std::string rest(subject.substr(end + kApi.size()));
  const bool is_store = rest.starts_with("$KV.") || rest.starts_with("$OBJ.");
  return DomainAlias{subject.substr(0, end), is_store ? rest : "$JS.API." + rest};
}

}  // namespace martlet::subject
