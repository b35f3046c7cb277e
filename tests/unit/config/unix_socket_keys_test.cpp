#include <string>

#include <gtest/gtest.h>

#include "config/config.h"
#include "config/keys.h"
#include "fake_environment.h"

namespace martlet::config {
namespace {

ReadResult ReadSocketKey(const std::string& value) {
  FakeEnvironment environment("unix_socket: " + value);
  return ReadConfig("main.conf", environment).value();
}

TEST(UnixSocketKeys, TakeAPathOrABlock) {
  EXPECT_EQ(ReadSocketKey("'/a'").config.options.unix_socket, (UnixSocketOptions{"/a", 0600}));
  EXPECT_EQ(ReadSocketKey("{path: '/a', mode: '0660'}").config.options.unix_socket,
            (UnixSocketOptions{"/a", 0660}));
  EXPECT_FALSE(ReadSocketKey("true").problems.errors().empty());
}

TEST(UnixSocketKeys, RefuseWhatIsNotAMode) {
  for (const char* mode : {"660", "''", "'0680'", "'rw'", "'660 '", "'-1'", "'4660'", "'0060'"}) {
    const ReadResult read = ReadSocketKey("{mode: " + std::string(mode) + "}");
    EXPECT_NE(read.problems.lines().find("unix_socket mode must"), std::string::npos) << mode;
  }
}

TEST(UnixSocketKeys, OptionsOfAProgramAreCheckedAsWell) {
  EXPECT_EQ(CheckUnixSocket({std::string(107, 'a'), 0666}), "");
  EXPECT_NE(CheckUnixSocket({std::string(108, 'a'), 0666}), "");
  EXPECT_NE(CheckUnixSocket({std::string("a\0b", 3), 0666}), "");
  EXPECT_NE(CheckUnixSocket({"@abstract", 0666}), "");
  EXPECT_NE(CheckUnixSocket({"a", 660}), "");
  EXPECT_EQ(CheckUnixSocket({}), "");
  EXPECT_EQ(CheckUnixSocket({"", 0660}), "unix_socket has a mode, but no path");
}

}  // namespace
}  // namespace martlet::config
