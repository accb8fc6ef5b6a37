#include "services/store/kinds/confined_network.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "schemas/lib/base/special_addresses.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/node/pod_range.h"
#include "services/common/kinds/admission/values.h"
#include "services/common/kinds/nginx/annotations.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/policy/confined.h"

namespace kubus::store::kinds {
namespace {

using NetworkRefusals = std::set<std::string>;  // "FIELD: SENTENCES"

NetworkRefusals refusals_of_url(const Context& ctx, std::string_view field, std::string_view url) {
  url.remove_prefix(std::min(url.find("//"), url.size()));
  url.remove_prefix(std::min<size_t>(2, url.size()));
  const auto service = policy::service_of_host(url.substr(0, url.find_first_of(":/?")));
  if (!service) return {};
  const policy::Referrer from{ctx.kind, ctx.ns};
  const KindInfo& grants = schema::builtin_kind("gateway.networking.k8s.io", "referencegrants");
  if (policy::is_granted(from, {"", "Service", service->ns, service->name},
                         ctx.lookup.in(grants, service->ns)))
    return {};
  return {fmt::format("{}: {}", field, policy::grant_refusal(from, service->ns, service->name))};
}

// Of Endpoints or an EndpointSlice.
std::set<ip::Address> backends_in(const json::object& object) {
  std::set<ip::Address> out;
  auto add = [&](std::string_view text) {
    if (const auto address = ip::parse_address(text)) out.insert(ip::unmapped(*address));
  };
  for (const json::value& subset : array_in(object, "subsets")) {
    for (const char* list : {"addresses", "notReadyAddresses"}) {
      for (const json::value& one : array_in(subset, list)) add(text_in(one, "ip"));
    }
  }
  for (const json::value& endpoint : array_in(object, "endpoints")) {
    for (const json::value& one : array_in(endpoint, "addresses")) add(text_of(one));
  }
  return out;
}

// Returns the addresses of Services, Pods and nodes.
std::vector<ip::Range> addresses_of_cluster(const Context& ctx) {
  std::vector<ip::Range> out;
  for (const ip::Family family : ip::kFamilies) {
    if (const auto range = ip::parse_range(ctx.allocator.cluster_ip_range(family)))
      out.push_back(*range);
  }
  for (const Object& node : ctx.lookup.all(schema::builtin_kind("", "nodes"))) {
    for (const ip::Family family : ip::kFamilies) {
      if (const auto range = agents::pod_range_of(node, family)) out.push_back(*range);
    }
    const json::value status = codec::part_to_value(node.kind(), node.bytes(), "status");
    for (const json::value& one : array_in(status, "addresses")) {
      if (const auto address = ip::parse_address(text_in(one, "address")))
        out.push_back({*address, *address});
    }
  }
  return out;
}

NetworkRefusals refusals_of_backends(const Context& ctx, const json::object& object) {
  std::set<ip::Address> backends = backends_in(object);
  if (backends.empty()) return {};
  for (const Object& pod : ctx.lookup.in(schema::builtin_kind("", "pods"), ctx.ns)) {
    for (const ip::Family family : ip::kFamilies) {
      const auto address = ip::parse_address(pods::address_of(pod, family));
      if (address && !pods::is_finished(pod)) backends.erase(*address);
    }
  }
  const std::vector<ip::Range> inside = addresses_of_cluster(ctx);
  NetworkRefusals out;
  for (const ip::Address& address : backends) {
    auto has_it = [&](const ip::Range& range) { return range.contains(address); };
    if (ip::special_use_of(address).empty() && std::ranges::none_of(inside, has_it)) continue;
    out.insert(
        fmt::format("the address {}: {}", ip::text_of(address),
                    policy::confined_refusal(
                        ctx.ns, "lead to addresses of the cluster other than its own Pods")));
  }
  return out;
}

NetworkRefusals network_refusals_of(const Context& ctx, const json::object& object) {
  const std::string_view resource = ctx.kind.builtin_resource();
  // The controllers list only Pods of the namespace, and copies of Endpoints.
  if (resource == "endpoints" || resource == "endpointslices")
    return ctx.actor.starts_with("controllers") ? NetworkRefusals()
                                                : refusals_of_backends(ctx, object);
  if (resource == "subscriptions") {
    return refusals_of_url(ctx, "spec.target.url",
                           text_in(object_in(object_in(object, "spec"), "target"), "url"));
  }
  const json::object& annotations = object_in(object_in(object, "metadata"), "annotations");
  return refusals_of_url(ctx, nginx::kAuthUrl, text_in(annotations, nginx::kAuthUrl));
}

}  // namespace

Status check_confined_network(const Context& ctx, const json::object* before,
                              const json::object& object) {
  static const KindInfo& kNamespaces = schema::builtin_kind("", "namespaces");
  static const std::set<std::string_view> kWithTargets{"endpoints", "endpointslices", "ingresses",
                                                       "subscriptions"};
  if (!kWithTargets.contains(ctx.kind.builtin_resource()) ||
      !policy::confines_network(
          ctx.lookup.get({&kNamespaces, "", std::string(ctx.ns)}).value_or(Object())))
    return {};
  NetworkRefusals added = network_refusals_of(ctx, object);
  if (before != nullptr && !added.empty()) {
    for (const std::string& known : network_refusals_of(ctx, *before)) added.erase(known);
  }
  if (added.empty()) return {};
  return forbidden(ctx.kind, object, *added.begin());
}

}  // namespace kubus::store::kinds
