#include "monitor/endpoints.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace martlet::monitor {
namespace {

Asked Refuse(const BadQuery& bad, std::string_view path) {
  return {http::TextResponse(400, bad.text), bad.counts ? path : std::string_view()};
}

Asked AskRoot(Query& /*query*/) { return {RootQuery(), "/"}; }

Asked AskVarz(Query& /*query*/) { return {PlainQuery{&Varz}, "/varz"}; }
Asked AskIpqueuesz(Query& /*query*/) { return {PlainQuery{&Ipqueuesz}, "/ipqueuesz"}; }
Asked AskProfilez(Query& /*query*/) { return {PlainQuery{&Profilez}, {}}; }
Asked AskIdz(Query& /*query*/) { return {IdzQuery(), {}}; }
Asked AskStatsz(Query& /*query*/) { return {StatszQuery(), {}}; }
Asked AskReload(Query& /*query*/) { return {ReloadCommand(), {}}; }
Asked AskKick(Query& query) { return {ClientCommand{Piece::Kind::kKick, query.Uint64("cid")}, {}}; }
Asked AskLdm(Query& query) {
  return {ClientCommand{Piece::Kind::kLameDuck, query.Uint64("cid")}, {}};
}

Asked AskGoRuntime(Query& /*query*/) {
  return {http::TextResponse(501, std::string(kNoGoRuntime)), {}};
}

Asked AskRoutez(Query& query) {
  std::variant<RoutezQuery, BadQuery> read = ReadRoutez(query);
  if (const auto* bad = std::get_if<BadQuery>(&read)) return Refuse(*bad, "/routez");
  return {std::get<RoutezQuery>(read), "/routez"};
}

Asked AskLeafz(Query& query) {
  LeafzQuery read = {query.Bool({"subs", "subscriptions"}),
                     std::string(query.Text({"acc", "account"}))};
  if (!query.error().empty()) return {http::TextResponse(400, query.error()), "/leafz"};
  return {std::move(read), "/leafz"};
}

Asked AskGatewayz(Query& query) {
  GatewayzQuery read = ReadGatewayz(query);
  if (!query.error().empty()) return {http::TextResponse(400, query.error()), "/gatewayz"};
  return {std::move(read), "/gatewayz"};
}

Asked AskConnz(Query& query) {
  std::variant<ConnzQuery, BadQuery> read = ReadConnz(query);
  if (const auto* bad = std::get_if<BadQuery>(&read)) return Refuse(*bad, "/connz");
  return {std::get<ConnzQuery>(std::move(read)), "/connz"};
}

Asked AskSubsz(Query& query) {
  std::variant<SubszQuery, BadQuery> read = ReadSubsz(query);
  if (const auto* bad = std::get_if<BadQuery>(&read)) return Refuse(*bad, "/subsz");
  return {std::get<SubszQuery>(std::move(read)), "/subsz"};
}

Asked AskHealthz(Query& query) {
  const std::optional<HealthzQuery> read = ReadHealthz(query);
  if (!read) return {http::TextResponse(400, query.error()), "/healthz"};
  return {*read, "/healthz"};
}

Asked AskAccountz(Query& query) {
  return {AccountzQuery{.account = std::string(query.Text({"acc", "account"}))}, "/accountz"};
}

Asked AskAccstatz(Query& query) {
  AccstatzQuery read = {.unused = query.Bool({"unused", "include_unused"}),
                        .accounts = query.List("accounts")};
  if (const std::string_view one = query.Text({"acc", "account"}); !one.empty())
    read.accounts = {std::string(one)};
  if (!query.error().empty()) return {http::TextResponse(400, query.error()), "/accstatz"};
  return {std::move(read), "/accstatz"};
}

Asked AskJsz(Query& query) {
  std::optional<JszQuery> read = ReadJsz(query);
  if (!read) return {http::TextResponse(400, query.error()), "/jsz"};
  return {*std::move(read), "/jsz"};
}

Asked AskRaftz(Query& query) { return {ReadRaftz(query), "/raftz"}; }

Asked AskMetrics(Query& query) {
  std::optional<MetricsQuery> read = ReadMetrics(query);
  if (!read) return {http::TextResponse(400, query.error()), {}};
  return {*std::move(read), {}};
}

Asked AskDiagz(Query& query) {
  std::optional<DiagzQuery> read = ReadDiagz(query);
  if (!read) return {http::TextResponse(400, query.error()), {}};
  return {*std::move(read), {}};
}

Asked AskConsole(Query& /*query*/) { return {ConsoleQuery(), {}}; }
Asked AskConns(Query& /*query*/) { return {ConnsQuery(), {}}; }
Asked AskNsubs(Query& query) { return {ReadSubscriberQuery(query), {}}; }

// Each of these confines a valid request to one account.
void ConnzOf(const std::string& account, Wish& wish) {
  std::get<ConnzQuery>(wish).account = account;
}
void LeafzOf(const std::string& account, Wish& wish) {
  std::get<LeafzQuery>(wish).account = account;
}
void ConnsOf(const std::string& account, Wish& wish) { wish = ConnsQuery{account}; }
void InfoOf(const std::string& account, Wish& wish) { wish = AccountzQuery{account, true}; }
void StatzOf(const std::string& account, Wish& wish) {
  std::get<AccstatzQuery>(wish).accounts = {account};
}

void SubszOf(const std::string& account, Wish& wish) {
  auto& query = std::get<SubszQuery>(wish);
  query.account = account;
  query.subs = true;
}

void JszOf(const std::string& account, Wish& wish) {
  auto& query = std::get<JszQuery>(wish);
  query.question.account = account;
  query.question.accounts = query.account_only = true;
}

struct Endpoint {
  std::string_view path;       // empty: not on the monitoring port
  std::string_view label;      // on the page of links; empty: not there
  std::string_view of_server;  // the last token of its subjects; empty: it has none
  Asked (*ask)(Query& query);
  std::string_view of_account = {};
  void (*confine)(const std::string& account, Wish& wish) = nullptr;
};
constexpr Endpoint kEndpoints[] = {
    {"/", "", "", &AskRoot},
    {"/console", "Console", "", &AskConsole},
    {"/diagz", "Diagnoses", "DIAGZ", &AskDiagz},
    {"/metrics", "Metrics", "", &AskMetrics},
    {"/varz", "General", "VARZ", &AskVarz},
    {"/connz", "Connections", "CONNZ", &AskConnz, "CONNZ", &ConnzOf},
    {"/subsz", "Subscriptions", "SUBSZ", &AskSubsz, "SUBSZ", &SubszOf},
    {"/subscriptionsz", "", "", &AskSubsz},
    {"/routez", "Routes", "ROUTEZ", &AskRoutez},
    {"/gatewayz", "Gateways", "GATEWAYZ", &AskGatewayz},
    {"/leafz", "Leaf Nodes", "LEAFZ", &AskLeafz, "LEAFZ", &LeafzOf},
    {"/accountz", "Accounts", "ACCOUNTZ", &AskAccountz, "INFO", &InfoOf},
    {"/accstatz", "Account Stats", "", &AskAccstatz, "STATZ", &StatzOf},
    {"/jsz", "JetStream", "JSZ", &AskJsz, "JSZ", &JszOf},
    {"/raftz", "Raft Groups", "RAFTZ", &AskRaftz},
    {"/healthz", "Health Probe", "HEALTHZ", &AskHealthz},
    {"/ipqueuesz", "", "IPQUEUESZ", &AskIpqueuesz},
    {"/stacksz", "", "", &AskGoRuntime},
    {"/debug/vars", "", "EXPVARZ", &AskGoRuntime},
    {"", "", "PROFILEZ", &AskProfilez},
    {"", "", "IDZ", &AskIdz},
    {"", "", "STATSZ", &AskStatsz},
    {"", "", "RELOAD", &AskReload},
    {"", "", "KICK", &AskKick},
    {"", "", "LDM", &AskLdm},
    {"", "", "", &AskConns, "CONNS", &ConnsOf},
    {"", "", "NSUBS", &AskNsubs},
};

std::string_view TakeToken(std::string_view& subject) {
  const size_t end = subject.find('.');
  const std::string_view token = subject.substr(0, end);
  subject.remove_prefix(end == subject.npos ? subject.size() : end + 1);
  return token;
}

// Go's path.Clean for what begins with a slash.
std::string Clean(std::string_view path) {
  std::string clean;
  while (!path.empty()) {
    const size_t slash = path.find('/');
    const std::string_view part = path.substr(0, slash);
    path.remove_prefix(slash == path.npos ? path.size() : slash + 1);
    if (part.empty() || part == ".") continue;
    if (part == "..") {
      clean.resize(clean.empty() ? 0 : clean.rfind('/'));
    } else {
      clean.append("/").append(part);
    }
  }
  return clean.empty() ? "/" : clean;
}

}  // namespace

