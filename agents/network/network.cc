#include "agents/network/network.h"

#include <algorithm>
#include <utility>

#include "bus/selections.h"
#include "services/common/host/node/pod_network/node_route.h"
#include "services/common/host/node/pod_range.h"
#include "services/common/kinds/guests/guests.h"

namespace kubus::network {
namespace {

// Changes arrive in groups.
constexpr bus::Duration kCollect = std::chrono::milliseconds(100);
constexpr bus::Duration kRetryAfter = std::chrono::seconds(10);
constexpr bus::Duration kKeepPause = std::chrono::milliseconds(1);  // for each machine

// nullopt: the Node lacks an IPv4 address or Pod range.
std::optional<Machine> machine_of(const Object& node) {
  auto address = pod_network::internal_address_of(node, ip::Family::kV4);
  auto pods = agents::pod_range_of(node, ip::Family::kV4);
  if (!address || !pods) return std::nullopt;
  return Machine{*address,
                 *pods,
                 agents::pod_range_of(node, ip::Family::kV6),
                 pod_network::internal_address_of(node, ip::Family::kV6),
                 pod_network::wireguard_peer_of(node),
                 guests::is_guest(node)};
}

size_t nodes_in(const State& state) {
  return static_cast<size_t>(std::ranges::count_if(state.routes, [](const auto& entry) {
    const auto& [range, route] = entry;
    // WireGuard also has routes for entire ranges and for single addresses.
    return range.family() == ip::Family::kV4 &&
           (route.gateway.number != 0 || ip::bits_of(range) == ip::node_bits(range.family()));
  }));
}

}  // namespace

Network::Network(bus::Ports ports, Kernel& kernel, NetworkOptions options)
    : ports_(ports),
      kernel_(kernel),
      options_(std::move(options)),
      client_(ports, options_.client),
      nodes_(ports, client_,
             {.kind = &schema::builtin_kind("", "nodes"), .trim = pod_network::route_part_of},
             bus::kNetworkSelection),
      machines_(std::move(options_.kept)),
      reporter_(ports, client_, options_.cluster.node) {
  if (options_.device != nullptr) {
    mesh_.emplace(ports, *options_.device, options_.cluster, machines_,
                  MeshEvents{[this] {
                               if (!machines_.empty()) arm_all();
                             },
                             [this] { publish(); }},
                  options_.was_blocked);
  }
  kernel_.on_change([this] { arm_all(); });
  nodes_.on_change([this](const kit::Informer::Change& c) { on_node(c); });
  nodes_.on_synced([this] { on_synced(); });
  nodes_.start();
  if (!machines_.empty()) arm();
}

// Drops what was deleted in the meantime. This machine's own Node may be missing for a moment, when
// it registers again; the network of its Pods doesn't depend on that.
void Network::on_synced() {
  std::erase_if(machines_, [this](const auto& m) {
    return m.first != options_.cluster.node && !nodes_.cache().find("", m.first);
  });
  keep();
  arm_all();
}

void Network::on_node(const kit::Informer::Change& change) {
  std::string name((change.now ? change.now : change.before).name());
  auto machine = change.now ? machine_of(change.now) : std::nullopt;
  auto known = machines_.find(name);
  auto before = known == machines_.end() ? std::nullopt : std::optional(known->second);
  if (machine == before || (!machine && name == options_.cluster.node)) return;
  machine ? void(machines_[name] = *machine) : void(machines_.erase(known));
  changed_.try_emplace(name, before);
  keep();
  arm();
}

// The file has all machines, so the delay before writing it grows with their number.
void Network::keep() {
  if (keep_timer_ || !options_.keep) return;
  keep_timer_ = ports_.clock.after(kKeepPause * static_cast<int64_t>(machines_.size()), [this] {
    keep_timer_.reset();
    options_.keep(machines_);
  });
}

void Network::arm() {
  if (!timer_) timer_ = ports_.clock.after(kCollect, [this] { update(); });
}

void Network::arm_all() {
  all_changed_ = true;
  arm();
}

State Network::plan_for(const Machines& machines) {
  return plan(options_.cluster, machines,
              [this](const ip::Address& address) { return kernel_.path_to(address); });
}

void Network::update() {
  timer_.reset();
  if (mesh_) mesh_->prepare();
  update_routes();
  if (mesh_) mesh_->connect();
  publish();
}

// Without WireGuard, this withdraws an earlier key.
void Network::publish() {
  auto self = machines_.find(options_.cluster.node);
  if (self == machines_.end() || (mesh_ && mesh_->report().peer.key.empty())) return;
  bool blocked = mesh_ && mesh_->blocked();
  if (std::exchange(options_.was_blocked, blocked) != blocked && options_.keep_blocked)
    options_.keep_blocked(blocked);
  reporter_.set(mesh_ ? mesh_->report() : Report(), self->second.wireguard);
}

void Network::update_routes() {
  bool done = !std::exchange(all_changed_, false) && trouble_.empty() && update_changed();
  changed_.clear();
  if (done) return;
  retry_timer_.reset();
  State wanted = plan_for(machines_);
  tunnel_ = wanted.tunnel;
  Status status = carry_out(wanted, kernel_);
  report(status, nodes_in(wanted));
  if (!status) retry_timer_ = ports_.clock.after(kRetryAfter, [this] { update(); });
}

// Changes only what belongs to the changed machines. Returns false if that isn't enough.
bool Network::update_changed() {
  auto self = machines_.find(options_.cluster.node);
  if (self == machines_.end() || changed_.contains(self->first)) return false;
  Machines before{*self}, now{*self};
  for (const auto& [name, was] : changed_) {
    if (was) before[name] = *was;
    if (auto is = machines_.find(name); is != machines_.end()) now.insert(*is);
  }
  State present = plan_for(before), wanted = plan_for(now);
  size_t routes = routes_ + nodes_in(wanted) - nodes_in(present);
  // The tunnel comes with the first other machine, and goes with the last.
  if ((wanted.tunnel && wanted.tunnel != tunnel_) || (tunnel_ && routes == 0)) return false;
  if (!change_routes(present, wanted, kernel_)) return false;
  report({}, routes);
  return true;
}

void Network::report(const Status& status, size_t routes) {
  std::string trouble = status ? "" : status.error().message;
  if (!status && trouble != trouble_) ports_.log.warn("Pods don't reach all others: " + trouble);
  bool news = routes != routes_ || (status && !trouble_.empty());
  if (status && news)
    ports_.log.info("Pods reach those of " + std::to_string(routes) + " other nodes");
  trouble_ = std::move(trouble);
  routes_ = routes;
}

}  // namespace kubus::network
