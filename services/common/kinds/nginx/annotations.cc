#include "services/common/kinds/nginx/annotations.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/validation/validation.h"
#include "services/common/kinds/nginx/snippets.h"
#include "services/common/kinds/nginx/values.h"

namespace kubus::nginx {
namespace {

constexpr std::string_view kPrefix = "nginx.ingress.kubernetes.io/";
constexpr size_t kMaxText = 2048, kMaxList = 4096;
constexpr std::string_view kPathCharacters = "-._~:/?@!&'()*+,;=%";
constexpr std::string_view kLocationCharacters = "-._~:/?@!&'()*+,;=%#";
constexpr std::string_view kTargetCharacters = "-._~:/?@!&'()*+,;=%$";

// Parts of the domains of annotations for Ingress controllers, and of the names of their
// protections.
constexpr std::string_view kControllers[] = {"ingress.", "haproxy", "nginx",
                                             "traefik",  "konghq",  "apisix"};
constexpr std::string_view kProtections[] = {
    "auth",        "allowlist", "allow-list",  "whitelist",     "denylist",
    "deny-list",   "blacklist", "blocklist",   "inbound-cidrs", "jwt",
    "middlewares", "plugins",   "modsecurity", "owasp",         "ssl-verify",
    "tls.options", "waf",       "client-ca",   "allowed_"};
// Beginnings of the annotations that need the setting.
constexpr std::string_view kExtended[] = {
    "cors-",           "enable-cors",        "from-to-www-redirect", "hsts",
    "limit-allowlist", "limit-burst-",       "limit-connections",    "limit-rp",
    "limit-whitelist", "permanent-redirect", "temporal-redirect",    "upstream-hash-by"};
constexpr const char* kNeedsSetting =
    " until an administrator runs `kubus up --restart --ingress-extended-annotations on`";
// These only adjust a protection that another annotation switches on.
constexpr std::string_view kAdjustments[] = {"auth-always-set-cookie",
                                             "auth-cache-",
                                             "auth-keepalive",
                                             "auth-method",
                                             "auth-realm",
                                             "auth-request-redirect",
                                             "auth-response-headers",
                                             "auth-secret-type",
                                             "auth-signin",
                                             "auth-tls-verify-depth",
                                             "enable-global-auth",
                                             "limit-allowlist",
                                             "limit-whitelist",
                                             "modsecurity-transaction-id",
                                             "proxy-ssl-verify-depth"};

// Parts of the usual names of Traefik's middlewares, and the annotations that do the same.
constexpr std::pair<std::string_view, std::string_view> kMiddlewares[] = {
    {"basic", "auth-type"},
    {"auth", "auth-url"},
    {"sso", "auth-url"},
    {"list", "allowlist-source-range"},
    {"rfc1918", "allowlist-source-range"},
    {"https", "force-ssl-redirect"},
    {"www", "from-to-www-redirect"},
    {"redirect", "permanent-redirect"},
    {"prefix", "rewrite-target"},
    {"strip", "rewrite-target"},
    {"cors", "enable-cors"},
    {"rate", "limit-rps"},
    {"header", "configuration-snippet"}};

// Only a middleware's name hints at what it does.
std::string advice_for_middlewares(std::string_view names) {
  std::set<std::string_view> found;
  for (std::string_view name : items_of(names)) {
    const auto* known = std::ranges::find_if(
        kMiddlewares, [&](const auto& m) { return name.find(m.first) != name.npos; });
    if (known != std::end(kMiddlewares)) {
      found.insert(known->second);
    } else {
      found.insert({"allowlist-source-range", "auth-type", "auth-url", "configuration-snippet"});
    }
  }
  return fmt::format("; see whether {}{} does the same", kPrefix, fmt::join(found, " or "));
}

bool is_off(std::string_view value) {
  return value.empty() || value == "false" || value == "off" || value == "none";
}

std::optional<uint64_t> parse_count(std::string_view text) {
  return parse_integer<uint32_t>(text);
}

template <class Parts>
bool contains_any(std::string_view text, const Parts& parts) {
  return std::ranges::any_of(parts, [&](auto part) { return text.find(part) != text.npos; });
}

class AnnotationReader {
 public:
  AnnotationReader(const std::map<std::string_view, std::string_view>& all, std::string_view ns,
                   bool extended)
      : unread_(all), ns_(ns), extended_(extended) {}

