// The CSI drivers of this node: finds the sockets of plugins in the registry, and registers them.
// A driver is registered while its socket exists. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "agents/kubelet/cri/csi_plugins.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/object.h"

namespace kubus::kubelet {

struct CsiDriver {
  std::string endpoint;  // on the node
  std::string root;      // the kubelet's directory, as the plugin sees it
  CsiNodeInfo info;
  friend bool operator==(const CsiDriver&, const CsiDriver&) = default;
};

class CsiDrivers {
 public:
  using ByName = std::map<std::string, CsiDriver>;
  struct Edges {
    CsiPlugins& plugins;           // outlives it
    std::function<Object()> node;  // empty: not known yet
    // First called when all sockets that existed at the start have been tried.
    std::function<void(const ByName&)> changed;
  };

  CsiDrivers(bus::Ports ports, Edges edges, std::string state_dir)
      : ports_(ports), edges_(std::move(edges)), state_dir_(std::move(state_dir)) {}
  void start() { scan(); }
  // Returns kUnavailable with the reason if the driver isn't registered.
  Result<CsiDriver> find(const std::string& name) const;

 private:
  struct Socket {
    std::string identity, name;
    std::optional<CsiDriver> driver;  // once registered
    std::string refusal;
    uint64_t number = 0;  // of two sockets for one driver, the later counts
    int failures = 0;
    bool busy = false;
    bus::Instant retry_at;
  };
  void scan();
  void ask(const std::string& path, Socket& socket);
  void on_offer(const std::string& path, Socket& socket, const PluginOffer& offer);
  Status check(const CsiNodeInfo& info) const;
  void finish(const std::string& path, Socket& socket, const Result<CsiDriver>& driver);
  void report();
  // Returns a completion that calls `f` with the socket, unless that was removed or replaced.
  template <class F>
  auto about(const std::string& path, const Socket& socket, F f);

  bus::Ports ports_;
  Edges edges_;
  std::string state_dir_;
  std::map<std::string, Socket> sockets_;  // by path
  ByName drivers_;
  uint64_t numbers_ = 0;
  bool reported_ = false;
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
