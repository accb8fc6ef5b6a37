// What keeps visitors served without the store. Each second, it takes the Pods of dead machines out
// of haproxy's backends, and lets keepalived run only if haproxy answers and the machine isn't cut
// off. Loop thread only.
#pragma once

#include <memory>
#include <string>

#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/host/interface/machine_watch.h"

namespace kubus::ingress::visitors {

class Upkeep {
 public:
  // `directory`: haproxy's. `leases_file`: see pool::lease_ends_file(); "": there is none.
  Upkeep(bus::Ports ports, std::string directory, std::string leases_file);
  Upkeep(const Upkeep&) = delete;

  // Call it once the store has sent the endpoints. From then on, a machine that has never answered
  // counts as one behind a firewall, and not as a dead one.
  void trust_endpoints() { trusts_endpoints_ = true; }

 private:
  void on_silence(const agents::Silence& silence);
  void check_cut_off();
  void begin_round();

  bus::Ports ports_;
  std::string directory_, leases_file_;
  agents::Silence silence_;
  bool trusts_endpoints_ = false, is_cut_off_ = false;
  agents::MachineWatch machines_;
  std::string trouble_;  // logged once
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::ingress::visitors
