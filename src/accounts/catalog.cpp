#include "accounts/catalog.h"

#include <algorithm>

#include "base/go_text.h"
#include "subject/subject.h"

namespace martlet::accounts {
namespace {

constexpr std::chrono::minutes kDefaultThreshold{2};
constexpr std::string_view kUnknownExporter = "account is not known";

bool IsExpired(const Definition& definition, int64_t now) {
  return definition.claims && definition.claims->IsExpiredAt(now);
}

// Whether importers would be judged the same.
bool SameOffer(const Definition& a, const Definition& b) {
  if (a.options.exports != b.options.exports) return false;
  if (!a.claims || !b.claims) return !a.claims && !b.claims;
  return a.claims->expires == b.claims->expires &&
         a.claims->signing_keys == b.claims->signing_keys &&
         a.claims->export_revocations == b.claims->export_revocations;
}

// An export of exactly that subject decides; otherwise the first that covers it.
const ExportOptions* FindExport(const AccountOptions& exporter, const ImportOptions& import) {
  const ExportOptions* found = nullptr;
  for (const ExportOptions& one : exporter.exports) {
    if (one.is_service != import.is_service) continue;
    if (one.subject == import.subject) return &one;
    if (found == nullptr && subject::Covers(one.subject, import.subject)) found = &one;
  }
  return found;
}

bool TokenIs(std::string_view filter, uint64_t position, std::string_view name) {
  bool is = false;
  subject::ForEachToken(filter, [&](std::string_view token) {
    if (--position == 0) is = token == name && token != "*" && token != ">";
    return position > 0;
  });
  return is;
}

// Why the exporter does not stand behind the token; empty: it does.
std::string_view CheckActivation(const Definition& importer, size_t place,
                                 const Definition& exporter, size_t export_place, int64_t now) {
  if (!importer.claims || !exporter.claims || place >= importer.claims->activations.size()) {
    return "an activation token is required";
  }
  const std::optional<auth::Activation>& token = importer.claims->activations[place];
  if (!token) return "an activation token is required";
  if (token->issuer != exporter.options.name &&
      !exporter.claims->signing_keys.contains(token->issuer)) {
    return "the activation token is not issued by the exporter";
  }
  if (token->expires > 0 && now >= token->expires) return "the activation token has expired";
  if (now < token->not_before) return "the activation token is not valid yet";
  const std::vector<auth::Revocations>& revocations = exporter.claims->export_revocations;
  if (export_place < revocations.size() &&
      auth::IsRevoked(revocations[export_place], importer.options.name, token->issued_at)) {
    return "the activation token is revoked";
  }
  return {};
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

}  // namespace

void Catalog::Configure(const Options& options) {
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

absl::Status Catalog::Put(Definition definition) {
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
  if (before == nullptr || entry.definition == nullptr || !SameOffer(*before, *entry.definition)) {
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
  version->definition = entry.definition;
  version->is_expired = IsExpired(*entry.definition, now);
  const AccountOptions& options = version->options();
  const VersionPointer& old = entry.version;
  const bool is_same = old != nullptr && old->definition == entry.definition;

  auto routing = std::make_unique<Routing>();
  for (size_t place = 0; place < options.imports.size() && !version->is_expired; ++place) {
    const ImportOptions& import = options.imports[place];
    absl::StatusOr<LinkPointer> link = Resolve(entry, place, now);
    std::vector<LinkPointer>& links = import.is_service ? routing->services : routing->streams;
    if (link.ok() &&
        std::ranges::any_of(links, [&](const LinkPointer& one) { return one->SamePath(**link); })) {
      link = absl::AlreadyExistsError("import already exists");
    }
    if (link.ok()) {
      links.push_back(*std::move(link));
      continue;
    }
    const Version::Refusal& refusal = version->refusals.emplace_back(
        Version::Refusal{place, std::string(link.status().message())});
    // The resolver may be about to find that account, and says so if it cannot.
    if (refusal.reason == kUnknownExporter && version->claims() != nullptr) continue;
    if (is_same && std::ranges::count(old->refusals, refusal) > 0) continue;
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

absl::StatusOr<LinkPointer> Catalog::Resolve(const Entry& importer, size_t place,
                                             int64_t now) const {
  const auto refused = [](std::string_view why) {
    return absl::PermissionDeniedError(std::string(why));
  };
  const std::string& name = importer.definition->options.name;
  const ImportOptions& import = importer.definition->options.imports[place];
  const auto found = entries_.find(import.account);
  if (found == entries_.end() || found->second.definition == nullptr)
    return refused(kUnknownExporter);
  const Definition& exporter = *found->second.definition;
  if (IsExpired(exporter, now)) return refused("account has expired");
  if (!subject::IsValidFilter(import.subject)) return refused("invalid subject");

  const std::string denied =
      import.is_service ? "service import not authorized" : "stream import not authorized";
  const ExportOptions* const offer = FindExport(exporter.options, import);
  if (offer == nullptr) return refused(denied);
  if (offer->account_token_position > 0) {
    if (!TokenIs(import.subject, offer->account_token_position, name)) return refused(denied);
  } else if (offer->token_required) {
    const auto export_place = static_cast<size_t>(offer - exporter.options.exports.data());
    const std::string_view wrong =
        CheckActivation(*importer.definition, place, exporter, export_place, now);
    if (!wrong.empty()) return refused(denied + ": " + std::string(wrong));
  } else if (!offer->accounts.empty() && std::ranges::count(offer->accounts, name) == 0) {
    return refused(denied);
  }

  Link::Terms terms = {.exporter = found->second.id,
                       .many_responses = offer->response != ExportOptions::Response::kSingleton,
                       .threshold = offer->response_threshold.count() > 0
                                        ? offer->response_threshold
                                        : kDefaultThreshold,
                       .latency_subject = offer->latency_subject,
                       .latency_sampling = offer->latency_sampling,
                       .allow_trace = import.is_service ? offer->allow_trace : import.allow_trace};
  // Shards keep what they have built on a link that stays.
  for (const LinkPointer& known : LinksOf(importer.version, import.is_service)) {
    if (known->import() == import && known->terms() == terms) return known;
  }
  absl::StatusOr<LinkPointer> link = Link::Make(import, std::move(terms));
  if (link.ok() && FormsCycle(name, **link)) return refused("import forms a cycle");
  return link;
}

// Whether a message could come back to the subjects of `link`.
bool Catalog::FormsCycle(const std::string& importer, const Link& link) const {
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
    for (const LinkPointer& next : LinksOf(Find(account), link.import().is_service)) {
      if (subject::Overlap(last.remote(), next->local()) && seen.insert(next.get()).second)
        open.push_back(next.get());
    }
  }
  return false;
}

}  // namespace martlet::accounts
