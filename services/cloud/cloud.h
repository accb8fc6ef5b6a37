// Connects the cluster with what it runs on: load balancers, machines, volumes and queues. Only the
// elected leader writes. Loop thread only.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "bus/kit/election.h"
#include "services/cloud/balancers/ingress_endpoints.h"
#include "services/cloud/balancers/services.h"
#include "services/cloud/nfs/volumes.h"
#include "services/cloud/nodes/nodes.h"
#include "services/cloud/nodes/routes.h"
#include "services/cloud/on_nodes/on_nodes.h"
#include "services/cloud/pool/gateway_addresses.h"
#include "services/cloud/pool/placement.h"
#include "services/cloud/pool/pool.h"
#include "services/cloud/provider/balancers.h"
#include "services/cloud/provider/volumes.h"
#include "services/cloud/queues/queues.h"
#include "services/cloud/shared/shared.h"
#include "services/cloud/volumes/volumes.h"

namespace kubus::cloud {

struct Options {
  kit::ClientOptions client;
  std::string identity;           // of this process in the election
  std::vector<ip::Range> ranges;  // of load balancers that this cluster has itself
  std::string provider;           // name of an outside provider; "" : none
  std::string node;               // the control plane's; "" : none
  bool on_nodes = false;          // without ranges, load balancers get the nodes' addresses
  bool cloud_controller = false;  // the provider is a vendor's controller, and isn't on the bus
  QueueOptions queues = {};
  bus::Duration lease_ttl = std::chrono::seconds(15);
  bool expects_no_rival = false;  // see kit::ElectionOptions
};

class Cloud {
 public:
  Cloud(bus::Ports ports, Options options);
  Cloud(const Cloud&) = delete;
  bool leads() const { return election_->leader(); }

 private:
  // The load balancers of this cluster.
  struct Own {
    Own(Shared& shared, const Options& options);
    kit::Informer addresses, gateways;
    Pool pool;
    Services services;
    GatewayAddresses gateway_addresses;
    Placement placement;
  };
  struct Outside {
    Outside(Shared& shared, const Options& options);
    Provider provider;
    ProviderBalancers balancers;
    Services services;
    Nodes nodes;
    Routes routes;
    ProviderVolumes volumes;
    std::unique_ptr<bus::Timer> repeat_timer;

   private:
    void arm_repeat(bus::Clock& clock);
  };
  void set_fence(const std::optional<kit::Fence>& fence);

  kit::Client client_;
  kit::Informer services_, nodes_;
  kit::Recorder recorder_;
  Shared shared_;
  std::unique_ptr<Own> own_;
  std::unique_ptr<Outside> outside_;
  std::unique_ptr<OnNodes> on_nodes_;
  std::unique_ptr<IngressEndpoints> ingress_endpoints_;
  NfsVolumes nfs_;
  std::unique_ptr<Volumes> volumes_;
  std::unique_ptr<Queues> queues_;
  std::unique_ptr<kit::Election> election_;
};

}  // namespace kubus::cloud
