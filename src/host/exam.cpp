#include "host/exam.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include <absl/status/statusor.h>

#include "base/cpu_list.h"

namespace martlet::host {

bool Exam::Has(const std::string& path) { return !absl::IsNotFound(tree_.Read(path).status()); }

bool Exam::HasFolder(const std::string& path) {
  return !absl::IsNotFound(tree_.List(path).status());
}

std::string Exam::Text(const std::string& path) {
  absl::StatusOr<std::string> text = tree_.Read(path);
  if (!text.ok()) Fail(std::string(text.status().message()));
  return std::move(text).value_or("");
}

Texts Exam::Lines(const std::string& path) {
  Texts lines = Split(Text(path), "\n");
  if (!lines.empty()) return lines;
  Nonsense(path);
  return {""};
}

std::string Exam::Choice(const std::string& path, const char* known) {
  std::string word = SelectedChoice(Text(path));
  if (std::ranges::count(Split(known), word) == 0) Nonsense(path);
  return word;
}

int64_t Exam::Number(const std::string& path) { return NumberAt({Text(path)}, 0, path); }

int64_t Exam::NumberAt(const Texts& words, size_t index, const std::string& path, int base) {
  const int64_t number = index < words.size() ? ParseNumber(words[index], base).value_or(-1) : -1;
  if (number >= 0) return number;
  Nonsense(path);
  return 0;
}

Texts Exam::Row(const std::string& path, const std::string& label) {
  for (const std::string& line : Lines(path)) {
    if (!line.starts_with(label)) continue;
    if (Texts words = Split(line.substr(label.size())); !words.empty()) return words;
  }
  Nonsense(path);
  return {""};
}

Cpus Exam::CpuListOrNone(const std::string& path) {
  const std::string text = Text(path);
  if (text == "(null)") return {};  // a mask that the kernel never allocated
  absl::StatusOr<Cpus> cpus = base::ParseCpuList(text);
  if (!cpus.ok()) Nonsense(path);
  return std::move(cpus).value_or(Cpus());
}

Cpus Exam::CpuList(const std::string& path) {
  Cpus cpus = CpuListOrNone(path);
  if (!cpus.empty()) return cpus;
  Nonsense(path);
  return {0};
}

Cpus Exam::CpuMask(const std::string& path) {
  const std::optional<Cpus> cpus = ParseCpuMask(Text(path));
  if (!cpus) Nonsense(path);
  return cpus.value_or(Cpus());
}

Texts Exam::Names(const std::string& path, const char* prefix) {
  absl::StatusOr<Texts> listed = tree_.List(path);
  if (!listed.ok()) Fail(std::string(listed.status().message()));
  Texts names = std::move(listed).value_or(Texts());
  std::erase_if(names, [&](const std::string& name) {
    return !name.starts_with(prefix) || !IsPlainName(name);
  });
  return names;
}

void Exam::Fail(const std::string& reason) {
  if (failure_.empty()) failure_ = reason;
}

void Exam::Report(State state, const std::string& found) {
  if (state <= finding_.state && !finding_.found.empty()) return;
  finding_.state = state;
  finding_.found = found;
}

Finding Exam::Conclude() const {
  constexpr size_t kTextBytesMax = 300;
  Finding finding = finding_;
  if (finding.state <= State::kGood) finding = {finding_.state, finding_.found};
  if (!failure_.empty()) finding = {State::kUnknown, failure_};
  finding.found.resize(std::min(finding.found.size(), kTextBytesMax));
  for (char& c : finding.found) {
    if (c < ' ' || c > '~') c = '?';
  }
  return finding;
}

}  // namespace martlet::host
