// A kernel in memory.
#pragma once

#include <map>
#include <set>

#include "agents/network/routes/kernel.h"

namespace kubus::network::testing {

inline ip::Address ip(const char* text) {
  return ip::parse_address(text).value();
}
inline ip::Range range(const char* text) {
  return ip::parse_range(text).value();
}

// For the messages of failed expectations.
inline std::string text_of(const State& state) {
  std::string out;
  auto add = [&](const ip::Address& address) { out += " " + ip::text_of(address); };
  if (state.tunnel) add(state.tunnel->address);
  for (const auto& [gateway, machine] : state.machines) {
    out += "\nmachine";
    add(gateway);
    add(machine);
  }
  for (const auto& [range, route] : state.routes) {
    out += "\nroute " + route.device + " " + std::to_string(route.mtu);
    for (const ip::Address& address : {range.first, range.last, route.gateway}) add(address);
  }
  return out;
}

class FakeKernel : public Kernel {
 public:
  Result<State> read() override {
    ++reads;
    if (!broken.empty()) return Error(Code::kUnavailable, broken);
    return state;
  }
  Path path_to(const ip::Address& address) override {
    ++reads;
    return paths[address];
  }
  Status create(const Tunnel& tunnel) override {
    ++changes;
    if (!tunnels_work) return Error(Code::kUnavailable, "no VXLAN");
    if (auto status = remove_tunnel(); !status) return status;
    state.tunnel = tunnel;
    return {};
  }
  Status remove_tunnel() override {
    ++changes;
    if (state.tunnel) {
      std::erase_if(state.routes,
                    [&](const auto& r) { return r.second.device == state.tunnel->device; });
    }
    state.tunnel.reset();
    state.machines.clear();
    return {};
  }
  Status set_machine(const ip::Address& gateway, const ip::Address& machine) override {
    ++changes;
    if (!state.tunnel) return Error(Code::kUnavailable, "no tunnel");
    state.machines[gateway] = machine;
    return {};
  }
  Status remove_machine(const ip::Address& gateway) override {
    ++changes;
    state.machines.erase(gateway);
    return {};
  }
  Status set_route(const ip::Range& range, const Route& route) override {
    ++changes;
    if (foreign.count(range)) return Error(Code::kConflict, "another program has a route");
    // A packet must find its way from the first moment.
    bool tunnelled = state.tunnel && route.device == state.tunnel->device;
    if (tunnelled && !state.machines.count(route.gateway))
      return Error(Code::kInternal, "nobody is behind the gateway");
    state.routes[range] = route;
    return {};
  }
  Status remove_route(const ip::Range& range) override {
    ++changes;
    state.routes.erase(range);
    return {};
  }
  void on_change(std::function<void()> handler) override { changed = std::move(handler); }

  State state;
  std::map<ip::Address, Path> paths;
  std::set<ip::Range> foreign;
  std::string broken;
  bool tunnels_work = true;
  int changes = 0, reads = 0;
  std::function<void()> changed;
};

}  // namespace kubus::network::testing
