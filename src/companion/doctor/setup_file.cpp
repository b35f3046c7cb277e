#include "companion/doctor/setup_file.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <absl/status/statusor.h>
#include <absl/strings/str_cat.h>

#include "base/cpu_list.h"
#include "json/reader.h"
#include "json/writer.h"

namespace martlet::doctor {
namespace {

template <class File, class Visit>
void VisitMembers(File& file, Visit visit) {
  visit("profile", file.setup.profile);
  visit("shard_cpus", file.setup.shard_cpus);
  visit("control_cpus", file.setup.control_cpus);
  visit("affinity", file.setup.affinity);
  visit("placed", file.setup.placed);
  visit("busy_poll", file.setup.busy_poll);
  visit("lock_memory", file.setup.lock_memory);
  visit("reserved_huge_pages", file.setup.reserved_huge_pages);
  visit("realtime_priority", file.setup.realtime_priority);
  visit("max_connections", file.setup.max_connections);
  visit("pid", file.setup.pid);
  visit("cards", file.setup.cards);
  visit("only", file.only);
  visit("link_may_pause", file.link_may_pause);
}

void Put(json::Writer& json, Profile profile) { json.Value(ProfileName(profile)); }

template <class T>
void Put(json::Writer& json, const T& value) {
  json.Value(value);
}

template <class T>
void Put(json::Writer& json, const std::vector<T>& values) {
  json.BeginArray();
  for (const T& value : values) json.Value(value);
  json.EndArray();
}

bool Take(const json::Value& value, Profile& profile) {
  const std::optional<Profile> named = ProfileNamed(value.text);
  profile = named.value_or(profile);
  return named.has_value();
}

bool Take(const json::Value& value, bool& flag) {
  flag = value.boolean;
  return value.kind == json::Kind::kBool;
}

bool Take(const json::Value& value, std::string& name) {
  name = value.text;
  return host::IsPlainName(name);
}

template <class Number>
bool Take(const json::Value& value, Number& number) {
  const int64_t wide = value.AsInt().value_or(-1);
  number = static_cast<Number>(wide);
  return wide >= 0 && wide <= INT32_MAX;
}

template <class T>
bool Take(const json::Value& value, std::vector<T>& values) {
  bool valid = true;
  const auto take = [&](const json::Value& one) { valid &= Take(one, values.emplace_back()); };
  return value.kind == json::Kind::kArray && json::ReadArray(value.text, take).ok() && valid &&
         values.size() <= base::kCpuNumberMax + 1;
}

}  // namespace

const char* ProfileName(Profile profile) {
  constexpr const char* kNames[] = {"balanced", "latency", "throughput"};
  return kNames[static_cast<size_t>(profile)];
}

std::optional<Profile> ProfileNamed(std::string_view name) {
  for (const Profile profile : {Profile::kBalanced, Profile::kLatency, Profile::kThroughput}) {
    if (name == ProfileName(profile)) return profile;
  }
  return {};
}

std::string FormatSetupFile(const SetupFile& file) {
  std::string text;
  json::Writer json(text);
  json.BeginObject();
  VisitMembers(file, [&json](const char* name, const auto& member) {
    json.Key(name);
    Put(json, member);
  });
  json.EndObject();
  return text;
}

absl::StatusOr<SetupFile> ParseSetupFile(std::string_view text) {
  SetupFile file;
  std::string wrong;
  const auto read = json::ReadObject(text, [&](std::string_view key, const json::Value& value) {
    VisitMembers(file, [&](const char* name, auto& member) {
      if (key == name && !Take(value, member)) wrong = name;
    });
  });
  if (!read.ok()) return read.status();
  const auto exist = [](const host::Cpus& cpus) {
    return !cpus.empty() && std::ranges::max(cpus) <= base::kCpuNumberMax;
  };
  if (!file.setup.control_cpus.empty() && !exist(file.setup.control_cpus)) wrong = "control_cpus";
  if (!exist(file.setup.affinity)) wrong = "affinity";
  if (!exist(file.setup.shard_cpus)) wrong = "shard_cpus";
  if (!wrong.empty()) return absl::InvalidArgumentError(wrong + " is missing or invalid");
  return file;
}

absl::StatusOr<SetupFile> ReadSetupFile(host::Tree& tree, const std::string& path) {
  const absl::StatusOr<std::string> text = tree.Read(path);
  if (!text.ok()) return text.status();
  absl::StatusOr<SetupFile> file = ParseSetupFile(*text);
  if (!file.ok())
    return absl::InvalidArgumentError(absl::StrCat(path, ": ", file.status().message()));
  return file;
}

}  // namespace martlet::doctor
