// A WireGuard interface in memory.
#pragma once

#include <utility>
#include <vector>

#include "agents/network/wireguard/device.h"

namespace kubus::network::testing {

// A well-formed key that starts with this letter.
inline std::string key_of(char letter) {
  return std::string(42, letter) + "A=";
}

class FakeDevice : public Device {
 public:
  explicit FakeDevice(char letter) : state{key_of(letter)} {}

  Result<bool> ensure(const DeviceSetup& wanted) override {
    setup = wanted;
    if (!broken.empty()) return Error(Code::kUnavailable, broken);
    return std::exchange(restarted, false);
  }
  Result<DeviceState> read() override { return state; }
  Status change(const Peers& set, const std::set<std::string>& remove) override {
    ++changes;
    for (const std::string& key : remove) state.peers.erase(key);
    for (const auto& [key, peer] : set) state.peers[key] = peer;
    return {};
  }
  void poke(const ip::Address& address) override { poked.push_back(address); }
  std::optional<ip::Address> source_towards(const ip::Address&) override { return source; }

  DeviceState state;
  DeviceSetup setup;
  std::string broken;
  bool restarted = true;
  int changes = 0;
  std::vector<ip::Address> poked;
  std::optional<ip::Address> source;
};

}  // namespace kubus::network::testing
