// This machine's WireGuard interface: the kernel's, or else wireguard-go's. The program wg
// configures both. Needs root. All calls block.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "agents/network/netlink/objects.h"
#include "agents/network/wireguard/device.h"
#include "agents/network/wireguard/userspace.h"

struct nft_ctx;

namespace kubus::network {

// Reads the output of `wg show INTERFACE dump`. Errors don't quote it: it has the private key.
Result<DeviceState> parse_dump(std::string_view text);

class WireguardInterface : public Device {
 public:
  // `key_file` is created if necessary. Works in the network namespace of the calling thread.
  explicit WireguardInterface(std::string name, std::string key_file = "", uint16_t port = 0);
  ~WireguardInterface() override;
  WireguardInterface(const WireguardInterface&) = delete;

  Result<bool> ensure(const DeviceSetup& setup) override;
  Result<DeviceState> read() override;
  Status change(const Peers& set, const std::set<std::string>& remove) override;
  void poke(const ip::Address& address) override;
  std::optional<ip::Address> source_towards(const ip::Address& address) override;

  // The first step of ensure() alone.
  Status ensure_guard(const std::string& commands);
  // Removes the interface, its process, and then the guard. The key stays.
  Status remove();

 private:
  Result<std::string> run_nftables(const std::string& commands);
  std::string listed_guard();
  LinkPointer find_link() const;
  Result<bool> ensure_link();
  Status configure();
  Status set_addresses(const std::set<ip::Address>& addresses);

  std::string name_, key_file_;
  uint16_t port_;
  SocketPointer socket_;
  nft_ctx* nftables_;
  int poker_;  // a UDP socket
  WireguardGo userspace_;
  std::string guard_, listed_;  // the commands that were last run, and the kernel's text of them
  bool configured_ = false;
};

}  // namespace kubus::network
