// Orders to the agents of a machine, as annotations of its Node. An agent removes the annotation
// when it has finished, so an order waits for a machine that is off. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "bus/kit/client.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::agents {

// Take over the cluster's CAs, and get a certificate of the one that signs.
inline constexpr const char* kRenewCertificateOrder = "kubus.io/renew-certificate";
// Give all Pods new tokens.
inline constexpr const char* kRenewTokensOrder = "kubus.io/renew-tokens";

class NodeOrder {
 public:
  // Is called once for each value of the annotation. It calls `done` when that has been carried
  // out.
  using Start = std::function<void(std::function<void()> done)>;

  NodeOrder(bus::Clock& clock, kit::Client& client, const char* annotation, Start start);
  NodeOrder(const NodeOrder&) = delete;
  // Takes each version of the Node; an empty one if there is none.
  void on_node(const Object& node);

 private:
  void confirm(const std::string& order);

  bus::Clock& clock_;
  kit::Client& client_;
  const char* annotation_;
  Start start_;
  Object node_;        // only while it has an order
  std::string order_;  // "" : none
  std::unique_ptr<bus::Timer> retry_;
  Lifetime lifetime_;
};

}  // namespace kubus::agents
