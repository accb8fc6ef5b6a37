#include "services/cloud/cloud.h"

#include "services/common/kinds/storage/provisioning.h"

namespace kubus::cloud {
namespace {

constexpr bus::Duration kRepeat = std::chrono::minutes(5);
constexpr std::string_view kLease = "cloud-controller-manager";
constexpr std::string_view kLeaseBesideVendor = "kubus-cloud";  // its controller takes kLease
constexpr std::string_view kClassPrefix = "kubus.io/", kOwnClass = "kubus.io/local";

}  // namespace

Cloud::Own::Own(Shared& shared, const Options& options)
    : addresses(shared.ports, shared.client,
                {.kind = &schema::builtin_kind("kubus.io", "loadbalanceraddresses")}),
      gateways(shared.ports, shared.client,
               {.kind = &schema::builtin_kind("gateway.networking.k8s.io", "gateways")}),
      pool(shared, addresses, options.ranges),
      services(shared, pool,
               {.name = std::string(kOwnClass), .is_default = !options.cloud_controller}),
      gateway_addresses(shared, pool, addresses, gateways),
      placement(shared, addresses, gateways, options.node,
                {std::string(kOwnClass), !options.cloud_controller}) {
  addresses.on_change([this](const kit::Informer::Change& c) {
    if (!c.now) services.refresh();
  });
  addresses.start();
  gateways.start();
}

Cloud::Outside::Outside(Shared& shared, const Options& options)
    : provider(shared.ports, shared.client, options.provider),
      balancers(shared, provider),
      services(shared, balancers,
               {.name = std::string(kClassPrefix) + options.provider,
                .is_default = options.ranges.empty()}),
      nodes(shared, provider),
      routes(shared, provider),
      volumes(shared, provider) {
  shared.nodes.on_change([this](const kit::Informer::Change& c) {
    if (matters_to_balancers(c.before, c.now)) services.refresh();
  });
  arm_repeat(shared.ports.clock);
}

// The platform may have lost a load balancer.
void Cloud::Outside::arm_repeat(bus::Clock& clock) {
  repeat_timer = clock.after(kRepeat, [this, &clock] {
    services.repeat();
    arm_repeat(clock);
  });
}

Cloud::Cloud(bus::Ports ports, Options options)
    : client_(ports, options.client),
      services_(ports, client_, {.kind = &schema::builtin_kind("", "services")}),
      nodes_(ports, client_, {.kind = &schema::builtin_kind("", "nodes")}),
      recorder_(ports, client_, {.component = "service-controller"}),
      shared_{ports, client_, services_, nodes_, recorder_, {}},
      nfs_(ports.workers) {
  if (!options.ranges.empty()) own_ = std::make_unique<Own>(shared_, options);
  if (options.cloud_controller)
    ingress_endpoints_ = std::make_unique<IngressEndpoints>(shared_);
  else if (!options.provider.empty())
    outside_ = std::make_unique<Outside>(shared_, options);
  std::optional<BalancerClass> on_nodes;
  if (options.on_nodes && !own_) on_nodes = {std::string(kOwnClass), options.provider.empty()};
  on_nodes_ = std::make_unique<OnNodes>(shared_, on_nodes);
  Volumes::Provisioners provisioners{{std::string(storage::kNfsProvisioner), &nfs_}};
  if (outside_)
    provisioners.emplace(std::string(kClassPrefix) + options.provider, &outside_->volumes);
  volumes_ = std::make_unique<Volumes>(shared_, std::move(provisioners));
  if (options.queues.server) queues_ = std::make_unique<Queues>(shared_, options.queues);
  set_fence(std::nullopt);
  services_.start();
  if (own_ || !options.provider.empty() || on_nodes) nodes_.start();
  election_ = std::make_unique<kit::Election>(
      ports, client_,
      kit::ElectionOptions{
          .lease = std::string(options.cloud_controller ? kLeaseBesideVendor : kLease),
          .identity = options.identity,
          .ttl = options.lease_ttl,
          .renew = options.lease_ttl / 3,
          .expects_no_rival = options.expects_no_rival},
      [this](const kit::Fence& fence) { set_fence(fence); }, [this] { set_fence(std::nullopt); });
}

void Cloud::set_fence(const std::optional<kit::Fence>& fence) {
  shared_.fence = fence;
  if (own_) {
    own_->services.set_fence(fence);
    own_->gateway_addresses.set_fence(fence);
    own_->placement.set_fence(fence);
  }
  if (outside_) {
    outside_->services.set_fence(fence);
    outside_->nodes.set_fence(fence);
    outside_->routes.restart();
  }
  on_nodes_->set_fence(fence);
  if (ingress_endpoints_) ingress_endpoints_->set_fence(fence);
  volumes_->set_fence(fence);
  if (queues_) queues_->set_fence(fence);
}

}  // namespace kubus::cloud
