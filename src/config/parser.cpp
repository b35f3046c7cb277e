#include "config/parser.h"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <filesystem>
#include <limits>
#include <utility>
#include <vector>

#include "base/text.h"
#include "config/lexer.h"
#include "config/reading.h"
#include "config/runes.h"

namespace martlet::config {
namespace {

absl::Status Invalid(const std::string& text) { return absl::InvalidArgumentError(text); }

// What all files of one configuration share.
struct Session {
  Environment& environment;
  const ParseLimits& limits;
  Problems* problems;  // for notes; may be null
  size_t bytes = 0;
  size_t values = 0;
  std::vector<std::string> open_files;      // from the first one to that which is being read
  std::vector<std::string> open_variables;  // of the environment, being looked up

  void Note(const Location& where, std::string text) const {
    if (problems != nullptr) problems->Note(where, std::move(text));
  }
};

// What bcrypt makes begins with one of these behind its first $. The reference knows the first.
constexpr std::string_view kBcryptPrefixes[] = {"2a$", "2b$", "2y$"};

// Go's filepath.Join of the including file's directory and the included path.
std::string JoinPath(const std::string& including, const std::string& included) {
  const std::filesystem::path directory = std::filesystem::path(including).parent_path();
  const std::filesystem::path relative = std::filesystem::path(included).relative_path();
  std::string joined = (directory / relative).lexically_normal().string();
  if (joined.size() > 1 && joined.back() == '/') joined.pop_back();
  return joined.empty() ? "." : joined;
}

/// Builds the values of one text.
class Parser {
 public:
  Parser(std::shared_ptr<const Source> source, Session& session)
      : source_(std::move(source)), session_(session), lexer_(source_->text) {}

  absl::StatusOr<Map> Parse();

 private:
  /// An array or a map that is not whole yet.
  struct Open {
    bool is_map = true;
    Map map;
    Array array;
    size_t count = 1;
  };
  struct Key {
    std::string text;
    Location where;
  };

  absl::Status Process(Item& item);
  absl::Status WithoutSecret(const Item& item, const absl::Status& error) const;
  absl::Status Add(const Item& item, Value::Data data, size_t count = 1);
  absl::Status Store(Value value);
  absl::Status Close(const Item& item);
  absl::Status AddInteger(const Item& item);
  absl::Status AddFloat(const Item& item);
  absl::Status AddBool(const Item& item);
  absl::Status AddDatetime(const Item& item);
  absl::Status AddVariable(const Item& item);
  absl::Status AddFromEnvironment(const Item& item);
  absl::Status AddExpanded(const Item& item, const std::string& about);
  absl::Status AddCopy(const Item& item, const Value& value);
  std::optional<std::string> TextOfVariable(const std::string& name);
  absl::Status Include(const Item& item);
  Location At(const Item& item) const { return {source_, item.line, item.pos}; }

