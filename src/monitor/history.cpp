#include "monitor/history.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace martlet::monitor {
namespace {

// Of what was counted in between, in nanoseconds. It interpolates within a bucket.
uint64_t QuantileBetween(const Reading::Buckets& before, const Reading::Buckets& after,
                         double share) {
  double rank = 0;
  for (size_t i = 0; i < after.size(); ++i)
    rank += share * static_cast<double>(after[i] - before[i]);
  for (size_t i = 0; i < after.size() && rank > 0; ++i) {
    const auto count = static_cast<double>(after[i] - before[i]);
    const double end_ns = 1000 * static_cast<double>(uint64_t{1} << i);
    const double begin_ns = i == 0 ? 0 : end_ns / 2;
    if (rank <= count) return static_cast<uint64_t>(begin_ns + (end_ns - begin_ns) * rank / count);
    rank -= count;
  }
  return 0;
}

bool IsSameProblem(const metrics::Diagnosis& one, const metrics::Diagnosis& other) {
  const auto subject = [](const metrics::Diagnosis& of) {
    return std::tie(of.kind, of.account, of.stream, of.consumer, of.cid, of.server);
  };
  return subject(one) == subject(other);
}

}  // namespace

void History::Add(const Reading& reading) {
  const std::optional<Reading> before = std::exchange(last_, reading);
  if (!before || reading.at_ns <= before->at_ns) return;
  const double seconds = static_cast<double>(reading.at_ns - before->at_ns) / 1e9;
  const auto rate = [&](uint64_t Reading::*counter) {
    return static_cast<uint64_t>(static_cast<double>(reading.*counter - (*before).*counter) /
                                 seconds);
  };
  if (points_.size() == kPointsMax) points_.pop_front();
  points_.push_back({reading.at_ns, rate(&Reading::received), rate(&Reading::sent),
                     rate(&Reading::cpu_ns) / 1000, reading.resident_bytes, reading.store_bytes,
                     QuantileBetween(before->transit, reading.transit, 0.5),
                     QuantileBetween(before->transit, reading.transit, 0.99),
                     QuantileBetween(before->syncs, reading.syncs, 0.5),
                     QuantileBetween(before->syncs, reading.syncs, 0.99)});
}

void History::Add(const std::vector<metrics::Diagnosis>& diagnoses, uint64_t now_ns) {
  for (Problem& problem : problems_) {
    problem.has_ended |= std::ranges::none_of(
        diagnoses, [&](const auto& one) { return IsSameProblem(one, problem.latest); });
  }
  std::erase_if(problems_, [&](const Problem& one) {
    return one.has_ended && now_ns > one.last_ns + kKeptNs;
  });
  for (const metrics::Diagnosis& one : diagnoses) {
    auto known = std::ranges::find_if(problems_, [&](const Problem& problem) {
      return !problem.has_ended && IsSameProblem(one, problem.latest);
    });
    if (known == problems_.end()) {
      if (problems_.size() == kProblemsMax) {
        const auto oldest = std::ranges::find_if(problems_, &Problem::has_ended);
        if (oldest == problems_.end()) continue;
        problems_.erase(oldest);
      }
      known = problems_.insert(problems_.end(), Problem{.latest = {}, .first_ns = now_ns});
    }
    known->last_ns = now_ns;
    known->latest = {one.kind,     one.severity, one.text.substr(0, kTextBytesMax),
                     {},           one.account,  one.stream,
                     one.consumer, one.cid,      one.server};
  }
}

void History::Write(uint64_t now_ns, json::Writer& json) const {
  const auto ago = [now_ns](uint64_t ns) {
    return (now_ns - std::min(ns, now_ns)) / 1'000'000'000;
  };
  json.BeginObject();
  json.Key("points");
  json.BeginArray();
  for (const Point& point : points_) {
    if (now_ns > point.at_ns + kKeptNs) continue;
    json.BeginObject();
    json.Member("ago", ago(point.at_ns));
    json.Member("received", point.received);
    json.Member("sent", point.sent);
    json.Member("cpu_us", point.cpu_us);
    json.Member("memory", point.resident_bytes);
    json.Member("storage", point.store_bytes);
    json.OptionalMember("p50_ns", point.transit_p50_ns);
    json.OptionalMember("p99_ns", point.transit_p99_ns);
    json.OptionalMember("sync_p50_ns", point.sync_p50_ns);
    json.OptionalMember("sync_p99_ns", point.sync_p99_ns);
    json.EndObject();
  }
  json.EndArray();
  json.Key("diagnoses");
  json.BeginArray();
  for (const Problem& problem : problems_) {
    json.BeginObject();
    json.Member("kind", problem.latest.kind);
    json.Member("severity", problem.latest.severity_name());
    json.Member("text", problem.latest.text);
    json.Member("first_ago", ago(problem.first_ns));
    json.Member("last_ago", ago(problem.last_ns));
    json.Member("has_ended", problem.has_ended);
    json.EndObject();
  }
  json.EndArray();
  json.EndObject();
}

}  // namespace martlet::monitor
