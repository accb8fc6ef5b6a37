#include "agents/ingress/routing/ingresses.h"

#include <algorithm>
#include <map>
#include <optional>
#include <tuple>

#include "agents/ingress/routing/annotated.h"
#include "agents/ingress/routing/endpoints.h"
#include "agents/ingress/routing/filters.h"
#include "agents/ingress/routing/pattern.h"
#include "schemas/core/v1/service_generated.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/object_meta.h"
#include "schemas/meta/v1/meta_generated.h"
#include "schemas/networking/v1/networking_generated.h"
#include "services/common/kinds/acme/names.h"

namespace kubus::ingress {
namespace {

using networking::v1::IngressBackend;
using networking::v1::IngressSpec;
using networking::v1::IngressTLS;

const IngressSpec* spec_of(const Object& ingress) {
  return ingress.as<networking::v1::Ingress>()->spec();
}

std::string in_quotes(std::string_view text) {
  return "\"" + std::string(text) + "\"";
}

// Whether `pattern` is the host, or a wildcard for it.
bool is_name_for(std::string_view pattern, std::string_view host) {
  if (pattern == host) return true;
  size_t dot = host.find('.');
  return pattern.starts_with("*.") && dot != host.npos && pattern.substr(1) == host.substr(dot);
}

class Router {
 public:
  explicit Router(const Sources& sources) : sources_(sources) {}

  Routing run(std::vector<Object> ingresses) {
    std::erase_if(ingresses, [&](const Object& ingress) { return !read_annotations(ingress); });
    for (const Object& ingress : ingresses) {
      enter(ingress);
      if (own_->annotations().canary) continue;
      add_rules();
      if (!is_rough()) add_certificates();
    }
    // Whatever rule there is comes before them.
    for (const Object& ingress : ingresses) {
      enter(ingress);
      if (!own_->annotations().canary) add_default_backend();
    }
    for (const Object& ingress : ingresses) {
      enter(ingress);
      for (const auto* rule : Elements(spec_->rules()))
        add_implied(to_lower(text_of(rule->host())));
    }
    add_choices();
    for (auto& [place, claim] : claims_) out_.model.routes.push_back(std::move(claim.route));
    return std::move(out_);
  }

 private:
  struct Claim {
    Route route;
    std::string ingress;
  };
  struct PatternRoute {
    size_t length;  // of the path as the Ingress has it
    Option option;
    std::string ingress;
  };

  // Returns whether the Ingress has any routes.
  bool read_annotations(const Object& ingress) {
    const Suspect self{Suspect::Kind::kIngress, namespaced_name(ingress)};
    const Exclusion exclusion = sources_.exclusion_of(self);
    if (exclusion != Exclusion::kNone)
      out_.problems.insert({self.name, requests::kRefusedByProxy, self.refusal(), true});
    annotated_.try_emplace(self.name, ingress, sources_, &out_);
    enter(ingress);
    // Its protection of a host must not end with its routes.
    for (const auto* rule : Elements(spec_->rules())) note_host(*rule, exclusion);
    if (exclusion == Exclusion::kAbsent) return false;
    return exclusion != Exclusion::kRoughlyClosed || own_->is_protected();
  }

  bool is_rough() const {
    return sources_.exclusion_of({Suspect::Kind::kIngress, key_}) == Exclusion::kRoughlyClosed;
  }

  void enter(const Object& ingress) {
    ingress_ = ingress;
    key_ = namespaced_name(ingress);
    spec_ = spec_of(ingress);
    own_ = &annotated_.at(key_);
  }

  void report(const char* reason, std::string message, bool refuses = true) {
    out_.problems.insert({key_, reason, std::move(message), refuses});
  }

  // Returns whether the Ingress may use the host, and reports it if not.
  bool admit(const std::string& host) {
    std::string refusal = sources_.hosts.refusal(host, ingress_);
    if (!refusal.empty()) {
      report(acme::fault::kHostTaken, refusal);
    } else if (std::string conflict = sources_.hosts.conflict(host, ingress_); !conflict.empty()) {
      report(requests::kHostConflict, conflict, false);
    }
    return refusal.empty();
  }

