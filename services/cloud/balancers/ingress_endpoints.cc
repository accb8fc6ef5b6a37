#include "services/cloud/balancers/ingress_endpoints.h"

#include <boost/json.hpp>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/node/kubelet_address.h"
#include "services/common/kinds/nodes/cloud_controller.h"
#include "services/common/kinds/requests/names.h"

namespace kubus::cloud {

namespace json = boost::json;

namespace {

bool affects_ingress_endpoints(const kit::Informer::Change& c) {
  const Object& any = c.now ? c.now : c.before;
  if (!any) return false;
  const std::string_view resource = any.kind().builtin_resource();
  const bool stays = c.now && c.before;
  if (resource == "leases") return !stays && any.name().starts_with(requests::kServingLeasePrefix);
  if (resource != "nodes") return key_of(any) == cloud_controller::kIngressService;
  return !stays || kubelet_address(*c.now.as<core::v1::Node>()).address !=
                       kubelet_address(*c.before.as<core::v1::Node>()).address;
}

}  // namespace

IngressEndpoints::IngressEndpoints(Shared& shared)
    : shared_(shared),
      leases_(
          shared.ports, shared.client,
          {.kind = &schema::builtin_kind("coordination.k8s.io", "leases"), .ns = "kube-system"}),
      slices_(shared.ports, shared.client,
              {.kind = &schema::builtin_kind("discovery.k8s.io", "endpointslices"),
               .ns = "kube-system"}),
      reconciler_(shared.ports, shared.client, {.name = "ingress-endpoints"},
                  {&shared.services, &shared.nodes, &leases_, &slices_},
                  [this](kit::Pass& pass) { reconcile(pass); }) {
  for (kit::Informer* informer : {&shared.services, &shared.nodes, &leases_, &slices_}) {
    informer->on_change([this](const kit::Informer::Change& c) {
      if (affects_ingress_endpoints(c))
        reconciler_.add(std::string(cloud_controller::kIngressService), revision_of(c));
    });
  }
  leases_.start();
  slices_.start();
}

// All count as ready: the load balancer's own checks are faster, and need no control plane.
json::array IngressEndpoints::endpoints() const {
  json::array out;
  for (const auto& [key, node] : shared_.nodes.all()) {
    const std::string address = kubelet_address(*node.as<core::v1::Node>()).address;
    if (leases_.find("kube-system", std::string(requests::kServingLeasePrefix) + address))
      out.push_back(json::object{{"addresses", json::array{address}},
                                 {"conditions", {{"ready", true}}},
                                 {"nodeName", node.name()}});
  }
  return out;
}

void IngressEndpoints::reconcile(kit::Pass& pass) {
  const Object service = find(shared_.services, pass.key()), slice = find(slices_, pass.key());
  if (!service || service.terminating()) return;
  const json::value spec = codec::part_to_value(service.kind(), service.bytes(), "spec");
  if (!object_in(spec, "selector").empty()) return;
  json::array ports;
  for (const json::value& port : array_in(spec, "ports"))
    ports.push_back(json::object{{"name", text_in(port, "name")},
                                 {"port", number_in(port, "targetPort", number_in(port, "port"))},
                                 {"protocol", text_in(port, "protocol")}});
  json::object wanted{{"addressType", "IPv4"}, {"endpoints", endpoints()}, {"ports", ports}};
  if (slice) {
    const json::value now = codec::to_value(slice.kind(), slice.bytes());
    if (array_in(now, "endpoints") != array_in(wanted, "endpoints") ||
        array_in(now, "ports") != ports)
      pass.merge_patch(slice.key(), json::serialize(wanted));
    return;
  }
  const json::object owner{
      {"apiVersion", "v1"}, {"kind", "Service"}, {"name", service.name()}, {"uid", service.uid()}};
  wanted["metadata"] = json::object{{"name", service.name()},
                                    {"labels", {{"kubernetes.io/service-name", service.name()}}},
                                    {"ownerReferences", json::array{owner}}};
  pass.create(*slices_.options().kind, service.ns(), wanted);
}

}  // namespace kubus::cloud
