#include "agents/ingress/routing/annotated.h"

#include <algorithm>

#include "agents/ingress/routing/endpoints.h"
#include "agents/ingress/routing/grants.h"
#include "agents/ingress/routing/host_scripts.h"
#include "agents/ingress/routing/passwords.h"
#include "agents/ingress/routing/pattern.h"
#include "agents/ingress/routing/tls_secret.h"
#include "schemas/core/v1/service_generated.h"
#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/object_meta.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/nginx/values.h"
#include "services/common/kinds/policy/confined.h"

namespace kubus::ingress {
namespace {

constexpr size_t kMaxScriptBytes = 512 << 10;
constexpr const char* kClosing = ", so Kubus refuses all requests for this Ingress";

nginx::Annotations annotations_of(const Object& ingress, bool extended) {
  std::map<std::string_view, std::string_view> all;
  if (const auto* list = ingress.meta().annotations()) {
    for (const auto* a : *list) all[text_of(a->key())] = text_of(a->value());
  }
  return nginx::read_annotations(all, ingress.ns(), extended);
}

// Returns NAMESPACE/NAME for NAME.NAMESPACE, with or without .svc and the cluster's domain; "":
// the host has another form.
std::string service_named(const std::string& host) {
  size_t first = host.find('.');
  if (first == host.npos) return "";
  size_t second = std::min(host.find('.', first + 1), host.size());
  std::string_view rest = std::string_view(host).substr(second);
  if (!rest.empty() && rest != ".svc" && rest != ".svc.cluster.local") return "";
  return host.substr(first + 1, second - first - 1) + "/" + host.substr(0, first);
}

// All nodes must choose the same Pod for a hash, but a backend's servers are in the order in which
// its node has met them. With this in its name, each change makes a new backend, in sorted order.
std::string mark_of(const std::vector<Endpoint>& endpoints) {
  std::string all;
  for (const Endpoint& e : endpoints) all += e.address + " ";
  return "-" + std::to_string(std::hash<std::string>()(all));
}

}  // namespace

std::string authority_secret_of(const Object& ingress) {
  return nginx::authority_secret(ingress.annotation(nginx::kAuthoritySecret).value_or(""),
                                 ingress.ns());
}

bool may_read_secret(const Object& ingress, std::string_view name,
                     const std::vector<Object>& grants) {
  const std::string_view ns = take_until(&name, '/');
  return is_permitted({ingress, "", "Secret", ns, name}, grants);
}

bool is_acme_path(const std::string& path) {
  return (path + "/").starts_with("/.well-known/acme-challenge/") &&
         path.find_first_of("|%") == path.npos;
}

Annotated::Annotated(const Object& ingress, const Sources& sources, Routing* to)
    : ingress_(ingress),
      sources_(sources),
      to_(*to),
      annotations_(annotations_of(ingress, sources.extends_annotations)) {
  for (const nginx::Warning& w : annotations_.warnings)
    to_.problems.insert({.ingress = namespaced_name(ingress),
                         .reason = "Unsupported",
                         .message = "the annotation " + w.annotation + " " + w.text,
                         .refuses = w.closes || annotations_.canary,
                         .is_self_contained = true});
  if (!annotations_.closed && !annotations_.password_secret.empty()) read_users();
  if (annotations_.clients && !annotations_.clients->secret.empty()) read_clients();
  check_patterns();
  is_excluded_ = sources.exclusions.contains({Suspect::Kind::kIngress, namespaced_name(ingress)});
  if (is_excluded_) return;
  to_.model.header_bytes = std::max(to_.model.header_bytes, annotations_.header_bytes);
}

void Annotated::report(const char* reason, std::string message, bool refuses) {
  to_.problems.insert({namespaced_name(ingress_), reason, std::move(message), refuses});
}

void Annotated::close(const char* reason, const std::string& message) {
  report(reason, message + kClosing);
  annotations_.closed = true;
}

void Annotated::read_clients() {
  const nginx::ClientCertificates& c = *annotations_.clients;
  if (!may_read_secret(ingress_, c.secret, sources_.grants))
    return close("RefNotPermitted",
                 "no ReferenceGrant permits auth-tls-secret to name the Secret " + c.secret);
  const Object secret = sources_.passwords(c.secret);
  if (!secret) return close("SecretNotFound", "there is no Secret " + c.secret);
  auto authority = read_authority(secret);
  if (!authority)
    return close("InvalidCertificate", "the Secret " + c.secret + ": " + authority.error().message);
  if (std::string wrong = check_pattern(c.subject_pattern); !wrong.empty())
    return close("Unsupported", "auth-tls-match-cn: " + wrong);
  client_guard_ = {c.mode, *authority, c.subject_pattern, c.error_page, c.passes_certificate};
}

void Annotated::check_patterns() {
  for (const nginx::Script* script : {&annotations_.server_script, &annotations_.script}) {
    for (const nginx::Step& step : *script) {
      if (step.tests.empty() || step.tests.back().kind != nginx::Test::Kind::kPattern) continue;
      const std::string& pattern = step.tests.back().value;
      if (std::string wrong = check_pattern(pattern); !wrong.empty())
        return close("InvalidPath", "a snippet's regular expression \"" + pattern + "\": " + wrong);
    }
  }
}

void Annotated::read_users() {
  std::string name = std::string(ingress_.ns()) + "/" + annotations_.password_secret;
  if (Object secret = sources_.passwords(name)) {
    Passwords found = read_passwords(secret, annotations_.secret_is_map);
    users_ = std::move(found.users);
    if (!found.problem.empty())
      report("InvalidPasswords",
             "the Secret " + name + ": " + found.problem + (users_.empty() ? kClosing : ""),
             users_.empty());
  } else {
    report("SecretNotFound", "there is no Secret " + name + kClosing);
  }
  annotations_.closed = users_.empty();
}

std::string Annotated::backend_for(const std::string& service, const SharedHost& host,
                                   const std::string& path, const std::string& pattern) {
  if (annotations_.closed || is_excluded_) return kClosedBackend;
  Handling own = handling_for(path, pattern);
  // A pattern has no length that could win over a location.
  const bool is_pattern = pattern != ".*";
  if (!is_acme_path(path) && !add_host_rules(host, is_pattern ? "" : path, &own))
    return kClosedBackend;
  if (is_pattern && !annotations_.script.empty() && !own.scripts.empty()) {
    const nginx::Test own_path{
        {nginx::Piece::Kind::kPath, ""}, nginx::Test::Kind::kPattern, whole(pattern)};
    nginx::Script& script = own.scripts.back();
    script.insert(script.begin(), {nginx::Step::Kind::kCapture, {own_path}});
  }
  if (service == kNoBackend)
    own.scripts.push_back({{.kind = nginx::Step::Kind::kAnswer, .status = 404}});
  if (own == Handling() && !annotations_.protocol) return service;
  if (own.guards.external && !add_auth_backend(host.name, &own.guards)) return kClosedBackend;
  if (auto plain = to_.model.handling.find(service); plain != to_.model.handling.end())
    own.protocol = annotations_.protocol.value_or(plain->second.protocol);
  auto entry = std::pair(service, std::move(own));
  auto at = std::ranges::find(backends_, entry);
  if (at == backends_.end()) {
    for (const nginx::Script& script : entry.second.scripts)
      script_bytes_ += estimated_bytes(script);
    if (script_bytes_ > kMaxScriptBytes) {
      report("Unsupported",
             "the snippets are too large for so many Services and paths, so Kubus refuses the "
             "requests of the last ones");
      return kClosedBackend;
    }
    at = backends_.insert(at, std::move(entry));
  }
  std::string name = service + "/ingress/" + std::string(ingress_.name()) + "/" +
                     std::to_string(at - backends_.begin());
  if (service == kNoBackend) {
    name = "None/" + std::string(ingress_.ns()) + "/" + name;
  } else {
    if (!at->second.hash_key.empty()) name += mark_of(to_.model.backends.at(service));
    to_.model.backends[name] = to_.model.backends.at(service);
  }
  to_.model.handling[name] = at->second;
  return name;
}

// As with ingress-nginx, the oldest server-snippet and demand for client certificates count for the
// host's other Ingresses too, but only in their namespace. Returns false if one can't be enforced.
bool Annotated::add_host_rules(const SharedHost& host, const std::string& path, Handling* to) {
  std::vector<const nginx::Script*> scripts;
  to->guards.client = client_guard_;
  for (const Annotated* other : host.rulers) {
    if (other->ingress_.ns() != ingress_.ns()) continue;
    if (!sources_.extends_annotations) {
      if (!annotations_.protects_hosts && other->annotations_.protects_hosts)
        report("Unsupported",
               "the protection of " + host.name + " by the Ingress " +
                   namespaced_name(other->ingress_) +
                   " counts here only with --ingress-extended-annotations on",
               false);
      continue;
    }
    if (other->annotations_.closed || other->is_excluded_) {
      if (!other->annotations_.protects_hosts) continue;
      report("Unsupported", "the Ingress " + namespaced_name(other->ingress_) +
                                " protects all of " + host.name +
                                " and isn't served, so Kubus refuses the requests for this host");
      return false;
    }
    if (!to->guards.client) to->guards.client = other->client_guard_;
    const nginx::Script& script = other->annotations_.server_script;
    if (scripts.empty() && !script.empty()) scripts.push_back(&script);
  }
  const nginx::Script& own = annotations_.server_script;
  if (!own.empty() && (scripts.empty() || *scripts[0] != own)) scripts.push_back(&own);
  for (const nginx::Script* script : scripts) {
    // The paths of other namespaces lead to other Pods.
    if (!rewrites_stay_at_root(*script, value_or_empty(host.paths, std::string(ingress_.ns())))) {
      report("Unsupported",
             "the directive \"rewrite\" of a server-snippet may lead to another rule than \"/\", "
             "so Kubus refuses the requests for " +
                 host.name);
      return false;
    }
    to->scripts.push_back(script_for_path(*script, path));
  }
  if (!annotations_.script.empty()) to->scripts.push_back(annotations_.script);
  return !to->guards.client || add_handshake(host.name, *to->guards.client);
}

bool Annotated::add_handshake(const std::string& host, const ClientGuard& guard) {
  std::vector<Handshake>& all = to_.model.handshakes;
  auto known = std::ranges::find(all, host, &Handshake::host);
  if (known == all.end()) known = all.insert(known, {.host = host, .authority = guard.authority});
  if (known->authority == guard.authority) return true;
  report("Conflict", "an older Ingress checks the client certificates for " + host +
                         " with another authority, so Kubus refuses the requests for this host");
  return false;
}

Handling Annotated::handling_for(const std::string& path, const std::string& pattern) const {
  using std::chrono::seconds;
  constexpr uint64_t kDefaultSeconds = 60;
  const nginx::Annotations& a = annotations_;
  Handling out{.host = a.upstream_host};
  out.guards = {.allowed = a.allowed, .denied = a.denied, .max_body_bytes = a.max_body_bytes};
  if (!is_acme_path(path)) {
    out.guards.users = users_;
    if (!users_.empty()) out.guards.realm = a.realm;
    out.guards.external = a.auth;
  }
  out.guards.limits = a.limits;
  if (a.limits) out.guards.counters = "Limits/" + namespaced_name(ingress_);
  out.cors = a.cors;
  out.hash_key = a.hash_key;
  if (!a.forwarded_prefix.empty())
    out.request.push_back({HeaderChange::Kind::kSet, "X-Forwarded-Prefix", a.forwarded_prefix});
  if (!a.rewrite_target.empty() && a.rewrite_target != path && !is_acme_path(path))
    out.rewrite = Rewrite{pattern, a.rewrite_target};
  if (a.app_root != "/") out.app_root = a.app_root;
  out.protocol = a.protocol.value_or(nginx::Protocol::kHttp);
  // haproxy has one limit for both directions.
  if (a.read_seconds > 0 || a.send_seconds > kDefaultSeconds)
    out.timeout = seconds(a.read_seconds > 0 ? a.read_seconds : a.send_seconds);
  if (a.connect_seconds > 0) out.connect_timeout = seconds(a.connect_seconds);
  out.cookie = a.cookie;
  // Other paths of the host can lead to other Services, with a cookie of the same name.
  if (a.cookie && a.cookie->path.empty() && !a.use_regex && nginx::consists_of(path, "-._~/"))
    out.cookie->path = path;
  return out;
}

// `host`: of the rule. Returns false if the external server can't be determined.
bool Annotated::add_auth_backend(const std::string& host, Guards* guards) {
  nginx::ExternalAuth& auth = *guards->external;
  if (auth.host.empty() && (host.empty() || host.starts_with('*'))) {
    // Clients could choose a host that lets every request pass.
    report("Unsupported",
           "auth-url has $host, so Kubus refuses the requests of rules without an exact host");
    return false;
  }
  if (auth.host.empty()) auth.host = host;
  bool is_here = auth.host == host && auth.port == 0;
  // The names of other backends start with a namespace, which has no capital letter.
  std::string name = "Auth/" + namespaced_name(ingress_) + (is_here ? "" : "/" + auth.host);
  guards->external_backend = name;
  Handling& handling = to_.model.handling[name];
  handling.protocol = auth.tls ? nginx::Protocol::kHttps : nginx::Protocol::kHttp;
  uint16_t port = auth.port != 0 ? auth.port : auth.tls ? 443 : 80;
  std::string key = is_here ? "" : service_named(auth.host);
  if (!key.empty()) to_.services.insert(key);
  Object service = key.empty() ? Object() : sources_.service(key);
  const bool is_confined = sources_.ns && policy::confines_network(sources_.ns(ingress_.ns()));
  // A name with two parts may be one outside of the cluster.
  if (key.empty() || (!service && auth.host.size() == key.size())) {
    handling.remote = Remote{is_here ? "" : auth.host, port, auth.tls,
                             !is_here && !ip::parse_address(auth.host), is_confined};
    return true;
  }
  std::string_view target = key;
  const std::string_view ns = take_until(&target, '/');
  if (is_confined && !is_permitted({ingress_, "", "Service", ns, target}, sources_.grants)) {
    report("RefNotPermitted",
           "auth-url: " + policy::grant_refusal({ingress_.kind(), ingress_.ns()}, ns, target));
    to_.model.backends[name].clear();
    return true;
  }
  const auto* found = service ? find_port(service, "", port) : nullptr;
  std::vector<Endpoint>& endpoints = to_.model.backends[name];
  if (found) {
    endpoints = endpoints_of(sources_.slices(key), text_of(found->name()));
  } else {
    report("ServiceNotFound",
           "auth-url: there is no Service " + key + " with the port " + std::to_string(port));
  }
  return true;
}

}  // namespace kubus::ingress
