#include "config/recorded_files.h"

namespace martlet::config {

void Export(const RecordedFiles& files, handover::Writer& out) {
  const handover::Writer::Group all(out);
  for (const auto& [path, text] : files) {
    out.Text(path);
    out.Text(text);
  }
}

RecordedFiles ImportFiles(handover::Reader& in) {
  RecordedFiles files;
  for (handover::Reader all = in.Group(); all.more();) {
    std::string& text = files[std::string(all.Text())];
    text = all.Text();
  }
  return files;
}

absl::StatusOr<std::string> RecordingEnvironment::ReadFile(const std::string& path,
                                                           size_t bytes_max) {
  absl::StatusOr<std::string> text = real_.ReadFile(path, bytes_max);
  if (text.ok()) files_[path] = *text;
  return text;
}

absl::StatusOr<std::string> ReplayEnvironment::ReadFile(const std::string& path, size_t bytes_max) {
  const auto found = files_.find(path);
  if (found == files_.end())
    return absl::NotFoundError("open " + path + ": no such file or directory");
  if (found->second.size() > bytes_max) return absl::ResourceExhaustedError(path);
  return found->second;
}

}  // namespace martlet::config
