#include "golden.h"

#include <fstream>
#include <iterator>

#include <absl/status/status.h>

#include "archive/tar_reader.h"
#include "base/check.h"
#include "test_data.h"

namespace martlet::jetstream {

std::string ReadGolden(const std::string& name) {
  std::ifstream file(TestDataPath("jetstream/golden/") + name, std::ios::binary);
  CHECK(file.good());
  return {std::istreambuf_iterator<char>(file), {}};
}

void Unpack(std::string_view tar, store::Disk& disk) {
  archive::TarReader reader(tar.size());
  const absl::Status read = reader.Read(tar, [&](std::string_view path, std::string_view content) {
    CHECK(disk.Open(std::string(path), store::Disk::Mode::kNew)->Write(0, content));
    return absl::OkStatus();
  });
  CHECK(read.ok());
}

}  // namespace martlet::jetstream
