// The files of a capture that someone sends, and a journal.
//
// Input: the text of every file.
// Held to be true: no check crashes, each gives a printable reason, and a setup that is read can be
// written and read again.
#include <cstdint>
#include <string>
#include <utility>

#include "base/check.h"
#include "companion/doctor/check_table.h"
#include "companion/doctor/setup_file.h"
#include "companion/tune/journal.h"

namespace martlet::doctor {
namespace {

class UniformTree : public host::Tree {
 public:
  explicit UniformTree(std::string text) : text_(std::move(text)) {}

  absl::StatusOr<std::string> Read(const std::string& path) override {
    return path.ends_with("/modalias") ? "cpu:type:x86" : text_;
  }
  absl::StatusOr<host::Texts> List(const std::string& /*path*/) override {
    return host::Texts{"rx-0", "tx-0", "tx-1", "state0", "sched_ext"};
  }

 private:
  std::string text_;
};

void CheckHostFiles(const std::string& text) {
  UniformTree tree(text);
  const host::Setup setup{.shard_cpus = {1, 2}, .affinity = {0}, .pid = 1, .cards = {"eth0"}};
  for (const Result& result : Examiner(tree, setup, true).Run(*SelectChecks({}))) {
    CHECK(!result.finding.found.empty());
    CHECK(result.finding.found.find_first_of("\n\x1b") == std::string::npos);
  }
  const absl::StatusOr<SetupFile> file = ParseSetupFile(text);
  CHECK(!file.ok() || ParseSetupFile(FormatSetupFile(*file)).ok());
  tune::ParseJournal(text).IgnoreError();
}

}  // namespace
}  // namespace martlet::doctor

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  martlet::doctor::CheckHostFiles(std::string(data, data + size));
  return 0;
}