Endpoints::Endpoints(std::string_view base_path) : base_path_(Clean(base_path)) {}

Asked Endpoints::Read(const http::Request& request) const {
  // Exporters ask for //varz where their base URL ends with a slash. A slash at the end stays.
  std::string clean = Clean(request.escaped_path);
  const bool ends_with_slash = request.escaped_path.ends_with('/');
  if (clean != "/" && ends_with_slash) clean += '/';
  if (clean != request.escaped_path) {
    const bool has_query = !request.query.empty();
    return {http::RedirectTo(clean + (has_query ? "?" + request.query : "")), {}};
  }
  std::string_view path = request.path;
  if (path == base_path_) {
    path = "/";
  } else if (base_path_ != "/") {
    const bool below = path.starts_with(base_path_) && path.substr(base_path_.size()).size() > 1 &&
                       path[base_path_.size()] == '/';
    if (!below) return {http::NotFound(), {}};
    path.remove_prefix(base_path_.size());
  }
  if (constexpr std::string_view kFiles = "/console/"; path.starts_with(kFiles)) {
    if (path == kFiles) return {http::RedirectTo(clean.substr(0, clean.size() - 1)), {}};
    return {ConsoleQuery{std::string(path.substr(kFiles.size()))}, {}};
  }
  const Endpoint* const endpoint = std::ranges::find(kEndpoints, path, &Endpoint::path);
  if (path.empty() || endpoint == std::end(kEndpoints)) return {http::NotFound(), {}};
  Query parameters(request.query);
  return endpoint->ask(parameters);
}