  bool uses_patterns() const {
    return own_->annotations().use_regex || !own_->annotations().rewrite_target.empty();
  }

  SharedHost& shared(const std::string& host) {
    return hosts_.try_emplace(host, SharedHost{.name = host}).first->second;
  }

  bool owns(const std::string& host) const {
    return sources_.hosts.refusal(host, ingress_).empty();
  }

  void note_host(const networking::v1::IngressRule& rule, Exclusion exclusion) {
    const std::string name = to_lower(text_of(rule.host()));
    if (!owns(name)) return;
    if (uses_patterns() && !is_rough() && exclusion != Exclusion::kAbsent)
      pattern_hosts_.insert(name);
    const nginx::Annotations& a = own_->annotations();
    if (a.canary) return;
    if (a.ssl_redirect && lists_in_tls(name)) tls_hosts_.emplace(ingress_.ns(), name);
    SharedHost& host = shared(name);
    if (a.protects_hosts || !a.server_script.empty()) host.rulers.push_back(own_);
    for (const auto* p : Elements(get(rule.http(), &networking::v1::HTTPIngressRuleValue::paths))) {
      const std::string path = string_of(p->path());
      if (!is_acme_path(path))
        host.paths[std::string(ingress_.ns())].insert(path.empty() ? "/" : path);
    }
  }

  // Adds the routes that annotations need beside the rules, where no rule has the place.
  void add_implied(const std::string& host) {
    const nginx::Annotations& a = own_->annotations();
    if (a.canary || a.closed || is_rough() || host.empty() || !owns(host)) return;
    const bool answers = (a.protects_hosts && !a.server_script.empty()) ||
                         (shared(host).paths.empty() && !a.script.empty());
    if (answers && !claims_.contains({host, PathMatch::kPrefix, "/"})) {
      add({host, PathMatch::kPrefix, "/", own_->backend_for(kNoBackend, shared(host), "/", ".*"),
           is_https_only(host)},
          false);
    }
    const std::string twin = host.starts_with("www.") ? host.substr(4) : "www." + host;
    if (!a.redirects_www || host.starts_with('*') || twin.size() > kMaxHostBytes || !admit(twin) ||
        !shared(twin).paths.empty())
      return;
    const std::string backend = "Redirect/" + host;
    out_.model.handling[backend].redirect = Redirect{.host = host, .code = 308};
    out_.certificates.add_user(0, twin, ingress_, ingress_.meta().creation_timestamp().value_or(0));
    add({twin, PathMatch::kPrefix, "/", backend}, false);
  }

  void add_rules() {
    if (!spec_->rules()) return;
    for (const auto* rule : *spec_->rules()) {
      const auto* paths = rule->http() ? rule->http()->paths() : nullptr;
      if (!paths && !spec_->default_backend()) continue;
      const std::string host = to_lower(text_of(rule->host()));
      out_.certificates.add_user(0, host, ingress_,
                                 ingress_.meta().creation_timestamp().value_or(0));
      for (const auto* p : Elements(paths)) add_path(host, *p);
    }
  }

  void add_path(const std::string& host, const networking::v1::HTTPIngressPath& from) {
    if (!admit(host)) return;
    std::string path = string_of(from.path());
    if (path.empty()) path = "/";
    bool exact = text_of(from.path_type()) == "Exact";
    // As with ingress-nginx, the annotations of one Ingress count for all that have its hosts.
    bool looks_like_pattern =
        pattern_hosts_.contains(host) && path.find_first_of("([*+?|$\\") != path.npos;
    bool is_pattern = !exact && path != "/" && (uses_patterns() || looks_like_pattern);
    std::string pattern = is_pattern ? "(?is)(?:" + path + ").*" : ".*";
    Route route{host, exact ? PathMatch::kExact : PathMatch::kPrefix, path, kClosedBackend};
    if (is_rough() || !check_path(path, is_pattern, pattern))
      return close_if_protected(route, is_pattern);
    auto service = backend_of(from.backend());
    if (!service && !own_->is_protected()) return;
    if (service) route.backend = own_->backend_for(*service, shared(host), path, pattern);
    route.https_only = is_https_only(host) && !is_acme_path(path);
    is_pattern ? add_pattern(route, std::move(pattern)) : add(std::move(route), true);
  }

