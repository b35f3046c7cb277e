// A strange server's INFO, CONNECT or +OK on a link.
//
// Input: the argument; it is read as each. Held to be true: what is read, written by us and read
// again, is the same; and an error about it is one line.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/check.h"
#include "input.h"
#include "leaf/handshake/objections.h"
#include "leaf/import_depths.h"
#include "proto/leaf_info.h"

namespace martlet::leaf {
namespace {

bool IsOneLine(std::string_view text) { return text.find_first_of("\r\n") == text.npos; }

std::string ArgumentOf(const std::string& line) {
  CHECK(line.ends_with("\r\n"));
  const size_t begin = line.find(' ') + 1;
  std::string argument = line.substr(begin, line.size() - begin - 2);
  CHECK(IsOneLine(argument));
  return argument;
}

void CheckVerdict(const std::optional<Objection>& objection, std::string_view cluster) {
  if (objection) {
    CHECK(IsOneLine(objection->error) && !objection->log.empty());
  } else {
    CHECK(cluster.size() <= kNameBytesMax && cluster.find_first_of(" \t\r\n") == cluster.npos);
  }
}

void CheckLeafInfo(std::string_view text) {
  const auto info = proto::ReadLeafInfo(text);
  if (!info.ok()) return;
  const auto again = proto::ReadLeafInfo(ArgumentOf(proto::LineOf(*info)));
  CHECK(again.ok() && *again == *info);
  CheckVerdict(CheckNames(*info), info->cluster);
}

void CheckLeafConnect(std::string_view text) {
  const auto connect = proto::ReadLeafConnect(text);
  if (!connect.ok()) return;
  const auto again = proto::ReadLeafConnect(ArgumentOf(proto::LineOf(*connect)));
  CHECK(again.ok() && *again == *connect);
  CheckVerdict(CheckConnect(*connect, "C", "2.10.0"), connect->cluster);
}

void CheckDepthsLine(std::string_view text) {
  const auto line = DepthsLine::Parse(text.substr(0, text.find('\n')));
  if (!line) return;
  const std::string argument = ArgumentOf(line->Text());
  const auto again = DepthsLine::Parse(argument);
  CHECK(again && again->depths == line->depths && again->subject == line->subject &&
        again->queue == line->queue);
}

}  // namespace
}  // namespace martlet::leaf

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view text = martlet::fuzz::Input(data, size).Rest();
  martlet::leaf::CheckLeafInfo(text);
  martlet::leaf::CheckLeafConnect(text);
  martlet::leaf::CheckDepthsLine(text);
  return 0;
}
