#include "agents/network/wireguard/interface.h"

#include <arpa/inet.h>
#include <net/if.h>
#include <netlink/errno.h>
#include <nftables/libnftables.h>
#include <sys/socket.h>
#include <unistd.h>

#include <filesystem>
#include <utility>
#include <vector>

#include "agents/network/wireguard/guard.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/range_list.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/interface/interfaces.h"
#include "services/common/host/os/addresses.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"

namespace kubus::network {
namespace {

constexpr const char* kKeepaliveSeconds = "15";
constexpr size_t kMaxWgArguments = 4000;
constexpr uint16_t kDiscardPort = 9;

// Its output may have the private key, so a failure returns only the line that names the reason.
Result<std::string> run_wg(std::vector<std::string> words) {
  std::string program = find_program("wg");
  if (program.empty()) return Error(Code::kUnavailable, "wg is not installed");
  words.insert(words.begin(), program);
  bool secret = words[1] != "set";
  auto ended = run_program(words, secret ? Capture::kStdout : Capture::kBoth);
  if (!ended) return ended.error();
  if (ended->succeeded()) return ended->output;
  return Error(Code::kUnavailable,
               "`wg " + words[1] + "` has failed" + (secret ? "" : ": " + ended->output));
}

Status ensure_key(const std::string& path) {
  constexpr int kSecretDirectory = 0700;
  if (!read_or_empty(path).empty()) return {};
  auto key = run_wg({"genkey"});
  if (!key) return key.error();
  Status s = make_directories(std::filesystem::path(path).parent_path(), kSecretDirectory);
  return s ? write_file(path, *key + "\n", kSecretMode) : s;
}

bool is_of_kernel(rtnl_link* link) {
  const char* kind = rtnl_link_get_type(link);
  return kind != nullptr && std::string_view(kind) == "wireguard";
}

}  // namespace

Result<DeviceState> parse_dump(std::string_view text) {
  constexpr size_t kOwnFields = 4, kPeerFields = 8;
  const Error malformed(Code::kInternal, "the output of `wg show` is malformed");
  std::vector<std::string_view> own = split_text(take_until(&text, '\n'), '\t');
  if (own.size() != kOwnFields) return malformed;
  DeviceState out{own[1] == "(none)" ? "" : std::string(own[1]), leading_integer<uint16_t>(own[2])};
  while (!text.empty()) {
    std::vector<std::string_view> fields = split_text(take_until(&text, '\n'), '\t');
    if (fields.size() != kPeerFields) return malformed;
    Peer& peer = out.peers[std::string(fields[0])];
    if (fields[2] != "(none)") peer.endpoint = fields[2];
    for (std::string_view cidr : split_text(fields[3], ',')) {
      if (auto range = ip::parse_range(cidr)) peer.addresses.insert(*range);
    }
    peer.keepalive = fields[7] != "off";
    out.received[std::string(fields[0])] = leading_integer<uint64_t>(fields[5]);
  }
  return out;
}

WireguardInterface::WireguardInterface(std::string name, std::string key_file, uint16_t port)
    : name_(std::move(name)),
      key_file_(std::move(key_file)),
      port_(port),
      socket_(nl_socket_alloc()),
      nftables_(nullptr),
      poker_(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)),
      userspace_(name_) {
  nl_connect(socket_.get(), NETLINK_ROUTE);  // a failure shows in each request
}

WireguardInterface::~WireguardInterface() {
  if (nftables_ != nullptr) nft_ctx_free(nftables_);
  ::close(poker_);
}

// ---- the guard ----

Result<std::string> WireguardInterface::run_nftables(const std::string& commands) {
  constexpr size_t kMaxErrorBytes = 600;
  if (nftables_ == nullptr) {
    nftables_ = nft_ctx_new(NFT_CTX_DEFAULT);
    nft_ctx_buffer_output(nftables_);
    nft_ctx_buffer_error(nftables_);
  }
  bool done = nft_run_cmd_from_buffer(nftables_, commands.c_str()) == 0;
  // Reading a buffer empties it.
  std::string output = nft_ctx_get_output_buffer(nftables_);
  std::string error = nft_ctx_get_error_buffer(nftables_);
  if (done) return output;
  return Error(Code::kUnavailable, "nftables: " + error.substr(0, kMaxErrorBytes));
}

std::string WireguardInterface::listed_guard() {
  std::string out;
  for (ip::Family family : ip::kFamilies) {
    std::string table = guard_table(name_, family);
    if (guard_.find(table) == std::string::npos) continue;
    auto listed = run_nftables("list table " + table + "\n");
    if (!listed) return "";
    out += *listed;
  }
  return out;
}

Status WireguardInterface::ensure_guard(const std::string& commands) {
  if (commands == guard_ && !listed_.empty() && listed_ == listed_guard()) return {};
  if (auto written = run_nftables(commands); !written) return written.error();
  guard_ = commands;
  listed_ = listed_guard();
  return {};
}

// ---- the interface ----

LinkPointer WireguardInterface::find_link() const {
  rtnl_link* found = nullptr;
  if (rtnl_link_get_kernel(socket_.get(), 0, name_.c_str(), &found) < 0) return nullptr;
  return LinkPointer(found);
}

