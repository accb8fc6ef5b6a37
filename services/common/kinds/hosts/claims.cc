#include "services/common/kinds/hosts/claims.h"

#include <algorithm>

#include "schemas/gateway/v1/gateway_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/networking/v1/networking_generated.h"
#include "services/common/kinds/acme/names.h"

namespace kubus::hosts {
namespace {

using Kind = Claim::Kind;

bool is_challenge_path(std::string_view path) {
  const std::string_view folder = acme::kChallengePath;
  return path.starts_with(folder) && path.size() > folder.size() &&
         path.find_first_of("/.*+?|%\\([{", folder.size()) == std::string_view::npos;
}

// Whether the list has items, and all pass the test.
template <class List>
bool has_only(const List* list, auto test) {
  const Elements items(list);
  return !items.empty() && std::all_of(items.begin(), items.end(), test);
}

bool answers_only_challenges(const networking::v1::IngressSpec& spec) {
  auto is_challenge = [](const auto* path) { return is_challenge_path(text_of(path->path())); };
  return !spec.default_backend() && Elements(spec.tls()).empty() &&
         has_only(spec.rules(), [&](const auto* rule) {
           return rule->http() && has_only(rule->http()->paths(), is_challenge);
         });
}

bool answers_only_challenges(const gateway::v1::HTTPRouteSpec& spec) {
  auto is_challenge = [](const auto* match) {
    return match->path() && is_challenge_path(text_of(match->path()->value()));
  };
  return has_only(spec.rules(),
                  [&](const auto* rule) { return has_only(rule->matches(), is_challenge); });
}

std::vector<Claim> claims_of_ingress(const Object& ingress) {
  const auto* spec = ingress.as<networking::v1::Ingress>()->spec();
  if (!spec) return {};
  const Kind kind = answers_only_challenges(*spec) ? Kind::kChallenge : Kind::kIngress;
  const bool has_twins =
      ingress.annotation("nginx.ingress.kubernetes.io/from-to-www-redirect") == "true";
  std::vector<Claim> out;
  for (const auto* rule : Elements(spec->rules())) {
    const std::string host = to_lower(text_of(rule->host()));
    out.push_back({host.empty() ? kAnyHost : host, kind, "spec.rules"});
    if (!has_twins || out.back().host.starts_with('*')) continue;
    out.push_back({host.starts_with("www.") ? host.substr(4) : "www." + host, Kind::kIngress,
                   "metadata.annotations[nginx.ingress.kubernetes.io/from-to-www-redirect]"});
  }
  if (spec->default_backend())
    out.push_back({kAnyHost, out.empty() ? kind : Kind::kFallback, "spec.defaultBackend"});
  for (const auto* tls : Elements(spec->tls())) {
    for (const std::string& host : strings_of(tls->hosts())) {
      // Many namespaces can have a copy of one wildcard certificate, each for its own hosts.
      if (!host.starts_with('*')) out.push_back({to_lower(host), kind, "spec.tls"});
    }
  }
  return out;
}

std::vector<Claim> claims_of_gateway(const Object& object) {
  using namespace gateway::v1;  // NOLINT(google-build-using-namespace)
  std::vector<Claim> out;
  for (const auto* listener :
       Elements(get(object.as<Gateway>()->spec(), &GatewaySpec::listeners))) {
    const auto* allowed = get(listener->allowed_routes(), &AllowedRoutes::namespaces);
    const std::string_view from = allowed ? text_of(allowed->from()) : "";
    const Kind kind = from == "All" || from == "Selector" ? Kind::kOpenListener : Kind::kListener;
    const std::string host = to_lower(text_of(listener->hostname()));
    if (!host.empty()) out.push_back({host, kind, "spec.listeners"});
  }
  return out;
}

// Calls `read` with the spec of either kind of route, and not at all for other objects.
void read_route(const Object& object, auto read) {
  auto if_present = [&](const auto* spec) { spec ? read(*spec) : void(); };
  if (object.kind().builtin_name() == "HTTPRoute")
    if_present(object.as<gateway::v1::HTTPRoute>()->spec());
  if (object.kind().builtin_name() == "GRPCRoute")
    if_present(object.as<gateway::v1::GRPCRoute>()->spec());
}

}  // namespace

std::vector<Claim> claims_of(const Object& object) {
  const std::string_view name = object.kind().builtin_name();
  if (name == "Ingress") return claims_of_ingress(object);
  if (name == "Gateway") return claims_of_gateway(object);
  if (gateway_namespaces_of(object).empty()) return {};
  const bool is_challenge =
      name == "HTTPRoute" && answers_only_challenges(*object.as<gateway::v1::HTTPRoute>()->spec());
  std::vector<Claim> out;
  read_route(object, [&](const auto& spec) {
    for (const std::string& host : strings_of(spec.hostnames()))
      out.push_back(
          {to_lower(host), is_challenge ? Kind::kChallenge : Kind::kRoute, "spec.hostnames"});
  });
  return out;
}

std::set<std::string> gateway_namespaces_of(const Object& object) {
  std::set<std::string> out;
  read_route(object, [&](const auto& spec) {
    for (const auto* parent : Elements(spec.parent_refs())) {
      if (parent->kind() && text_of(parent->kind()) != "Gateway") continue;
      out.emplace(parent->namespace_() ? text_of(parent->namespace_()) : object.ns());
    }
  });
  return out;
}

std::map<std::string, std::string> lenders_of(const Object& object) {
  std::map<std::string, std::string> out;
  for (std::string_view entry : split_text(object.annotation(kBorrowed).value_or(""), ',')) {
    const std::string_view host = take_until(&entry, '=');
    if (!entry.empty() && entry != object.ns()) out.emplace(host, entry);
  }
  return out;
}

bool is_own_ingress(const Object& ingress, const std::vector<Object>& classes) {
  const auto* own = ingress.as<networking::v1::Ingress>()->spec();
  if (!own) return false;
  std::string_view name = text_of(own->ingress_class_name());
  if (name.empty()) name = ingress.annotation("kubernetes.io/ingress.class").value_or("");
  return std::ranges::any_of(classes, [&](const Object& one) {
    const auto* spec = one.as<networking::v1::IngressClass>()->spec();
    if (!spec || text_of(spec->controller()) != "kubus.io/ingress") return false;
    return name.empty() ? one.annotation("ingressclass.kubernetes.io/is-default-class") == "true"
                        : one.name() == name;
  });
}

}  // namespace kubus::hosts
