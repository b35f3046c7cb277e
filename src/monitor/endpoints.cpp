#include "monitor/endpoints.h"

#include <array>
#include <optional>
#include <utility>

namespace martlet::monitor {
namespace {

Asked Refuse(const BadQuery& bad, std::string_view path) {
  return {http::TextResponse(400, bad.text), bad.counts ? path : std::string_view()};
}

Asked AskRoot(Query& /*query*/) { return {RootQuery(), "/"}; }

Asked AskVarz(Query& /*query*/) { return {VarzQuery(), "/varz"}; }

Asked AskRoutez(Query& query) {
  std::variant<RoutezQuery, BadQuery> read = ReadRoutez(query);
  if (const auto* bad = std::get_if<BadQuery>(&read)) return Refuse(*bad, "/routez");
  return {std::get<RoutezQuery>(read), "/routez"};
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
  return {AccountzQuery{.account = std::string(query.Text("acc"))}, "/accountz"};
}

Asked AskAccstatz(Query& query) {
  AccstatzQuery read = {.unused = query.Bool("unused"), .account = std::string(query.Text("acc"))};
  if (!query.error().empty()) return {http::TextResponse(400, query.error()), "/accstatz"};
  return {std::move(read), "/accstatz"};
}

Asked AskJsz(Query& query) {
  std::optional<JszQuery> read = ReadJsz(query);
  if (!read) return {http::TextResponse(400, query.error()), "/jsz"};
  return {*std::move(read), "/jsz"};
}

Asked AskRaftz(Query& query) { return {ReadRaftz(query), "/raftz"}; }

struct Endpoint {
  std::string_view path;
  std::string_view label;  // on the page of links; empty: not there
  Asked (*ask)(Query& query);
};
constexpr std::array<Endpoint, 11> kEndpoints = {{
    {"/", "", &AskRoot},
    {"/varz", "General", &AskVarz},
    {"/connz", "Connections", &AskConnz},
    {"/subsz", "Subscriptions", &AskSubsz},
    {"/subscriptionsz", "", &AskSubsz},
    {"/routez", "Routes", &AskRoutez},
    {"/accountz", "Accounts", &AskAccountz},
    {"/accstatz", "Account Stats", &AskAccstatz},
    {"/jsz", "JetStream", &AskJsz},
    {"/raftz", "Raft Groups", &AskRaftz},
    {"/healthz", "Health Probe", &AskHealthz},
}};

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
  return Read(path, request.query);
}

Asked Endpoints::Read(std::string_view path, std::string_view query) {
  for (const Endpoint& endpoint : kEndpoints) {
    if (endpoint.path != path) continue;
    Query parameters(query);
    return endpoint.ask(parameters);
  }
  return {http::NotFound(), {}};
}

http::Response RootPage(std::string_view base_path) {
  http::Response page = {.type = http::kHtmlType};
  page.body =
      "<html lang=\"en\">\n<head>\n<title>martlet-server</title>\n<style>\n"
      "body { font-family: sans-serif; margin: 2em }\n"
      "a { display: block; padding: 0.2em; color: #48485c; text-decoration: none }\n"
      "a:hover { color: #3b32ca }\n</style>\n</head>\n<body>\n<h1>martlet-server</h1>\n";
  const std::string_view prefix = base_path == "/" ? std::string_view() : base_path;
  for (const Endpoint& endpoint : kEndpoints) {
    if (endpoint.label.empty()) continue;
    page.body.append("<a href=\".").append(prefix).append(endpoint.path).append("\">");
    page.body.append(endpoint.label).append("</a>\n");
  }
  page.body += "</body>\n</html>\n";
  return page;
}

}  // namespace martlet::monitor
