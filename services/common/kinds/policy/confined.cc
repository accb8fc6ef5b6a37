#include "services/common/kinds/policy/confined.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/gateway/v1/gateway_generated.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/confinement/confinement.h"
#include "services/common/kinds/pods/pods.h"

namespace kubus::policy {
namespace {

template <class Admits>
std::vector<Rule> openings_of(const Policy& policy, const Admits& admits_caller) {
  std::vector<Rule> out;
  if (!policy.ingress || policy.of_compose) return out;
  for (const Rule& rule : *policy.ingress) {
    if (rule.anyone || admits_caller(rule))
      add_egress({.ports = rule.ports, .pods = {{.pods = policy.pods}}}, &out);
  }
  return out;
}

}  // namespace

bool confines_network(const Object& ns) {
  return confinement::binds(ns, confinement::Rule::kNetwork);
}

Rule dns_opening() {
  constexpr uint16_t kDns = 53;
  return {.ports = {{"TCP", "", kDns, kDns}, {"UDP", "", kDns, kDns}}, .pods = {PodSet()}};
}

std::vector<Rule> openings_for(const Object& pod, const Object& home, const Policy& policy) {
  auto has_pod = [&](const PodSet& set) {
    return set.namespaces && matches(*set.namespaces, home) && matches(set.pods, pod);
  };
  auto has_address = [&](const ip::Range& block) {
    const auto address = ip::parse_address(pods::address_of(pod, block.family()));
    return address && block.contains(*address);
  };
  return openings_of(policy, [&](const Rule& rule) {
    return std::ranges::any_of(rule.pods, has_pod) || std::ranges::any_of(rule.blocks, has_address);
  });
}

std::vector<Rule> all_openings(const Policy& policy) {
  return openings_of(policy, [](const Rule& rule) {
    return !rule.blocks.empty() || std::ranges::any_of(rule.pods, [](const PodSet& set) {
      return set.namespaces.has_value();
    });
  });
}

bool is_granted(const Referrer& from, const Referent& to, const std::vector<Object>& grants) {
  auto is_referrer = [&](const gateway::v1::ReferenceGrantFrom* one) {
    return text_of(one->group()) == from.kind.group && text_of(one->kind()) == from.kind.kind &&
           text_of(one->namespace_()) == from.ns;
  };
  auto is_referent = [&](const gateway::v1::ReferenceGrantTo* one) {
    const std::string_view name = text_of(one->name());
    return text_of(one->group()) == to.group && text_of(one->kind()) == to.kind &&
           (name.empty() || name == to.name);
  };
  return to.ns == from.ns || std::ranges::any_of(grants, [&](const Object& grant) {
           const auto* spec = grant.as<gateway::v1::ReferenceGrant>()->spec();
           return spec != nullptr && grant.ns() == to.ns && has_any(spec->from(), is_referrer) &&
                  has_any(spec->to(), is_referent);
         });
}

std::optional<ObjectKey> service_of_host(std::string_view host) {
  std::vector<std::string> labels = split(to_lower(host), '.');
  if (labels.size() > 2 && labels.back() == "local" && labels[labels.size() - 2] == "cluster")
    labels.resize(labels.size() - 2);
  if (labels.size() < 3 || labels.size() > 4 || labels.back() != "svc") return std::nullopt;
  return ObjectKey{&schema::builtin_kind("", "services"), labels[labels.size() - 2],
                   labels[labels.size() - 3]};
}

std::string confined_refusal(std::string_view ns, std::string_view what) {
  return fmt::format("the namespace {} is confined by the rule `network`, so it can't {}. {}", ns,
                     what, confinement::how_to_lift(ns, confinement::Rule::kNetwork));
}

std::string pod_refusal(std::string_view ns, std::string_view target_ns) {
  return confined_refusal(
      ns, fmt::format("connect to Pods in {} unless a NetworkPolicy there admits it", target_ns));
}

std::string grant_refusal(const Referrer& from, std::string_view service_ns,
                          std::string_view name) {
  return confined_refusal(
      from.ns,
      fmt::format("use the Service {} in {} unless a ReferenceGrant there admits its kind {}", name,
                  service_ns, from.kind.kind));
}

}  // namespace kubus::policy
