// Publishes this machine's public key and addresses on its Node, or withdraws them. Loop thread
// only.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "agents/network/wireguard/mesh.h"
#include "bus/kit/client.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::network {

class Reporter {
 public:
  Reporter(bus::Ports ports, kit::Client& client, std::string node)
      : ports_(ports), client_(client), node_(std::move(node)) {}
  Reporter(const Reporter&) = delete;

  // Patches the Node until it has `wanted`; an empty report removes the annotations. `published`:
  // what the Node is known to have.
  void set(const Report& wanted, const pod_network::WireguardPeer& published);

 private:
  void send();

  bus::Ports ports_;
  kit::Client& client_;
  std::string node_;
  Report wanted_;
  bool due_ = false, busy_ = false;
  std::string refusal_;  // the last logged one
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::network
