#include "accounts/catalog.h"

#include <algorithm>
#include <tuple>

#include "base/go_text.h"
#include "subject/domain.h"
#include "subject/subject.h"

namespace martlet::accounts {
namespace {

constexpr std::chrono::minutes kDefaultThreshold{2};
constexpr std::string_view kUnknownExporter = "account is not known";

bool IsExpired(const Definition& definition, int64_t now) {
  return definition.claims && definition.claims->IsExpiredAt(now);
}

using Path = std::tuple<bool, std::string_view, std::string_view, std::string_view>;

Path PathOf(const ImportOptions& import) {
  return {import.is_service, import.account, import.subject, import.to};
}

const std::vector<LinkPointer>& LinksOf(const VersionPointer& version, bool services) {
  static const std::vector<LinkPointer> kNone;
  if (version == nullptr || version->routing == nullptr) return kNone;
  return services ? version->routing->services : version->routing->streams;
}

void Index(const AccountOptions& options, Routing& routing) {
  for (uint32_t i = 0; i < routing.streams.size(); ++i)
    routing.stream_filters.Add(routing.streams[i]->local(), i);
  for (uint32_t i = 0; i < routing.services.size(); ++i) {
    routing.rules.imports.Add(routing.services[i]->local(), i);
  }
  routing.inspects = !options.mappings.empty() || !options.trace_destination.empty();
  // A literal source wins over wildcards.
  for (const bool wildcards : {false, true}) {
    for (const MappingOptions& mapping : options.mappings) {
      if (subject::HasWildcard(mapping.source) != wildcards) continue;
      routing.rules.mappings.Add(mapping.source, static_cast<uint32_t>(routing.mappings.size()));
      routing.mappings.emplace_back(mapping);
    }
  }
}

// Each account may import the requests about itself, unless the JWT has its own rule for them.
// Source: reference addSystemAccountExports.
void AddSystemExports(std::vector<ExportOptions>& exports) {
  for (const std::string_view request : {"$SYS.REQ.ACCOUNT.*.CONNZ", "$SYS.REQ.ACCOUNT.*.STATZ",
                                         "$SYS.REQ.USER.*.INFO", "$SYS.DEBUG.SUBSCRIBERS"}) {
    const auto covers = [&](const ExportOptions& one) {
      return one.is_service && subject::IsValidFilter(one.subject) &&
             subject::Covers(one.subject, request);
    };
    if (std::ranges::any_of(exports, covers)) continue;
    ExportOptions& added = exports.emplace_back();
    added.subject = request;
    added.is_service = true;
    // The others are answered once, and about whoever asks.
    if (!request.starts_with("$SYS.REQ.ACCOUNT.")) continue;
    added.response = ExportOptions::Response::kStream;
    added.account_token_position = 4;
  }
}

}  // namespace

void Catalog::Configure(const Options& options) {
  default_domains_ = options.default_js_domains;
  system_account_ = options.system_account;
  Names listed;
  const auto put = [&](const AccountOptions& account) {
    if (!listed.insert(account.name).second) return;
    const auto known = entries_.find(account.name);
    if (known != entries_.end() && known->second.definition != nullptr &&
        known->second.definition->options == account) {
      return;
    }
    const absl::Status status = Put({account, std::nullopt});
    if (status.ok()) return;
    warnings_.push_back("Account " + base::GoQuote(account.name) +
                        " is not usable: " + std::string(status.message()));
    Remove(account.name);
  };
  AccountOptions global = {.name = std::string(subject::kGlobalAccountName)};
  for (const AccountOptions& account : options.access.accounts) {
    if (account.name == global.name) {
      global = account;
    } else {
      put(account);
    }
  }
  global.mappings.insert(global.mappings.end(), options.access.mappings.begin(),
                         options.access.mappings.end());
  put(global);
  if (!options.system_account.empty() && options.access.operators.empty())
    put({.name = options.system_account});
  for (auto& [name, entry] : entries_) {
    if (entry.definition != nullptr && !entry.definition->claims && !listed.contains(name)) {
      Define(name, entry, nullptr);
    }
  }
}

void Catalog::MapDefaultDomain(AccountOptions& account) {
  const auto found = default_domains_.find(account.name);
  if (found == default_domains_.end() || found->second.empty()) return;
  if (account.jetstream) {
    return warnings_.push_back("Skipping Default Domain " + base::GoQuote(found->second) +
                               ", set for JetStream enabled account " +
                               base::GoQuote(account.name));
  }
  for (const char* const rest : subject::kDomainSubjects) {
    const std::string alias = "$JS." + found->second + ".API." + rest;
    const std::optional<subject::DomainAlias> plain = subject::ParseDomainAlias(alias);
    if (!plain || std::ranges::count(account.mappings, plain->subject, &MappingOptions::source) > 0)
      continue;
    MappingOptions& mapping = account.mappings.emplace_back();
    mapping.source = plain->subject;
    mapping.destinations.emplace_back().subject = alias;
  }
}

absl::Status Catalog::Put(Definition definition) {
  MapDefaultDomain(definition.options);
  if (definition.claims && definition.options.name == system_account_)
    AddSystemExports(definition.options.exports);
  for (const MappingOptions& mapping : definition.options.mappings) {
    const std::string wrong = Mapping::Check(mapping);
    if (wrong.empty()) continue;
    return absl::InvalidArgumentError("Error adding mapping for " + base::GoQuote(mapping.source) +
                                      " : " + wrong);
  }
  const std::optional<subject::AccountId> id = number_of_(definition.options.name);
  if (!id) return absl::ResourceExhaustedError("too many accounts");
  auto& [name, entry] = *entries_.try_emplace(definition.options.name).first;
  entry.id = *id;
  Define(name, entry, std::make_shared<const Definition>(std::move(definition)));
  return absl::OkStatus();
}

void Catalog::Remove(std::string_view name) {
  const auto found = entries_.find(name);
  if (found != entries_.end()) Define(found->first, found->second, nullptr);
}

void Catalog::Define(const std::string& name, Entry& entry,
                     std::shared_ptr<const Definition> definition) {
  const std::shared_ptr<const Definition> before =
      std::exchange(entry.definition, std::move(definition));
  entry.offer = nullptr;
  if (before != nullptr) {
    for (const ImportOptions& import : before->options.imports) {
      const auto names = importers_.find(import.account);
      if (names == importers_.end()) continue;
      names->second.erase(name);
      if (names->second.empty()) importers_.erase(names);
    }
  }
  if (entry.definition != nullptr) {
    for (const ImportOptions& import : entry.definition->options.imports)
      importers_[import.account].insert(name);
  }
  changed_.insert(name);
  if (before == nullptr || entry.definition == nullptr ||
      !Offer::IsSame(*before, *entry.definition)) {
    TouchImporters(name);
  }
}

void Catalog::TouchImporters(std::string_view name) {
  const auto found = importers_.find(name);
  if (found != importers_.end()) changed_.insert(found->second.begin(), found->second.end());
}

VersionPointer Catalog::Find(std::string_view name) const {
  const auto found = entries_.find(name);
  return found == entries_.end() ? nullptr : found->second.version;
}

Changes Catalog::TakeChanges(int64_t now) {
  for (auto due = expiries_.begin(); due != expiries_.end() && due->first <= now; ++due) {
    changed_.insert(due->second);
    TouchImporters(due->second);
  }
  // Imports that are about to go must not count as part of a cycle.
  std::vector<std::pair<std::string, VersionPointer>> before;
  for (const std::string& name : std::exchange(changed_, {})) {
    Entry& entry = entries_.at(name);
    before.emplace_back(name, entry.version);
    if (entry.version != nullptr && entry.version->definition != entry.definition)
      entry.version = nullptr;
  }
  Changes changes;
  for (const auto& [name, old] : before) {
    Entry& entry = entries_.at(name);
    entry.version = old;
    entry.version = entry.definition == nullptr ? nullptr : Build(entry, now);
    if (entry.version != old) changes.push_back({entry.id, entry.version});
    Schedule(name, entry, now);
    if (entry.definition == nullptr) entries_.erase(name);
  }
  return changes;
}

void Catalog::Schedule(const std::string& name, Entry& entry, int64_t now) {
  expiries_.erase({std::exchange(entry.expiry, 0), name});
  if (entry.definition == nullptr || !entry.definition->claims) return;
  const auto consider = [&](int64_t time) {
    if (time > now && (entry.expiry == 0 || time < entry.expiry)) entry.expiry = time;
  };
  consider(entry.definition->claims->expires);
  for (const std::optional<auth::Activation>& token : entry.definition->claims->activations) {
    if (!token) continue;
    consider(token->expires);
    consider(token->not_before);
  }
  if (entry.expiry != 0) expiries_.emplace(entry.expiry, name);
}

// Returns the present version if nothing has changed.
VersionPointer Catalog::Build(const Entry& entry, int64_t now) {
  const auto version = std::make_shared<Version>();
  version->id = entry.id;
  version->made_at = now;
  version->definition = entry.definition;
  version->is_expired = IsExpired(*entry.definition, now);
  const AccountOptions& options = version->options();
  version->exports_streams = !std::ranges::all_of(options.exports, &ExportOptions::is_service);
  const VersionPointer& old = entry.version;
  const bool is_same = old != nullptr && old->definition == entry.definition;

  // Shards keep what they have built on a link that stays. Null: the path is taken.
  std::map<Path, LinkPointer> paths;
  for (const bool services : {false, true}) {
    for (const LinkPointer& link : LinksOf(old, services))
      paths.emplace(PathOf(link->import()), link);
  }
  auto routing = std::make_unique<Routing>();
  for (size_t place = 0; place < options.imports.size() && !version->is_expired; ++place) {
    const ImportOptions& import = options.imports[place];
    const auto [path, is_new] = paths.try_emplace(PathOf(import));
    absl::StatusOr<LinkPointer> link = absl::AlreadyExistsError("import already exists");
    if (is_new || path->second != nullptr)
      link = Resolve(*entry.definition, place, std::exchange(path->second, nullptr), now);
    if (link.ok()) {
      (import.is_service ? routing->services : routing->streams).push_back(*std::move(link));
      continue;
    }
    const Version::Refusal& refusal = version->refusals.emplace_back(
        Version::Refusal{place, std::string(link.status().message())});
    // The resolver may be about to find that account, and says so if it cannot.
    if (refusal.reason == kUnknownExporter && version->claims() != nullptr) continue;
    if (is_same) {
      const auto known =
          std::ranges::lower_bound(old->refusals, place, {}, &Version::Refusal::import);
      if (known != old->refusals.end() && *known == refusal) continue;
    }
    warnings_.push_back(std::string("Error adding ") + (import.is_service ? "service" : "stream") +
                        " import " + base::GoQuote(import.subject) + " from " +
                        base::GoQuote(import.account) + " to account " +
                        base::GoQuote(options.name) + ": " + refusal.reason);
  }
  if (is_same && old->is_expired == version->is_expired && old->refusals == version->refusals &&
      LinksOf(old, false) == routing->streams && LinksOf(old, true) == routing->services) {
    return old;
  }
  Index(options, *routing);
  if (!routing->streams.empty() || !routing->services.empty() || routing->inspects) {
    version->routing = std::move(routing);
  }
  return version;
}

// `before` is the link that the import had, or null.
absl::StatusOr<LinkPointer> Catalog::Resolve(const Definition& importer, size_t place,
                                             const LinkPointer& before, int64_t now) {
  const auto refused = [](std::string_view why) {
    return absl::PermissionDeniedError(std::string(why));
  };
  const ImportOptions& import = importer.options.imports[place];
  const auto found = entries_.find(import.account);
  if (found == entries_.end() || found->second.definition == nullptr)
    return refused(kUnknownExporter);
  Entry& exporter = found->second;
  if (IsExpired(*exporter.definition, now)) return refused("account has expired");
  if (exporter.offer == nullptr)
    exporter.offer = std::make_unique<const Offer>(*exporter.definition);
  const absl::StatusOr<const ExportOptions*> approved =
      exporter.offer->Approve(importer, place, now);
  if (!approved.ok()) return approved.status();

  const ExportOptions* const offer = *approved;
  Link::Terms terms = {.exporter = exporter.id,
                       .many_responses = offer->response != ExportOptions::Response::kSingleton,
                       .threshold = offer->response_threshold.count() > 0
                                        ? offer->response_threshold
                                        : kDefaultThreshold,
                       .latency_subject = offer->latency_subject,
                       .latency_sampling = offer->latency_sampling,
                       .allow_trace = import.is_service ? offer->allow_trace : import.allow_trace};
  if (before != nullptr && before->import() == import && before->terms() == terms) return before;
  absl::StatusOr<LinkPointer> link = Link::Make(import, std::move(terms));
  if (link.ok() && FormsCycle(importer.options.name, **link))
    return refused("import forms a cycle");
  return link;
}

// Whether a message could come back to the subjects of `link`.
bool Catalog::FormsCycle(const std::string& importer, const Link& link) const {
  // An account may import from itself, for example to measure latency. A message passes that once.
  if (link.import().account == importer) return false;
  std::vector<const Link*> open = {&link};
  std::set<const Link*> seen;
  while (!open.empty()) {
    const Link& last = *open.back();
    open.pop_back();
    const std::string& account = last.import().account;
    if (account == importer) {
      if (subject::Overlap(last.remote(), link.local())) return true;
      continue;
    }
    const VersionPointer version = Find(account);
    if (version == nullptr || version->routing == nullptr) continue;
    const bool services = link.import().is_service;
    const Routing& routing = *version->routing;
    (services ? routing.rules.imports : routing.stream_filters)
        .ForEachOverlapping(last.remote(), [&](uint32_t place) {
          const Link* const next = LinksOf(version, services)[place].get();
          if (seen.insert(next).second) open.push_back(next);
          return true;
        });
  }
  return false;
}

}  // namespace martlet::accounts
