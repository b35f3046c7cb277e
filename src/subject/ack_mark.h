// Names a cluster, or a side of a leaf link, in an ack subject of the short form. Pure.
//
// Some client libraries take the numbers from fixed places, and fail on the long form. Leading
// zeros change no number and no place, and permissions for the short form keep matching.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/byte_count.h"
#include "base/hash.h"
#include "subject/cluster_scope.h"

namespace martlet::subject {

/// Five bits for each of the five numbers of an ack subject: how many zeros stand in front of it.
/// 0: it has no mark. Clients hold such subjects across upgrades, so the function must stay.
using AckMark = uint32_t;
inline constexpr unsigned kAckMarkBits = 5;
inline constexpr AckMark kAckZerosMax = (1U << kAckMarkBits) - 1;

/// The third and the last number get no zeros, because clients compare those as text. The first
/// `choice` is for a cluster that shares it with no other.
inline AckMark AckMarkOfDomain(std::string_view domain, unsigned choice = 0) {
  constexpr AckMark kUsed = 15U | 15U << kAckMarkBits | 15U << 3 * kAckMarkBits;
  return (static_cast<AckMark>(base::HashBytes(domain, choice)) & kUsed) + 1;
}

inline constexpr unsigned kAckMarkChoices = 8;

/// Whether it is one of the marks that AckMarkAmong() can give that cluster.
inline bool IsMarkOfDomain(AckMark mark, std::string_view domain) {
  for (unsigned choice = 0; choice < kAckMarkChoices; ++choice) {
    if (mark == AckMarkOfDomain(domain, choice)) return true;
  }
  return false;
}

/// The mark of one of these clusters: its first choice that is none of the others' choices so far.
/// So all that share a mark give it up, and an ack from before they have met reaches neither.
template <class Domains>
AckMark AckMarkAmong(std::string_view domain, const Domains& all) {
  for (unsigned choice = 0;; ++choice) {
    const AckMark mark = AckMarkOfDomain(domain, choice);
    const auto may_have_it = [&](std::string_view other) {
      for (unsigned its = 0; its <= choice && other != domain; ++its) {
        if (mark == AckMarkOfDomain(other, its)) return true;
      }
      return false;
    };
    if (choice + 1 == kAckMarkChoices || std::ranges::none_of(all, may_have_it)) return mark;
  }
}

/// Whether AckMarkOfDomain() can give it.
inline bool IsMarkOfCluster(AckMark mark) {
  constexpr AckMark kUsed = 15U | 15U << kAckMarkBits | 15U << 3 * kAckMarkBits;
  return mark != 0 && ((mark - 1) & ~kUsed) == 0;
}

/// For a JetStream without gateways, by its domain or the name of its cluster or server. It is one
/// of the 27,648 marks that use the same three numbers, begin with a zero and are no cluster's.
inline AckMark AckMarkOfSide(std::string_view name) {
  constexpr AckMark kUsed = kAckZerosMax * (1U | 1U << kAckMarkBits | 1U << 3 * kAckMarkBits);
  for (uint64_t seed = 1;; ++seed) {
    const AckMark mark = static_cast<AckMark>(base::HashBytes(name, seed)) & kUsed;
    if ((mark & kAckZerosMax) != 0 && !IsMarkOfCluster(mark)) return mark;
  }
}

/// Calls `each(front, zeros, rest)` for the numbers of an AckSubject::rest. The first has the names
/// of the stream and the consumer in front.
template <class Each>
void ForEachAckNumber(std::string_view rest, Each each) {
  size_t start = rest.find('.', rest.find('.') + 1) + 1;
  for (std::string_view front = rest.substr(0, start); start != 0; front = ".") {
    const size_t end = rest.find('.', start);
    const std::string_view number = rest.substr(start, end - start);
    const size_t zeros =
        number.empty() ? 0
                       : std::min(base::CountLeading(rest.substr(start), '0'), number.size() - 1);
    each(front, zeros, number.substr(zeros));
    start = end + 1;
  }
}

/// Nothing: it is no AckSubject::rest.
inline std::optional<AckMark> AckMarkOfRest(std::string_view rest) {
  constexpr unsigned kNumbers = 5;
  AckMark mark = 0;
  unsigned count = 0;
  ForEachAckNumber(rest, [&](std::string_view, size_t zeros, std::string_view) {
    if (count < kNumbers)
      mark |= static_cast<AckMark>(std::min<size_t>(zeros, kAckZerosMax)) << count * kAckMarkBits;
    ++count;
  });
  return count == kNumbers ? std::optional(mark) : std::nullopt;
}

inline AckMark AckMarkOf(std::string_view subject) {
  if (!subject.starts_with(AckSubject::kRoot)) return 0;
  // Nearly every ack has the short form, which takes one pass.
  if (const auto mark = AckMarkOfRest(subject.substr(AckSubject::kRoot.size()))) return *mark;
  const std::optional<AckSubject> ack = AckSubject::Parse(subject);
  return ack && ack->cluster.empty() ? AckMarkOfRest(ack->rest).value_or(0) : 0;
}

/// Appends the short form with that mark in place of any other.
inline void AppendMarkedAck(const AckSubject& ack, AckMark mark, std::string& out) {
  out.append(AckSubject::kRoot);
  ForEachAckNumber(ack.rest, [&](std::string_view front, size_t, std::string_view number) {
    out.append(front).append(mark & kAckZerosMax, '0').append(number);
    mark >>= kAckMarkBits;
  });
}

/// For all acks of the short form.
inline constexpr std::string_view kShortAckFilter = "$JS.ACK.*.*.*.*.*.*.*";

}  // namespace martlet::subject
