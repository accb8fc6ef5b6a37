#include "services/cloud/pool/placement.h"

#include <algorithm>
#include <boost/json.hpp>
#include <tuple>
#include <utility>

#include "schemas/coordination/v1/coordination_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "services/cloud/pool/address.h"
#include "services/cloud/shared/endpoints.h"
#include "services/common/kinds/gateways/own_address.h"
#include "services/common/kinds/requests/names.h"

namespace kubus::cloud {
namespace {

constexpr std::chrono::milliseconds kTick{100};
// After a longer pause this process was suspended, and has missed heartbeats.
constexpr std::chrono::milliseconds kMaxTick{500};
// Nodes begin to send heartbeats at the first address: not the fastest should get it.
constexpr std::chrono::milliseconds kGatherHeartbeats{300};
// For that time the control plane's node gets no new address while other nodes are unheard.
constexpr std::chrono::seconds kAwaitOthers{5};

// Returns the holder of an Ingress agent's Lease if it serves the addresses of Gateways, else "".
std::string node_for_gateways(const Object& lease) {
  if (!lease || !lease.name().starts_with(requests::kServingLeasePrefix) ||
      lease.annotation(gateways::kOwnAddresses) != "true")
    return "";
  const auto* spec = lease.as<coordination::v1::Lease>()->spec();
  return string_of(get(spec, &coordination::v1::LeaseSpec::holder_identity));
}

}  // namespace

std::string choose_announcer(const std::vector<Announcer>& nodes, const std::string& present) {
  const Announcer* best = nullptr;
  // Lower is better.
  auto rank = [&](const Announcer& a) {
    return std::tuple(!a.reaches, !a.serves, a.node != present, a.last_choice, a.addresses, a.node);
  };
  for (const Announcer& a : nodes) {
    if (!best || rank(a) < rank(*best)) best = &a;
  }
  return best ? best->node : "";
}

Placement::Placement(Shared& shared, kit::Informer& addresses, kit::Informer& gateways,
                     std::string own_node, BalancerClass served)
    : shared_(shared),
      addresses_(addresses),
      gateways_(gateways),
      own_node_(std::move(own_node)),
      served_(std::move(served)),
      slices_(shared.ports, shared.client,
              {.kind = &schema::builtin_kind("discovery.k8s.io", "endpointslices")}),
      leases_(
          shared.ports, shared.client,
          {.kind = &schema::builtin_kind("coordination.k8s.io", "leases"), .ns = "kube-system"}),
      reconciler_(shared.ports, shared.client, {.name = "announcers"}, {&addresses},
                  [this](kit::Pass& pass) { reconcile(pass); }) {
  addresses_.on_change([this](const kit::Informer::Change& c) { on_address(c); });
  gateways_.on_change([this](const kit::Informer::Change& c) {
    if (!c.now || !c.before || c.now.uid() != c.before.uid()) add_all(revision_of(c));
  });
  shared_.services.on_change([this](const kit::Informer::Change& c) {
    if (keeps_address(c.before) && !keeps_address(c.now)) add_all(revision_of(c));
  });
  gateways_.on_synced([this] { add_all(); });
  leases_.on_change([this](const kit::Informer::Change& c) {
    if (node_for_gateways(c.before) != node_for_gateways(c.now)) add_all(revision_of(c));
  });
  slices_.on_change([this](const kit::Informer::Change& c) { on_slice(c); });
  slices_.on_synced([this] { add_all(); });
  shared_.nodes.on_change([this](const kit::Informer::Change& c) {
    bool excluded = c.now && c.now.label(kExcluded), before = c.before && c.before.label(kExcluded);
    if (!c.now || !c.before || excluded != before) add_all(revision_of(c));
  });
  slices_.start();
  heartbeats_ = shared_.ports.bus.subscribe(shared_.client.subjects().heartbeats("balancer"),
                                            [this](const bus::Message& m) { on_heartbeat(m); });
  states_ = shared_.ports.bus.watch_state(
      [this](bus::BusState) { announcers_.start_listening(shared_.ports.clock.now()); });
}

// ---- what happens ----

void Placement::on_address(const kit::Informer::Change& change) {
  if (change.now) reconciler_.add(std::string(change.now.name()), revision_of(change));
  if (!tick_timer_) on_tick_timeout();
  if (!change.now || !spec_of(change.now).of_gateway || std::exchange(follows_leases_, true))
    return;
  leases_.start();
  first_tick_ = shared_.ports.clock.now();  // the nodes may start their haproxy only now
}

void Placement::on_slice(const kit::Informer::Change& change) {
  const Object& any = change.now ? change.now : change.before;
  std::string service = service_of_slice(any);
  if (service.empty()) return;
  std::set<std::string> ready = change.now ? ready_nodes(change.now) : std::set<std::string>();
  auto& slices = ready_[service];
  std::set<std::string>& known = slices[std::string(any.name())];
  if (known == ready) return;
  known = std::move(ready);
  if (known.empty()) slices.erase(std::string(any.name()));
  if (slices.empty()) ready_.erase(service);
  for (const auto& [key, address] : addresses_.all()) {
    if (spec_of(address).owner == service) reconciler_.add(key.second, revision_of(change));
  }
}

void Placement::on_heartbeat(const bus::Message& message) {
  auto node = bus::unescape_token(message.subject.substr(message.subject.rfind('.') + 1));
  if (!node) return;
  bus::Instant now = shared_.ports.clock.now();
  if (announcers_.heard(*node, as_text(message.payload.view()), now))
    add_all({}, kGatherHeartbeats);
}

// Runs while there are addresses.
void Placement::on_tick_timeout() {
  bus::Instant now = shared_.ports.clock.now();
  if (tick_timer_ && now - last_tick_ > kMaxTick) announcers_.start_listening(now);
  if (!tick_timer_) first_tick_ = now;
  last_tick_ = now;
  tick_timer_.reset();
  if (addresses_.all().empty()) return;
  tick_timer_ = shared_.ports.clock.after(kTick, [this] { on_tick_timeout(); });
  std::set<std::string> silent;
  for (const auto& [key, address] : addresses_.all()) {
    std::string node(spec_of(address).node);
    if (node.empty() || !announcers_.silent(node, now)) continue;
    if (!silent_.contains(node)) reconciler_.add(key.second);
    silent.insert(std::move(node));
  }
  silent_ = std::move(silent);
}

void Placement::add_all(Revision revision, bus::Duration delay) {
  for (const auto& [key, address] : addresses_.all()) reconciler_.add(key.second, revision, delay);
}

// ---- what follows ----

std::set<std::string> Placement::nodes_for_gateways() const {
  std::set<std::string> out;
  for (const auto& [key, lease] : leases_.all()) out.insert(node_for_gateways(lease));
  return out;
}

std::vector<Announcer> Placement::announcers_for(const Object& address, const Object& owner) {
  std::map<std::string, size_t> counts;
  for (const auto& [key, other] : addresses_.all()) {
    if (key.second == address.name()) continue;
    auto chosen = chosen_.find(key.second);
    ++counts[chosen == chosen_.end() ? std::string(spec_of(other).node) : chosen->second];
  }
  std::set<std::string> serving;
  const bool of_gateway = spec_of(address).of_gateway;
  if (of_gateway) {
    serving = nodes_for_gateways();
  } else if (auto slices = ready_.find(key_of(owner)); slices != ready_.end()) {
    for (const auto& [name, nodes] : slices->second) serving.insert(nodes.begin(), nodes.end());
  }
  ip::Address number = ip::parse_address(address.name()).value_or(ip::Address());
  std::vector<Announcer> out;
  for (const std::string& name : announcers_.present(shared_.ports.clock.now())) {
    Object node = shared_.nodes.find("", name);
    if (!node || node.label(kExcluded) || (of_gateway && !serving.contains(name))) continue;
    out.push_back({.node = name,
                   .reaches = announcers_.reaches(name, number),
                   .serves = of_gateway || !is_local(owner) || serving.contains(name),
                   .last_choice = name == own_node_,
                   .addresses = counts[name]});
  }
  return out;
}

void Placement::reconcile(kit::Pass& pass) {
  chosen_.erase(pass.key());
  Object address = addresses_.find("", pass.key());
  if (!address || !slices_.synced()) return;
  const kit::Informer& owners = spec_of(address).of_gateway ? gateways_ : shared_.services;
  Object owner = find(owners, spec_of(address).owner);
  if (!owner || owner.uid() != spec_of(address).uid) return remove_orphan(address, owners);
  if (!may_keep(owner, address)) {
    pass.again_after(std::chrono::seconds(1));
    // The finalizer and any other addresses belong to the vendor's controller now.
    const auto status = codec::part_to_value(owner.kind(), owner.bytes(), "status");
    for (const auto& entry : array_in(value_in(status, "loadBalancer"), "ingress")) {
      if (ip::parse_address(text_in(entry, "ip")) == ip::parse_address(address.name()))
        return pass.merge_patch(owner.key(), ingress_patch({}), "status", owner.uid(),
                                owner.revision());
    }
    return remove_orphan(address, owners);
  }
  std::string present(spec_of(address).node);
  std::vector<Announcer> heard = announcers_for(address, owner);
  std::string node = choose_announcer(heard, present);
  if (node.empty() || node == present) return;
  if (present.empty() && node == own_node_) {
    auto eligible = std::ranges::count_if(
        shared_.nodes.all(), [](const auto& one) { return !one.second.label(kExcluded); });
    bus::Duration left = kAwaitOthers - (shared_.ports.clock.now() - first_tick_);
    if (std::cmp_less(heard.size(), eligible) && left > bus::Duration())
      return pass.again_after(left);
  }
  chosen_[pass.key()] = node;
  announcers_.expect(node, shared_.ports.clock.now());
  shared_.recorder.normal(owner, "NodeAssigned",
                          "Node " + node + " announces " + std::string(address.name()), "",
                          pass.cause());
  pass.merge_patch(address.key(),
                   boost::json::serialize(boost::json::object{{"spec", {{"node", node}}}}), "",
                   address.uid());
}

// A Service without a class keeps an address that it got before a vendor took such Services over.
bool Placement::keeps_address(const Object& service) const {
  return service &&
         (need_of(service, served_) != Need::kNone ||
          need_of(service, {.name = served_.name, .is_default = true}) == Need::kBalancer);
}

bool Placement::may_keep(const Object& owner, const Object& address) const {
  return owner.uid() == spec_of(address).uid &&
         (spec_of(address).of_gateway || keeps_address(owner));
}

// The cache of owners may be behind that of addresses, so the store decides.
void Placement::remove_orphan(const Object& address, const kit::Informer& owners) {
  std::string_view key = spec_of(address).owner;
  size_t slash = std::min(key.find('/'), key.size() - 1);
  shared_.client.get(
      {owners.options().kind, std::string(key.substr(0, slash)),
       std::string(key.substr(slash + 1))},
      lifetime_.bind([this, address](const Result<Object>& found) {
        bool gone = found ? !may_keep(*found, address) : found.error().code == Code::kNotFound;
        if (!gone || !shared_.fence) return;
        kit::WriteOptions options{.fence = shared_.fence, .uid = std::string(address.uid())};
        shared_.client.remove(address.key(), {}, std::move(options), [](const Status&) {});
      }));
}

}  // namespace kubus::cloud
