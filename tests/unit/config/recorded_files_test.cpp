#include "config/recorded_files.h"

#include <gtest/gtest.h>

#include "config/config.h"
#include "fake_environment.h"

namespace martlet::config {
namespace {

TEST(RecordedFiles, GiveTheSameSettingsAfterTheFilesHaveChanged) {
  FakeEnvironment real("include more.conf");
  real.files["more.conf"] = "max_payload: 1234";
  real.files["unread.conf"] = "";
  RecordedFiles recorded;
  RecordingEnvironment recording(real, recorded);
  const auto first = ReadConfig("main.conf", recording);
  ASSERT_TRUE(first.ok()) << first.status();
  EXPECT_EQ(recorded.size(), 2U);

  handover::Writer out;
  Export(recorded, out);
  handover::Failure failure;
  handover::Reader in(out.bytes(), failure);
  const RecordedFiles imported = ImportFiles(in);
  real.files = {{"main.conf", "{"}};
  ReplayEnvironment replay(real, imported);
  const auto again = ReadConfig("main.conf", replay);
  ASSERT_TRUE(again.ok()) << again.status();
  EXPECT_EQ(again->config.options.max_payload_bytes, 1234);
  EXPECT_EQ(again->config.digest, first->config.digest);
}

TEST(RecordedFiles, AReplayTakesOnlyVariablesFromTheSystem) {
  FakeEnvironment real("port: 1");
  real.variables["NAME"] = "value";
  const RecordedFiles files = {{"recorded", "four"}};
  ReplayEnvironment replay(real, files);
  EXPECT_TRUE(absl::IsNotFound(replay.ReadFile("main.conf", 100).status()));
  EXPECT_TRUE(absl::IsResourceExhausted(replay.ReadFile("recorded", 3).status()));
  EXPECT_EQ(replay.ReadFile("recorded", 4).value_or(""), "four");
  EXPECT_EQ(replay.Variable("NAME"), "value");
  EXPECT_TRUE(replay.CheckKeyPair("gone", "gone").ok());
  EXPECT_TRUE(replay.CheckCertificates("gone").ok());
  EXPECT_TRUE(replay.IsWritableDirectory("gone"));
}

}  // namespace
}  // namespace martlet::config
