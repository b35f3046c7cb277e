#include "auth/permission_template.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/strings/ascii.h>

#include "auth/template_shapes.h"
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

// A placeholder has one value throughout an entry, however often it occurs.
struct Choice {
  std::string_view call;
  Texts values;
  size_t chosen = 0;
};

std::string_view ChosenValue(const std::vector<Choice>& choices, std::string_view call) {
  const Choice& choice = *std::ranges::find(choices, call, &Choice::call);
  return choice.values[choice.chosen];
}

// Nothing: there is no such function.
std::optional<Texts> ValuesOf(std::string_view call, const UserClaims& user,
                              const AccountClaims& account) {
  const std::string lower = absl::AsciiStrToLower(std::string(call));
  if (lower == "name()") return Texts{user.name};
  if (lower == "subject()") return Texts{user.key};
  if (lower == "account-name()") return Texts{account.name};
  if (lower == "account-subject()") return Texts{user.account()};
  const bool of_account = lower.starts_with("account-tag(");
  if ((!of_account && !lower.starts_with("tag(")) || !lower.ends_with(')')) return std::nullopt;
  std::string prefix = lower.substr(lower.find('(') + 1);
  prefix.back() = ':';
  Texts values;
  for (const std::string& tag : of_account ? account.tags : user.tags) {
    if (tag.starts_with(prefix)) values.push_back(tag.substr(prefix.size()));
  }
  return values;
}

// `value_of` takes what is in the braces. Stops once the text is too large.
template <class ValueOf>
std::string Fill(std::string_view rest, ValueOf value_of) {
  std::string text;
  for (std::string_view before, call;
       text.size() <= kExpandedBytesMax && NextPlaceholder(rest, before, call);) {
    text.append(before).append(value_of(call));
  }
  return text.append(rest);
}

absl::Status TooLarge() {
  return absl::InvalidArgumentError("the template expands to too many subjects");
}

size_t DotsIn(std::string_view text) { return static_cast<size_t>(std::ranges::count(text, '.')); }

// The subject of an entry, and its queue group or an empty text.
std::array<std::string_view, 2> PartsOf(std::string_view entry) {
  size_t blank = entry.find(' ');
  std::string_view rest = entry;
  for (std::string_view before, call; blank != entry.npos && NextPlaceholder(rest, before, call) &&
                                      before.find(' ') == entry.npos;)
    blank = entry.find(' ', entry.size() - rest.size());
  if (blank == entry.npos) return {entry, {}};
  return {entry.substr(0, blank), entry.substr(blank + 1)};
}

// Judges the dotted values of one user against all allow entries of the template. Deny entries need
// no check, because they grant nothing.
class DottedValues {
 public:
  DottedValues(const UserClaims& user, const AccountClaims& account, const PermissionRules& rules)
      : user_(user), account_(account), rules_(rules) {}

  absl::Status Check(std::string_view entry, const std::vector<Choice>& choices) {
    const auto value_of = [&](std::string_view call) { return ChosenValue(choices, call); };
    const auto parts = PartsOf(entry);
    for (size_t kind = 0; kind < parts.size(); ++kind) {
      for (std::string_view rest = parts[kind], before, call;
           NextPlaceholder(rest, before, call);) {
        const size_t dots = DotsIn(value_of(call));
        if (dots == 0) continue;
        // With dots in two places, (a.b, c) and (a, b.c) would be the same.
        const Part own = Read(parts[kind]);
        const bool is_ambiguous =
            call != own.last || MeetsOthers(Fill(own.text, value_of), own.value_at, dots, kind);
        if (steps_ > kStepsMax) return TooLarge();
        if (!is_ambiguous) continue;
        return absl::InvalidArgumentError(
            "a dot in the value of " + base::GoQuote(call) + " could put " + base::GoQuote(entry) +
            " among the subjects of another user; use a value without dots, or {{subject()}}");
      }
    }
    return absl::OkStatus();
  }

 private:
  struct Part {
    std::string_view text;
    std::string_view last;  // its last placeholder that may have dots; empty: none
    size_t value_at = 0;    // the token in which that first occurs
    bool varies = false;    // from user to user
  };

  static bool IsOfAccount(std::string_view call) {
    return base::EqualNoCase(call.substr(0, std::string_view("account-").size()), "account-");
  }

  // Keys have no dots, and the account's values are the same for all its users.
  bool MayHaveDots(std::string_view call) {
    if (!IsOfAccount(call)) return !base::EqualNoCase(call, "subject()");
    return std::ranges::any_of(AccountValues(call), DotsIn);
  }

  const Texts& AccountValues(std::string_view call) {
    const auto [place, is_new] = account_values_.try_emplace(call);
    if (is_new) {
      steps_ += account_.tags.size();
      if (steps_ <= kStepsMax) place->second = ValuesOf(call, user_, account_).value_or(Texts());
    }
    for (const std::string& value : place->second) steps_ += value.size() + 1;
    return place->second;
  }

