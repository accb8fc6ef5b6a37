#include "agents/network/wireguard/mesh.h"

#include <utility>

#include "agents/network/wireguard/guard.h"

namespace kubus::network {
namespace {

constexpr bus::Duration kTick = std::chrono::seconds(1);
constexpr int kTicksBetweenPokes = 5, kEagerTicks = 15;
constexpr bus::Duration kKeySpreadsIn = std::chrono::milliseconds(500);
// WireGuard answers packets within 10 seconds, and repeats its handshake after 15.
constexpr bus::Duration kSilentAfter = std::chrono::seconds(30);
constexpr size_t kMaxUnreached = 20;

bool is_range_of_node(const Cluster& cluster, const ip::Range& range) {
  return cluster.pods.contains(range) && ip::bits_of(range) == ip::node_bits(range.family());
}

// Two machines behind one NAT reach each other at their local addresses. In different networks
// the handshake fails, whoever has that address.
std::string endpoint_of(const Cluster& cluster, const Machine& machine) {
  const pod_network::WireguardPeer& peer = machine.wireguard;
  std::optional<ip::Address> address = machine.address;
  if (peer.tunnel_address)
    address = cluster.wireguard->tunnel_address ? peer.local_address : std::nullopt;
  if (!address || cluster.pods.contains({*address, *address})) return "";
  return ip::with_port(ip::text_of(*address), peer.port);
}

}  // namespace

Peers peers_of(const Cluster& cluster, const Machines& machines) {
  Peers out;
  for (const auto& [name, machine] : machines) {
    if (name == cluster.node || machine.wireguard.key.empty()) continue;
    Peer peer{endpoint_of(cluster, machine), {}, cluster.wireguard->tunnel_address.has_value()};
    for (const std::optional<ip::Range>& range : {std::optional(machine.pods), machine.ipv6_pods}) {
      if (range && is_range_of_node(cluster, *range)) peer.addresses.insert(*range);
    }
    if (auto range = tunnel_range_of(cluster, machine)) peer.addresses.insert(*range);
    out.try_emplace(machine.wireguard.key, std::move(peer));
  }
  return out;
}

Mesh::Mesh(bus::Ports ports, Device& device, const Cluster& cluster, const Machines& machines,
           MeshEvents events, bool was_blocked)
    : ports_(ports),
      device_(device),
      cluster_(cluster),
      machines_(machines),
      events_(std::move(events)),
      blocked_(was_blocked) {
  bus_state_ = ports_.bus.watch_state([this](bus::BusState state) {
    if (state == bus::BusState::kConnected) expects_answers_since_ = ports_.clock.now();
    if (state == bus::BusState::kDisconnected) expects_answers_since_.reset();
  });
  prepare();
  timer_ = ports_.clock.after(kTick, [this] { tick(); });
}

void Mesh::tick() {
  timer_ = ports_.clock.after(kTick, [this] { tick(); });
  ensure();
  if (++ticks_ % kTicksBetweenPokes == 0 ||
      (cluster_.wireguard->tunnel_address && ticks_ < kEagerTicks))
    connect();
}

void Mesh::prepare() {
  setup_ = {guard_commands(cluster_, machines_), {}};
  if (auto self = machines_.find(cluster_.node); self != machines_.end()) {
    setup_.addresses.insert(self->second.pods.first);
    if (self->second.ipv6_pods && cluster_.pods.contains(*self->second.ipv6_pods))
      setup_.addresses.insert(self->second.ipv6_pods->last);
  }
  ensure();
}

void Mesh::ensure() {
  Result<bool> repaired = device_.ensure(setup_);
  note(repaired ? Status() : Status(repaired.error()), &device_trouble_);
  bool worked = std::exchange(works_, repaired.ok());
  if (!works_ || (worked && !*repaired)) return;
  applied_.clear();
  events_.repaired();
}

// Without its own Node the agent hasn't learned the others yet, and leaves the peers as they are.
void Mesh::connect() {
  if (!works_ || !machines_.contains(cluster_.node)) return;
  auto state = device_.read();
  if (!state) return note(state.error(), &peer_trouble_);
  const PrivateNetwork& network = *cluster_.wireguard;
  Report report{{state->key, network.port, network.tunnel_address}};
  if (network.tunnel_address) keep_in_touch(*state, &report);
  // wireguard-go sends from the former address until an endpoint is set, or for 15 seconds.
  if (report.peer.local_address != report_.peer.local_address) applied_.clear();
  if (!is_too_early(*state)) note(update_peers(*state), &peer_trouble_);
  if (std::exchange(report_, report) != report) events_.reported();
}

// The others drop a handshake until they know this machine's key. WireGuard repeats it only after
// 5 seconds, and they can't start one with a machine behind NAT.
bool Mesh::is_too_early(const DeviceState& state) {
  if (!cluster_.wireguard->tunnel_address || !state.peers.empty()) return false;
  if (machines_.at(cluster_.node).wireguard.key != state.key) return true;
  if (!published_at_) published_at_ = ports_.clock.now();
  return ports_.clock.now() - *published_at_ < kKeySpreadsIn;
}

// A peer's endpoint follows its packets, so it is only set when the Node's has changed.
Status Mesh::update_peers(const DeviceState& state) {
  Peers wanted = peers_of(cluster_, machines_), set;
  wanted.erase(state.key);
  std::set<std::string> remove;
  for (const auto& [key, peer] : state.peers) {
    if (!wanted.contains(key)) remove.insert(key);
  }
  for (const auto& [key, peer] : wanted) {
    auto is = state.peers.find(key);
    auto was = applied_.find(key);
    if (is == state.peers.end() || is->second.addresses != peer.addresses ||
        was == applied_.end() || was->second != peer)
      set[key] = peer;
  }
  if (set.empty() && remove.empty()) return {};
  if (Status s = device_.change(set, remove); !s) return s;
  applied_ = std::move(wanted);
  // The other side may still use a session that this interface has lost.
  for (const auto& [name, machine] : machines_) {
    if (set.contains(machine.wireguard.key)) device_.poke(machine.pods.first);
  }
  return {};
}

// Only this side can open the path. Keepalives alone wouldn't notice that a peer has restarted.
void Mesh::keep_in_touch(const DeviceState& state, Report* report) {
  bus::Instant now = ports_.clock.now();
  std::erase_if(heard_, [&](const auto& h) { return !state.received.contains(h.first); });
  for (const auto& [key, bytes] : state.received) {
    // The interface outlives the agent, so bytes that it has at first may be old.
    Heard& heard = heard_.try_emplace(key, Heard{blocked_ ? bytes : 0}).first->second;
    if (std::exchange(heard.bytes, bytes) != bytes && bytes != 0) heard.at = now;
  }
  size_t unreached = 0;
  // Of the machines that aren't behind NAT: whether one is expected to answer, and none does.
  std::optional<bool> all_silent;
  for (const auto& [name, machine] : machines_) {
    if (name == cluster_.node || machine.wireguard.key.empty()) continue;
    device_.poke(machine.pods.first);
    if (!report->peer.local_address && !machine.wireguard.tunnel_address)
      report->peer.local_address = device_.source_towards(machine.address);
    const std::optional<bus::Instant>& at = heard_[machine.wireguard.key].at;
    bool silent = !at || now - *at > kSilentAfter;
    if (silent && unreached++ < kMaxUnreached)
      report->unreached += (report->unreached.empty() ? "" : ",") + name;
    if (!machine.wireguard.tunnel_address) all_silent = all_silent.value_or(true) && silent;
  }
  bool overdue = expects_answers_since_ && now - *expects_answers_since_ > kSilentAfter;
  blocked_ = all_silent == true && (blocked_ || overdue);
  if (blocked_) report->unreached.insert(0, pod_network::kTunnelBlocked);
}

void Mesh::note(const Status& status, std::string* last) {
  std::string trouble = status ? "" : status.error().message;
  if (std::exchange(*last, trouble) == trouble) return;
  if (status) return ports_.log.info("the WireGuard tunnel works again");
  ports_.log.error("the WireGuard tunnel doesn't work: " + trouble);
}

}  // namespace kubus::network
