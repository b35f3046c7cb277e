// The keys of the block unix_socket.
#include <charconv>

#include "base/go_text.h"
#include "base/unix_socket.h"
#include "config/config.h"
#include "config/keys.h"
#include "config/show.h"

namespace martlet::config {
namespace {

std::string CheckSocketMode(uint32_t mode) {
  // Without it the next server could not find out whether the file is stale.
  constexpr uint32_t kOwnerWrites = 0200;
  if (mode <= 0777 && (mode & kOwnerWrites) != 0) return {};
  return "unix_socket mode must be at most \"0777\" and let the owner write";
}

// Only text, because the grammar reads 0660 as a decimal number.
void ReadSocketMode(const Entry& entry, UnixSocketOptions& out) {
  const std::string* const given = entry.Text();
  const std::string_view text = given != nullptr ? std::string_view(*given) : "";
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), out.mode, 8);
  if (error != std::errc() || end != text.data() + text.size()) {
    return entry.Error("unix_socket mode must be an octal number in quotes, such as \"0660\"");
  }
  if (std::string wrong = CheckSocketMode(out.mode); !wrong.empty()) entry.Error(std::move(wrong));
}

std::string ShowSocketMode(const Options& options) {
  char digits[12];
  char* const end = std::to_chars(digits, digits + sizeof digits, options.unix_socket.mode, 8).ptr;
  return "0" + std::string(digits, end);
}

// clang-format off
constexpr Key<UnixSocketOptions> kUnixSocketKeys[] = {
    {{"path"}, "string", "", kRestart, &Read<&UnixSocketOptions::path>,
     "The socket file, at most 107 bytes; empty: no socket",
     {kLast, "UnixSocket", &show::In<&Options::unix_socket, &UnixSocketOptions::path>}},
    {{"mode"}, "octal string", "0600", kRestart, &ReadSocketMode,
     "Permissions of the file; whoever may write to it can connect",
     {kLast, "UnixSocketMode", &ShowSocketMode}},
};
// clang-format on

}  // namespace

std::span<const Key<UnixSocketOptions>> UnixSocketKeys() { return kUnixSocketKeys; }

void ReadUnixSocket(const Entry& entry, Config& config) {
  UnixSocketOptions& options = config.options.unix_socket;
  if (const Map* map = entry.value.map()) {
    ReadBlock<UnixSocketOptions>(kUnixSocketKeys, *map, options, entry.reading);
  } else if (const std::string* path = entry.Text()) {
    options.path = *path;
  } else {
    entry.Error("Expected unix_socket to be a path or a map, got " + TypeOf(entry));
  }
}

std::string CheckUnixSocket(const UnixSocketOptions& options) {
  if (options.path.empty()) {
    return options == UnixSocketOptions() ? "" : "unix_socket has a mode, but no path";
  }
  const std::string wrong = base::CheckSocketPath(options.path);
  if (wrong.empty()) return CheckSocketMode(options.mode);
  return "unix_socket path " + base::GoQuote(options.path) + " " + wrong;
}

}  // namespace martlet::config