  Annotations run() {
    read_networks();
    read_passwords();
    read_external_auth();
    read_paths();
    read_backend();
    read_affinity();
    read_client_certificates();
    out_.protects_hosts |= read_snippet("server-snippet", Scope::kServer, &out_.server_script);
    out_.protects_paths |= read_snippet("configuration-snippet", Scope::kLocation, &out_.script);
    if (out_.auth) read_snippet("auth-snippet", Scope::kAuth, &out_.auth->own_headers);
    if (extended_) read_extended();
    read_flag("canary", &out_.canary);
    if (out_.canary)
      out_.warnings.push_back({key_, "isn't supported: this Ingress gets no requests"});
    for (const auto& [key, value] : unread_) check_other(key, trimmed(value));
    return std::move(out_);
  }

 private:
  // Returns the value of ingress-nginx's annotation; nullopt if it is absent or empty.
  std::optional<std::string_view> take(std::string_view name) {
    key_ = std::string(kPrefix) + std::string(name);
    auto entry = unread_.extract(key_);
    if (!entry || trimmed(entry.mapped()).empty()) return std::nullopt;
    return trimmed(entry.mapped());
  }
  // These are about the annotation that was taken last.
  void ignore(const std::string& why) { out_.warnings.push_back({key_, "has no effect" + why}); }
  void close(const std::string& why, const std::string& advice = "") {
    out_.closed = true;
    out_.warnings.push_back(
        {key_, why + ", so Kubus refuses all requests for this Ingress" + advice, true});
  }

  void read_networks() {
    for (auto [name, to] : {std::pair("whitelist-source-range", &out_.allowed),
                            {"allowlist-source-range", &out_.allowed},
                            {"denylist-source-range", &out_.denied}}) {
      auto value = take(name);
      if (!value) continue;
      auto networks = parse_networks(*value);
      networks ? void(*to = *std::move(networks))
               : close("must be addresses or networks, separated by commas");
    }
  }

  void read_passwords() {
    auto type = take("auth-type");
    if (!type) return;
    if (*type != "basic") close("only \"basic\" is supported");
    out_.password_secret = password_secret(take("auth-secret").value_or(""), ns_);
    if (out_.password_secret.empty()) close("must name a Secret in the namespace of the Ingress");
    std::string_view form = take("auth-secret-type").value_or("auth-file");
    out_.secret_is_map = form == "auth-map";
    if (!out_.secret_is_map && form != "auth-file") close("must be auth-file or auth-map");
    read_text("auth-realm", " -._:/@!&'()*+,;=", &out_.realm);
  }

  void read_external_auth() {
    auto url = take("auth-url");
    if (!url) return;
    const std::string wrong =
        "must be a URL with no other variables than $scheme, $host, $http_host, $request_uri, "
        "$escaped_request_uri and $request_method";
    if (url->size() <= kMaxText) out_.auth = parse_auth_url(*url);
    if (!out_.auth) return close(wrong);
    if (auto method = take("auth-method")) {
      constexpr std::string_view kMethods[] = {"GET",   "HEAD",   "POST",   "PUT",
                                               "PATCH", "DELETE", "OPTIONS"};
      std::ranges::count(kMethods, *method) > 0 ? void(out_.auth->method = *method)
                                                : close("must be a method such as GET");
    }
    auto headers = parse_header_names(take("auth-response-headers").value_or(""));
    headers ? void(out_.auth->headers = *std::move(headers))
            : close("must be up to 64 names of headers, separated by commas");
    std::string parameter = "rd";
    read_text("auth-signin-redirect-param", "-_", &parameter);
    auto sign_in = take("auth-signin");
    if (!sign_in) return;
    std::string text(*sign_in);
    if (text.find("?" + parameter + "=") == text.npos &&
        text.find("&" + parameter + "=") == text.npos)
      text += (text.find('?') == text.npos ? "?" : "&") + parameter +
              "=$scheme://$http_host$escaped_request_uri";
    auto pieces = text.size() <= kMaxText ? parse_template(text) : std::nullopt;
    pieces ? void(out_.auth->sign_in = *std::move(pieces)) : ignore(": it " + wrong);
  }

