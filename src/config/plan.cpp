#include "config/plan.h"

#include <algorithm>

#include "base/go_parse.h"
#include "base/text.h"
#include "config/keys.h"
#include "config/show.h"

namespace martlet::config {
namespace {

// A setting with what the row of its key says.
struct Row : Setting {
  std::string key;
  Reload reload;
};

template <class Block>
void AddRows(const std::string& prefix, std::span<const Key<Block>> keys, std::vector<Row>& rows) {
  for (const Key<Block>& key : keys) {
    for (const Setting& setting : {key.setting, key.second_setting}) {
      if (setting.text == nullptr) continue;
      const std::string_view name = setting.name.empty() ? key.names[0] : setting.name;
      rows.push_back({setting, prefix + std::string(name), key.reload});
    }
  }
}

std::vector<Row> Rows() {
  std::vector<Row> rows;
  AddRows("", ServerKeys(), rows);
  AddRows("authorization.", AuthorizationKeys(), rows);
  AddRows("tls.", TlsKeys(), rows);
  AddRows("cluster.", ClusterKeys(), rows);
  AddRows("gateway.", GatewayKeys(), rows);
  AddRows("leafnodes.", LeafKeys(), rows);
  AddRows("websocket.", WebsocketKeys(), rows);
  AddRows("mqtt.", MqttKeys(), rows);
  AddRows("unix_socket.", UnixSocketKeys(), rows);
  AddRows("jetstream.", JetStreamKeys(), rows);
  std::stable_sort(rows.begin(), rows.end(),
                   [](const Row& a, const Row& b) { return a.order < b.order; });
  return rows;
}

std::string LineOf(const Row& row, const std::string& after) {
  if (row.reload != kHot) return {};
  // The reference forgets a letter here, and tools grep for what it prints.
  if (row.key == "client_advertise") return "Reload: client_advertise = " + after;
  if (row.key == "ocsp_cache") return "Reloaded OCSP peer cache";
  if (row.line == nullptr) return "Reloaded: " + row.key + " = " + after;
  std::string line = row.line;
  if (line.empty()) return {};
  if (const size_t at = line.find('%'); at != line.npos) {
    line.replace(at, 1,
                 row.key == "no_fast_producer_stall" ? (after == "true" ? "not " : "")
                                                     : after.substr(0, after.find(' ')));
  }
  return "Reloaded: " + line;
}

// Streams may already use or reserve all of a storage limit, so it can only grow.
void DecideIncrease(const Row& row, Change& change) {
  const int64_t before = base::ParseGoInt(change.before).value_or(-1);
  const int64_t after = base::ParseGoInt(change.after).value_or(-1);
  if (before >= 0 && after > before) {
    change.reload = kHot;
    change.line = "Reloaded: " + std::string(row.line);
    change.line.replace(change.line.find('%'), 1, show::Bytes(after));
    return;
  }
  change.reload = kRestart;
  change.option = before < 0  ? "jetstream dynamic max memory and store"
                  : after < 0 ? "jetstream max memory and max store"
                              : "decreasing jetstream max memory and store";
}

void DecideByValues(const Row& row, Change& change) {
  change.refusal = row.refusal(change.before, change.after);
  change.reload = change.refusal.empty() ? kHot : kRestart;
  if (change.reload != kHot) change.line.clear();
}

// The digests of show::Secret() tell a change, but whoever reads one can try out passwords.
std::string WithoutDigests(std::string text) {
  const std::string sample = show::Secret("x");
  const std::string start = sample.substr(0, sample.find(':') + 1);
  for (size_t at = 0; (at = text.find(start, at)) != text.npos;)
    text.replace(at, sample.size(), "[REDACTED]");
  return text;
}

void HideValues(Change& change) {
  for (std::string* text : {&change.before, &change.after}) {
    if (!text->empty()) *text = "[REDACTED]";
  }
}

}  // namespace

std::string Plan::Refusal() const {
  for (const Change& change : changes) {
    if (change.reload == kHot) continue;
    const std::string about = "config reload not supported for ";
    if (!change.refusal.empty()) return about + WithoutDigests(change.refusal);
    return about + std::string(change.option) +
           WithoutDigests(": old=" + change.before + ", new=" + change.after);
  }
  return {};
}

Described Describe(const Options& options) {
  Described described;
  for (const Row& row : Rows()) described.emplace(row.key, row.text(options));
  return described;
}

Plan Compare(const Described& running, const Options& wanted) {
  Plan plan;
  for (const Row& row : Rows()) {
    const auto before = running.find(row.key);
    if (before == running.end()) continue;
    std::string after = row.text(wanted);
    if (before->second == after) continue;
    std::string line = WithoutDigests(LineOf(row, after));
    plan.changes.push_back(
        {row.key, row.option, row.reload, before->second, std::move(after), std::move(line)});
    if (row.refusal != nullptr) DecideByValues(row, plan.changes.back());
    if (row.secret) HideValues(plan.changes.back());
    if (row.reload == kIncreaseOnly) DecideIncrease(row, plan.changes.back());
  }
  return plan;
}

namespace {

// What a key of the top level has, under any of its names, as a digest; empty: it is not there.
std::string DigestOf(const Key<Config>& key, const Map& values) {
  std::string digest;
  for (const Map::Entry& entry : values.entries()) {
    const std::string lower = base::Lower(entry.key);
    if (std::find(key.names.begin(), key.names.end(), lower) == key.names.end()) continue;
    Map one;
    one.Set("", entry.value);
    digest = Digest(one);
  }
  return digest;
}

}  // namespace

Plan CompareFiles(const ReadResult& running, const ReadResult& wanted) {
  Plan plan = Compare(running.config.options, wanted.config.options);
  for (const Key<Config>& key : ServerKeys()) {
    // All other keys show in the settings. A running server keeps no copy of its preload.
    if (key.reload != kUnsupported && key.reload != kNoEffect && key.read != &ReadResolverPreload)
      continue;
    const std::string before = DigestOf(key, running.values);
    const std::string after = DigestOf(key, wanted.values);
    if (before == after) continue;
    const auto shown = [](const std::string& digest) {
      return digest.empty() ? std::string("not given") : digest.substr(0, 15);
    };
    plan.changes.push_back({std::string(key.names[0]),
                            key.names[0],
                            key.reload == kUnsupported ? kRestart : kHot,
                            shown(before),
                            shown(after),
                            {}});
  }
  return plan;
}

Plan Compare(const Options& running, const Options& wanted) {
  return Compare(Describe(running), wanted);
}

}  // namespace martlet::config
