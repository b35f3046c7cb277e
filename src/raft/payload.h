// Entries whose bulk lies in a file of its own, as bytes. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace martlet::raft {

/// A file that has parts of one entry, in the form in which the owner of the group keeps them. The
/// log writes it in place of those parts, and the owner links to it when it applies the entry.
struct Payload {
  struct Part {
    uint64_t in_entry = 0;
    uint64_t in_file = 0;
    uint64_t bytes = 0;
  };

  std::string file;
  std::vector<Part> parts;    // in the order of the entry, and without overlap there
  uint64_t tag = 0;           // for the owner
  bool is_read_soon = false;  // it should stay in the page cache
};

/// A durable Payload. Zeros may follow its bytes. The owner may append to it, but change nothing.
struct PayloadFile {
  std::string path;
  uint64_t tag = 0;
};

/// What the log keeps of the entry `data`, if the file with that number has the parts.
std::string EncodeReference(uint64_t file_number, std::string_view data,
                            const std::vector<Payload::Part>& parts);
uint64_t FileNumberOf(std::string_view reference);
/// Accepts any bytes. Nothing: they do not make the entry that was written.
std::optional<std::string> ResolveReference(std::string_view reference, std::string_view file);

}  // namespace martlet::raft