  Part Read(std::string_view text) {
    Part part = {.text = text, .last = {}};
    steps_ += text.size() + 1;
    for (std::string_view rest = text, before, call;
         steps_ <= kStepsMax && NextPlaceholder(rest, before, call);) {
      if (MayHaveDots(call)) part.last = call;
      part.varies |= !IsOfAccount(call) || call == part.last;
    }
    for (std::string_view rest = text, before, call; NextPlaceholder(rest, before, call);) {
      part.value_at += DotsIn(before);
      if (call == part.last) break;
    }
    return part;
  }

  std::string ShapeOf(const Part& part, size_t dots) {
    std::string shape = Fill(part.text, [&](std::string_view call) {
      std::string value = "*";
      if (steps_ > kStepsMax) return value;
      if (call == part.last) {
        for (size_t i = 0; i < dots; ++i) value += ".*";
      } else if (IsOfAccount(call)) {
        const Texts& values = AccountValues(call);
        if (values.size() == 1 && DotsIn(values.front()) == 0) value = values.front();
      }
      return value;
    });
    steps_ += shape.size();
    return shape;
  }

  // Users with more dots are refused themselves. With as many in the same place, the value is the
  // same one.
  bool MeetsOthers(std::string_view filter, size_t value_at, size_t dots, size_t kind) {
    for (const Texts* const list : {&rules_.publish.allow, &rules_.subscribe.allow}) {
      for (const std::string& entry : *list) {
        steps_ += entry.size();
        const Part other = Read(PartsOf(entry)[kind]);
        // Nobody with dots right before a `>` is admitted.
        const bool takes_dots =
            !other.last.empty() &&
            !(other.text.ends_with(".>") && DotsIn(ShapeOf(other, 0)) == other.value_at + 1);
        const size_t shapes = takes_dots ? dots + (other.value_at == value_at ? 0 : 1) : 1;
        for (size_t its_dots = 0; other.varies && its_dots < shapes; ++its_dots) {
          steps_ += filter.size();
          if (steps_ > kStepsMax || ReachesShape(filter, value_at, ShapeOf(other, its_dots)))
            return true;
        }
      }
    }
    return false;
  }

  static constexpr size_t kStepsMax = 8 * kExpandedBytesMax;  // about one for each byte

  const UserClaims& user_;
  const AccountClaims& account_;
  const PermissionRules& rules_;
  std::map<std::string_view, Texts> account_values_;
  size_t steps_ = 0;
};

class TemplateExpansion {
 public:
  TemplateExpansion(const UserClaims& user, const AccountClaims& account, DottedValues& dotted,
                    bool takes_queue, bool denies)
      : user_(user),
        account_(account),
        dotted_(dotted),
        takes_queue_(takes_queue),
        denies_(denies) {}

  absl::Status Apply(const Texts& list, Texts& out) {
    for (const std::string& entry : list) {
      if (absl::Status status = Add(entry); !status.ok()) return status;
    }
    out = std::move(expanded_);
    return absl::OkStatus();
  }

 private:
  absl::Status Choose(std::string_view call, std::vector<Choice>& choices) const {
    std::optional<Texts> values = ValuesOf(call, user_, account_);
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
      std::string text =
          Fill(entry, [&](std::string_view call) { return ChosenValue(choices, call); });
      if ((bytes_ += text.size()) > kExpandedBytesMax) return TooLarge();
      if (IsPermissionEntry(text, takes_queue_)) {
        absl::Status status = denies_ ? absl::OkStatus() : dotted_.Check(entry, choices);
        if (!status.ok()) return status;
        expanded_.push_back(std::move(text));
      } else if (denies_) {
        return absl::InvalidArgumentError("invalid deny entry " + base::GoQuote(entry));
      }
    }
    return absl::OkStatus();
  }

  static constexpr size_t kPlaceholdersMax = 64;  // different ones in an entry

  const UserClaims& user_;
  const AccountClaims& account_;
  DottedValues& dotted_;
  const bool takes_queue_;
  const bool denies_;
  Texts expanded_;
  size_t templated_ = 0;
  size_t bytes_ = 0;
};

}  // namespace

absl::Status ExpandTemplate(const UserClaims& user, const AccountClaims& account,
                            PermissionRules& rules) {
  const PermissionRules given = rules;
  DottedValues dotted(user, account, given);
  for (const auto side : {&PermissionRules::publish, &PermissionRules::subscribe}) {
    const bool takes_queue = side == &PermissionRules::subscribe;
    const SubjectRules& from = given.*side;
    SubjectRules& to = rules.*side;
    absl::Status status =
        TemplateExpansion(user, account, dotted, takes_queue, false).Apply(from.allow, to.allow);
    status.Update(
        TemplateExpansion(user, account, dotted, takes_queue, true).Apply(from.deny, to.deny));
    if (!status.ok()) return status;
    if (!from.allow.empty() && to.allow.empty()) to.deny.emplace_back(">");
  }
  return absl::OkStatus();
}

}  // namespace martlet::auth
