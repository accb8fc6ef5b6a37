// Gives Services of type LoadBalancer the addresses of the nodes whose proxies report their ports
// as free. It sets no finalizer, because nothing outlives the Service. Loop thread only.
#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "bus/kit/reconciler.h"
#include "services/cloud/balancers/plan.h"
#include "services/cloud/shared/shared.h"
#include "services/common/kinds/balancing/node_addresses.h"

namespace kubus::cloud {

class OnNodes {
 public:
  // Without a class it only withdraws the addresses that Services still have.
  OnNodes(Shared& shared, std::optional<BalancerClass> own);
  OnNodes(const OnNodes&) = delete;

  void set_fence(const std::optional<kit::Fence>& fence) { reconciler_.set_fence(fence); }

 private:
  // What all Services and EndpointSlices mean for each Service.
  struct Index {
    std::map<balancing::Port, Object> owners;
    std::map<int64_t, std::string>
        node_ports;  // those outside the usual range, with their Services
    std::map<std::pair<std::string, balancing::Port>, std::string>
        external;                                        // Services' externalIPs
    std::map<std::string, std::set<std::string>> ready;  // nodes with endpoints, for policy Local
  };
  struct Outcome {
    boost::json::array ingress = {};
    std::string obstacle = {};  // of the Service, or of the first node that has one
    bool pending = false;       // the obstacle is expected to end by itself
  };

  void on_service(const kit::Informer::Change& change);
  void on_report(const bus::Message& message);
  void add_all(Revision revision = {});
  bool is_own(const Object& service) const;
  const Index& index();
  std::string obstacle_of(const Object& service);
  std::optional<std::string> obstacle_at(const Object& service, const Object& node);
  Outcome outcome_of(const Object& service);
  std::string held_ports(const Object& service, bool served);
  bool release_from_range(kit::Pass& pass, const Object& service);
  void reconcile(kit::Pass& pass);

  Shared& shared_;
  std::optional<BalancerClass> own_;
  kit::Informer slices_, range_addresses_;
  std::set<std::string> keys_;  // of the Services that are load balancers or have the condition
  std::optional<Index> index_;  // nullopt: outdated
  std::map<std::string, boost::json::object, std::less<>> reports_;  // obstacles, by node
  kit::Reconciler reconciler_;
  std::unique_ptr<bus::Subscription> heartbeats_;
};

}  // namespace kubus::cloud
