#include "cli/import/traefik.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "schemas/lib/base/strings.h"
#include "schemas/lib/selectors/selectors.h"

namespace kubus::cli::moving {
namespace {

constexpr std::string_view kMiddlewares = "traefik.ingress.kubernetes.io/router.middlewares";
constexpr std::string_view kEntryPoints = "traefik.ingress.kubernetes.io/router.entrypoints";

std::string nginx_annotation(std::string_view name) {
  return fmt::format("nginx.ingress.kubernetes.io/{}", name);
}

// Returns the spec of the Middleware that an Ingress calls NAMESPACE-NAME@kubernetescrd, or null.
const json::object* find_middleware(const Inventory& old, std::string_view reference) {
  for (const Item* item : old.starting_with("middlewares.traefik.")) {
    if (reference == fmt::format("{}-{}@kubernetescrd", item->object.ns(), item->object.name()))
      return item->spec().if_object();
  }
  return nullptr;
}

// Adds the annotation that does the same. Returns false if there is none.
bool translate_middleware(const json::object& spec, json::object* annotations) {
  if (spec.size() != 1) return false;
  const auto& [kind, settings] = *spec.begin();
  if (kind == "compress") return true;  // clients get the same content without it
  if (kind == "redirectScheme" && text_in(settings, "scheme") == "https") {
    (*annotations)[nginx_annotation("force-ssl-redirect")] = "true";
    return true;
  }
  // With an ipStrategy, the address comes from a header.
  if (!among(kind, {"ipAllowList", "ipWhiteList"}) || !value_in(settings, "ipStrategy").is_null())
    return false;
  std::string ranges;
  for (const json::value& range : array_in(settings, "sourceRange")) {
    if (!range.is_string()) return false;
    ranges.append(ranges.empty() ? "" : ",").append(range.get_string());
  }
  // Two lists would have to be intersected.
  return !ranges.empty() &&
         annotations->emplace(nginx_annotation("allowlist-source-range"), ranges).second;
}

// Whether Traefik serves the Ingress without TLS too. In doubt it doesn't.
bool answers_plain_http(const Inventory& old, const Item& ingress) {
  std::string_view points = ingress.annotation(kEntryPoints);
  auto is_plain = [](std::string_view name) { return trimmed(name) == "web"; };
  if (ingress.annotation("traefik.ingress.kubernetes.io/router.tls") == "true" ||
      (!points.empty() && std::ranges::none_of(split_text(points, ','), is_plain)))
    return false;
  // A redirect for all Ingresses is among the server's arguments.
  const Item* server = old.find("deployments.apps/kube-system/traefik");
  return server != nullptr &&
         json::serialize(at_path(server->spec(), "/template/spec/containers/0/args"))
                 .find("redirections") == std::string::npos;
}

// Traefik can give HTTP and HTTPS of one host to Ingresses with different middlewares. Here one of
// them gets both, and would bypass the other's protection.
bool shares_host_with_middlewares(const Inventory& old, const Item& ingress) {
  auto shares = [&](const Item* other) {
    if (other == &ingress || other->annotation(kMiddlewares).empty()) return false;
    const json::array& own = array_in(ingress.spec(), "rules");
    auto host_of = [](const json::value& rule) { return text_in(rule, "host"); };
    return std::ranges::find_first_of(own, array_in(other->spec(), "rules"), {}, host_of,
                                      host_of) != own.end();
  };
  return std::ranges::any_of(old.starting_with("ingresses.networking.k8s.io/"), shares);
}

void translate_ingress(const Inventory& old, Step* step) {
  const Item& item = *step->item;
  std::string_view name = text_in(item.spec(), "ingressClassName");
  if (name.empty()) name = item.annotation("kubernetes.io/ingress.class");
  if (!among(name, {"", "traefik"})) return;
  json::object& annotations = make_path(&step->manifest, {"metadata", "annotations"});
  json::object changed = annotations;
  auto translates = [&](std::string_view reference) {
    const json::object* spec = find_middleware(old, trimmed(reference));
    return spec != nullptr && translate_middleware(*spec, &changed);
  };
  std::string_view middlewares = item.annotation(kMiddlewares);
  // All or none: one that is left may be a protection, and then keeps the Ingress closed.
  bool has_twin = !item.annotation(kEntryPoints).empty() && shares_host_with_middlewares(old, item);
  if (!middlewares.empty() && !has_twin &&
      std::ranges::all_of(split_text(middlewares, ','), translates)) {
    changed.erase(kMiddlewares);
    annotations = std::move(changed);
    step->notes.emplace_back(
        "gets annotations of ingress-nginx in place of its middlewares, but no compression; make "
        "the same change in its chart or manifest");
  }
  if (!array_in(item.spec(), "tls").empty() && answers_plain_http(old, item) &&
      !annotations.contains(nginx_annotation("force-ssl-redirect")) &&
      annotations.emplace(nginx_annotation("ssl-redirect"), "false").second)
    step->notes.emplace_back("gets ssl-redirect: false, because Traefik doesn't redirect to HTTPS");
}

// Whether a peer of a NetworkPolicy selects Traefik's Pods by their labels.
bool names_traefik(const json::value& peer, std::string_view policy_namespace) {
  auto selects = [&](const char* field, const json::object& labels) {
    auto selector = selectors::LabelSelector::from_value(value_in(peer, field));
    return selector && selector->matches([&](std::string_view key) {
      return labels.contains(key) ? std::optional(text_in(labels, key)) : std::nullopt;
    });
  };
  bool in_namespace =
      value_in(peer, "namespaceSelector").is_null()
          ? policy_namespace == "kube-system"
          : selects("namespaceSelector", {{"kubernetes.io/metadata.name", "kube-system"}});
  return in_namespace && !selects("podSelector", {}) &&
         selects("podSelector", {{"app.kubernetes.io/name", "traefik"},
                                 {"app.kubernetes.io/instance", "traefik-kube-system"}});
}

bool admits_traefik(const json::value& rule, const Item& policy) {
  return std::ranges::any_of(array_in(rule, "from"), [&](const json::value& peer) {
    return names_traefik(peer, policy.object.ns());
  });
}

void translate_policy(Step* step) {
  const json::value own = json::parse(
      R"({"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "kube-system"}},
          "podSelector": {"matchLabels": {"app.kubernetes.io/name": "kubus-ingress"}}})");
  bool changed = false;
  for (json::value& rule : portable::items_at(&step->manifest, "/spec/ingress")) {
    if (!admits_traefik(rule, *step->item)) continue;
    portable::items_at(&rule, "/from").push_back(own);
    changed = true;
  }
  if (changed)
    step->notes.emplace_back(
        "also admits Kubus' Ingress controller where it admits Traefik; make the same change in "
        "its chart or manifest");
}

}  // namespace

void translate_for_traefik(const Inventory& old, Step* step) {
  if (step->item->resource() == "ingresses") translate_ingress(old, step);
  if (step->item->resource() == "networkpolicies") translate_policy(step);
}

void warn_of_absent_traefik(const Inventory& old, Step* step) {
  const Item& item = *step->item;
  if (item.resource() != "networkpolicies" ||
      old.find("deployments.apps/kube-system/traefik") != nullptr ||
      old.find("daemonsets.apps/kube-system/traefik") != nullptr)
    return;
  auto admits = [&](const json::value& rule) { return admits_traefik(rule, item); };
  if (std::ranges::any_of(array_in(item.spec(), "ingress"), admits))
    step->notes.emplace_back(
        "admits Traefik, which doesn't come; Kubus' Ingress controller has the label "
        "app.kubernetes.io/name=kubus-ingress in kube-system");
}

}  // namespace kubus::cli::moving
