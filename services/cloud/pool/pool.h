// Load balancers of this cluster: each has an address of each of its families from a range, which a
// node announces in the local network. A LoadBalancerAddress, whose name is the address, records
// who has it, so two Services or Gateways never have the same. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/base/range_list.h"
#include "services/cloud/balancers/balancers.h"
#include "services/cloud/shared/shared.h"
#include "services/common/kinds/gateways/own_address.h"

namespace kubus::cloud {

class Pool final : public Balancers {
 public:
  // `addresses`: all LoadBalancerAddresses.
  Pool(Shared& shared, kit::Informer& addresses, std::vector<ip::Range> ranges);
  Pool(const Pool&) = delete;

  std::string describe(const Object& service) override;
  void ensure(const Object& service, Ensured done) override;
  // Also takes a Gateway.
  void remove(const Object& service, std::function<void(Status)> done) override;
  void ensure_for_gateway(const Object& gateway, Ensured done);
  gateways::AddressRange range() const;

 private:
  // The address of one family of a Service or Gateway.
  struct Slot {
    ip::Family family;
    std::string requested, earlier;  // in the spec and in the status; "" : none
    std::string address = {};        // "" : none yet
  };
  std::vector<Slot> slots_of(const Object& service) const;
  std::set<std::string> addresses_of(std::string_view uid) const;
  Result<std::string> choose(const Object& owner, const Slot& slot) const;
  bool is_usable(const ip::Address& address) const;
  bool is_free(const ip::Address& address) const;
  void keep_fitting(const Object& owner, std::vector<Slot>* slots);
  void fill(const Object& owner, std::vector<Slot> slots, Ensured done);
  void remove(const std::string& address, std::function<void(Status)> done);

  Shared& shared_;
  kit::Informer& addresses_;
  std::vector<ip::Range> ranges_;
  // Addresses that the cache doesn't show yet, with the uid of their owner; "" : unknown.
  std::map<std::string, std::string> taken_;
  Lifetime lifetime_;
};

}  // namespace kubus::cloud
