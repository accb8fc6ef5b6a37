#include "cli/import/nginx_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "schemas/lib/base/strings.h"

namespace kubus::cli::moving {
namespace nginx_settings {
namespace {

constexpr std::string_view kPrefix = "nginx.ingress.kubernetes.io/";
constexpr std::string_view kUsualController = "k8s.io/ingress-nginx";

// Returns the value of an option of the container; "" if it has none.
std::string_view option_of(const json::value& container, std::string_view name) {
  for (const char* list : {"command", "args"}) {
    const json::array& words = array_in(container, list);
    for (size_t i = 0; i < words.size(); ++i) {
      std::string_view word = words[i].as_string();
      if (take_until(&word, '=') != name) continue;
      return word.empty() && i + 1 < words.size() ? std::string_view(words[i + 1].as_string())
                                                  : word;
    }
  }
  return "";
}

// Any controller may serve an Ingress whose class is unknown.
bool may_serve(const json::value& container, const Inventory& old, const Item& ingress) {
  std::string_view name = text_in(ingress.spec(), "ingressClassName");
  if (name.empty()) name = ingress.annotation("kubernetes.io/ingress.class");
  const Item* known = old.find(fmt::format("ingressclasses.networking.k8s.io/{}", name));
  const std::string_view own = option_of(container, "--controller-class");
  return known == nullptr || name == option_of(container, "--ingress-class") ||
         text_in(known->spec(), "controller") == (own.empty() ? kUsualController : own);
}

std::vector<const Item*> settings_for(const Inventory& old, const Item& ingress) {
  std::vector<const Item*> out;
  for (const char* kind : {"deployments.apps/", "daemonsets.apps/"}) {
    for (const Item* workload : old.starting_with(kind)) {
      const json::value& pod = at_path(workload->spec(), "/template/spec");
      for (const json::value& container : array_in(pod, "containers")) {
        std::string_view name = option_of(container, "--configmap");
        const std::string_view ns = take_until(&name, '/');
        if (name.empty() || !may_serve(container, old, ingress)) continue;
        // The chart writes $(POD_NAMESPACE).
        const Item* found = old.find(fmt::format(
            "configmaps/{}/{}", ns.starts_with('$') ? workload->object.ns() : ns, name));
        if (found != nullptr) out.push_back(found);
      }
    }
  }
  return out;
}

// As in ingress-nginx, an Ingress's own annotation replaces the global value.
json::object annotations_for(const json::object& data, const json::object& own) {
  auto own_value = [&](std::string_view name) {
    return text_in(own, fmt::format("{}{}", kPrefix, name));
  };
  const bool has_login = !text_in(data, "global-auth-url").empty() &&
                         own_value("auth-url").empty() &&
                         own_value("enable-global-auth") != "false";
  const bool has_ranges =
      !own_value("whitelist-source-range").empty() || !own_value("allowlist-source-range").empty();
  json::object out;
  for (const auto& entry : data) {
    std::string_view name = entry.key();
    if (trimmed(text_in(data, name)).empty()) continue;
    if (name.starts_with("global-auth-") && has_login) {
      out[fmt::format("{}{}", kPrefix, name.substr(name.find("auth-")))] = entry.value();
    } else if ((among(name, {"whitelist-source-range", "allowlist-source-range"}) && !has_ranges) ||
               (name == "denylist-source-range" && own_value(name).empty())) {
      out[fmt::format("{}{}", kPrefix, name)] = entry.value();
    }
  }
  // These count beside all others.
  if (const std::string_view blocked = text_in(data, "block-cidrs"); !blocked.empty()) {
    const std::string key = fmt::format("{}denylist-source-range", kPrefix);
    const std::string denied = string_in(out.contains(key) ? out : own, key);
    out[key] = fmt::format("{}{}{}", denied, denied.empty() ? "" : ",", blocked);
  }
  return out;
}

}  // namespace
}  // namespace nginx_settings

void add_global_protections(const Inventory& old, Step* step) {
  if (step->item->resource() != "ingresses") return;
  for (const Item* settings : nginx_settings::settings_for(old, *step->item)) {
    const json::object added = nginx_settings::annotations_for(
        object_in(settings->value, "data"),
        object_in(value_in(step->manifest, "metadata"), "annotations"));
    if (added.empty()) continue;
    json::object& annotations = make_path(&step->manifest, {"metadata", "annotations"});
    for (const auto& entry : added) annotations[entry.key()] = entry.value();
    step->notes.push_back(
        fmt::format("gets the login and source ranges of {} as annotations; make the same change "
                    "in its chart or manifest",
                    settings->name()));
  }
}

}  // namespace kubus::cli::moving
