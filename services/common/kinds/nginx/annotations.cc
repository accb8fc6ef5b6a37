#include "services/common/kinds/nginx/annotations.h"

#include <algorithm>

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/validation/validation.h"
#include "services/common/kinds/nginx/values.h"

namespace kubus::nginx {
namespace {

constexpr std::string_view kPrefix = "nginx.ingress.kubernetes.io/";
constexpr size_t kMaxText = 2048;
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
                                             "enable-global-auth",
                                             "modsecurity-transaction-id",
                                             "proxy-ssl-verify-depth"};

template <class Parts>
bool contains_any(std::string_view text, const Parts& parts) {
  return std::ranges::any_of(parts, [&](auto part) { return text.find(part) != text.npos; });
}

class AnnotationReader {
 public:
  AnnotationReader(const std::map<std::string_view, std::string_view>& all, std::string_view ns)
      : unread_(all), ns_(ns) {}

  Annotations run() {
    read_networks();
    read_passwords();
    read_external_auth();
    read_paths();
    read_backend();
    read_affinity();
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
  void close(const std::string& why) {
    out_.closed = true;
    out_.warnings.push_back({key_, why + ", so Kubus refuses all requests for this Ingress", true});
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
    bool valid = target->size() <= kMaxText && !target->starts_with("http://") &&
                 !target->starts_with("https://") && consists_of(*target, kTargetCharacters);
    for (size_t at = 0; (at = target->find('$', at)) != target->npos;)
      valid &= ++at < target->size() && (*target)[at] >= '1' && (*target)[at] <= '9';
    // Without the rewrite, clients could reach paths of the backend that weren't meant for them.
    valid ? void(out_.rewrite_target = *target)
          : close("must be a path with no other variables than $1 to $9");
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
    auto lifetime = [](std::string_view text) -> std::optional<uint64_t> {
      return parse_integer<uint32_t>(text);
    };
    for (const char* name : {"session-cookie-expires", "session-cookie-max-age"})
      read_number(name, lifetime, "a number of seconds", &cookie.seconds);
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
    bool off = value.empty() || value == "false" || value == "off" || value == "none";
    bool protects = (contains_any(name, kProtections) && !contains_any(name, kAdjustments)) ||
                    name == "policy" || name == "policies";
    if (!off && protects) return close("asks for a protection that can't be enforced");
    if (!off && name.find("snippet") != name.npos && !is_harmless_snippet(value))
      return close("may restrict access, and snippets aren't supported");
    ignore("");
  }

  std::map<std::string_view, std::string_view> unread_;
  std::string_view ns_;
  std::string key_;
  Annotations out_;
};

}  // namespace

Annotations read_annotations(const std::map<std::string_view, std::string_view>& all,
                             std::string_view ns) {
  return AnnotationReader(all, ns).run();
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
