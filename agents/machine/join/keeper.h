// Starts the upgrades that are ordered in this machine's Node. On a machine that has joined, it
// first reports the release, and keeps the CAs, the certificate and the bus servers current. Loop
// thread only.
#pragma once

#include <optional>

#include "agents/machine/join/servers.h"
#include "bus/kit/informer.h"
#include "services/common/host/node/node_order.h"

namespace kubus::machine {

struct NodeKeeperEdges {
  Disk& disk;
  std::function<Status()> start_upgrade;  // repeated each second until the order is removed
  std::function<void(Error)> on_refused;  // the control plane doesn't work with this release
  // Gets each version of the Node; an empty one after its deletion. May be empty.
  std::function<void(const Object&)> on_node = {};
};

struct NodeKeeperOptions {
  kit::ClientOptions client;
  Layout layout;
  std::string node;
  bool joined = false;
  std::string digest;  // of the programs
};

class NodeKeeper {
 public:
  NodeKeeper(bus::Ports ports, NodeKeeperEdges edges, NodeKeeperOptions options);

  // Gets a certificate for this address if the NodeCredential has another one, which a clone of
  // this machine has left there.
  void restore_address(const std::string& address);

 private:
  void announce();
  void renew();
  void renew_for(const std::string& address, const kit::Client::Done<bool>& done);
  void check_order();

  bus::Ports ports_;
  NodeKeeperEdges edges_;
  NodeKeeperOptions options_;
  kit::Client client_;
  kit::Informer nodes_;
  std::optional<ServerKeeper> servers_;
  std::unique_ptr<bus::Timer> next_, upgrading_, restoring_;
  std::optional<agents::NodeOrder> renewal_order_;
  std::function<void()> confirm_;  // set while that order waits for a renewal to start
  std::string lost_address_;       // set until a renewal has restored it
  bool renewing_ = false;
};

}  // namespace kubus::machine
