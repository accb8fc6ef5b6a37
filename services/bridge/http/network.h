// Decides to which addresses Subscriptions may connect, and finds the endpoints of Services.
#pragma once

#include <boost/json/value.hpp>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "bus/kit/informer.h"
#include "schemas/lib/base/ip.h"

namespace kubus::bridge {

// What the decisions are based on. Pure.
class Network {
 public:
  struct Endpoint {
    std::string host, port;
  };

  // `allowed`: the administrator's exceptions. `local` returns the addresses of machines
  // that are known without the API.
  explicit Network(std::vector<ip::Range> allowed,
                   std::function<std::vector<ip::Address>()> local = {});

  // Records an object of ClusterNetwork::kinds(), by its resource. An empty `object` removes it.
  void set(std::string_view resource, const std::string& ns, const std::string& name,
           const Object& object);
  // Until then, everything is refused with kUnavailable.
  void set_complete() { complete_ = true; }

  // Returns kForbidden for loopback, link-local, unspecified and multicast addresses, for those of
  // the cluster's machines, and for those of Services that lead to one of these, unless allowed.
  Status permits(const std::string& address) const;
  // Returns kForbidden if the namespace is confined, and the endpoint is a Pod or a Service of
  // another one that no ReferenceGrant opens to its Subscriptions. The host is an address.
  Status permits_from(const std::string& ns, const Endpoint& endpoint) const;
  // Returns whether it is an address of a Pod, a Service, an endpoint or a machine.
  bool is_inside(const std::string& address) const;
  // Returns whether a proxy would reach something else at this address, or nothing: it is inside,
  // or needs the administrator's exception.
  bool is_local(const std::string& address) const;
  // Returns a ready endpoint for "[HOSTNAME.]NAME.NAMESPACE.svc[.cluster.local]", and nullopt for
  // other hosts. `turn` selects among several. Returns kUnavailable if there is none.
  Result<std::optional<Endpoint>> find_service(const Endpoint& named, size_t turn) const;

 private:
  using Key = std::pair<std::string, std::string>;  // namespace, name
  struct Service {
    std::vector<ip::Address> addresses;
    Object object;
    std::string external_name;
    bool headless = false;
    std::vector<ip::Address> cluster_ips = {};
  };
  struct Slice {
    std::string service;
    std::vector<ip::Address> backends;  // ready or not
    Object object;
  };

  static Service service_of(const boost::json::value& object, const Object& stored);
  static Slice slice_of(const boost::json::value& value, const Object& object);
  std::vector<const Slice*> slices_of(const Key& service) const;
  // Returns why the address itself is refused; "" if it isn't.
  std::string_view objection(const ip::Address& address) const;
  bool is_machine(const ip::Address& address) const;

  std::vector<ip::Range> allowed_;
  std::function<std::vector<ip::Address>()> local_;
  std::map<std::string, std::vector<ip::Address>> nodes_;
  std::map<std::string, std::vector<ip::Range>> pod_ranges_;  // by node
  std::map<Key, Service> services_;
  std::map<Key, Slice> slices_;
  std::set<std::string> confined_;  // namespaces
  std::map<Key, Object> grants_;
  bool complete_ = false;
};

// Keeps a Network current with this machine's addresses and the cluster's objects. Loop thread
// only.
class ClusterNetwork {
 public:
  // If the control plane is `replicated`, the Network is incomplete until the list of its machines
  // has arrived.
  ClusterNetwork(bus::Ports ports, kit::Client& client, std::vector<ip::Range> allowed,
                 bool replicated);
  const Network& network() const { return network_; }
  // Calls it once, when the Network becomes complete. Set it before the loop runs.
  void on_complete(std::function<void()> callback) { on_complete_ = std::move(callback); }

  // Returns the kinds that it follows.
  static std::vector<const schema::KindInfo*> kinds();
  bool is_synced() const;
  // For a start without a majority: until is_synced(), the Network decides by these objects of
  // kinds() and these machines of the control plane. Doesn't call the callback of on_complete().
  void assume(const std::vector<Object>& objects, const std::vector<ip::Address>& machines);

 private:
  void on_machines(ByteView list);
  void check_complete();

  std::vector<ip::Address> machines_;  // of a replicated control plane, which need not be Nodes
  Network network_;
  bool awaits_machines_;
  std::set<ObjectKey> assumed_;
  std::function<void()> on_complete_;
  std::unique_ptr<bus::Subscription> lists_;
  std::vector<std::unique_ptr<kit::Informer>> informers_;
};

}  // namespace kubus::bridge
