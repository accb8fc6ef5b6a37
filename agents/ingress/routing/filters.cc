#include "agents/ingress/routing/filters.h"

#include <algorithm>
#include <array>

#include "agents/ingress/routing/pattern.h"
#include "schemas/gateway/v1/gateway_generated.h"
#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/strings.h"

namespace kubus::ingress {
namespace {

using std::chrono::milliseconds;

constexpr std::array kRedirects = {301, 302, 303, 307, 308};
constexpr milliseconds kMaxTimeout{INT32_MAX};  // of haproxy
constexpr int kPreflightSeconds = 5;            // the API's default

std::string add_headers(const gateway::v1::HTTPHeaderFilter* filter,
                        std::vector<HeaderChange>* to) {
  if (!filter) return "a filter for headers has no changes";
  std::string wrong;
  auto add = [&](HeaderChange::Kind kind, std::string name, std::string value) {
    if (!is_header_name(name)) wrong = "the header name \"" + name + "\"";
    if (!is_printable(value)) wrong = "control characters in the header " + name;
    to->push_back({kind, std::move(name), std::move(value)});
  };
  using Kind = HeaderChange::Kind;
  for (auto [list, kind] : {std::pair(filter->set(), Kind::kSet), {filter->add(), Kind::kAdd}}) {
    if (!list) continue;
    for (const auto* h : *list) add(kind, string_of(h->name()), string_of(h->value()));
  }
  for (std::string& name : strings_of(filter->remove())) add(Kind::kRemove, std::move(name), "");
  return wrong;
}

std::string set_path(const gateway::v1::HTTPPathModifier* path, const std::string* prefix,
                     Handling* to) {
  if (!path) return "";
  bool whole = text_of(path->type()) == "ReplaceFullPath";
  std::string text = string_of(whole ? path->replace_full_path() : path->replace_prefix_match());
  if (!whole && !prefix) return "ReplacePrefixMatch without a match of the type PathPrefix";
  if (!is_printable(text)) return "control characters in a path";
  to->path = PathChange{whole ? std::nullopt : std::optional(*prefix), std::move(text)};
  return "";
}

std::string set_redirect(const gateway::v1::HTTPRequestRedirectFilter* filter,
                         const std::string* prefix, Handling* to) {
  if (!filter) return "the filter RequestRedirect has no redirect";
  int code = filter->status_code().value_or(302);
  if (std::find(kRedirects.begin(), kRedirects.end(), code) == kRedirects.end())
    return "redirects with status " + std::to_string(code);
  to->redirect = Redirect{string_of(filter->scheme()), string_of(filter->hostname()),
                          static_cast<uint16_t>(filter->port().value_or(0)), code};
  return set_path(filter->path(), prefix, to);
}

std::string set_rewrite(const gateway::v1::HTTPURLRewriteFilter* filter, const std::string* prefix,
                        Handling* to) {
  if (!filter) return "the filter URLRewrite has no host or path";
  to->host = string_of(filter->hostname());
  return set_path(filter->path(), prefix, to);
}

std::string set_cors(const gateway::v1::HTTPCORSFilter* filter, Handling* to) {
  if (!filter) return "the filter CORS without settings";
  static const Pattern kOrigin(R"(\*|https?://(\*|(\*\.)?[-.a-z0-9]{1,253})(:[0-9]{1,5})?)");
  nginx::Cors& cors = to->cors.emplace();
  for (const std::string& origin : strings_of(filter->allow_origins())) {
    cors.origins.push_back(to_lower(origin));
    if (!is_printable(origin) || !kOrigin.matches(cors.origins.back()))
      return "the origin \"" + origin + "\"";
  }
  cors.methods = strings_of(filter->allow_methods());
  cors.headers = strings_of(filter->allow_headers());
  cors.exposed = strings_of(filter->expose_headers());
  for (const auto* names : {&cors.methods, &cors.headers, &cors.exposed}) {
    for (const std::string& name : *names) {
      if (name != "*" && !is_header_name(name)) return "the name \"" + name + "\" for CORS";
    }
  }
  cors.credentials = filter->allow_credentials().value_or(false);
  cors.max_age_seconds =
      static_cast<uint64_t>(std::max(filter->max_age().value_or(kPreflightSeconds), 0));
  cors.expands_wildcards = true;
  return "";
}

}  // namespace

bool is_header_name(std::string_view name) {
  return !name.empty() && std::all_of(name.begin(), name.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.';
  });
}

bool is_printable(std::string_view text) {
  return std::none_of(text.begin(), text.end(),
                      [](char c) { return static_cast<unsigned char>(c) < ' ' || c == '\x7f'; });
}

std::string add_filter(const gateway::v1::HTTPRouteFilter& filter, const std::string* prefix,
                       Handling* to) {
  std::string_view type = text_of(filter.type());
  if (type == "RequestHeaderModifier")
    return add_headers(filter.request_header_modifier(), &to->request);
  if (type == "ResponseHeaderModifier")
    return add_headers(filter.response_header_modifier(), &to->response);
  if (type == "RequestRedirect") return set_redirect(filter.request_redirect(), prefix, to);
  if (type == "URLRewrite") return set_rewrite(filter.url_rewrite(), prefix, to);
  if (type == "CORS") return set_cors(filter.cors(), to);
  return "the filter " + std::string(type);
}

std::string add_timeouts(const gateway::v1::HTTPRouteTimeouts& timeouts, Handling* to) {
  for (const auto* text : {timeouts.request(), timeouts.backend_request()}) {
    if (!text) continue;
    auto duration = parse_duration(text_of(text));
    if (!duration) return "the timeout \"" + string_of(text) + "\"";
    auto timeout = std::min(std::chrono::ceil<milliseconds>(*duration), kMaxTimeout);
    // 0 means none.
    if (!to->timeout || to->timeout->count() == 0 || (timeout.count() > 0 && timeout < to->timeout))
      to->timeout = timeout;
  }
  return "";
}

}  // namespace kubus::ingress
