// Allocates addresses and ports that only one object may hold. Kept in memory and rebuilt from the
// objects at the start. Loop thread only.
#pragma once

#include <cstdint>
#include <string>
#include <unordered_set>
#include <vector>

#include <map>
#include "bus/ports/ports.h"
#include "schemas/lib/base/range_list.h"
#include "services/store/kinds/kinds.h"
#include "services/store/state/view.h"

namespace kubus::store {

// For dual stack, both CIDRs are "IPV4,IPV6".
struct Ranges {
  std::string service_cidr = "10.96.0.0/16";
  std::string pod_cidr = "10.244.0.0/16";
  std::string node_ports = "30000-32767";
  std::unordered_set<uint64_t> own_ports = {};  // no Service gets them
};

// Returns the cluster's list of added Pod ranges; "" if it has none.
std::string added_pod_ranges(const View& view);

class ClusterAllocator final : public kinds::Allocator {
 public:
  // kBadRequest: an invalid range.
  static Result<std::unique_ptr<ClusterAllocator>> make(const Ranges& ranges, bus::Random& random);

  Outcome claim_cluster_ip(ip::Family family, std::string* address) override;
  void release_cluster_ip(std::string_view address) override;
  Outcome claim_node_port(int32_t* port) override;
  void release_node_port(int32_t port) override;
  Outcome claim_pod_cidr(ip::Family family, std::string* cidr) override;
  void release_pod_cidr(std::string_view cidr) override;
  std::string cluster_ip_range(ip::Family family) const override;
  std::string node_port_range() const override { return ranges_.node_ports; }
  // With the ranges that had been added at the last rebuild().
  const ip::ClusterRanges& pod_ranges() const { return pod_ranges_; }
  // Returns how many more Nodes can get a range of each family.
  uint64_t room_for_nodes() const;
  // The address of Service default/kubernetes: the first of the range.
  std::string first_cluster_ip() const;
  // Kubernetes' usual address of Service kube-system/kube-dns, the tenth; "" if it is taken.
  std::string dns_cluster_ip() const;

  // rollback() undoes claims and releases since the savepoint; keep() makes them permanent.
  size_t savepoint() const { return undo_.size(); }
  void rollback(size_t to);
  void keep() { undo_.clear(); }
  // Starts over with the added Pod ranges of `view`, and what its objects hold.
  void rebuild(const View& view);

 private:
  struct Pool {
    uint64_t first = 0, count = 0, dynamic = 0;  // dynamic: first index for automatic choice
    std::unordered_set<uint64_t> taken;
    uint64_t next = 0;  // where the search for a free one begins, above `dynamic`
  };
  // Addresses or networks of one size. `first` counts them from the start of the range.
  struct AddressPool : Pool {
    ip::Range range;
    int host_bits = 0;  // of each
    ip::Range at(uint64_t index) const;
    // `count` if it isn't one of the pool.
    uint64_t index_of(const std::optional<ip::Range>& part) const;
  };
  struct Undo {
    Pool* pool;
    uint64_t index;
    bool claimed;
  };
  ClusterAllocator(const Ranges& ranges) : ranges_(ranges) {}
  void add_services(const ip::Range& services, bus::Random& random);
  void set_pod_ranges(std::vector<ip::Range> added);
  Outcome claim(Pool* pool, uint64_t index);
  Outcome claim_any(Pool* pool, uint64_t* index);
  Outcome claim_any_port(int32_t* port);
  void release(Pool* pool, uint64_t index);
  void take_service(const Object& service);
  void take_node(const Object& node);

  Ranges ranges_;
  Pool ports_;
  uint64_t preferred_ports_ = 0;  // how many, from ports_.dynamic on
  std::map<ip::Family, AddressPool> addresses_;
  ip::ClusterRanges pod_ranges_;
  std::map<ip::Family, std::vector<AddressPool>> cidrs_;  // in the order in which they are used
  std::vector<Undo> undo_;
};

}  // namespace kubus::store