  void read_paths() {
    read_flag("ssl-redirect", &out_.ssl_redirect);
    read_flag("force-ssl-redirect", &out_.force_ssl_redirect);
    read_flag("use-regex", &out_.use_regex);
    read_text("app-root", kLocationCharacters, &out_.app_root);
    read_text("x-forwarded-prefix", kPathCharacters, &out_.forwarded_prefix);
    auto target = take("rewrite-target");
    if (!target) return;
    bool valid = target->size() <= kMaxText && consists_of(*target, kTargetCharacters);
    for (size_t at = 0; (at = target->find('$', at)) != target->npos;)
      valid &= ++at < target->size() && (*target)[at] >= '1' && (*target)[at] <= '9';
    // Without the rewrite, clients could reach paths of the backend that weren't meant for them.
    if (!valid) return close("must be a path or URL with no other variables than $1 to $9");
    if (target->starts_with("http://") || target->starts_with("https://"))
      return redirect_to(*target);
    out_.rewrite_target = *target;
  }

  void redirect_to(std::string_view url) {
    auto text = parse_variables(url, [](const std::string& n) {
      return Piece{Piece::Kind::kGroup, n};
    });
    if (!text) return close("has too many variables");
    text->push_back({Piece::Kind::kQueryMark, url.find('?') == url.npos ? "?" : "&"});
    text->push_back({Piece::Kind::kQuery, ""});
    out_.script.push_back({Step::Kind::kRedirect, {}, "", *text, 302});
    out_.use_regex = out_.protects_paths = true;
  }

  void read_backend() {
    if (auto protocol = take("backend-protocol")) {
      const std::map<std::string, Protocol> known{{"http", Protocol::kHttp},
                                                  {"https", Protocol::kHttps},
                                                  {"grpc", Protocol::kHttp2},
                                                  {"grpcs", Protocol::kHttp2OverTls}};
      auto found = known.find(to_lower(*protocol));
      found != known.end() ? void(out_.protocol = found->second)
                           : ignore(": it must be HTTP, HTTPS, GRPC or GRPCS");
    }
    read_text("upstream-vhost", "-.:_", &out_.upstream_host);
    for (auto [name, to] : {std::pair("proxy-connect-timeout", &out_.connect_seconds),
                            {"proxy-read-timeout", &out_.read_seconds},
                            {"proxy-send-timeout", &out_.send_seconds}})
      read_number(name, parse_seconds, "a number of seconds, up to 24 days", to);
    read_number("proxy-body-size", parse_size, "a size such as 8m", &out_.max_body_bytes);
    read_number("proxy-buffer-size", parse_size, "a size such as 64k", &out_.header_bytes);
    if (out_.header_bytes > kMaxHeaderBytes) ignore(" beyond 128k");
    out_.header_bytes = std::min(out_.header_bytes, kMaxHeaderBytes);
  }

  void read_affinity() {
    auto kind = take("affinity");
    if (!kind) return;
    if (*kind != "cookie") return ignore(": it must be cookie");
    SessionCookie& cookie = out_.cookie.emplace();
    if (take("affinity-mode") == "balanced")
      ignore(": a session stays with its Pod while that serves");
    read_text("session-cookie-name", "-._", &cookie.name);
    read_text("session-cookie-path", "-._~/", &cookie.path);
    read_text("session-cookie-domain", "-.", &cookie.domain);
    if (auto site = take("session-cookie-samesite")) {
      std::string lower = to_lower(*site);
      lower == "none" || lower == "lax" || lower == "strict"
          ? void(cookie.same_site = *site)
          : ignore(": it must be None, Lax or Strict");
    }
    read_flag("session-cookie-secure", &cookie.secure);
    for (const char* name : {"session-cookie-expires", "session-cookie-max-age"})
      read_number(name, parse_count, "a number of seconds", &cookie.seconds);
  }

  void read_client_certificates() {
    auto secret = take("auth-tls-secret");
    if (!secret) return;
    ClientCertificates clients{.secret = authority_secret(*secret, ns_)};
    if (clients.secret.empty()) close("must name a Secret as NAMESPACE/NAME");
    const std::string_view mode = take("auth-tls-verify-client").value_or("on");
    if (mode == "optional") {
      clients.mode = ClientMode::kOptional;
    } else if (mode == "optional_no_ca") {
      clients.mode = ClientMode::kUnverified;
    } else if (mode != "on" && mode != "off") {
      close("must be on, off, optional or optional_no_ca");
    }
    clients.subject_pattern = take("auth-tls-match-cn").value_or("");
    if (has_control_characters(clients.subject_pattern) ||
        clients.subject_pattern.size() > kMaxText)
      close("must be a regular expression on one line");
    read_text("auth-tls-error-page", kLocationCharacters, &clients.error_page);
    read_flag("auth-tls-pass-certificate-to-upstream", &clients.passes_certificate);
    if (mode == "off") return;
    out_.clients = std::move(clients);
    out_.protects_hosts = true;
  }

