// The annotations of ingress-nginx, for which most Ingresses were written. The store warns about
// them, and the nodes apply them. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace kubus::nginx {

constexpr std::string_view kAuthSecret = "nginx.ingress.kubernetes.io/auth-secret";
constexpr uint64_t kMaxHeaderBytes = 128 << 10;

enum class Protocol : uint8_t { kHttp, kHttps, kHttp2, kHttp2OverTls };

// A part of a URL: text, or a variable for a part of the request.
struct Piece {
  enum class Kind : uint8_t { kText, kScheme, kHost, kHostAndPort, kUri, kEscapedUri, kMethod };
  Kind kind = Kind::kText;
  std::string text;
  friend bool operator==(const Piece&, const Piece&) = default;
};
using Template = std::vector<Piece>;

// A server that decides about each request: 2xx lets it pass.
struct ExternalAuth {
  bool tls = false;
  std::string host;   // a DNS name or IPv4 address; "": that of the request
  uint16_t port = 0;  // 0: that of the scheme
  Template path;
  std::string method = "GET";
  Template sign_in;                  // where clients go after 401; empty: they get the 401
  std::vector<std::string> headers;  // copied from its response to the request
  friend bool operator==(const ExternalAuth&, const ExternalAuth&) = default;
};

// Keeps a browser with one Pod.
struct SessionCookie {
  std::string name = "INGRESSCOOKIE";
  std::string path = {}, domain = {}, same_site = {};  // "": not set
  uint64_t seconds = 0;                                // 0: until the browser is closed
  bool secure = false;
  friend bool operator==(const SessionCookie&, const SessionCookie&) = default;
};

struct Warning {
  std::string annotation, text;
  bool closes = false;
};

// Texts contain no control characters.
struct Annotations {
  // A protection can't be enforced, so no request may pass.
  bool closed = false;
  // It relies on the protections of another Ingress, so it must not get that one's paths.
  bool canary = false;
  std::vector<Warning> warnings;

  std::vector<std::string> allowed, denied;  // clients, in CIDR notation; none allowed: all are
  std::string password_secret;               // in the namespace of the Ingress; "": none
  bool secret_is_map = false;                // its keys are users; otherwise "auth" is a file
  std::string realm = "Authentication Required";
  std::optional<ExternalAuth> auth;

  bool ssl_redirect = true, force_ssl_redirect = false, use_regex = false;
  std::string rewrite_target;  // with $1 to $9 for groups of the path
  std::string app_root, upstream_host, forwarded_prefix;
  std::optional<Protocol> protocol;
  std::optional<SessionCookie> cookie;
  // 0: not set.
  uint64_t max_body_bytes = 0, header_bytes = 0;
  uint64_t connect_seconds = 0, read_seconds = 0, send_seconds = 0;

  // Whether only some clients may pass.
  bool has_guards() const {
    return !allowed.empty() || !denied.empty() || !password_secret.empty() || auth;
  }
};

// `all`: the annotations of an Ingress in the namespace `ns`.
Annotations read_annotations(const std::map<std::string_view, std::string_view>& all,
                             std::string_view ns);

// Returns the Secret that the value of kAuthSecret names; "": it is invalid, or in another
// namespace.
std::string_view password_secret(std::string_view value, std::string_view ns);

}  // namespace kubus::nginx
