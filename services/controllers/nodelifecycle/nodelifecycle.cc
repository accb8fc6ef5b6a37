// Monitors nodes: marks dead machines as unreachable, sets the conditions of silent nodes to
// Unknown, maintains the taints that follow from conditions, and evicts Pods that don't tolerate
// taints with the effect NoExecute. Loop thread only.
#include <memory>
#include <set>
#include <string>

#include "bus/kit/reconciler.h"
#include "schemas/bus/event_generated.h"
#include "schemas/coordination/v1/coordination_generated.h"
#include "schemas/core/v1/node_generated.h"
#include "services/common/kinds/guests/guests.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/policy/fenced_pods.h"
#include "services/controllers/controller.h"
#include "services/controllers/nodelifecycle/control_plane.h"
#include "services/controllers/nodelifecycle/eviction.h"
#include "services/controllers/nodelifecycle/heartbeats.h"
#include "services/controllers/nodelifecycle/plan.h"
#include "services/controllers/nodelifecycle/requested_taints.h"
#include "services/controllers/owners.h"
#include "services/controllers/pods.h"
#include "services/history/inquiry/data_loss.h"

namespace kubus::controllers::nodelifecycle {
namespace {

constexpr std::string_view kKubelet = "kubelet:", kLeases = "kube-node-lease";
constexpr std::chrono::milliseconds kTick{1000};

std::optional<int64_t> renewed(const Object& lease) {
  if (!lease) return std::nullopt;
  const auto* spec = lease.as<coordination::v1::Lease>()->spec();
  auto time = spec ? spec->renew_time() : flatbuffers::nullopt;
  return time ? std::optional<int64_t>(*time) : std::nullopt;
}

// The last heartbeat in the node's conditions.
std::optional<int64_t> confirmed(const Object& node) {
  const auto* status = node.as<core::v1::Node>()->status();
  if (!status || !status->conditions()) return std::nullopt;
  std::optional<int64_t> latest;
  for (const auto* c : *status->conditions()) {
    auto time = c->last_heartbeat_time();
    if (time && (!latest || *time > *latest)) latest = *time;
  }
  return latest;
}

// Resets the connections to the Pod. The operator's own would delay its failover by ten seconds.
void fence(kit::Pass& pass, const Object& pod) {
  boost::json::array addresses;
  for (const ip::Family family : ip::kFamilies) {
    const std::string address = pods::address_of(pod, family);
    if (!address.empty()) addresses.emplace_back(address);
  }
  if (addresses.empty()) return;
  pass.create(schema::builtin_kind("kubus.io", "addresssets"), policy::kFencedNamespace,
              policy::new_fenced_set(pod, "", addresses));
}

}  // namespace

class NodeLifecycle : public Controller {
 public:
  explicit NodeLifecycle(Shared& shared);
  void set_fence(std::optional<kit::Fence> fence) override;

 private:
  void on_node(const kit::Informer::Change& change);
  void on_pod(const kit::Informer::Change& change);
  void on_lease(const kit::Informer::Change& change);
  void on_settings(const kit::Informer::Change& change);
  void on_heartbeat(const bus::Message& message);
  void on_bus(bus::BusState state);
  void on_tick_timeout();
  // A write by a kubelet counts as a heartbeat.
  void note_writer(const kit::Informer::Change& change);
  void heard(std::string_view node);
  void start_listening();

  void reconcile_node(kit::Pass& pass);
  // Returns whether it writes.
  bool report_reach(kit::Pass& pass, const Object& node);
  EvictionState eviction_state(const Object& node);
  void request_permit(kit::Pass& pass, const Object& node);
  // Whether the machine is silent and unreachable, and the Node says so. The first heartbeat ends
  // that, so the reports of a kubelet that has returned aren't overwritten.
  bool is_down(std::string_view node) const;
  // Whether the node's Pods may need an eviction, or a change of their readiness.
  bool affects_pods(std::string_view node) const;
  // Whether the Pod's machine is down, and an operator has a ready Pod that can take over.
  bool awaits_failover(const Object& pod) const;
  void wake_pods(std::string_view node, Revision revision);
  void reconcile_pod(kit::Pass& pass);
  void evict(kit::Pass& pass, const Object& pod);

