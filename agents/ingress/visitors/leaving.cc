#include "agents/ingress/visitors/leaving.h"

#include <fmt/format.h>
#include <nftables/libnftables.h>
#include <poll.h>

#include <algorithm>
#include <cstring>
#include <memory>
#include <sstream>

#include "agents/ingress/config/health.h"
#include "agents/ingress/haproxy/control.h"
#include "agents/ingress/haproxy/main_file.h"
#include "agents/ingress/haproxy/socket.h"
#include "agents/ingress/haproxy/waiting.h"
#include "agents/ingress/visitors/keepalived.h"
#include "services/common/host/interface/interfaces.h"
#include "services/common/host/os/files.h"

namespace kubus::ingress::visitors {
namespace {

constexpr int kBalancerMs = 10'000;  // for a load balancer to notice the failing health URL
constexpr std::chrono::seconds kRequestsTime{10}, kLastRequestsTime{2};
constexpr std::chrono::milliseconds kConnectionsPause{50};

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

// The kernel prints an address as words in the machine's byte order.
std::string as_in_proc(const std::string& address, uint16_t port) {
  const auto parsed = ip::parse_address(address);
  if (!parsed) return "";
  const std::vector<uint8_t> bytes = ip::bytes_of(*parsed);
  std::vector<uint32_t> words(bytes.size() / sizeof(uint32_t));
  std::memcpy(words.data(), bytes.data(), bytes.size());
  std::string out;
  for (uint32_t one : words) out += fmt::format("{:08X}", one);
  return out + fmt::format(":{:04X}", port);
}

// Returns the connections to haproxy on which data may still have to be sent.
Connections connections_to(const Listening& haproxy) {
  static const std::set<std::string> kOpenStates{"01", "03", "04", "08", "09"};
  std::set<std::string> locals;
  for (uint16_t port : haproxy.ports) {
    for (const std::string& address : {haproxy.address, haproxy.shared_address})
      locals.insert(as_in_proc(address, port));
  }
  for (const auto& [address, port] : haproxy.others) locals.insert(as_in_proc(address, port));
  std::vector<std::string> lines = read_lines("/proc/net/tcp");
  std::ranges::move(read_lines("/proc/net/tcp6"), std::back_inserter(lines));
  Connections out;
  for (const std::string& line : lines) {
    std::string number, local, remote, state;
    std::istringstream(line) >> number >> local >> remote >> state;
    if (!kOpenStates.contains(state)) continue;
    const size_t colon = local.find(':');
    if (locals.contains(local) || locals.contains(std::string(colon, '0') + local.substr(colon)))
      out.insert(local + " " + remote);
  }
  return out;
}

// Waits for the present connections, and returns those that haven't ended in time.
Connections drain(const Listening& haproxy) {
  Connections earlier = connections_to(haproxy);
  auto have_ended = [&] {
    const Connections now = connections_to(haproxy);
    std::erase_if(earlier, [&](const std::string& one) { return !now.contains(one); });
    return earlier.empty();
  };
  wait_until(kRequestsTime, have_ended, kConnectionsPause);
  return earlier;
}

bool holds(const std::string& address) {
  return std::ranges::any_of(agents::interface_addresses(),
                             [&](const auto& own) { return ip::text_of(own.address) == address; });
}

Status run_nftables(const std::string& commands) {
  std::unique_ptr<nft_ctx, decltype(&nft_ctx_free)> nft(nft_ctx_new(NFT_CTX_DEFAULT), nft_ctx_free);
  nft_ctx_buffer_error(nft.get());
  if (nft_run_cmd_from_buffer(nft.get(), commands.c_str()) == 0) return {};
  return Error(Code::kInternal, fmt::format("nftables: {}", nft_ctx_get_error_buffer(nft.get())));
}

}  // namespace

Status leave(const std::string& directory, int process) {
  if (!set_variable(directory, kLeavingVariable, process)) {
    stop_keepalived(directory);
    return {};
  }
  if (auto checked = get_variable(directory, kCheckedVariable); checked && *checked != 0)
    ::poll(nullptr, 0, kBalancerMs);
  Listening haproxy = read_listening(directory);
  const Connections lasting = drain(haproxy);
  if (!holds(haproxy.shared_address)) {
    stop_keepalived(directory);
    return {};
  }
  // A move of the address ends its connections, so there must be none. This machine ignores new
  // ones for a moment; their clients try again after a second, and reach the next holder.
  haproxy.address = haproxy.shared_address;
  haproxy.others.clear();
  const std::string table = "kubus-leaving-" + haproxy.address;
  Status paused = run_nftables(fmt::format(kPauseTable, table, haproxy.address));
  auto is_quiet = [&] { return std::ranges::includes(lasting, connections_to(haproxy)); };
  wait_until(kLastRequestsTime, is_quiet, kConnectionsPause);
  stop_keepalived(directory);
  return paused ? run_nftables("delete table ip " + table) : paused;
}

Result<bool> check_leaving(const std::string& directory) {
  auto process = get_variable(directory, kLeavingVariable);
  if (!process) return process.error();
  // A command that has lost its parent names the first process, which never ends.
  if (*process > 1 && is_alive(*process)) return true;
  if (*process != 0) (void)set_variable(directory, kLeavingVariable, 0);
  return false;
}

}  // namespace kubus::ingress::visitors
