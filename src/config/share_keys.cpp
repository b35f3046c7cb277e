// The keys of exports and imports. sharing.cpp checks them against each other.
#include <map>

#include "base/go_parse.h"
#include "base/go_text.h"
#include "base/text.h"
#include "config/account_reading.h"
#include "config/config.h"
#include "config/keys.h"

namespace martlet::config {
namespace {

using base::GoQuote;

/// An item of `exports`, while it is read.
struct ExportItem {
  ExportOptions out;
  bool has_stream = false;
  bool has_service = false;
  std::optional<Location> response;  // where these are asked for
  std::optional<Location> latency;
  std::optional<Location> trace;
};

void ReadExportStream(const Entry& entry, ExportItem& item) {
  if (item.has_service) {
    return entry.Error("Detected stream " + GoQuote(entry.value.text()) +
                       " but already saw a service");
  }
  const std::string* subject = entry.value.As<std::string>();
  if (subject == nullptr) {
    return entry.Error("Expected stream name to be string, got " + TypeOf(entry));
  }
  item.has_stream = true;
  item.out.subject = *subject;
}

void ReadExportService(const Entry& entry, ExportItem& item) {
  if (item.has_stream) {
    return entry.Error("Detected service " + GoQuote(entry.value.text()) +
                       " but already saw a stream");
  }
  const std::string* subject = entry.value.As<std::string>();
  if (subject == nullptr) {
    return entry.Error("Expected service name to be string, got " + TypeOf(entry));
  }
  item.has_service = true;
  item.out.is_service = true;
  item.out.subject = *subject;
}

void ReadResponseType(const Entry& entry, ExportItem& item) {
  item.response = entry.value.where;
  const std::string* type = entry.value.As<std::string>();
  if (type == nullptr) {
    return entry.Error("Expected response type to be string, got " + TypeOf(entry));
  }
  const std::string lower = base::Lower(*type);
  if (lower == "single" || lower == "singleton") {
    item.out.response = ExportOptions::Response::kSingleton;
  } else if (lower == "stream") {
    item.out.response = ExportOptions::Response::kStream;
  } else if (lower == "chunk" || lower == "chunked") {
    item.out.response = ExportOptions::Response::kChunked;
  } else {
    entry.Error("Unknown response type: " + GoQuote(*type));
  }
}

void ReadThreshold(const Entry& entry, ExportItem& item) {
  item.response = entry.value.where;
  const std::string about = "Expected response threshold to be a parseable time duration, got ";
  const std::string* text = entry.value.As<std::string>();
  if (text == nullptr) return entry.Error(about + TypeOf(entry));
  const absl::StatusOr<nanoseconds> threshold = base::ParseGoDuration(*text);
  if (!threshold.ok()) return entry.Error(about + GoQuote(*text));
  item.out.response_threshold = *threshold;
}

void ReadExportAccounts(const Entry& entry, ExportItem& item) {
  const Array* list = entry.List();
  for (size_t i = 0; list != nullptr && i < list->size(); ++i) {
    const Entry one{entry.key, (*list)[i], entry.reading};
    if (const std::string* name = one.String()) item.out.accounts.push_back(*name);
  }
}

// A percentage, or "headers", which is 0.
std::optional<int64_t> LatencySampling(const Value& value, Problems& problems) {
  std::optional<int64_t> per_cent;
  if (const int64_t* number = value.As<int64_t>()) {
    per_cent = *number;
  } else if (const std::string* text = value.As<std::string>()) {
    if (base::Lower(*text) == "headers") return 0;
    const std::string digits = text->ends_with('%') ? text->substr(0, text->size() - 1) : *text;
    per_cent = base::ParseGoInt(digits);
    if (!per_cent) {
      problems.Error(value.where, "Failed to parse latency sample: strconv.Atoi: parsing " +
                                      GoQuote(digits) + ": invalid syntax");
      return std::nullopt;
    }
  } else {
    problems.Error(value.where, "Expected latency sample to be a string or map/struct, got " +
                                    std::string(value.type_name()));
    return std::nullopt;
  }
  if (*per_cent >= 1 && *per_cent <= 100) return per_cent;
  problems.Error(value.where, "bad sampling percentage, should be 1-100");
  return std::nullopt;
}

void ReadLatency(const Entry& entry, ExportItem& item) {
  item.latency = entry.value.where;
  item.out.latency_sampling = 100;
  if (const std::string* subject = entry.value.As<std::string>()) {
    item.out.latency_subject = *subject;
    return;
  }
  const Map* map = entry.value.map();
  if (map == nullptr) {
    return entry.Error("Expected latency entry to be a map/struct or string, got " + TypeOf(entry));
  }
  if (const Value* sampling = map->Find("sampling")) {
    const auto per_cent = LatencySampling(*sampling, entry.reading.problems);
    if (!per_cent) return;
    item.out.latency_sampling = *per_cent;
  }
  const Value* subject = map->Find("subject");
  if (subject == nullptr) return entry.Error("Latency subject required, but missing");
  const std::string* text = subject->As<std::string>();
  if (text == nullptr) {
    return entry.reading.problems.Error(subject->where,
                                        "Expected latency subject to be a string, got string");
  }
  item.out.latency_subject = *text;
}

constexpr Key<ExportItem> kExportKeys[] = {
    {{"stream"}, "string", "", kHot, &ReadExportStream, "Subject that others may subscribe to"},
    {{"service"}, "string", "", kHot, &ReadExportService, "Subject that others may request"},
    {{"accounts"}, "array of strings", "all", kHot, &ReadExportAccounts, "Who may import it"},
    {{"response_type", "response"},
     "string",
     "singleton",
     kHot,
     &ReadResponseType,
     "singleton, stream or chunked"},
    {{"response_threshold", "threshold", "response_max_time", "response_time"},
     "duration",
     "2m",
     kHot,
     &ReadThreshold,
     "Time for a response"},
    {{"latency"}, "string or map", "", kHot, &ReadLatency, "Subject that receives its latencies"},
    {{"account_token_position"},
     "integer",
     "0",
     kHot,
     [](const Entry& entry, ExportItem& item) {
       if (const int64_t* at = entry.Integer()) {
         item.out.account_token_position = static_cast<uint64_t>(*at);
       }
     },
     "Position of the subject token that must name the importing account"},
    {{"allow_trace"},
     "boolean",
     "false",
     kHot,
     [](const Entry& entry, ExportItem& item) {
       item.trace = entry.value.where;
       ReadInto(entry, item.out.allow_trace);
     },
     "Let message traces pass"},
};

void CheckStreamOnly(const ExportItem& item, Problems& problems) {
  if (!item.has_stream) return;
  if (item.response) problems.Error(*item.response, "Detected response directive on non-service");
  if (item.latency) problems.Error(*item.latency, "Detected latency directive on non-service");
  if (item.trace) problems.Error(*item.trace, "Detected allow_trace directive on non-service");
}

/// An item of `imports`, while it is read.
struct ImportItem {
  Import out;
  bool has_stream = false;
  bool has_service = false;
  std::optional<Location> to;
  std::optional<Location> trace;
};

// {account: A, subject: s}; false after an error.
bool ReadOrigin(const Map& map, const Entry& entry, ImportItem& item) {
  static constexpr Key<ImportOptions> kKeys[] = {
      {{"account"}, "string", "", kHot, &Read<&ImportOptions::account>, "Account that exports it"},
      {{"subject"},
       "string",
       "",
       kHot,
       &Read<&ImportOptions::subject>,
       "Its subject in that account"},
  };
  ReadBlock<ImportOptions>(kKeys, map, item.out, entry.reading);
  if (!item.out.account.empty() && !item.out.subject.empty()) return true;
  entry.Error("Expect an account name and a subject");
  return false;
}

void ReadImportStream(const Entry& entry, ImportItem& item) {
  if (item.has_service) return entry.Error("Detected stream but already saw a service");
  const Map* map = entry.value.map();
  if (map == nullptr) {
    return entry.Error("Stream entry should be an account map, got " + TypeOf(entry));
  }
  item.has_stream = ReadOrigin(*map, entry, item);
}

void ReadImportService(const Entry& entry, ImportItem& item) {
  if (item.has_stream) return entry.Error("Detected service but already saw a stream");
  const Map* map = entry.value.map();
  if (map == nullptr) {
    return entry.Error("Service entry should be an account map, got " + TypeOf(entry));
  }
  item.has_service = item.out.is_service = ReadOrigin(*map, entry, item);
}

constexpr Key<ImportItem> kImportKeys[] = {
    {{"stream"}, "map", "", kHot, &ReadImportStream, "account and subject of a stream"},
    {{"service"}, "map", "", kHot, &ReadImportService, "account and subject of a service"},
    {{"prefix"},
     "string",
     "",
     kHot,
     [](const Entry& entry, ImportItem& item) { ReadInto(entry, item.out.prefix); },
     "Prefix for the subject of the stream"},
    {{"to"},
     "string",
     "",
     kHot,
     [](const Entry& entry, ImportItem& item) {
       item.to = entry.value.where;
       ReadInto(entry, item.out.to);
     },
     "Its subject in this account"},
    {{"share"},
     "boolean",
     "false",
     kHot,
     [](const Entry& entry, ImportItem& item) { ReadInto(entry, item.out.share); },
     "Tell the service who sends the request"},
    {{"allow_trace"},
     "boolean",
     "false",
     kHot,
     [](const Entry& entry, ImportItem& item) {
       item.trace = entry.value.where;
       ReadInto(entry, item.out.allow_trace);
     },
     "Let message traces pass"},
};

}  // namespace

void ReadExports(const Entry& entry, AccountReading& out) {
  const Array* list = entry.value.array();
  if (list == nullptr) return entry.Error("Exports should be an array, got " + TypeOf(entry));
  for (const Value& element : *list) {
    const Map* map = element.map();
    if (map == nullptr) {
      entry.reading.problems.Error(
          element.where,
          "Export Items should be a map with type entry, got " + std::string(element.type_name()));
      continue;
    }
    ExportItem item;
    ReadBlock<ExportItem>(kExportKeys, *map, item, entry.reading);
    CheckStreamOnly(item, entry.reading.problems);
    if (!item.has_stream && !item.has_service) continue;
    out.account.exports.push_back(std::move(item.out));
  }
}

void ReadImports(const Entry& entry, AccountReading& out) {
  const Array* list = entry.value.array();
  if (list == nullptr) return entry.Error("Imports should be an array, got " + TypeOf(entry));
  std::map<std::string, std::string> services;  // subjects, by exporter and local subject
  for (const Value& element : *list) {
    const Map* map = element.map();
    if (map == nullptr) {
      entry.reading.problems.Error(
          element.where,
          "Import Items should be a map with type entry, got " + std::string(element.type_name()));
      continue;
    }
    ImportItem item;
    ReadBlock<ImportItem>(kImportKeys, *map, item, entry.reading);
    if (item.has_service && item.trace) {
      entry.reading.problems.Error(*item.trace, "Detected allow_trace directive on a non-stream");
      continue;
    }
    if (item.has_stream && item.to && !item.out.prefix.empty()) {
      entry.reading.problems.Error(*item.to,
                                   "Stream import can not have a 'prefix' and a 'to' property");
    }
    if (!item.has_stream && !item.has_service) continue;
    Import& import = item.out;
    if (import.is_service) {
      const std::string& to = import.to.empty() ? import.subject : import.to;
      const auto [same, is_new] = services.emplace(GoQuote(import.account) + to, import.subject);
      if (!is_new) {
        entry.reading.problems.Error(
            element.where, "Duplicate service import subject " + GoQuote(to) +
                               ", previously used in import for account " +
                               GoQuote(import.account) + ", subject " + GoQuote(same->second));
        continue;
      }
    }
    out.account.imports.push_back(std::move(import));
  }
}

}  // namespace martlet::config
