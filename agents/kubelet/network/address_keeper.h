// Keeps the addresses of this node's Pods on disk, where kubus-cni finds them after a boot. An
// address belongs to one Pod. Loop thread only.
#pragma once

#include <string>
#include <vector>

#include "schemas/lib/object.h"
#include "services/common/host/node/latest_write.h"
#include "services/common/host/node/pod_network/pod_addresses.h"

namespace kubus::kubelet {

// Returns the valid addresses among the texts, IPv4 first.
std::vector<ip::Address> sorted_addresses(const std::vector<std::string>& texts);

class AddressKeeper {
 public:
  // Without a file, as after an upgrade, starts with the addresses in the status of `last_known`.
  AddressKeeper(bus::Ports ports, const std::string& state_dir,
                const std::vector<Object>& last_known);

  const pod_network::AddressedPods& all() const { return pods_; }
  // Also removes the Pod's addresses from all other Pods.
  void set(const std::string& uid, const pod_network::AddressedPod& pod);
  void erase(const std::string& uid);

 private:
  void write_in_background();

  std::string state_dir_;
  pod_network::AddressedPods pods_;
  agents::LatestWrite writes_;
};

}  // namespace kubus::kubelet