  // Returns whether haproxy takes the path, and reports it if not.
  bool check_path(const std::string& path, bool is_pattern, const std::string& pattern) {
    if (path.size() > kMaxPathBytes) {
      report("Unsupported", "a path has more than " + std::to_string(kMaxPathBytes) + " bytes");
      return false;
    }
    if (!is_pattern) return true;
    std::string wrong = is_printable(path) ? check_pattern(path) : "it has control characters";
    if (wrong.empty()) wrong = check_pattern(pattern);
    if (!wrong.empty())
      report("InvalidPath", "the regular expression " + in_quotes(path) + ": " + wrong);
    return wrong.empty();
  }

  // Keeps the requests for a path that haproxy doesn't take away from an open route of the host.
  void close_if_protected(const Route& route, bool is_pattern) {
    if (!own_->is_protected() || claims_.contains({route.host, route.match, route.path})) return;
    Condition condition{.kind = Condition::Kind::kPlainPath,
                        .value = rough_pattern(route.path, is_pattern),
                        .is_pattern = true};
    patterns_[route.host].push_back(
        {route.path.size(), {{std::move(condition)}, kClosedBackend, false, rule_of(route)}, key_});
  }

  void add_pattern(const Route& route, std::string pattern) {
    auto [owner, is_new] = pattern_owners_.try_emplace({route.host, route.path}, key_);
    auto plain = claims_.find({route.host, PathMatch::kPrefix, route.path});
    if (plain != claims_.end()) return report_conflict(plain->second.ingress, route);
    if (!is_new) return report_conflict(owner->second, route);
    Condition condition{
        .kind = Condition::Kind::kPlainPath, .value = std::move(pattern), .is_pattern = true};
    patterns_[route.host].push_back(
        {route.path.size(),
         {{std::move(condition)}, route.backend, route.https_only, rule_of(route)},
         key_});
  }

  // Each option is a rule that the requests of all sites pass. A cluster of 0.4.0 may have more.
  bool spend_options(const std::string& ingress, ptrdiff_t count) {
    constexpr ptrdiff_t kMaxOptions = 2000;
    if (!sources_.hosts.is_exclusive || (options_[ingress] += count) <= kMaxOptions) return true;
    out_.problems.insert({ingress, "Unsupported",
                          "its hosts have too many regular expressions for their paths, so Kubus "
                          "refuses the requests of some",
                          true});
    return false;
  }

  // As with ingress-nginx, longer paths come first, whether they are regular expressions or not.
  void add_choices() {
    for (auto& [host, patterns] : patterns_) {
      std::ranges::stable_sort(patterns, std::greater(), &PatternRoute::length);
      add({host, PathMatch::kPrefix, "/", kNoBackend}, false);
    }
    for (auto& [place, claim] : claims_) {
      Route& route = claim.route;
      auto patterns = patterns_.find(route.host);
      if (route.match == PathMatch::kExact || patterns == patterns_.end()) continue;
      const auto first = patterns->second.begin();
      const auto end = std::ranges::partition_point(
          patterns->second, [&](const PatternRoute& p) { return p.length >= route.path.size(); });
      if (first == end) continue;
      if (!spend_options(first->ingress, end - first)) {
        route.backend = kClosedBackend;
        continue;
      }
      std::vector<Option> options;
      std::transform(first, end, std::back_inserter(options), std::mem_fn(&PatternRoute::option));
      options.push_back({{},
                         route.backend,
                         std::exchange(route.https_only, false),
                         std::exchange(route.rule, 0)});
      route.backend = "choice/" + std::to_string(out_.model.choices.size());
      out_.model.choices[route.backend] = std::move(options);
    }
  }