SystemTarget TargetOf(std::string_view subject) {
  using Scope = SystemTarget::Scope;
  TakeToken(subject);
  TakeToken(subject);
  const bool of_account = TakeToken(subject) == "ACCOUNT";
  const std::string_view whom = TakeToken(subject);
  if (of_account && subject.empty()) return {Scope::kAllServers, whom, {}};  // NSUBS
  const bool is_for_all = whom == "PING";
  if (of_account) return {Scope::kAccount, subject, is_for_all ? std::string_view() : whom};
  return {is_for_all ? Scope::kAllServers : Scope::kOneServer,
          subject.empty() ? "STATSZ" : subject,
          {}};
}

std::optional<Wish> ReadSystemRequest(const SystemTarget& target, Query& options) {
  const bool of_account = target.scope == SystemTarget::Scope::kAccount;
  const Endpoint* const endpoint = std::ranges::find(
      kEndpoints, target.what, of_account ? &Endpoint::of_account : &Endpoint::of_server);
  if (target.what.empty() || endpoint == std::end(kEndpoints)) return std::nullopt;
  Wish wish = endpoint->ask(options).wish;
  // Each server has a client with that number.
  if (std::holds_alternative<ClientCommand>(wish) &&
      target.scope != SystemTarget::Scope::kOneServer)
    return std::nullopt;
  if (!options.error().empty()) return http::TextResponse(400, options.error());
  if (!target.account.empty() && !std::holds_alternative<http::Response>(wish)) {
    endpoint->confine(std::string(target.account), wish);
  }
  return wish;
}

http::Response RootPage(std::string_view base_path, bool has_console) {
  http::Response page = {.type = http::kHtmlType};
  page.body =
      "<html lang=\"en\">\n<head>\n<title>martlet-server</title>\n<style>\n"
      "body { font-family: sans-serif; margin: 2em }\n"
      "a { display: block; padding: 0.2em; color: #48485c; text-decoration: none }\n"
      "a:hover { color: #3b32ca }\n</style>\n</head>\n<body>\n<h1>martlet-server</h1>\n";
  const std::string_view prefix = base_path == "/" ? std::string_view() : base_path;
  for (const Endpoint& endpoint : kEndpoints) {
    if (endpoint.label.empty() || (endpoint.ask == &AskConsole && !has_console)) continue;
    page.body.append("<a href=\".").append(prefix).append(endpoint.path).append("\">");
    page.body.append(endpoint.label).append("</a>\n");
  }
  page.body += "</body>\n</html>\n";
  return page;
}

}  // namespace martlet::monitor
