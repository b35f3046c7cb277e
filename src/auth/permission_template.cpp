#include "auth/permission_template.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/strings/ascii.h>

#include "base/ascii.h"
#include "base/go_text.h"

namespace martlet::auth {
namespace {

using Texts = std::vector<std::string>;

// Takes the text before the next placeholder, and what is in its braces, off `rest`.
bool NextPlaceholder(std::string_view& rest, std::string_view& before, std::string_view& call) {
  const size_t open = rest.find("{{");
  const size_t close = open == rest.npos ? rest.npos : rest.find("}}", open);
  if (close == rest.npos) return false;
  before = rest.substr(0, open);
  call = base::Trim(rest.substr(open + 2, close - open - 2));
  rest.remove_prefix(close + 2);
  return true;
}

class TemplateExpansion {
 public:
  TemplateExpansion(const UserClaims& user, const AccountClaims& account, bool takes_queue,
                    bool denies)
      : user_(user), account_(account), takes_queue_(takes_queue), denies_(denies) {}

  absl::Status Apply(Texts& list) {
    for (const std::string& entry : list) {
      if (absl::Status status = Add(entry); !status.ok()) return status;
    }
    list = std::move(expanded_);
    return absl::OkStatus();
  }

 private:
  // A placeholder has one value throughout an entry, however often it occurs.
  struct Choice {
    std::string_view call;
    Texts values;
    size_t chosen = 0;
  };

  // Nothing: there is no such function.
  std::optional<Texts> ValuesOf(std::string_view call) const {
    const std::string lower = absl::AsciiStrToLower(std::string(call));
    if (lower == "name()") return Texts{user_.name};
    if (lower == "subject()") return Texts{user_.key};
    if (lower == "account-name()") return Texts{account_.name};
    if (lower == "account-subject()") return Texts{user_.account()};
    const bool of_account = lower.starts_with("account-tag(");
    if ((!of_account && !lower.starts_with("tag(")) || !lower.ends_with(')')) return std::nullopt;
    std::string prefix = lower.substr(lower.find('(') + 1);
    prefix.back() = ':';
    Texts values;
    for (const std::string& tag : of_account ? account_.tags : user_.tags) {
      if (tag.starts_with(prefix)) values.push_back(tag.substr(prefix.size()));
    }
    return values;
  }

  absl::Status Choose(std::string_view call, std::vector<Choice>& choices) const {
    std::optional<Texts> values = ValuesOf(call);
    const std::string quoted = base::GoQuote(call);
    if (!values) return absl::InvalidArgumentError(quoted + " is not defined");
    for (const std::string& value : *values) {
      if (value.find_first_of("*>") == value.npos) continue;
      return absl::InvalidArgumentError("the value of " + quoted + " contains a wildcard");
    }
    // A blank would start a queue group, and an empty token could set free a wildcard beside it.
    const size_t unfit = std::erase_if(
        *values, [](const std::string& value) { return !IsPermissionEntry(value, false); });
    if (denies_ && (unfit > 0 || values->empty())) {
      return absl::InvalidArgumentError(quoted + " has no value that fits a deny entry");
    }
    choices.push_back({call, *std::move(values)});
    return absl::OkStatus();
  }

  absl::Status Add(std::string_view entry) {
    std::vector<Choice> choices;
    size_t count = 1;
    for (std::string_view rest = entry, before, call; NextPlaceholder(rest, before, call);) {
      if (std::ranges::find(choices, call, &Choice::call) != choices.end()) continue;
      if (choices.size() == kPlaceholdersMax) return TooLarge();
      if (absl::Status status = Choose(call, choices); !status.ok()) return status;
      count = std::min(count * choices.back().values.size(), kExpandedEntriesMax + 1);
    }
    if (!choices.empty() && (templated_ += count) > kExpandedEntriesMax) return TooLarge();
    for (size_t number = 0; number < count; ++number) {
      size_t digits = number;
      for (Choice& choice : choices) {
        choice.chosen = digits % choice.values.size();
        digits /= choice.values.size();
      }
      std::string text = Fill(entry, choices);
      if ((bytes_ += text.size()) > kExpandedBytesMax) return TooLarge();
      if (IsPermissionEntry(text, takes_queue_)) {
        expanded_.push_back(std::move(text));
      } else if (denies_) {
        return absl::InvalidArgumentError("invalid deny entry " + base::GoQuote(entry));
      }
    }
    return absl::OkStatus();
  }

  // Stops once the text is too large.
  static std::string Fill(std::string_view rest, const std::vector<Choice>& choices) {
    std::string text;
    for (std::string_view before, call;
         text.size() <= kExpandedBytesMax && NextPlaceholder(rest, before, call);) {
      const Choice& choice = *std::ranges::find(choices, call, &Choice::call);
      text.append(before).append(choice.values[choice.chosen]);
    }
    return text.append(rest);
  }

  static absl::Status TooLarge() {
    return absl::InvalidArgumentError("the template expands to too many subjects");
  }

  static constexpr size_t kPlaceholdersMax = 64;  // different ones in an entry

  const UserClaims& user_;
  const AccountClaims& account_;
  const bool takes_queue_;
  const bool denies_;
  Texts expanded_;
  size_t templated_ = 0;
  size_t bytes_ = 0;
};

}  // namespace

absl::Status ExpandTemplate(const UserClaims& user, const AccountClaims& account,
                            PermissionRules& rules) {
  for (SubjectRules* side : {&rules.publish, &rules.subscribe}) {
    const bool takes_queue = side == &rules.subscribe;
    const bool had_allow_list = !side->allow.empty();
    absl::Status status = TemplateExpansion(user, account, takes_queue, false).Apply(side->allow);
    status.Update(TemplateExpansion(user, account, takes_queue, true).Apply(side->deny));
    if (!status.ok()) return status;
    if (had_allow_list && side->allow.empty()) side->deny.emplace_back(">");
  }
  return absl::OkStatus();
}

}  // namespace martlet::auth
