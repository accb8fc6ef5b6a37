// Keeps the rules that need nothing from the bus in the kernel: the openings in the machine's
// firewalls, the address translation of Pods, and the guard of 127.0.0.1. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "agents/proxy/firewall/openings.h"
#include "agents/proxy/mode.h"
#include "agents/proxy/refused/report.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::proxy {

struct UpkeepOptions {
  std::string name;  // of the cluster's nftables table
  Mode mode = Mode::kNftables;
  ClusterTraffic traffic;   // without peers
  std::string tunnel = {};  // the interface of the network agent
  std::string cni_results = "/var/lib/cni/results";
  // Called after another program has removed the rules of Services, in modes that don't notice it.
  std::function<void()> services_lost = {};
  // Called after another program has removed tables of nftables.
  std::function<void()> tables_lost = {};
  // Called for a Pod whose hostPorts nftables refuses, and each minute while that lasts.
  std::function<void(const RefusedObject& pod, const std::string& complaint)> refused = {};
};

class Upkeep {
 public:
  // Checks at once, then every second. A check reads the rules only if something has changed.
  Upkeep(const bus::Ports& ports, UpkeepOptions options);
  Upkeep(const Upkeep&) = delete;

 private:
  class Check;
  void check();

  bus::Ports ports_;
  std::shared_ptr<Check> check_;
  std::unique_ptr<bus::Timer> timer_;
  std::string reported_;  // the last error
  Lifetime lifetime_;
};

// Removes the openings and the address translation.
Status remove_upkept_rules(const std::string& name);

}  // namespace kubus::proxy