  bus::Ports ports_;
  const Settings& settings_;
  bus::Duration grace_;
  std::set<std::string, std::less<>> control_plane_;  // names of nodes
  kit::Informer& nodes_;
  kit::Informer& pods_;
  kit::Informer& volumes_;
  kit::Informer& cluster_settings_;
  kit::Informer leases_;
  ObjectIndex& bound_;
  Heartbeats heartbeats_;
  EvictionLimiter limiter_;
  TaintAges ages_;
  std::set<std::string, std::less<>> permitted_;  // nodes whose Pods may be evicted
  bool cancelled_ = false;                        // all nodes are unhealthy
  bool replaces_early_ = false, unready_early_ = false;
  bus::Instant last_tick_;
  kit::Recorder recorder_;
  kit::Reconciler node_reconciler_, pod_reconciler_;
  std::optional<Reachability> reachability_;  // with a prober
  std::unique_ptr<bus::Timer> tick_timer_;
  std::unique_ptr<bus::Subscription> heartbeat_subscription_, bus_state_;
};

NodeLifecycle::NodeLifecycle(Shared& shared)
    : ports_(shared.ports),
      settings_(shared.settings),
      grace_(shared.settings.node_grace),
      control_plane_(control_plane_nodes(shared.settings.control_plane)),
      nodes_(shared.informers.of("", "nodes")),
      pods_(shared.informers.of("", "pods")),
      volumes_(shared.informers.of("", "persistentvolumes")),
      cluster_settings_(shared.informers.of("kubus.io", "clustersettings")),
      leases_(shared.ports, shared.client,
              {.kind = &schema::builtin_kind("coordination.k8s.io", "leases"),
               .ns = std::string(kLeases)}),
      bound_(shared.informers.index("", "pods")),
      heartbeats_(shared.settings.node_grace),
      last_tick_(shared.ports.clock.now()),
      recorder_(shared.ports, shared.client, {.component = "node-controller"}),
      node_reconciler_(shared.ports, shared.client, {.name = "nodelifecycle"}, {&nodes_},
                       [this](kit::Pass& pass) { reconcile_node(pass); }),
      pod_reconciler_(shared.ports, shared.client, {.name = "taint-eviction"}, {&nodes_, &pods_},
                      [this](kit::Pass& pass) { reconcile_pod(pass); }) {
  if (settings_.prober) {
    reachability_.emplace(ports_, *settings_.prober,
                          [this](const std::string& node) { node_reconciler_.add(node); });
  }
  nodes_.on_change([this](const kit::Informer::Change& c) { on_node(c); });
  pods_.on_change([this](const kit::Informer::Change& c) { on_pod(c); });
  leases_.on_change([this](const kit::Informer::Change& c) { on_lease(c); });
  cluster_settings_.on_change([this](const kit::Informer::Change& c) { on_settings(c); });
  leases_.start();
  heartbeat_subscription_ = ports_.bus.subscribe(shared.client.subjects().heartbeats("node"),
                                                 [this](bus::Message m) { on_heartbeat(m); });
  bus_state_ = ports_.bus.watch_state([this](bus::BusState s) { on_bus(s); });
  on_tick_timeout();
}

void NodeLifecycle::set_fence(std::optional<kit::Fence> fence) {
  node_reconciler_.set_fence(fence);
  pod_reconciler_.set_fence(std::move(fence));
}

// ---- signs of life ----

void NodeLifecycle::on_bus(bus::BusState state) {
  if (state == bus::BusState::kConnected) start_listening();
  if (state == bus::BusState::kDisconnected) heartbeats_.end();
  if (reachability_ && state != bus::BusState::kLossy)
    reachability_->set_listening(state == bus::BusState::kConnected);
}

void NodeLifecycle::start_listening() {
  heartbeats_.start_listening(ports_.clock.now());
  permitted_.clear();
}

// A process that was suspended has missed heartbeats.
void NodeLifecycle::on_tick_timeout() {
  tick_timer_ = ports_.clock.after(kTick, [this] { on_tick_timeout(); });
  bus::Instant now = ports_.clock.now();
  if (now - last_tick_ > grace_ / 4 + kTick) start_listening();
  last_tick_ = now;
}

void NodeLifecycle::on_heartbeat(const bus::Message& message) {
  auto node = bus::unescape_token(message.subject.substr(message.subject.rfind('.') + 1));
  if (!node) return;
  heard(*node);
  if (reachability_)
    reachability_->heard(*node, bus::decode_node_heartbeat(message.payload.view()));
}

void NodeLifecycle::on_lease(const kit::Informer::Change& change) {
  if (!change.now) return;
  bool reported = change.event || change.before;  // the first list may be old
  if (reported && renewed(change.before) != renewed(change.now)) heard(change.now.name());
}

void NodeLifecycle::note_writer(const kit::Informer::Change& change) {
  const auto* actor = change.event ? (*change.event)->actor() : nullptr;
  if (actor && actor->string_view().starts_with(kKubelet)) {
    heard(actor->string_view().substr(kKubelet.size()));
  }
}

void NodeLifecycle::heard(std::string_view node) {
  bus::Instant now = ports_.clock.now();
  bool was_silent = heartbeats_.presence(node, now) == Presence::kSilent;
  heartbeats_.heard(node, now);
  if (was_silent) {
    node_reconciler_.add(std::string(node));
    wake_pods(node, {});
  }
}

// ---- events ----

void NodeLifecycle::on_node(const kit::Informer::Change& change) {
  bus::Instant now = ports_.clock.now();
  if (!change.before || !change.now) {
    for (const std::string& name : control_plane_) node_reconciler_.add(name);
  }
  if (!change.now) {
    if (!change.before) return;
    heartbeats_.erase(change.before.name());
    if (reachability_) reachability_->erase(change.before.name());
    ages_.forget(change.before.name());
    permitted_.erase(std::string(change.before.name()));
    return;
  }
  const Object& node = change.now;
  heartbeats_.put(node.name(), zone_of(node), condition_of(node, "Ready") == "True", now);
  // A guest has only its Lease, so probes can't tell more.
  if (reachability_ && !guests::is_guest(node)) reachability_->put(node.name(), facts_of(node));
  note_writer(change);
  if (change.before && confirmed(change.before) != confirmed(node)) heard(node.name());
  ages_.update(node, now, ports_.clock.wall_seconds());
  node_reconciler_.add(std::string(node.name()), revision_of(change));
  wake_pods(node.name(), revision_of(change));
}

void NodeLifecycle::on_pod(const kit::Informer::Change& change) {
  note_writer(change);
  if (!change.now) return;
  std::string_view node = node_of(change.now);
  if (!node.empty() && affects_pods(node))
    pod_reconciler_.add(key_of(change.now), revision_of(change));
}

void NodeLifecycle::on_settings(const kit::Informer::Change& change) {
  replaces_early_ = replaces_pods_early(change.now);
  unready_early_ = makes_pods_unready_early(change.now);
  for (const auto& [key, node] : nodes_.all()) {
    if (is_unreachable(node)) node_reconciler_.add(key.second, revision_of(change));
  }
}

bool NodeLifecycle::is_down(std::string_view name) const {
  if (!reachability_ || reachability_->verdict(name) != Reach::kUnreachable) return false;
  const Object node = nodes_.find("", name);
  return node && is_unreachable(node) && reachability_->is_silent(name);
}

bool NodeLifecycle::affects_pods(std::string_view node) const {
  return !ages_.of(node).empty() || (unready_early_ && is_down(node)) ||
         heartbeats_.presence(node, ports_.clock.now()) == Presence::kSilent;
}

void NodeLifecycle::wake_pods(std::string_view node, Revision revision) {
  if (!affects_pods(node)) return;
  for (const Object& pod : bound_.on_node(node)) pod_reconciler_.add(key_of(pod), revision);
}

// ---- nodes ----

EvictionState NodeLifecycle::eviction_state(const Object& node) {
  bus::Instant now = ports_.clock.now();
  bool healthy = condition_of(node, "Ready") == "True" &&
                 heartbeats_.presence(node.name(), now) != Presence::kSilent;
  if (healthy) permitted_.erase(std::string(node.name()));
  bool cancelled = heartbeats_.eviction_rate(node.name(), now) == EvictionRate::kCancel;
  if (cancelled != cancelled_) {
    cancelled_ = cancelled;
    permitted_.clear();
    // If no node was heard, this process was probably disconnected: silence counts from now on.
    if (!cancelled) start_listening();
    for (const auto& [key, other] : nodes_.all()) node_reconciler_.add(key.second);
  }
  if (cancelled) return EvictionState::kCancel;
  return permitted_.count(node.name()) ? EvictionState::kPermit : EvictionState::kHold;
}

void NodeLifecycle::request_permit(kit::Pass& pass, const Object& node) {
  bus::Instant now = ports_.clock.now();
  EvictionRate eviction_rate = heartbeats_.eviction_rate(node.name(), now);
  auto wait = limiter_.take(heartbeats_.zone(node.name()), eviction_rate, now);
  if (wait) return pass.again_after(*wait);
  permitted_.insert(std::string(node.name()));
  node_reconciler_.add(std::string(node.name()));
}

bool NodeLifecycle::report_reach(kit::Pass& pass, const Object& node) {
  Reach verdict = reachability_ ? reachability_->verdict(node.name()) : Reach::kUndecided;
  bool stopped = reachability_ && reachability_->has_stopped(node.name());
  bool away = reachability_ && !stopped && reachability_->stays_away(node.name());
  int64_t now = ports_.clock.wall_seconds();
  auto change = reach_change(node, verdict, stopped, now);
  // Until the setting is known, no death begins, and only a return ends one.
  if (!change)
    change = death_change(node, replaces_early_ || !cluster_settings_.synced(),
                          away && replaces_early_, now);
  if (!change) return false;
  recorder_.record(change->is_true ? kit::Recorder::Type::kWarning : kit::Recorder::Type::kNormal,
                   node, change->reason, change->message, "", pass.cause());
  pass.merge_patch(node.key(), std::move(change->status_patch), "status", node.uid(),
                   node.revision());
  return true;
}

void NodeLifecycle::reconcile_node(kit::Pass& pass) {
  Object node = nodes_.find("", pass.key());
  if (!node) return;
  bus::Instant now = ports_.clock.now();
  Presence presence = heartbeats_.presence(node.name(), now);
  if (presence != Presence::kSilent) pass.again_after(heartbeats_.until_silent(node.name(), now));
  if (report_reach(pass, node)) return;
  EvictionState evict = eviction_state(node);
  Plan next = plan(node, presence, evict, ports_.clock.wall_seconds());
  if (!next.status_patch.empty()) {
    if (condition_of(node, "Ready") == "True") {
      recorder_.normal(node, "NodeNotReady",
                       "Node " + std::string(node.name()) + " status is now: NodeNotReady", "",
                       pass.cause());
    }
    return pass.merge_patch(node.key(), next.status_patch, "status", node.uid(), node.revision());
  }
  if (next.needs_permit && evict == EvictionState::kHold) request_permit(pass, node);
  if (next.needs_permit && evict == EvictionState::kCancel) pass.again_after(grace_ / 4);
  // First: the Node must not lose its taint for being not ready before it has the requested ones.
  // A request that the store refuses must not keep a dead node's Pods from being evicted.
  std::string patch = condition_of(node, "Ready") == "True" ? requested_taints_patch(node) : "";
  if (patch.empty()) patch = next.taints_patch;
  if (patch.empty() && control_plane_.contains(node.name())) {
    if (!pods_.synced() || !volumes_.synced())
      return pass.again_after(std::chrono::milliseconds(100));
    const bool has_others = std::ranges::any_of(nodes_.all(), [&](const auto& other) {
      return other.second.name() != node.name() && !guests::is_guest(other.second);
    });
    patch = control_plane_patch(node, has_others, settings_.schedulable, [&] {
      auto is_here = [&](const auto& volume) { return inquiry::lies_on(volume.second, node); };
      return !bound_.on_node(node.name()).empty() || std::ranges::any_of(volumes_.all(), is_here);
    });
  }
  if (!patch.empty())
    pass.merge_patch(node.key(), std::move(patch), "", node.uid(), node.revision());
}

// ---- Pods ----

void NodeLifecycle::reconcile_pod(kit::Pass& pass) {
  Object pod = find(pods_, pass.key());
  std::string_view name = pod ? node_of(pod) : std::string_view();
  Object node = name.empty() ? Object() : nodes_.find("", name);
  if (!node) return;
  bus::Instant now = ports_.clock.now();
  Presence presence = heartbeats_.presence(name, now);
  std::vector<EvictingTaint> taints = ages_.of(name);
  bool ignored_taints =
      std::erase_if(taints, [&](const auto& t) { return !applies(t, presence); }) > 0;
  auto evict_at = active(pod) ? eviction_time(pod, taints) : std::nullopt;
  if (evict_at && *evict_at <= now) return evict(pass, pod);
  if (evict_at) pass.again_after(*evict_at - now);
  if (ignored_taints && active(pod) && presence == Presence::kUnknown)
    pass.again_after(heartbeats_.until_silent(name, now));
  if (!ready(pod)) return;
  auto condition = not_ready_condition();
  if (presence == Presence::kSilent) {
    recorder_.warning(pod, "NodeNotReady", "Node is not ready", "", pass.cause());
  } else if (awaits_failover(pod)) {
    condition["message"] = "The machine doesn't answer.";
    fence(pass, pod);
  } else {
    return;
  }
  pass.merge_patch(pod.key(), condition_patch(pod, {condition}, ports_.clock.wall_seconds()),
                   "status", pod.uid(), pod.revision());
}

// Kubus' own controllers read the Node. An operator reads only its Pods, and would wait for 40 s.
bool NodeLifecycle::awaits_failover(const Object& pod) const {
  if (!unready_early_ || !is_down(node_of(pod))) return false;
  if (pod.field("spec.restartPolicy").value_or("Always") != "Always") return false;  // a batch job
  const OwnerRef owner = controller_of(pod);
  if (!owner || schema::builtin_registry().by_api_version(owner.api_version, owner.kind) != nullptr)
    return false;
  return std::ranges::any_of(bound_.owned_by(owner.uid), [&](const Object& other) {
    return ready(other) && active(other) && !is_down(node_of(other));
  });
}

void NodeLifecycle::evict(kit::Pass& pass, const Object& pod) {
  recorder_.normal(pod, "TaintManagerEviction", "Marking for deletion Pod " + key_of(pod), "",
                   pass.cause());
  std::vector<boost::json::object> conditions = {disruption_condition(
      "DeletionByTaintManager", "Taint manager: deleting due to NoExecute taint")};
  bool silent = heartbeats_.presence(node_of(pod), ports_.clock.now()) == Presence::kSilent;
  if (silent && ready(pod)) conditions.push_back(not_ready_condition());
  pass.send(eviction_request(pod, std::move(conditions), ports_.clock.wall_seconds()));
}

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<NodeLifecycle>(shared);
}

}  // namespace kubus::controllers::nodelifecycle