// Returns whether it had to do anything.
Result<bool> WireguardInterface::ensure_link() {
  LinkPointer link = find_link();
  if (!link) {
    userspace_.stop();
    configured_ = false;
    LinkPointer wanted(rtnl_link_alloc());
    rtnl_link_set_name(wanted.get(), name_.c_str());
    rtnl_link_set_type(wanted.get(), "wireguard");
    int error = rtnl_link_add(socket_.get(), wanted.get(), NLM_F_CREATE | NLM_F_EXCL);
    Status s = error == -NLE_OPNOTSUPP ? userspace_.create_interface()
                                       : status_of(error, "create the interface " + name_);
    if (!s) return s.error();
    if (link = find_link(); !link) return Error(Code::kUnavailable, name_ + " has vanished");
  }
  bool down = !(rtnl_link_get_flags(link.get()) & IFF_UP);
  if (down) {
    LinkPointer up(rtnl_link_alloc());
    rtnl_link_set_flags(up.get(), IFF_UP);
    int error = rtnl_link_change(socket_.get(), link.get(), up.get(), 0);
    if (Status s = status_of(error, "bring " + name_ + " up"); !s) return s.error();
  }
  if (is_of_kernel(link.get())) return down;
  Result<bool> started = userspace_.ensure();
  if (!started || *started) configured_ = false;
  return started ? Result<bool>(down || *started) : started;
}

Status WireguardInterface::configure() {
  if (Status s = ensure_key(key_file_); !s) return s;
  std::vector<std::string> words{"set", name_, "private-key", key_file_};
  // wireguard-go opens its socket again even for the same port.
  auto port = run_wg({"show", name_, "listen-port"});
  if (!port || *port != std::to_string(port_))
    words.insert(words.end(), {"listen-port", std::to_string(port_)});
  auto done = run_wg(std::move(words));
  return done ? Status() : Status(done.error());
}

// Without any, it leaves those that the interface has.
Status WireguardInterface::set_addresses(const std::set<ip::Address>& addresses) {
  if (addresses.empty()) return {};
  auto entry = [this](const ip::Address& address) {
    InterfaceAddressPointer out(rtnl_addr_alloc());
    rtnl_addr_set_ifindex(out.get(), static_cast<int>(::if_nametoindex(name_.c_str())));
    rtnl_addr_set_local(out.get(), nl_address(address).get());
    if (address.family == ip::Family::kV6) rtnl_addr_set_flags(out.get(), IFA_F_NODAD);
    return out;
  };
  std::set<ip::Address> missing = addresses;
  int error = 0;
  for (const agents::InterfaceAddress& own : agents::interface_addresses()) {
    if (own.interface == name_ && missing.erase(own.address) == 0 && error >= 0)
      error = rtnl_addr_delete(socket_.get(), entry(own.address).get(), 0);
  }
  for (const ip::Address& address : missing) {
    if (error >= 0) error = rtnl_addr_add(socket_.get(), entry(address).get(), 0);
  }
  return status_of(error, "set the addresses of " + name_);
}

Result<bool> WireguardInterface::ensure(const DeviceSetup& setup) {
  if (Status s = ensure_guard(setup.guard); !s) return s.error();
  Result<bool> repaired = ensure_link();
  if (!repaired) return repaired;
  bool changed = *repaired || !configured_;
  if (Status s = configured_ ? Status() : configure(); !s) return s.error();
  configured_ = true;
  if (Status s = set_addresses(setup.addresses); !s) return s.error();
  return changed;
}

Status WireguardInterface::remove() {
  userspace_.stop();
  if (LinkPointer link = find_link()) {
    int error = rtnl_link_delete(socket_.get(), link.get());
    if (Status s = status_of(error, "remove the interface " + name_); !s) return s;
  }
  for (ip::Family family : ip::kFamilies) {
    std::string table = guard_table(name_, family);
    if (!run_nftables("list table " + table + "\n")) continue;
    if (auto removed = run_nftables("delete table " + table + "\n"); !removed)
      return removed.error();
  }
  return {};
}

// ---- peers ----

Result<DeviceState> WireguardInterface::read() {
  auto dump = run_wg({"show", name_, "dump"});
  if (!dump) return dump.error();
  auto state = parse_dump(*dump);
  if (!state || (!state->key.empty() && state->port == port_)) return state;
  configured_ = false;
  return Error(Code::kUnavailable, name_ + " has lost its key or its port");
}

// Removals come first: the successor of a Node may have its range.
Status WireguardInterface::change(const Peers& set, const std::set<std::string>& remove) {
  Status all;
  std::vector<std::string> words;
  auto flush = [&](size_t above) {
    if (words.size() <= above) return;
    words.insert(words.begin(), {"set", name_});
    if (auto done = run_wg(std::exchange(words, {})); !done && all) all = done.error();
  };
  for (const std::string& key : remove) {
    words.insert(words.end(), {"peer", key, "remove"});
    flush(kMaxWgArguments);
  }
  for (const auto& [key, peer] : set) {
    words.insert(words.end(), {"peer", key, "allowed-ips",
                               ip::cidrs_of({peer.addresses.begin(), peer.addresses.end()}),
                               "persistent-keepalive", peer.keepalive ? kKeepaliveSeconds : "off"});
    if (!peer.endpoint.empty()) words.insert(words.end(), {"endpoint", peer.endpoint});
    flush(kMaxWgArguments);
  }
  flush(0);
  return all;
}

// The socket is bound to the interface, so a Node's range can't direct the packet elsewhere.
void WireguardInterface::poke(const ip::Address& address) {
  sockaddr_in to{};
  to.sin_family = AF_INET;
  to.sin_port = htons(kDiscardPort);
  to.sin_addr.s_addr = htonl(static_cast<uint32_t>(address.number));
  auto size = static_cast<socklen_t>(name_.size());
  if (::setsockopt(poker_, SOL_SOCKET, SO_BINDTODEVICE, name_.c_str(), size) == 0)
    ::sendto(poker_, "", 0, 0, reinterpret_cast<sockaddr*>(&to), sizeof to);
}

std::optional<ip::Address> WireguardInterface::source_towards(const ip::Address& address) {
  return ip::parse_address(address_towards(ip::text_of(address)));
}

}  // namespace kubus::network
