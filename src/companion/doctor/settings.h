// What the paths of changes mean: their kinds, their values, and the commands that set them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "host/exam.h"

namespace martlet::doctor {

inline constexpr char kIrqbalanceEnvironment[] = "/run/martlet-tune/irqbalance.env";
inline constexpr char kIrqbalanceDropIn[] =
    "/run/systemd/system/irqbalance.service.d/90-martlet-tune.conf";
/// The text of a card's setting that its driver does not have.
inline constexpr char kUnsupported[] = "unsupported";

/// A setting of a card's driver. It stands in the tree as /martlet/net/CARD/NAME.
struct CardSetting {
  const char* name;
  uint8_t get;  // the commands and the attribute of ethtool's netlink family
  uint8_t set;  // 0: it cannot be set
  uint16_t attribute;
  bool is_switch;
  bool pauses_link;
  const char* ethtool_flag;
  const char* ethtool_word;
};

/// Null if `path` is something else.
const CardSetting* CardSettingAt(const std::string& path);
bool PausesLink(const host::Change& change);
/// "net.core.somaxconn" for its file; empty if `path` is something else.
std::string SysctlAt(const std::string& path);
/// Whether `path` is a file to be created, as opposed to a setting that always exists.
bool IsOwnFile(const std::string& path);
/// The form in which checks write a value that the kernel shows as `text`.
std::string Canonical(const std::string& path, const std::string& text);
/// The shell command that has the effect of `change`.
std::string CommandFor(const host::Change& change);
/// The interrupts that these arguments tell irqbalance to leave alone.
std::vector<int64_t> BannedInterrupts(const host::Texts& arguments);

}  // namespace martlet::doctor
