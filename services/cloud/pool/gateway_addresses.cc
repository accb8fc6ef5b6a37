#include "services/cloud/pool/gateway_addresses.h"

#include <utility>

namespace kubus::cloud {
namespace {

constexpr std::chrono::seconds kRetryGateway{10};

}  // namespace

GatewayAddresses::GatewayAddresses(Shared& shared, Pool& pool, kit::Informer& addresses,
                                   kit::Informer& gateways)
    : shared_(shared),
      pool_(pool),
      gateways_(gateways),
      classes_(shared.ports, shared.client,
               {.kind = &schema::builtin_kind("gateway.networking.k8s.io", "gatewayclasses")}),
      reconciler_(shared.ports, shared.client, {.name = "gateway-addresses"},
                  {&addresses, &gateways, &classes_, &shared.nodes},
                  [this](kit::Pass& pass) { reconcile(pass); }) {
  gateways_.on_change([this](const kit::Informer::Change& c) {
    if (c.now) reconciler_.add(key_of(c.now), revision_of(c));
    if (c.before && !c.now) reported_.erase(key_of(c.before));
  });
  classes_.on_change([this](const kit::Informer::Change& c) { add_all(revision_of(c)); });
  addresses.on_change([this](const kit::Informer::Change& c) {
    if (!c.now || !c.before) add_all(revision_of(c));
  });
  classes_.start();
}

void GatewayAddresses::add_all(Revision revision) {
  for (const auto& [key, gateway] : gateways_.all()) reconciler_.add(key_of(gateway), revision);
}

void GatewayAddresses::reconcile(kit::Pass& pass) {
  Object gateway = find(gateways_, pass.key());
  if (!gateway) return;
  const auto* spec = gateway.as<gateway::v1::Gateway>()->spec();
  Object its_class =
      classes_.find("", text_of(get(spec, &gateway::v1::GatewaySpec::gateway_class_name)));
  if (gateways::requests_own_address(gateway, its_class, pool_.range()))
    return pool_.ensure_for_gateway(gateway,
                                    std::bind_front(&GatewayAddresses::on_ensured, this, gateway));
  reported_.erase(pass.key());
  pool_.remove(gateway, lifetime_.bind([this, key = pass.key()](const Status& removed) {
    if (!removed) reconciler_.add(key, {}, kRetryGateway);
  }));
}

void GatewayAddresses::on_ensured(const Object& gateway, const Result<boost::json::array>& result) {
  const std::string key = key_of(gateway);
  if (result) return void(reported_.erase(key));
  const std::string& message = result.error().message;
  if (std::exchange(reported_[key], message) != message)
    shared_.recorder.warning(gateway, "AddressNotAssigned", message);
  reconciler_.add(key, {}, kRetryGateway);
}

}  // namespace kubus::cloud