  // Answers what no rule matches: for the hosts of the Ingress, and for those that have no rules.
  void add_default_backend() {
    if (!spec_->default_backend()) return;
    auto backend = backend_of(spec_->default_backend());
    if (!backend) return;
    std::set<std::string> hosts{""};
    bool alone = !spec_->rules() || spec_->rules()->size() == 0;
    for (size_t i = 0; !alone && i < spec_->rules()->size(); ++i)
      hosts.insert(to_lower(text_of(spec_->rules()->Get(static_cast<unsigned>(i))->host())));
    std::erase_if(hosts, [&](const std::string& host) {
      return host.empty() && !alone ? !owns(host) : !admit(host);
    });
    for (const std::string& host : hosts)
      add({host, PathMatch::kPrefix, "/", own_->backend_for(*backend, shared(host), "/", ".*"),
           is_https_only(host)},
          alone);
  }

  // `reports`: whether it is a problem if another Ingress has the place.
  void add(Route route, bool reports) {
    // A prefix with and without a slash at its end is the same.
    while (route.match == PathMatch::kPrefix && route.path.size() > 1 && route.path.ends_with('/'))
      route.path.pop_back();
    auto place = std::make_tuple(route.host, route.match, route.path);
    auto [claim, is_new] = claims_.try_emplace(std::move(place), Claim{route, key_});
    if (!is_new && reports) report_conflict(claim->second.ingress, route);
    if (is_new && route.backend != kNoBackend) claim->second.route.rule = rule_of(route);
  }

  uint64_t rule_of(const Route& route) {
    return add_rule(ingress_, route.host, route.path,
                    route.match == PathMatch::kExact ? "exact" : "", &out_.model.rules);
  }

  void report_conflict(const std::string& owner, const Route& route) {
    if (owner == key_) return;
    report("Conflict", "the Ingress " + owner + " has the host " + in_quotes(route.host) +
                           " with the path " + in_quotes(route.path));
  }

  bool is_https_only(const std::string& host) const {
    if (own_->annotations().force_ssl_redirect) return true;
    if (!own_->annotations().ssl_redirect) return false;
    return lists_in_tls(host) || (sources_.extends_annotations &&
                                  tls_hosts_.contains({std::string(ingress_.ns()), host}));
  }

  bool lists_in_tls(const std::string& host) const {
    if (!spec_->tls()) return false;
    return std::any_of(spec_->tls()->begin(), spec_->tls()->end(), [&](const IngressTLS* tls) {
      std::vector<std::string> hosts = strings_of(tls->hosts());
      return hosts.empty() || std::any_of(hosts.begin(), hosts.end(), [&](const std::string& h) {
               return is_name_for(to_lower(h), host);
             });
    });
  }

  void add_certificates() {
    if (!spec_->tls()) return;
    for (const auto* tls : *spec_->tls()) {
      std::string name = string_of(tls->secret_name());
      if (name.empty()) continue;
      TlsSecret secret = sources_.secret(std::string(ingress_.ns()) + "/" + name);
      if (secret.pem.empty()) {
        // kubus-acme reports it if the certificate doesn't come.
        if (secret.reason == "SecretNotFound" && ingress_.annotation(acme::kMark) == "true")
          continue;
        report(secret.reason.c_str(), secret.message, secret.reason != "SecretNotFound");
        continue;
      }
      CertificateOffer offer{0, std::string(ingress_.ns()), key_, {}, std::move(secret)};
      for (const std::string& host : strings_of(tls->hosts())) {
        if (host.starts_with('*') || admit(to_lower(host))) offer.hosts.push_back(to_lower(host));
      }
      if (Elements(tls->hosts()).empty() || !offer.hosts.empty())
        out_.certificates.add(std::move(offer));
    }
  }