  // Returns whether the snippet may protect something.
  bool read_snippet(std::string_view name, Scope scope, Script* to) {
    // Empty lines at its start count in the numbers of lines.
    const std::string_view text = value_or_empty(unread_, std::string(kPrefix).append(name));
    if (is_off(take(name).value_or(""))) return false;
    auto snippet = translate_snippet(text, scope);
    if (!snippet) {
      close("may restrict access, and can't be translated (" + snippet.error().message + ")");
      return true;
    }
    if (snippet->is_harmless && !extended_ && scope != Scope::kAuth && !snippet->script.empty()) {
      ignore(kNeedsSetting);
      return false;
    }
    for (const std::string& why : snippet->skipped) ignore(" in " + why);
    to->insert(to->begin(), snippet->script.begin(), snippet->script.end());
    return !snippet->is_harmless;
  }

  void read_extended() {
    read_cors();
    read_limits();
    read_hsts();
    read_redirect("temporal-redirect", 302);
    read_redirect("permanent-redirect", 301);
    read_flag("from-to-www-redirect", &out_.redirects_www);
    auto key = take("upstream-hash-by");
    if (!key) return;
    auto pieces = parse_variables(*key, request_variable);
    if (!pieces || has_control_characters(*key) || key->size() > kMaxText)
      return ignore(": it must have variables of the request, such as $request_uri");
    out_.hash_key = *std::move(pieces);
  }

  // The defaults are those of ingress-nginx.
  void read_cors() {
    bool enabled = false;
    read_flag("enable-cors", &enabled);
    if (!enabled) return;
    Cors cors{.credentials = true, .max_age_seconds = 1'728'000};
    cors.origins = read_list("cors-allow-origin", "*:/.-_+", "*");
    cors.methods = read_list("cors-allow-methods", "*", "GET,PUT,POST,DELETE,PATCH,OPTIONS");
    cors.headers = read_list("cors-allow-headers", "*-_",
                             "DNT,Keep-Alive,User-Agent,X-Requested-With,If-Modified-Since,"
                             "Cache-Control,Content-Type,Range,Authorization");
    cors.exposed = read_list("cors-expose-headers", "*-_", "");
    read_flag("cors-allow-credentials", &cors.credentials);
    read_number("cors-max-age", parse_count, "a number of seconds", &cors.max_age_seconds);
    out_.cors = std::move(cors);
  }

  void read_limits() {
    Limits limits;
    read_number("limit-rps", parse_count, "a number", &limits.per_second);
    read_number("limit-rpm", parse_count, "a number", &limits.per_minute);
    read_number("limit-connections", parse_count, "a number", &limits.connections);
    if (limits == Limits()) return;
    read_number("limit-burst-multiplier", parse_count, "a number", &limits.burst);
    limits.burst = std::clamp<uint64_t>(limits.burst, 1, 1000);
    for (const char* name : {"limit-whitelist", "limit-allowlist"}) {
      auto value = take(name);
      if (!value) continue;
      limits.exempt = parse_networks(*value).value_or(std::vector<std::string>());
      if (limits.exempt.empty()) ignore(": it must be addresses or networks, separated by commas");
    }
    out_.limits = std::move(limits);
  }

  void read_hsts() {
    bool enabled = unread_.contains(std::string(kPrefix) + "hsts-max-age");
    read_flag("hsts", &enabled);
    if (!enabled) return;
    uint64_t seconds = 31'536'000;
    bool subdomains = false, preload = false;
    read_number("hsts-max-age", parse_count, "a number of seconds", &seconds);
    read_flag("hsts-include-subdomains", &subdomains);
    read_flag("hsts-preload", &preload);
    std::string value = "max-age=" + std::to_string(seconds);
    if (subdomains) value += "; includeSubDomains";
    if (preload) value += "; preload";
    const Test is_https{{Piece::Kind::kScheme, ""}, Test::Kind::kEquals, "https"};
    out_.script.push_back({Step::Kind::kSetHeader,
                           {is_https},
                           "strict-transport-security",
                           {{Piece::Kind::kText, value}}});
  }

