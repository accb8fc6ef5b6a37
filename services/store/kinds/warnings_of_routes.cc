#include "services/store/kinds/warnings_of_routes.h"

#include <algorithm>
#include <map>

#include "schemas/gateway/v1/gateway_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/networking/v1/networking_generated.h"
#include "services/common/kinds/nginx/annotations.h"
#include "services/common/kinds/requests/limits.h"
#include "services/common/kinds/requests/names.h"
#include "services/common/kinds/settings/cluster_settings.h"
#include "services/store/kinds/checked.h"

namespace kubus::store::kinds {
namespace {

constexpr std::string_view kOwnController = "kubus.io/ingress";
constexpr std::string_view kGatewayGroup = "gateway.networking.k8s.io";
constexpr size_t kMaxRouteWarnings = 30;  // clients limit the headers of an HTTP response

bool is_own_ingress_class(const Object& object) {
  const auto* spec = object.as<networking::v1::IngressClass>()->spec();
  return spec && kubus::text_of(spec->controller()) == kOwnController;
}

std::vector<std::string> ingress_warnings(const Context& ctx, const json::object& ingress) {
  std::vector<Object> classes =
      ctx.lookup.all(schema::builtin_kind("networking.k8s.io", "ingressclasses"));
  auto own = std::ranges::find_if(classes, is_own_ingress_class);
  if (own == classes.end()) return {};
  const json::object& annotations = object_in(object_in(ingress, "metadata"), "annotations");
  std::string name(text_in(object_in(ingress, "spec"), "ingressClassName"));
  if (name.empty()) name = text_in(annotations, "kubernetes.io/ingress.class");
  auto named = std::ranges::find_if(classes, [&](const Object& c) { return c.name() == name; });
  if (named == classes.end()) {
    bool valid = validation::check_dns1123_subdomain(name).empty();
    return {"spec.ingressClassName: " +
            (valid ? "there is no IngressClass \"" + name + "\"" : "names no class") +
            ", so Kubus doesn't serve this Ingress; set it to \"" + std::string(own->name()) +
            "\", or create the class with the controller " + std::string(kOwnController)};
  }
  if (!is_own_ingress_class(*named)) return {};
  std::map<std::string_view, std::string_view> all;
  for (const auto& entry : annotations) all[entry.key()] = text_of(entry.value());
  auto cluster = ctx.lookup.get(settings::key());
  const bool extended =
      cluster && flag_in(settings::spec_of(*cluster), "ingressExtendedAnnotations");
  std::vector<nginx::Warning> found = nginx::read_annotations(all, ctx.ns, extended).warnings;
  // If there are too many, those that close the Ingress stay.
  std::ranges::stable_partition(found, &nginx::Warning::closes);
  std::vector<std::string> out;
  for (const nginx::Warning& w : found)
    out.push_back(keyed("metadata.annotations", w.annotation) + ": " + w.text);
  return out;
}

// A Gateway or class that doesn't exist yet may come with the same manifest.
bool may_be_own_parent(const Context& ctx, const json::object& parent) {
  std::string ns(has(parent, "namespace") ? text_in(parent, "namespace") : ctx.ns);
  auto gateway = ctx.lookup.get(
      {&schema::builtin_kind(kGatewayGroup, "gateways"), ns, std::string(text_in(parent, "name"))});
  if (!gateway) return true;
  auto found = ctx.lookup.get(
      {&schema::builtin_kind(kGatewayGroup, "gatewayclasses"), "",
       string_of(gateway->as<gateway::v1::Gateway>()->spec()->gateway_class_name())});
  return !found ||
         kubus::text_of(found->as<gateway::v1::GatewayClass>()->spec()->controller_name()) ==
             kOwnController;
}

std::vector<std::string> http_route_warnings(const Context& ctx, const json::object& route) {
  const Checked spec(object_in(route, "spec"), "spec", nullptr);
  std::vector<std::string> out;
  auto check = [&](const Checked& filter, size_t) {
    if (filter.text("type") == "ExtensionRef")
      out.push_back(filter.path() +
                    ": Kubus has no extensions, so it refuses the requests of this rule");
    if (filter.text("type") == "RequestMirror")
      out.push_back(filter.path() + ": Kubus can't mirror requests, so it doesn't serve this rule");
  };
  spec.each("rules", [&](const Checked& rule, size_t) {
    rule.each("filters", check);
    rule.each("backendRefs",
              [&](const Checked& backend, size_t) { backend.each("filters", check); });
  });
  auto is_own = [&](const json::value& parent) {
    return may_be_own_parent(ctx, object_of(parent));
  };
  if (!out.empty() && std::ranges::none_of(array_in(spec.value(), "parentRefs"), is_own))
    out.clear();
  return out;
}

}  // namespace

std::vector<std::string> route_warnings(const Context& ctx, const json::object& object) {
  std::vector<std::string> out;
  if (ctx.kind.builtin_resource() == "ingresses") out = ingress_warnings(ctx, object);
  if (ctx.kind.builtin_resource() == "httproutes" || ctx.kind.builtin_resource() == "grpcroutes")
    out = http_route_warnings(ctx, object);
  auto limits = requests::parse_limits(text_in(
      object_in(object_in(object, "metadata"), "annotations"), requests::kLimitsAnnotation));
  if (!limits && requests::is_route(ctx.kind.builtin_resource()))
    out.insert(out.begin(), keyed("metadata.annotations", requests::kLimitsAnnotation) + ": " +
                                limits.error().message + "; the annotation is ignored");
  out.resize(std::min(out.size(), kMaxRouteWarnings));
  return out;
}

}  // namespace kubus::store::kinds
