#include "jetstream/sources/source_rules.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "auth/nkey.h"
#include "base/go_text.h"
#include "subject/cluster_scope.h"
#include "subject/reserved.h"
#include "subject/subject.h"
#include "subject/transform_check.h"

namespace martlet::jetstream {
namespace {

constexpr std::string_view kApiPrefix = "$JS.API";

// Errors that mirrors and sources have with numbers of their own.
struct SourceFaults {
  const char* what;
  int filter_and_transforms;
  int transform_source;
  int transform;
  int overlap;
};
constexpr SourceFaults kMirrorFaults = {"mirror", 10150, 10151, 10154, 10152};
constexpr SourceFaults kSourceFaults = {"source", 10144, 10145, 10146, 10147};

// What excludes a mirror.
ApiError CheckMirrorOptions(const StreamConfig& config) {
  const std::string about = "stream mirrors can not also ";
  if (config.first_sequence > 0) {
    return {10143, "stream mirrors can not have first sequence configured"};
  }
  if (!config.subjects.empty()) return {10034, "stream mirrors can not contain subjects"};
  if (!config.sources.empty()) return {10031, about + "contain other sources"};
  if (config.allow_counter) return {10173, about + "calculate counters"};
  if (config.allow_atomic) return {10198, about + "use atomic publishing"};
  if (config.allow_batched) return {10209, about + "use batch publishing"};
  if (config.allow_schedules) return {10186, about + "schedule messages"};
  if (config.marker_ttl_ns > 0) {
    return InvalidStream("subject delete markers forbidden on mirrors");
  }
  return {};
}

ApiError CheckFilters(const StreamSource& source, const SourceFaults& faults) {
  const std::string what = faults.what;
  if (!source.filter.empty() && !source.transforms.empty()) {
    return {faults.filter_and_transforms,
            what + " with multiple subject transforms cannot also have a single subject filter"};
  }
  for (size_t i = 0; i < source.transforms.size(); ++i) {
    const SubjectMapping& mapping = source.transforms[i];
    if (!mapping.source.empty() && !IsFilterSubject(mapping.source)) {
      return {faults.transform_source,
              what + " transform source: invalid subject " + mapping.source};
    }
    const std::string wrong = subject::CheckMapping(mapping.source, mapping.destination);
    if (!wrong.empty())
      return {faults.transform, std::string(what).append(" transform: ").append(wrong)};
    for (size_t other = 0; other < source.transforms.size(); ++other) {
      const std::string& its = source.transforms[other].source;
      const std::string one = mapping.source.empty() ? ">" : mapping.source;
      const std::string two = its.empty() ? ">" : its;
      // Those of a source may share some subjects; the first transform that matches counts.
      if (other != i &&
          (&faults == &kMirrorFaults ? subject::Overlap(one, two) : subject::Covers(one, two))) {
        return {faults.overlap, &faults == &kMirrorFaults ? "mirror subject filters can not overlap"
                                                          : "source filters can not overlap"};
      }
    }
  }
  if (source.filter.empty() || IsFilterSubject(source.filter)) return {};
  if (&faults == &kMirrorFaults) {
    return {10049, "subject filter '" + source.filter + "' for the mirror invalid subject", 500};
  }
  return {faults.transform_source, "source transform source: invalid subject " + source.filter};
}

// `$JS.<domain>.API` is the only reserved subject that leads to an API and to nothing else.
bool IsDomainApi(std::string_view prefix) {
  return subject::IsStreamApi(prefix) && prefix.ends_with(".API") &&
         std::ranges::count(prefix, '.') == 2;
}

bool IsOfOthers(const ExternalStream& external, const std::string& domain,
                const std::string& cluster) {
  return (domain.empty() || external.api_prefix != "$JS." + domain + ".API") &&
         (cluster.empty() || external.api_prefix != subject::ApiOfCluster(cluster));
}

ApiError CheckMirror(const Settings& settings, const FindConfig& find, bool pedantic,
                     StreamConfig& config) {
  if (ApiError error = CheckMirrorOptions(config)) return error;
  const StreamSource& mirror = *config.mirror;
  if (ApiError error = CheckNamedConsumer(mirror, true)) return error;
  if (ApiError error = CheckFilters(mirror, kMirrorFaults)) return error;
  if (!IsAssetName(mirror.name)) return {10142, "mirrored stream name is invalid"};
  if (ApiError error = CheckExternal(settings, mirror)) return error;
  const StreamConfig* const origin = IsExternal(settings, mirror) ? nullptr : find(mirror.name);
  if (origin == nullptr) return {};
  if (config.max_message_bytes > 0 && origin->max_message_bytes > 0 &&
      config.max_message_bytes < origin->max_message_bytes) {
    return {10030, "stream mirror must have max message size >= source"};
  }
  if (pedantic && config.mirror_direct != origin->allow_direct) {
    return Pedantic("origin stream has direct get set, mirror has it disabled");
  }
  config.mirror_direct = origin->allow_direct;
  return {};
}

ApiError CheckEachSource(const Settings& settings, const FindConfig& find,
                         const StreamConfig& config) {
  if (!config.sources.empty() && config.allow_schedules) {
    return {10187, "stream source can not also schedule messages"};
  }
  std::set<std::string> keys;
  std::set<std::string> consumers;
  for (const StreamSource& source : config.sources) {
    if (!IsAssetName(source.name)) return {10141, "sourced stream name is invalid"};
    if (!keys.insert(PositionKey(settings, config, source)).second) {
      return {10140, "duplicate source configuration detected"};
    }
    if (ApiError error = CheckFilters(source, kSourceFaults)) return error;
    if (ApiError error = CheckNamedConsumer(source, false)) return error;
    if (source.consumer && !consumers
                                .insert(ApiPrefixOf(settings, source) + " " + source.name + " " +
                                        source.consumer->name)
                                .second) {
      return {10216, "duplicate stream source consumer detected"};
    }
    if (ApiError error = CheckExternal(settings, source)) return error;
    const StreamConfig* const origin = IsExternal(settings, source) ? nullptr : find(source.name);
    if (origin != nullptr && config.max_message_bytes > 0 && origin->max_message_bytes > 0 &&
        config.max_message_bytes < origin->max_message_bytes) {
      return {10046, "stream source must have max message size >= target"};
    }
  }
  return {};
}

// Whether messages could come back to where they were. A filter that nothing in the stream matches
// by its subjects ends the circle.
bool HasCycle(const Settings& settings, const FindConfig& find, const StreamConfig& config) {
  std::vector<const StreamConfig*> ahead = {&config};
  std::set<std::string> seen;
  for (size_t at = 0; at < ahead.size(); ++at) {
    const StreamConfig& here = *ahead[at];
    seen.insert(here.name);
    const auto visit = [&](const std::string& name, const std::string& filter) {
      if (seen.contains(name)) {
        return filter.empty() || std::any_of(here.subjects.begin(), here.subjects.end(),
                                             [&](const std::string& subject) {
                                               return subject::Overlap(subject, filter);
                                             });
      }
      if (const StreamConfig* const next = find(name)) ahead.push_back(next);
      return false;
    };
    for (const StreamSource& source : here.sources) {
      if (!IsExternal(settings, source) && visit(source.name, source.filter)) return true;
    }
    if (here.mirror && !IsExternal(settings, *here.mirror) && visit(here.mirror->name, {}))
      return true;
  }
  return false;
}

}  // namespace

std::string StreamSource::Key() const {
  std::string sources;
  std::string destinations;
  const auto or_all = [](const std::string& subject) { return subject.empty() ? ">" : subject; };
  for (const SubjectMapping& mapping : transforms) {
    if (!sources.empty()) {
      sources += '\f';
      destinations += '\f';
    }
    sources += or_all(mapping.source);
    destinations += or_all(mapping.destination);
  }
  if (transforms.empty()) {
    sources = or_all(filter);
    destinations = ">";
  }
  return name + " " + sources + " " + destinations;
}

bool IsExternal(const Settings& settings, const StreamSource& source) {
  return source.external &&
         IsOfOthers(*source.external, settings.options.domain, settings.gateway_name);
}

// The server sets `mirror_direct` by itself, so that is nobody's consent to stale reads.
std::set<std::string> LocalOrigins(const Settings& settings, const StreamConfig& config) {
  std::set<std::string> names;
  if (config.mirror && !IsExternal(settings, *config.mirror)) names.insert(config.mirror->name);
  for (const StreamSource& source : config.sources) {
    if (!IsExternal(settings, source)) names.insert(source.name);
  }
  return names;
}

std::string_view WhyNoMirrorDirect(const Settings& settings, const StreamConfig& config) {
  if (!settings.options.replica_reads) return "reads from a mirror need jetstream.replica_reads";
  const StreamSource& origin = *config.mirror;
  if (origin.external) return "its external prefix is the server's own domain";
  // It would deny messages that the origin has.
  const bool is_partial = !origin.filter.empty() || !origin.transforms.empty() ||
                          origin.start_sequence > 1 || !origin.start_time.empty() ||
                          config.transform;
  return is_partial ? "it mirrors only a part of its origin, or changes subjects" : "";
}

std::string ApiPrefixOf(const Settings& settings, const StreamSource& source) {
  return source.external && IsExternal(settings, source) ? source.external->api_prefix
                                                         : std::string(kApiPrefix);
}

// The consumer decides where the copy begins and what it has.
ApiError CheckNamedConsumer(const StreamSource& source, bool is_mirror) {
  if (!source.consumer) return {};
  const auto& [name, deliver] = *source.consumer;
  if (IsAssetName(name) && name.size() <= kNameBytesMax && IsPublishSubject(deliver) &&
      !subject::IsReservedDestination(deliver) && source.start_sequence == 0 &&
      source.start_time.empty() && source.filter.empty()) {
    return {};
  }
  return is_mirror ? ApiError{10213, "stream mirror consumer config is invalid"}
                   : ApiError{10215, "stream source consumer config is invalid"};
}

ApiError CheckExternal(const Settings& settings, const StreamSource& source) {
  if (!source.external || !IsExternal(settings, source)) return {};
  const std::string& deliver = source.external->deliver_prefix;
  if (!deliver.empty() && !IsPublishSubject(deliver)) {
    return {10024, "stream external delivery prefix " + deliver + " must not contain wildcards"};
  }
  if (subject::IsReservedDestination(DeliverPrefixOf(source, false) + "x")) {
    return InvalidStream("stream external delivery prefix " + base::GoQuote(deliver) +
                         " is reserved");
  }
  const std::string& api = source.external->api_prefix;
  if (!IsPublishSubject(api)) {
    return InvalidStream("stream external api prefix " + base::GoQuote(api) +
                         " must be a valid subject without wildcards");
  }
  if (api == kApiPrefix) {
    return {10021, "stream external api prefix " + api + " must not overlap with " +
                       std::string(kApiPrefix)};
  }
  if (subject::IsReservedDestination(api + ".CONSUMER") &&
      (!IsDomainApi(api) || api == "$JS.API.API")) {
    return InvalidStream("stream external api prefix " + base::GoQuote(api) + " is reserved");
  }
  return {};
}

std::string DeliverPrefixOf(const StreamSource& source, bool is_mirror) {
  const bool has_own = source.external && !source.external->deliver_prefix.empty();
  return (has_own ? source.external->deliver_prefix : "$JS") + (is_mirror ? ".M." : ".S.");
}

std::string PositionKey(const Settings& settings, const StreamConfig& config,
                        const StreamSource& source) {
  const std::string& home =
      config.homes.empty() ? settings.gateway_name : config.homes.front().cluster;
  std::string hashes;
  if (source.external && IsOfOthers(*source.external, settings.options.domain, home))
    hashes = ":" + auth::ShortHash(source.external->api_prefix);
  if (source.consumer) hashes += ":C=" + auth::ShortHash(source.consumer->name);
  return source.Key().insert(source.name.size(), hashes);
}

ApiError CheckSources(const Settings& settings, const FindConfig& find, bool pedantic,
                      StreamConfig& config) {
  if (config.mirror) {
    if (ApiError error = CheckMirror(settings, find, pedantic, config)) return error;
  }
  if (ApiError error = CheckEachSource(settings, find, config)) return error;
  if (HasCycle(settings, find, config)) return InvalidStream("detected cycle");
  return {};
}

}  // namespace martlet::jetstream
