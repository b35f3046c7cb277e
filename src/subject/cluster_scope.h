// The subjects that address the JetStream of one cluster, and their names in other clusters. Pure.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "base/byte_count.h"

namespace martlet::subject {

/// The domain by which other clusters reach this one's JetStream: its name, as one token.
inline std::string DomainOfCluster(std::string_view name) {
  std::string domain(name);
  std::ranges::replace_if(
      domain,
      [](char c) {
        return c == '.' || c == '*' || c == '>' || static_cast<unsigned char>(c) <= ' ';
      },
      '-');
  return domain;
}

/// The prefix of its API.
inline std::string ApiOfCluster(std::string_view name) {
  return "$JS." + DomainOfCluster(name) + ".API";
}

/// In the system account, the domain of all nats-servers behind gateways, which are one JetStream.
inline constexpr std::string_view kReferenceDomain = "_";

/// An ack subject, or a filter for some.
struct AckSubject {
  static constexpr std::string_view kRoot = "$JS.ACK.";
  /// Stands for the account's hash in an ack subject that names a cluster.
  static constexpr std::string_view kNoHash = "_";

  std::string_view cluster;  // empty: it names none
  std::string_view rest;     // seven tokens, from the stream's name on
  bool is_long = false;      // it has a domain

  static std::optional<AckSubject> Parse(std::string_view subject) {
    constexpr size_t kRestTokens = 7;
    if (!subject.starts_with(kRoot)) return std::nullopt;
    subject.remove_prefix(kRoot.size());
    const auto tokens = base::CountByte(subject, '.') + 1;
    if (tokens == kRestTokens) return AckSubject{.cluster = {}, .rest = subject};
    if (tokens < kRestTokens + 2) return std::nullopt;
    const auto take = [&subject] {
      const std::string_view token = subject.substr(0, subject.find('.'));
      subject.remove_prefix(token.size() + 1);
      return token;
    };
    const std::string_view domain = take();
    const bool names_cluster = take() == kNoHash;
    for (auto extra = tokens - kRestTokens - 2; extra > 0; --extra)
      subject = subject.substr(0, subject.rfind('.'));
    return AckSubject{names_cluster ? domain : std::string_view(), subject, true};
  }
  /// The long form, which all clients read, with the cluster as its domain.
  void AppendFor(std::string_view domain, std::string& out) const {
    out.append(kRoot).append(domain).append(".").append(kNoHash).append(".").append(rest);
  }
};

/// Whether a subject or a filter would mean another stream or consumer in each cluster.
inline bool IsClusterScoped(std::string_view subject) {
  if (!subject.starts_with('$')) return false;
  if (subject.starts_with(AckSubject::kRoot)) {
    const std::optional<AckSubject> ack = AckSubject::Parse(subject);
    return !ack || ack->cluster.empty();
  }
  constexpr std::string_view kRoots[] = {"$JS.API.",    "$KV.",        "$OBJ.",
                                         "$MQTT.sess.", "$MQTT.qos2.", "$MQTT.out."};
  return std::ranges::any_of(kRoots, [&](auto root) { return subject.starts_with(root); });
}

/// MQTT's copies of messages for its streams. Each cluster stores them for its own sessions.
inline bool IsMqttCopy(std::string_view subject) {
  return subject.starts_with("$MQTT.msgs.") || subject.starts_with("$MQTT.rmsgs.");
}

/// `$MQTT.JSA.{server}.{kind}.`, of a kind that all servers with MQTT clients listen to.
struct MqttNotice {
  std::string_view inbox;  // up to the kind
  bool is_answer = false;  // of a stream to that server; else the server has sent it

  static std::optional<MqttNotice> Parse(std::string_view subject) {
    constexpr std::string_view kRoot = "$MQTT.JSA.";
    if (!subject.starts_with(kRoot)) return std::nullopt;
    const size_t dot = subject.find('.', kRoot.size());
    if (dot == subject.npos) return std::nullopt;
    const bool is_answer = subject.substr(dot).starts_with(".SP.");
    if (!is_answer && !subject.substr(dot).starts_with(".CONNECT.")) return std::nullopt;
    return MqttNotice{subject.substr(0, dot + 1), is_answer};
  }
};

/// The filter of the object store that has this subject. Empty: it is no such subject. Clients put
/// no domain in front of these, so they cross.
inline std::string ObjectStoreFilter(std::string_view subject) {
  constexpr std::string_view kRoot = "$O.";
  if (!subject.starts_with(kRoot)) return {};
  const size_t dot = subject.find('.', kRoot.size());
  if (dot == subject.npos) return {};
  const std::string_view kind = subject.substr(dot, 3);
  if (kind != ".C." && kind != ".M.") return {};
  return std::string(subject.substr(0, dot + kind.size())) + ">";
}

/// The filter by which other clusters mean this one of the cluster with that domain. Empty: none.
inline std::string QualifiedFilter(std::string_view filter, std::string_view domain) {
  constexpr std::string_view kApi = "$JS.API.";
  std::string qualified;
  if (const std::optional<AckSubject> ack = AckSubject::Parse(filter)) {
    if (!ack->is_long) ack->AppendFor(domain, qualified);  // consumers listen to both forms
  } else if (filter.starts_with(kApi) || filter.starts_with("$KV.") ||
             filter.starts_with("$OBJ.")) {
    if (filter.starts_with(kApi)) filter.remove_prefix(kApi.size());
    qualified.append("$JS.").append(domain).append(".API.").append(filter);
  }
  return qualified;
}

/// The reverse, for a subject: writes it to `out`. False: it is not qualified with that domain.
inline bool Unqualify(std::string_view subject, std::string_view domain, std::string& out) {
  constexpr std::string_view kRoot = "$JS.";
  constexpr std::string_view kApi = ".API.";
  if (domain.empty() || !subject.starts_with(kRoot)) return false;
  if (const std::optional<AckSubject> ack = AckSubject::Parse(subject)) {
    if (ack->cluster != domain) return false;
    out.assign(AckSubject::kRoot).append(ack->rest);
    return true;
  }
  subject.remove_prefix(kRoot.size());
  if (!subject.starts_with(domain) || !subject.substr(domain.size()).starts_with(kApi))
    return false;
  subject.remove_prefix(domain.size() + kApi.size());
  const bool is_store = subject.starts_with("$KV.") || subject.starts_with("$OBJ.");
  out.assign(is_store ? "" : "$JS.API.").append(subject);
  return true;
}

}  // namespace martlet::subject
