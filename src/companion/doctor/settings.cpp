#include "companion/doctor/settings.h"

#include <cstddef>
#include <cstdint>
#include <linux/ethtool_netlink.h>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_replace.h>

namespace martlet::doctor {
namespace {

constexpr CardSetting kCardSettings[] = {
    {"combined", ETHTOOL_MSG_CHANNELS_GET, ETHTOOL_MSG_CHANNELS_SET,
     ETHTOOL_A_CHANNELS_COMBINED_COUNT, false, true, "-L", "combined"},
    {"combined-max", ETHTOOL_MSG_CHANNELS_GET, 0, ETHTOOL_A_CHANNELS_COMBINED_MAX},
    {"rx", ETHTOOL_MSG_CHANNELS_GET, ETHTOOL_MSG_CHANNELS_SET, ETHTOOL_A_CHANNELS_RX_COUNT, false,
     true, "-L", "rx"},
    {"rx-max", ETHTOOL_MSG_CHANNELS_GET, 0, ETHTOOL_A_CHANNELS_RX_MAX},
    {"rx-usecs", ETHTOOL_MSG_COALESCE_GET, ETHTOOL_MSG_COALESCE_SET, ETHTOOL_A_COALESCE_RX_USECS,
     false, false, "-C", "rx-usecs"},
    {"adaptive-rx", ETHTOOL_MSG_COALESCE_GET, ETHTOOL_MSG_COALESCE_SET,
     ETHTOOL_A_COALESCE_USE_ADAPTIVE_RX, true, false, "-C", "adaptive-rx"},
    {"ring", ETHTOOL_MSG_RINGS_GET, ETHTOOL_MSG_RINGS_SET, ETHTOOL_A_RINGS_RX, false, true, "-G",
     "rx"},
    {"ring-max", ETHTOOL_MSG_RINGS_GET, 0, ETHTOOL_A_RINGS_RX_MAX},
    {"eee", ETHTOOL_MSG_EEE_GET, ETHTOOL_MSG_EEE_SET, ETHTOOL_A_EEE_ENABLED, true, true,
     "--set-eee", "eee"},
};

}  // namespace

const CardSetting* CardSettingAt(const std::string& path) {
  const host::Texts parts = host::Split(path, "/");
  if (!path.starts_with("/martlet/net/") || parts.size() != 4) return nullptr;
  for (const CardSetting& setting : kCardSettings) {
    if (parts[3] == setting.name) return &setting;
  }
  return nullptr;
}

bool PausesLink(const host::Change& change) {
  const CardSetting* setting = CardSettingAt(change.path);
  return setting != nullptr && setting->pauses_link;
}

std::string SysctlAt(const std::string& path) {
  constexpr std::string_view kFolder = "/proc/sys/";
  return path.starts_with(kFolder) ? absl::StrReplaceAll(path.substr(kFolder.size()), {{"/", "."}})
                                   : "";
}

bool IsOwnFile(const std::string& path) {
  return path.starts_with("/etc/") || path.starts_with("/run/");
}

std::string Canonical(const std::string& path, const std::string& text) {
  if (host::Mentions(path, "/transparent_hugepage/")) return host::SelectedChoice(text);
  if (path.ends_with("ps_cpus") || path.ends_with("/cpumask")) {
    if (const std::optional<host::Cpus> cpus = host::ParseCpuMask(text))
      return host::FormatCpuMask(*cpus);
  }
  return text;
}

std::string CommandFor(const host::Change& change) {
  const auto& [path, value] = change;
  const host::Texts parts = host::Split(path, "/");
  if (const CardSetting* setting = CardSettingAt(path)) {
    const char* position = value == "0" ? "off" : "on";
    return absl::StrCat("ethtool ", setting->ethtool_flag, " ", parts[2], " ",
                        setting->ethtool_word, " ", setting->is_switch ? position : value);
  }
  if (path.starts_with("/martlet/allowed_cpus/"))
    return absl::StrCat("systemctl set-property --runtime ", parts[2], " AllowedCPUs=", value);
  if (const std::string key = SysctlAt(path); !key.empty())
    return absl::StrCat("sysctl -w ", key, "=", value);
  if (!IsOwnFile(path)) return absl::StrCat("echo ", value, " > ", path);
  return absl::StrCat("mkdir -p ", path.substr(0, path.rfind('/')), "\nprintf '%s\\n' '",
                      absl::StrReplaceAll(value, {{"'", "'\\''"}}), "' > ", path);
}

std::vector<int64_t> BannedInterrupts(const host::Texts& arguments) {
  const host::Texts words = host::Split(absl::StrJoin(arguments, " "), " =");
  std::vector<int64_t> banned;
  for (size_t i = 0; i < words.size(); ++i) {
    const bool follows_flag = i > 0 && (words[i - 1] == "--banirq" || words[i - 1] == "-i");
    if (!follows_flag && !words[i].starts_with("-i")) continue;
    if (const auto number = host::ParseNumber(words[i].substr(follows_flag ? 0 : 2)))
      banned.push_back(*number);
  }
  return banned;
}

}  // namespace martlet::doctor
