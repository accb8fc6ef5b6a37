// Rejects all packets to fenced Pods (kinds/policy/fenced_pods.h), and resets their clients. Its
// table of nftables is the same in all modes, and stays when the process ends. Loop thread only.
#pragma once

#include "agents/proxy/nft/nftables.h"
#include "agents/proxy/rule_writer.h"
#include "bus/host/host.h"
#include "bus/kit/informer.h"
#include "schemas/lib/base/range_list.h"

namespace kubus::proxy {

class PodFence {
 public:
  struct Options {
    kit::ClientOptions client;
    std::string services_table, cluster_id;
    ip::ClusterRanges pods;  // no other address is ever blocked
    std::string node;
  };
  PodFence(bus::Host& host, Options options);

  static Status remove(const std::string& services_table, const std::string& cluster_id);

 private:
  std::string next_commands(bool whole);
  void reset_clients(int rounds);

  bus::Ports ports_;
  Options options_;
  kit::Client client_;
  kit::Informer sets_;
  Nftables nftables_;
  RuleWriter writer_;
  std::set<ip::Address> addresses_;
  std::unique_ptr<bus::Timer> timer_;
};

}  // namespace kubus::proxy