  void read_redirect(const std::string& name, int status) {
    auto url = take(name);
    if (!url) return;
    auto target = parse_template(*url);
    if (!target || url->size() > kMaxText) return ignore(": it must be a URL");
    if (auto code = take(name + "-code")) {
      const int given = parse_integer<int>(*code).value_or(0);
      is_redirect(given) ? void(status = given) : ignore(": it must be 301, 302, 303, 307 or 308");
    }
    out_.script.push_back({Step::Kind::kRedirect, {}, "", *target, status});
  }

  // A malformed list allows nothing, rather than the default.
  std::vector<std::string> read_list(std::string_view name, std::string_view characters,
                                     std::string_view preset) {
    const std::string_view text = take(name).value_or(preset);
    const std::vector<std::string_view> items = items_of(text);
    auto is_valid = [&](std::string_view item) { return consists_of(item, characters); };
    if (text.size() <= kMaxList && std::ranges::all_of(items, is_valid))
      return {items.begin(), items.end()};
    out_.warnings.push_back(
        {key_, "allows nothing: it must have up to 4096 letters, digits, commas and " +
                   std::string(characters)});
    return {};
  }

  void read_flag(std::string_view name, bool* to) {
    auto value = take(name);
    if (!value) return;
    std::string text = to_lower(*value);
    if (text == "true" || text == "1" || text == "false" || text == "0") {
      *to = text == "true" || text == "1";
    } else {
      ignore(": it must be true or false");
    }
  }

  void read_text(std::string_view name, std::string_view characters, std::string* to) {
    auto value = take(name);
    if (!value) return;
    value->size() <= kMaxText&& consists_of(*value, characters)
        ? void(*to = *value)
        : ignore(": it must have only letters, digits and " + std::string(characters));
  }

  void read_number(std::string_view name, std::optional<uint64_t> (*parse)(std::string_view),
                   const std::string& form, uint64_t* to) {
    auto value = take(name);
    if (!value) return;
    auto number = parse(*value);
    number ? void(*to = *number) : ignore(": it must be " + form);
  }

  void check_other(std::string_view key, std::string_view value) {
    size_t slash = key.find('/');
    if (slash == key.npos || !contains_any(key.substr(0, slash), kControllers)) return;
    key_ = key;
    std::string_view name = key.substr(slash + 1);
    bool off = is_off(value);
    bool protects = (contains_any(name, kProtections) && !contains_any(name, kAdjustments)) ||
                    name == "policy" || name == "policies";
    if (!off && name.ends_with("middlewares"))
      return close("names middlewares of Traefik, which may restrict access",
                   advice_for_middlewares(value));
    if (!off && protects) return close("asks for a protection that can't be enforced");
    if (!off && name.find("snippet") != name.npos) {
      auto snippet = translate_snippet(value, Scope::kServer);
      if (!snippet || !snippet->is_harmless)
        return close("may restrict access, and isn't a snippet that Kubus translates");
    }
    auto begins = [&](std::string_view start) { return name.starts_with(start); };
    const bool is_extended = key.starts_with(kPrefix) && std::ranges::any_of(kExtended, begins);
    ignore(is_extended && !extended_ ? kNeedsSetting : "");
  }

  std::map<std::string_view, std::string_view> unread_;
  std::string_view ns_;
  bool extended_;
  std::string key_;
  Annotations out_;
};

}  // namespace

Annotations read_annotations(const std::map<std::string_view, std::string_view>& all,
                             std::string_view ns, bool extended) {
  return AnnotationReader(all, ns, extended).run();
}

std::string authority_secret(std::string_view value, std::string_view ns) {
  value = trimmed(value);
  if (value.find('/') != value.npos) ns = take_until(&value, '/');
  const bool valid = validation::check_dns1123_label(ns).empty() &&
                     validation::check_dns1123_subdomain(value).empty();
  return valid ? fmt::format("{}/{}", ns, value) : "";
}

std::string_view password_secret(std::string_view value, std::string_view ns) {
  value = trimmed(value);
  if (size_t slash = value.find('/'); slash != value.npos) {
    if (value.substr(0, slash) != ns) return {};
    value.remove_prefix(slash + 1);
  }
  return validation::check_dns1123_subdomain(value).empty() ? value : std::string_view();
}

}  // namespace kubus::nginx