  const std::shared_ptr<const Source> source_;
  Session& session_;
  Lexer lexer_;
  std::vector<Open> open_;
  std::vector<Key> keys_;
};

absl::StatusOr<Map> Parser::Parse() {
  open_.emplace_back();
  bool after_key = false;  // any but a closing brace, which ends JSON
  for (;;) {
    Item item = lexer_.Next();
    if (item.type == ItemType::kEnd) {
      if (after_key) {
        return Invalid("config is invalid (" + source_->path + ":" + std::to_string(item.line) +
                       ":" + std::to_string(item.pos) + ")");
      }
      return std::move(open_.front().map);
    }
    after_key = item.type == ItemType::kKey && item.text != "}";
    if (absl::Status status = Process(item); !status.ok()) return WithoutSecret(item, status);
  }
}

// The errors about numbers quote them, also those of a variable's value.
absl::Status Parser::WithoutSecret(const Item& item, const absl::Status& error) const {
  const bool is_about_number = item.type == ItemType::kInteger || item.type == ItemType::kFloat ||
                               (item.type == ItemType::kVariable &&
                                (error.message().find(" integer") != std::string_view::npos ||
                                 error.message().find(" float '") != std::string_view::npos));
  if (!is_about_number || keys_.empty() || !IsSecretKey(base::Lower(keys_.back().text)))
    return error;
  return Invalid("the value of '" + keys_.back().text + "' on line " + std::to_string(item.line) +
                 " begins like a number, but is none: put it in quotes");
}

absl::Status Parser::Process(Item& item) {
  switch (item.type) {
    case ItemType::kError:
      return Invalid("Parse error on line " + std::to_string(item.line) + ": '" + item.text + "'");
    case ItemType::kKey:
      keys_.push_back({std::move(item.text), At(item)});
      return absl::OkStatus();
    case ItemType::kMapStart:
    case ItemType::kArrayStart:
      open_.push_back({.is_map = item.type == ItemType::kMapStart});
      return absl::OkStatus();
    case ItemType::kMapEnd:
    case ItemType::kArrayEnd:
      return Close(item);
    case ItemType::kString:
      return Add(item, std::move(item.text));
    case ItemType::kInteger:
      return AddInteger(item);
    case ItemType::kFloat:
      return AddFloat(item);
    case ItemType::kBool:
      return AddBool(item);
    case ItemType::kDatetime:
      return AddDatetime(item);
    case ItemType::kVariable:
      return AddVariable(item);
    case ItemType::kInclude:
      return Include(item);
    case ItemType::kEnd:
      break;
  }
  return absl::OkStatus();
}

absl::Status Parser::Add(const Item& item, Value::Data data, size_t count) {
  Value value(std::move(data), At(item), count);
  const bool has_spelling = item.type == ItemType::kInteger || item.type == ItemType::kFloat ||
                            item.type == ItemType::kBool || item.type == ItemType::kDatetime;
  // Only texts from the environment have no path.
  if (has_spelling && source_->path.empty()) {
    value.spelling = std::make_shared<const std::string>(item.text);
  }
  return Store(std::move(value));
}

absl::Status Parser::AddCopy(const Item& item, const Value& value) {
  Value copy(value.data(), At(item), value.count());
  copy.spelling = value.spelling;
  return Store(std::move(copy));
}

// Into the innermost array or map. In a map a value stands where its key does.
absl::Status Parser::Store(Value value) {
  session_.values += value.count();
  if (session_.values > session_.limits.values_max) {
    return Invalid("configuration has more than " + std::to_string(session_.limits.values_max) +
                   " values");
  }
  Open& inner = open_.back();
  inner.count += value.count();
  if (!inner.is_map) {
    inner.array.push_back(std::move(value));
    return absl::OkStatus();
  }
  if (keys_.empty()) return Invalid("config is invalid (" + value.where.text() + ")");
  // A key without a value is skipped by the lexer: then this is not the key that was meant, here
  // as in the reference.
  Key key = std::move(keys_.back());
  keys_.pop_back();
  value.where.line = key.where.line;
  value.where.pos = key.where.pos;
  inner.map.Set(std::move(key.text), std::move(value));
  return absl::OkStatus();
}

absl::Status Parser::Close(const Item& item) {
  Open whole = std::move(open_.back());
  open_.pop_back();
  session_.values -= whole.count - 1;  // counted again with the whole
  if (whole.is_map) {
    return Add(item, std::make_shared<const Map>(std::move(whole.map)), whole.count);
  }
  return Add(item, std::make_shared<const Array>(std::move(whole.array)), whole.count);
}

absl::Status Parser::AddInteger(const Item& item) {
  struct Unit {
    std::string_view suffix;
    int64_t factor;
  };
  constexpr int64_t kKilo = 1000;
  constexpr int64_t kKibi = 1024;
  static constexpr Unit kUnits[] = {
      {"", 1},
      {"k", kKilo},
      {"kb", kKibi},
      {"ki", kKibi},
      {"kib", kKibi},
      {"m", kKilo * kKilo},
      {"mb", kKibi * kKibi},
      {"mi", kKibi * kKibi},
      {"mib", kKibi * kKibi},
      {"g", kKilo * kKilo * kKilo},
      {"gb", kKibi * kKibi * kKibi},
      {"gi", kKibi * kKibi * kKibi},
      {"gib", kKibi * kKibi * kKibi},
      {"t", kKilo * kKilo * kKilo * kKilo},
      {"tb", kKibi * kKibi * kKibi * kKibi},
      {"ti", kKibi * kKibi * kKibi * kKibi},
      {"tib", kKibi * kKibi * kKibi * kKibi},
      {"p", kKilo * kKilo * kKilo * kKilo * kKilo},
      {"pb", kKibi * kKibi * kKibi * kKibi * kKibi},
      {"pi", kKibi * kKibi * kKibi * kKibi * kKibi},
      {"pib", kKibi * kKibi * kKibi * kKibi * kKibi},
      {"e", kKilo * kKilo * kKilo * kKilo * kKilo * kKilo},
      {"eb", kKibi * kKibi * kKibi * kKibi * kKibi * kKibi},
      {"ei", kKibi * kKibi * kKibi * kKibi * kKibi * kKibi},
      {"eib", kKibi * kKibi * kKibi * kKibi * kKibi * kKibi},
  };
  const size_t digits = std::min(item.text.find_first_not_of("-0123456789"), item.text.size());
  int64_t number = 0;
  const char* end = item.text.data() + digits;
  const auto result = std::from_chars(item.text.data(), end, number);
  if (result.ec == std::errc::result_out_of_range) {
    return Invalid("integer '" + item.text + "' is out of the range");
  }
  if (result.ec != std::errc() || result.ptr != end) {
    return Invalid("expected integer, but got '" + item.text + "'");
  }
  std::string suffix = item.text.substr(digits);
  std::transform(suffix.begin(), suffix.end(), suffix.begin(),
                 [](char c) { return static_cast<char>(c | 0x20); });
  const auto* unit = std::find_if(std::begin(kUnits), std::end(kUnits),
                                  [&](const Unit& known) { return known.suffix == suffix; });
  // The reference drops such a value without a word, and one too large wraps around there.
  if (unit == std::end(kUnits)) {
    return Invalid("integer '" + item.text + "' on line " + std::to_string(item.line) +
                   " has an unknown unit");
  }
  int64_t product = 0;
  if (__builtin_mul_overflow(number, unit->factor, &product)) {
    return Invalid("integer '" + item.text + "' is out of the range");
  }
  return Add(item, product);
}

absl::Status Parser::AddFloat(const Item& item) {
  // Digits and a dot: it can be too large, but not malformed.
  const double number = std::strtod(item.text.c_str(), nullptr);
  if (std::isinf(number)) return Invalid("float '" + item.text + "' is out of the range");
  return Add(item, number);
}

absl::Status Parser::AddBool(const Item& item) {
  const char first = static_cast<char>(item.text[0] | 0x20);
  const char second = static_cast<char>(item.text[1] | 0x20);
  return Add(item, first == 't' || first == 'y' || (first == 'o' && second == 'n'));
}

// "YYYY-MM-DDThh:mm:ssZ", of which the lexer has seen the shape.
absl::Status Parser::AddDatetime(const Item& item) {
  const auto number = [&](size_t at, size_t digits) {
    return std::atoi(item.text.substr(at, digits).c_str());
  };
  const int year = number(0, 4);
  const int month = number(5, 2);
  const int day = number(8, 2);
  const bool leap = (year % 4 == 0 && year % 100 != 0) || year % 400 == 0;
  static constexpr int kDays[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
  const bool valid = month >= 1 && month <= 12 && day >= 1 &&
                     day <= kDays[month - 1] + (month == 2 && leap ? 1 : 0) && number(11, 2) < 24 &&
                     number(14, 2) < 60 && number(17, 2) < 60;
  if (!valid) return Invalid("expected Zulu formatted DateTime, but got '" + item.text + "'");
  return Add(item, DateTime{item.text});
}

// Looks outward through the maps that are open, then into the environment.
absl::Status Parser::AddVariable(const Item& item) {
  // Not to have to quote passwords.
  for (const std::string_view prefix : kBcryptPrefixes) {
    if (!item.text.starts_with(prefix)) continue;
    if (prefix != kBcryptPrefixes[0]) {
      session_.Note(At(item), "nats-server reads an unquoted $2b$ or $2y$ as a variable");
    }
    return Add(item, "$" + item.text);
  }
  for (auto open = open_.rbegin(); open != open_.rend(); ++open) {
    if (!open->is_map) continue;
    Value* known = open->map.Find(item.text);
    if (known == nullptr) continue;
    known->used_as_variable = true;
    return AddCopy(item, *known);
  }
  return AddFromEnvironment(item);
}

absl::Status Parser::AddFromEnvironment(const Item& item) {
  const std::string about =
      "variable reference for '" + item.text + "' on line " + std::to_string(item.line);
  std::vector<std::string>& open = session_.open_variables;
  if (std::find(open.begin(), open.end(), item.text) != open.end()) {
    return Invalid(about + " could not be parsed: variable reference cycle for '" + item.text +
                   "'");
  }
  const std::optional<std::string> text = session_.environment.Variable(item.text);
  if (!text) return AddExpanded(item, about + " can not be found");
  session_.bytes += text->size();
  if (session_.bytes > session_.limits.bytes_max) return Invalid("configuration is too large");
  open.push_back(item.text);
  // What stands there is read like the value of a key.
  constexpr char kName[] = "pk";
  auto source = std::make_shared<const Source>(Source{"", kName + ("=" + *text)});
  const absl::StatusOr<Map> map = Parser(std::move(source), session_).Parse();
  open.pop_back();
  if (!map.ok()) {
    // A password may hold anything. What begins like a value of several parts was meant as one.
    const size_t first = text->find_first_not_of(" \t\r\n");
    if (first != text->npos && std::string_view("[{(\"'$").find((*text)[first]) == text->npos) {
      session_.Note(At(item), "nats-server cannot read the value of $" + item.text);
      return Add(item, *text);
    }
    return Invalid(about + " could not be parsed: " + std::string(map.status().message()));
  }
  const Value* value = map->Find(kName);
  if (value == nullptr) return Invalid(about + " can not be found");
  return AddCopy(item, *value);
}

// Variables with text around them, `$POD.nats.svc:4222` or `${POD}-0`: the reference takes all of
// it for one name, which `missing` says is not there.
absl::Status Parser::AddExpanded(const Item& item, const std::string& missing) {
  const std::string word = "$" + item.text;
  std::string out;
  for (size_t at = 0; at < word.size();) {
    if (word[at] != '$') {
      out += word[at++];
      continue;
    }
    const bool braces = word.size() > at + 1 && word[at + 1] == '{';
    const size_t start = at + (braces ? 2 : 1);
    size_t end = start;
    while (end < word.size() && IsNameChar(word[end])) ++end;
    if (end == start || (braces && (end == word.size() || word[end] != '}'))) {
      return Invalid(missing);
    }
    const size_t behind = end + (braces ? 1 : 0);
    const std::string name = word.substr(start, end - start);
    if (behind - at == word.size()) {
      if (!braces) return Invalid(missing);
      // Nothing around it: it keeps its type.
      std::string note = "nats-server does not know ";
      session_.Note(At(item), note.append(word).append(", only $").append(name));
      Item plain = item;
      plain.text = name;
      return AddVariable(plain);
    }
    const std::optional<std::string> text = TextOfVariable(name);
    if (!text) return Invalid(missing);
    session_.bytes += text->size();
    if (session_.bytes > session_.limits.bytes_max) return Invalid("configuration is too large");
    out += *text;
    at = behind;
  }
  session_.Note(At(item), "nats-server reads " + word + " as the name of one variable");
  return Add(item, std::move(out));
}

std::optional<std::string> Parser::TextOfVariable(const std::string& name) {
  for (auto open = open_.rbegin(); open != open_.rend(); ++open) {
    Value* known = open->is_map ? open->map.Find(name) : nullptr;
    if (known == nullptr) continue;
    if (known->map() != nullptr || known->array() != nullptr) return std::nullopt;
    known->used_as_variable = true;
    return known->spelling != nullptr ? *known->spelling : known->text();
  }
  std::optional<std::string> text = session_.environment.Variable(name);
  // Who knows the language has put a number there into quotes.
  const bool quoted = text && text->size() >= 2 && text->front() == text->back() &&
                      (text->front() == '"' || text->front() == '\'');
  return quoted ? text->substr(1, text->size() - 2) : text;
}

absl::StatusOr<Map> ParseSource(const std::string& path, Session& session) {
  if (session.open_files.size() > session.limits.include_depth_max) {
    return Invalid("includes are nested too deeply");
  }
  if (std::find(session.open_files.begin(), session.open_files.end(), path) !=
      session.open_files.end()) {
    return Invalid("the file includes itself");
  }
  absl::StatusOr<std::string> text =
      session.environment.ReadFile(path, session.limits.bytes_max - session.bytes);
  if (absl::IsResourceExhausted(text.status())) {
    return Invalid("configuration is larger than " +
                   std::to_string(session.limits.bytes_max >> 20) + " MiB");
  }
  if (!text.ok()) return text.status();
  session.bytes += text->size();
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
  if (text->starts_with("\xFF\xFE") || text->starts_with("\xFE\xFF")) {
    return Invalid(path + " is in UTF-16: save it as UTF-8");
  }
  const bool marked = text->starts_with(kByteOrderMark);
  if (marked) text->erase(0, kByteOrderMark.size());
  const auto source = std::make_shared<const Source>(Source{path, *std::move(text)});
  if (marked) session.Note({source, 1, 0}, "nats-server refuses the byte order mark here");
  session.open_files.push_back(path);
  Parser parser(source, session);
  absl::StatusOr<Map> map = parser.Parse();
  session.open_files.pop_back();
  return map;
}

absl::Status Parser::Include(const Item& item) {
  // The reference looks below the directory of this file even for an absolute path, so that comes
  // first.
  const std::string joined = JoinPath(source_->path, item.text);
  absl::StatusOr<Map> map = ParseSource(joined, session_);
  if (absl::IsNotFound(map.status()) && item.text.starts_with('/') && joined != item.text) {
    map = ParseSource(item.text, session_);
    if (map.ok()) session_.Note(At(item), "nats-server looks for " + joined + " instead");
  }
  if (!map.ok()) {
    return Invalid("error parsing include file '" + item.text + "', " +
                   std::string(map.status().message()));
  }
  for (const Map::Entry& entry : map->entries()) {
    open_.back().map.Set(entry.key, entry.value);
    open_.back().count += entry.value.count();
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Map> ParseFile(const std::string& path, Environment& environment,
                              const ParseLimits& limits, Problems* problems) {
  Session session{environment, limits, problems, 0, 0, {}, {}};
  return ParseSource(path, session);
}

bool IsSecretKey(std::string_view key) {
  return key == "pass" || key == "password" || key == "alternate_password" || key == "token" ||
         key == "default_sentinel" || key.ends_with("encryption_key");
}

}  // namespace martlet::config
