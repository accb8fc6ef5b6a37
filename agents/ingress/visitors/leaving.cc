#include "agents/ingress/visitors/leaving.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <nftables/libnftables.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <functional>
#include <sstream>

#include "agents/ingress/config/files.h"
#include "agents/ingress/config/health.h"
#include "agents/ingress/haproxy/socket.h"
#include "agents/ingress/visitors/keepalived.h"
#include "services/common/host/os/files.h"

namespace kubus::ingress::visitors {
namespace {

constexpr int kConnectionPollMs = 50;
constexpr int kBalancerMs = 10'000, kRequestsMs = 10'000, kLastRequestsMs = 2000;

// The element's timeout ends the pause even if this process dies.
constexpr const char* kPauseTable = R"(table ip {0} {{
  set paused {{ type ipv4_addr; flags timeout; elements = {{ {1} timeout 10s }}; }}
  chain input {{
    type filter hook input priority -10;
    ip daddr @paused tcp flags & (syn | ack) == syn drop
  }}
}})";

// Each is "LOCAL REMOTE", as the kernel prints these addresses.
using Connections = std::set<std::string>;

// Returns the connections to haproxy on which data may still have to be sent.
Connections connections_to(const std::set<Endpoint>& listeners) {
  static const std::set<std::string> kOpenStates{"01", "03", "04", "08", "09"};
  std::set<std::string> locals;
  for (const Endpoint& e : listeners)
    locals.insert(fmt::format("{:08X}:{:04X}", ::inet_addr(e.address.c_str()), e.port));
  Connections out;
  for (const std::string& line : read_lines("/proc/net/tcp")) {
    std::string number, local, remote, state;
    std::istringstream(line) >> number >> local >> remote >> state;
    if (!kOpenStates.contains(state)) continue;
    if (locals.contains(local) || locals.contains("00000000" + local.substr(local.find(':'))))
      out.insert(local + " " + remote);
  }
  return out;
}

void wait_for(int milliseconds, const std::function<bool()>& done) {
  for (int waited = 0; waited < milliseconds && !done(); waited += kConnectionPollMs)
    ::poll(nullptr, 0, kConnectionPollMs);
}

Status run_nftables(const std::string& commands) {
  std::unique_ptr<nft_ctx, decltype(&nft_ctx_free)> nft(nft_ctx_new(NFT_CTX_DEFAULT), nft_ctx_free);
  nft_ctx_buffer_error(nft.get());
  if (nft_run_cmd_from_buffer(nft.get(), commands.c_str()) == 0) return {};
  return Error(Code::kInternal, fmt::format("nftables: {}", nft_ctx_get_error_buffer(nft.get())));
}

// A move of the address ends its connections, so there must be none. This machine ignores new ones
// for a moment; their clients try again after a second, and reach the next holder. `lasting`: those
// that aren't worth waiting for.
Status hand_over(const Folder& folder, const ip::Address& shared, const Connections& lasting) {
  const std::string address = ip::text_of(shared), table = "kubus-leaving-" + address;
  std::set<Endpoint> listeners;
  for (const Endpoint& e : folder.listeners()) listeners.insert({address, e.port});
  Status paused = run_nftables(fmt::format(kPauseTable, table, address));
  wait_for(kLastRequestsMs,
           [&] { return std::ranges::includes(lasting, connections_to(listeners)); });
  stop_keepalived(folder);
  return paused ? run_nftables("delete table ip " + table) : paused;
}

}  // namespace

Status leave(const Folder& folder) {
  // Without the file, as on a full disk, the agent may undo this. It is still worth doing.
  Status noted = make_directories(folder.path());
  if (noted) noted = write_in_place(folder.leaving(), std::to_string(::getppid()));
  if (!ask(folder.haproxy, kAdminSocket, kSetLeaving)) {
    stop_keepalived(folder);
    return {};
  }
  if (exists(folder.checked())) ::poll(nullptr, 0, kBalancerMs);
  const std::set<Endpoint> listeners = folder.listeners();
  Connections earlier = connections_to(listeners);
  wait_for(kRequestsMs, [&] {
    const Connections now = connections_to(listeners);
    std::erase_if(earlier, [&](const std::string& one) { return !now.contains(one); });
    return earlier.empty();
  });
  auto shared = ip::parse_address(read_or_empty(folder.address()));
  if (shared && !holding_interface(*shared).empty()) {
    if (Status s = hand_over(folder, *shared, earlier); !s) return s;
  }
  stop_keepalived(folder);
  return noted;
}

}  // namespace kubus::ingress::visitors
