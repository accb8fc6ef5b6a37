// The annotations of ingress-nginx, for which most Ingresses were written. The store warns about
// them, and the nodes apply them. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "services/common/kinds/nginx/script.h"

namespace kubus::nginx {

constexpr std::string_view kAuthUrl = "nginx.ingress.kubernetes.io/auth-url";
constexpr std::string_view kAuthSecret = "nginx.ingress.kubernetes.io/auth-secret";
constexpr std::string_view kAuthoritySecret = "nginx.ingress.kubernetes.io/auth-tls-secret";
constexpr uint64_t kMaxHeaderBytes = 128 << 10;

enum class Protocol : uint8_t { kHttp, kHttps, kHttp2, kHttp2OverTls };

// A server that decides about each request: 2xx lets it pass.
struct ExternalAuth {
  bool tls = false;
  std::string host;   // a DNS name or IPv4 address; "": that of the request
  uint16_t port = 0;  // 0: that of the scheme
  Template path;
  std::string method = "GET";
  Template sign_in;                  // where clients go after 401; empty: they get the 401
  std::vector<std::string> headers;  // copied from its response to the request
  Script own_headers;                // set in the request to the server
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

enum class ClientMode : uint8_t {
  kRequired,    // a request needs a valid client certificate
  kOptional,    // it needs a valid one, or none
  kUnverified,  // all requests pass, and the backend learns the result
};

// Lets pages of other origins send requests. In each list, "*" stands for all.
struct Cors {
  std::vector<std::string> origins;  // such as https://a.example or https://*.example
  std::vector<std::string> methods, headers, exposed;
  bool credentials = false;
  uint64_t max_age_seconds = 0;
  // As in the Gateway API: where a list has "*", the answer repeats what the request names, and a
  // wildcard covers several labels. ingress-nginx answers "*", which never admits credentials.
  bool expands_wildcards = false;
  friend bool operator==(const Cors&, const Cors&) = default;
};

struct ClientCertificates {
  std::string secret;  // with the authorities, as NAMESPACE/NAME
  ClientMode mode = ClientMode::kRequired;
  std::string subject_pattern, error_page;
  bool passes_certificate = false;
};

// For each client. 0: no limit.
struct Limits {
  uint64_t per_second = 0, per_minute = 0, connections = 0;
  uint64_t burst = 5;               // a client can save up so many seconds or minutes
  std::vector<std::string> exempt;  // networks
  friend bool operator==(const Limits&, const Limits&) = default;
};

struct Warning {
  std::string annotation, text;
  bool closes = false;
};

// Texts contain no control characters, except in the answers of scripts.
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
  std::optional<ClientCertificates> clients;
  Script server_script, script;  // for all paths of its hosts, and for its own
  // It demands client certificates or has a server-snippet that may refuse requests, valid or not.
  bool protects_hosts = false;
  bool protects_paths = false;  // its script may keep requests from the Pods
  std::optional<Cors> cors;
  std::optional<Limits> limits;
  Template hash_key;  // requests with the same value go to the same Pod
  bool redirects_www = false;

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
    return !allowed.empty() || !denied.empty() || !password_secret.empty() || auth ||
           protects_hosts || protects_paths;
  }
};

// `all`: the annotations of an Ingress in the namespace `ns`. `extended`: the setting
// ingressExtendedAnnotations, without which all that 0.3.0 ignored only gets a warning.
Annotations read_annotations(const std::map<std::string_view, std::string_view>& all,
                             std::string_view ns, bool extended = false);

// Returns the Secret that the value of kAuthSecret names; "": it is invalid, or in another
// namespace.
std::string_view password_secret(std::string_view value, std::string_view ns);
// Returns the Secret that the value of kAuthoritySecret names, as NAMESPACE/NAME; "": it is
// invalid.
std::string authority_secret(std::string_view value, std::string_view ns);

}  // namespace kubus::nginx
