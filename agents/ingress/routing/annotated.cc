#include "agents/ingress/routing/annotated.h"

#include <algorithm>

#include "agents/ingress/routing/endpoints.h"
#include "agents/ingress/routing/passwords.h"
#include "schemas/core/v1/service_generated.h"
#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/object_meta.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/nginx/values.h"

namespace kubus::ingress {
namespace {

constexpr const char* kClosing = ", so Kubus refuses all requests for this Ingress";

nginx::Annotations annotations_of(const Object& ingress) {
  std::map<std::string_view, std::string_view> all;
  if (const auto* list = ingress.meta().annotations()) {
    for (const auto* a : *list) all[text_of(a->key())] = text_of(a->value());
  }
  return nginx::read_annotations(all, ingress.ns());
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

}  // namespace

bool is_acme_path(const std::string& path) {
  return (path + "/").starts_with("/.well-known/acme-challenge/") &&
         path.find_first_of("|%") == path.npos;
}

Annotated::Annotated(const Object& ingress, const Sources& sources, Routing* to)
    : ingress_(ingress), sources_(sources), to_(*to), annotations_(annotations_of(ingress)) {
  for (const nginx::Warning& w : annotations_.warnings)
    report("Unsupported", "the annotation " + w.annotation + " " + w.text,
           w.closes || annotations_.canary);
  if (!annotations_.closed && !annotations_.password_secret.empty()) read_users();
  is_excluded_ = sources.exclusions.contains({Suspect::Kind::kIngress, namespaced_name(ingress)});
  if (is_excluded_) return;
  to_.model.header_bytes = std::max(to_.model.header_bytes, annotations_.header_bytes);
}

void Annotated::report(const char* reason, std::string message, bool refuses) {
  to_.problems.insert({namespaced_name(ingress_), reason, std::move(message), refuses});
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

std::string Annotated::backend_for(const std::string& service, const std::string& host,
                                   const std::string& path, const std::string& pattern) {
  if (annotations_.closed || is_excluded_) return kClosedBackend;
  Handling own = handling_for(path, pattern);
  if (own == Handling() && !annotations_.protocol) return service;
  if (own.guards.external && !add_auth_backend(host, &own.guards)) return kClosedBackend;
  if (auto plain = to_.model.handling.find(service); plain != to_.model.handling.end())
    own.protocol = annotations_.protocol.value_or(plain->second.protocol);
  auto entry = std::pair(service, std::move(own));
  auto at = std::ranges::find(backends_, entry);
  if (at == backends_.end()) at = backends_.insert(at, std::move(entry));
  std::string name = service + "/ingress/" + std::string(ingress_.name()) + "/" +
                     std::to_string(at - backends_.begin());
  to_.model.backends[name] = to_.model.backends.at(service);
  to_.model.handling[name] = at->second;
  return name;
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
  // A name with two parts may be one outside of the cluster.
  if (key.empty() || (!service && auth.host.size() == key.size())) {
    handling.remote =
        Remote{is_here ? "" : auth.host, port, auth.tls, !is_here && !ip::parse_address(auth.host)};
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
