#include "resolver/findings.h"

#include "auth/nkey.h"
#include "base/go_text.h"
#include "base/url.h"
#include "subject/reserved.h"
#include "subject/transform_check.h"

namespace martlet::resolver {

void Findings::Add(std::string_view error) {
  if (text_.size() >= kBytesMax) return;
  if (!text_.empty()) text_ += ' ';
  text_ += error.substr(0, kBytesMax);
}

void Findings::Add(std::string_view before, std::string_view value, std::string_view after) {
  Add(std::string(before) + base::GoQuote(value.substr(0, kBytesMax)) + std::string(after));
}

void Findings::CheckSubject(std::string_view subject) {
  if (subject.empty()) return Add("subject cannot be empty");
  if (subject::BreaksControlLine(subject) || subject.find(' ') != subject.npos) {
    Add("subject ", subject, " cannot have spaces");
  }
  if (subject.starts_with('.') || subject.ends_with('.')) {
    Add("subject ", subject, " cannot start or end with a `.`");
  }
  if (subject.find("..") != subject.npos) {
    Add("subject ", subject, " cannot contain consecutive `.`");
  }
}

void Findings::CheckInfo(const ClaimObject& object) {
  constexpr size_t kInfoBytesMax = 8192;
  if (object.Text("description").size() > kInfoBytesMax) Add("Description is too long");
  const std::string text = object.Text("info_url");
  if (text.empty()) return;
  if (text.size() > kInfoBytesMax) return Add("Info URL is too long");
  const auto url = base::ParseUrl(text);
  if (!url || url->scheme.empty() || url->hostname().empty()) {
    Add("error parsing info url: no hostname or scheme");
  }
}

std::string Findings::Expand(const std::string& subject, std::string_view account,
                             std::string_view exporter) {
  if (subject.find("{{") == subject.npos) return subject;
  std::string expanded = subject;
  const std::string wrong = subject::ExpandPlaceholders(
      expanded, auth::ShortHash(account), exporter.empty() ? "" : auth::ShortHash(exporter));
  if (!wrong.empty()) Add("subject ", subject, ": " + wrong);
  return expanded;
}

}  // namespace martlet::resolver
