// What a reverse proxy has to know, whichever kinds of objects it comes from. Pure data.
#pragma once

#include <chrono>
#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agents/ingress/routing/rules.h"
#include "services/common/kinds/nginx/annotations.h"

namespace kubus::ingress {

struct Endpoint {
  std::string address;  // IPv4
  uint16_t port = 0;
  friend auto operator<=>(const Endpoint&, const Endpoint&) = default;
};

enum class PathMatch : uint8_t {
  kExact,
  kPrefix,  // by parts: /a matches /a, /a/ and /a/b, but not /ab
};

// Backends that always exist: they answer 404, 500 and 500.
constexpr const char* kNoBackend = "none";
constexpr const char* kBrokenBackend = "broken";
constexpr const char* kClosedBackend = "closed";  // for a protection that can't be enforced

// Longer lines in its maps would make haproxy refuse the whole configuration.
constexpr size_t kMaxPathBytes = 4096;
// As in DNS. A definition of the Gateway API may allow more, but haproxy would split such a line.
constexpr size_t kMaxHostBytes = 253;

// Sends the requests for a host and path to a backend. Of several that match, the one for the most
// specific host counts, then an exact path, then the longest prefix.
struct Route {
  // Lower case. "*.example.com": with one more part; ".example.com": with one or more; "": hosts
  // without a route.
  std::string host;
  PathMatch match = PathMatch::kPrefix;
  std::string path;
  std::string backend;      // a key of Model::backends, handling or choices
  bool https_only = false;  // requests over plain HTTP are redirected
  uint16_t port = 0;        // on which the requests arrive; 0: the node's ports for Ingresses
  uint64_t rule = 0;        // a key of Model::rules; 0: none, or the options decide
};

// What a request must have besides its host and path.
struct Condition {
  // kPlainPath: the path without percent-encoding and repeated slashes.
  enum class Kind : uint8_t { kMethod, kHeader, kParameter, kPath, kPlainPath, kShare };
  Kind kind = Kind::kMethod;
  std::string name;              // of the header or query parameter
  std::string value;             // the whole value
  bool is_pattern = false;       // `value` is a regular expression; always so for paths
  uint64_t part = 0, total = 0;  // kShare: `part` of `total` requests, at random
  friend auto operator<=>(const Condition&, const Condition&) = default;
};

// A backend for requests that meet all conditions.
struct Option {
  std::vector<Condition> conditions;
  std::string backend;
  bool https_only = false;
  uint64_t rule = 0;  // as in Route
  friend auto operator<=>(const Option&, const Option&) = default;
};

struct HeaderChange {
  enum class Kind : uint8_t { kSet, kAdd, kRemove };
  Kind kind = Kind::kSet;
  std::string name, value;
  friend bool operator==(const HeaderChange&, const HeaderChange&) = default;
};

struct PathChange {
  std::optional<std::string> prefix;  // which `text` replaces; nullopt: it replaces the whole path
  std::string text;
  friend bool operator==(const PathChange&, const PathChange&) = default;
};

struct Redirect {
  std::string scheme, host;  // "": that of the request
  uint16_t port = 0;         // 0: that of the scheme, or of the request if it has no other scheme
  int code = 302;
  friend bool operator==(const Redirect&, const Redirect&) = default;
};

struct Rewrite {
  std::string pattern;  // for the whole path
  std::string target;   // $1 to $9 are the pattern's groups
  friend bool operator==(const Rewrite&, const Rewrite&) = default;
};

struct User {
  std::string name, hash;  // as in a file of htpasswd
  friend bool operator==(const User&, const User&) = default;
};

// The check of a request's client certificate. Its host also needs a Handshake with this authority.
struct ClientGuard {
  nginx::ClientMode mode = nginx::ClientMode::kRequired;
  std::string authority;            // certificates of CAs as PEM
  std::string subject_pattern;      // the subject must contain a match; "": any subject
  std::string error_page;           // where refused clients are redirected; "": they get 400
  bool passes_certificate = false;  // to the backend, in the header ssl-client-cert
  friend bool operator==(const ClientGuard&, const ClientGuard&) = default;
};

// TLS to a backend whose certificate is verified.
struct BackendTls {
  std::string host;       // for SNI; the certificate must have it
  std::string authority;  // as PEM; "": the CAs that the node trusts
  std::string client;     // the chain and key that haproxy presents; "": none
  friend bool operator==(const BackendTls&, const BackendTls&) = default;
};

// A request must pass all of them.
struct Guards {
  std::vector<std::string> allowed, denied;  // networks of clients; none allowed: all are
  uint64_t max_body_bytes = 0;               // 0: no limit
  std::vector<User> users;                   // none: no password is necessary
  std::string realm;
  std::optional<nginx::ExternalAuth> external;
  std::string external_backend;  // leads to that server
  std::optional<ClientGuard> client;
  std::optional<nginx::Limits> limits;
  std::string counters;  // backends with the same name count together for `limits`
  friend bool operator==(const Guards&, const Guards&) = default;
};

// A server that isn't an endpoint of a Service.
struct Remote {
  std::string host;  // "": this node's port for Ingresses
  uint16_t port = 0;
  bool tls = false, is_name = false;
  bool is_confined = false;  // it must not be a Pod or a Service
  friend bool operator==(const Remote&, const Remote&) = default;
};

// How requests to a backend, and their responses, differ from those of others.
struct Handling {
  std::vector<HeaderChange> request, response;
  std::string host;  // "": unchanged
  std::optional<PathChange> path;
  std::optional<Redirect> redirect;                  // the response; there are no endpoints then
  std::optional<std::chrono::milliseconds> timeout;  // for the response; 0: none
  std::optional<std::chrono::milliseconds> connect_timeout;
  nginx::Protocol protocol = nginx::Protocol::kHttp;
  Guards guards;
  std::optional<Rewrite> rewrite;
  std::string app_root;          // where requests for "/" are redirected; "": nowhere
  std::optional<Remote> remote;  // instead of endpoints
  std::optional<nginx::SessionCookie> cookie;
  std::optional<nginx::Cors> cors;
  std::optional<BackendTls> tls;  // `protocol` then only chooses the version of HTTP
  std::vector<nginx::Script> scripts;
  nginx::Template hash_key;  // chooses the server by its position; empty: they take turns
  friend bool operator==(const Handling&, const Handling&) = default;
};

struct Certificate {
  std::vector<std::string> hosts;  // at least one; "*.example.com" has one more part
  std::string pem;                 // the chain and the key; "": the node's own certificate
  std::vector<std::string> exceptions = {};  // hosts to which its wildcard doesn't apply
  uint16_t port = 0;                         // 0: the node's port for HTTPS
};

// The answer to a challenge of ACME is its token and the thumbprint of the account's key.
struct Challenges {
  std::string thumbprint;          // "": none are answered
  std::vector<std::string> hosts;  // of the order that is under way
  uint64_t revision = 0;           // of their Lease
};

// Makes haproxy request a client certificate in the handshakes for a host.
struct Handshake {
  uint16_t port = 0;       // as in Certificate
  std::string host;        // as in Route
  std::string authority;   // as in ClientGuard
  bool is_strict = false;  // it fails without a valid certificate
};

// What arrives at one set of addresses.
struct Entrance {
  std::vector<Route> routes;              // each port, host, match and path once
  std::vector<Certificate> certificates;  // each port, host and type of key once
  std::map<uint16_t, bool> listeners;  // ports other than for Ingresses, and whether they use TLS
  // By port: for clients that name no host, or one without a certificate.
  std::map<uint16_t, std::string> default_certificates;
  std::vector<Handshake> handshakes;  // of those for one port and host, the first counts
};

// Its base is the entrance at the node's addresses.
struct Model : Entrance {
  // By the address that a Gateway has for itself. These have no ports for Ingresses, so no port is
  // 0.
  std::map<std::string, Entrance> own_addresses;
  std::map<std::string, std::vector<Endpoint>> backends;  // without endpoints: answer 503
  std::map<std::string, Handling> handling;               // by backend
  // The first option whose conditions hold counts; if there is none, the answer is 404.
  std::map<std::string, std::vector<Option>> choices;
  uint64_t header_bytes = 0;  // the most that an Ingress requests for the headers of a message
  Rules rules;
  Challenges challenges;
};

}  // namespace kubus::ingress