  // Returns the name of the backend, which may have no endpoints; nullopt: it isn't supported.
  std::optional<std::string> backend_of(const IngressBackend* backend) {
    const auto* wanted = backend ? backend->service() : nullptr;
    if (!wanted) {
      report("Unsupported", "backends must be Services");
      return std::nullopt;
    }
    std::string service = std::string(ingress_.ns()) + "/" + string_of(wanted->name());
    std::string port = wanted->port() ? string_of(wanted->port()->name()) : "";
    if (port.empty() && wanted->port()) port = std::to_string(wanted->port()->number().value_or(0));
    std::string name = service + "/" + port;
    out_.services.insert(service);
    if (Suspect s{Suspect::Kind::kService, service}; sources_.exclusions.contains(s))
      report(requests::kRefusedByProxy, s.refusal());
    out_.model.backends[name];
    add_endpoints(name, service, port, wanted->port());
    return name;
  }

  void add_endpoints(const std::string& name, const std::string& key, const std::string& port,
                     const networking::v1::ServiceBackendPort* wanted) {
    Object service = sources_.service(key);
    if (!service) {
      report("ServiceNotFound", "there is no Service " + key, false);
    } else if (service.field("spec.type") == "ExternalName") {
      report("Unsupported", "the Service " + key + " has the type ExternalName");
    } else if (const auto* found = wanted ? find_port(service, text_of(wanted->name()),
                                                      wanted->number().value_or(0))
                                          : nullptr) {
      add_backend(name, *found, sources_.slices(key), &out_.model);
    } else {
      report("PortNotFound", "the Service " + key + " has no port " + port, false);
    }
  }

  const Sources& sources_;
  Object ingress_;
  std::string key_;
  const IngressSpec* spec_ = nullptr;
  std::map<std::tuple<std::string, PathMatch, std::string>, Claim> claims_;
  std::map<std::string, Annotated> annotated_;
  Annotated* own_ = nullptr;
  std::map<std::string, SharedHost> hosts_;
  std::set<std::pair<std::string, std::string>> tls_hosts_;  // namespace and host
  std::set<std::string> pattern_hosts_;  // whose paths can be regular expressions
  std::map<std::string, std::vector<PatternRoute>> patterns_;                  // by host
  std::map<std::pair<std::string, std::string>, std::string> pattern_owners_;  // by host and path
  std::map<std::string, ptrdiff_t> options_;                                   // by Ingress
  Routing out_;
};

}  // namespace

Exclusion Sources::exclusion_of(const Suspect& suspect) const {
  return value_or_empty(exclusions, suspect);
}

bool needs_grants(const Object& ingress) {
  const std::string name = authority_secret_of(ingress);
  return !name.empty() && !may_read_secret(ingress, name, {});
}

std::vector<std::string> secrets_of(const Object& ingress, const std::vector<Object>& grants) {
  std::vector<std::string> out;
  const std::string authority = authority_secret_of(ingress);
  if (!authority.empty() && may_read_secret(ingress, authority, grants)) out.push_back(authority);
  std::string_view passwords =
      nginx::password_secret(ingress.annotation(nginx::kAuthSecret).value_or(""), ingress.ns());
  if (!passwords.empty()) out.push_back(std::string(ingress.ns()) + "/" + std::string(passwords));
  const auto* tls = spec_of(ingress)->tls();
  for (size_t i = 0; tls && i < tls->size(); ++i) {
    std::string_view name = text_of(tls->Get(static_cast<unsigned>(i))->secret_name());
    if (!name.empty()) out.push_back(std::string(ingress.ns()) + "/" + std::string(name));
  }
  return out;
}

Routing route_ingresses(std::vector<Object> ingresses, const Sources& sources) {
  std::sort(ingresses.begin(), ingresses.end(), [](const Object& a, const Object& b) {
    auto order = [](const Object& o) {
      return std::make_tuple(o.annotation(hosts::kBorrowed).has_value(),
                             o.meta().creation_timestamp().value_or(0), o.ns(), o.name());
    };
    return order(a) < order(b);
  });
  return Router(sources).run(std::move(ingresses));
}

}  // namespace kubus::ingress
