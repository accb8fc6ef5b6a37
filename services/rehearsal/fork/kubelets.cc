#include "services/rehearsal/fork/kubelets.h"
#include "bus/node_heartbeat.h"
#include "services/common/host/node/kubelet_address.h"

#include <boost/json/serialize.hpp>

#include "agents/kubelet/pods/desired.h"
#include "agents/kubelet/pods/status.h"
#include "agents/kubelet/volumes/volume_keeper.h"
#include "bus/kit/requests.h"
#include "schemas/core/v1/node_generated.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/object_meta.h"
#include "services/common/kinds/guests/guests.h"
#include "services/common/kinds/nodes/node_settings.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/storage/csi.h"
#include "services/common/kinds/storage/moves.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::rehearsal {
namespace {

namespace json = boost::json;
using core::v1::PodSpec;

// The node lifecycle counts a node as unhealthy after 20 s of silence.
constexpr bus::Duration kHeartbeatInterval = std::chrono::seconds(15);
// After a loss, enough for the controllers to find the machine dead.
constexpr int kFastHeartbeats = 15;
// To start a Pod, to do the work of a Job's Pod, and to end a Pod.
constexpr bus::Duration kStepTime = std::chrono::seconds(1);
// A brisk step takes a random time up to this, because the order in which machines finish decides
// where waiting Pods go.
constexpr uint64_t kMaxBriskStepMs = 30;
constexpr bus::Duration kBriskWorkTime = std::chrono::seconds(5);
constexpr int kExitAfterTerm = 143;
// Further Pods of the Job keep running.
constexpr int kMaxCompletions = 50;

const PodSpec& spec_of_pod(const Object& pod) {
  return *pod.as<core::v1::Pod>()->spec();
}

std::string_view node_name_of(const Object& pod) {
  return text_of(spec_of_pod(pod).node_name());
}

bool belongs_to_job(const Object& pod) {
  const auto* owner = controller_reference(pod);
  return owner != nullptr && text_of(owner->kind()) == "Job";
}

bool have_same_images(const Object& a, const Object& b) {
  auto image = [](const core::v1::Container* c) { return text_of(c->image()); };
  return std::ranges::equal(kubelet::containers_of(a), kubelet::containers_of(b), {}, image, image);
}

std::vector<std::string> reported_addresses(const Object& pod) {
  std::vector<std::string> out;
  for (ip::Family family : ip::kFamilies) {
    std::string_view address = pods::reported_address(pod, family);
    if (!address.empty()) out.emplace_back(address);
  }
  return out;
}

class StandInProbe : public controllers::nodelifecycle::Probe {
 public:
  using ProbeResult = controllers::nodelifecycle::ProbeResult;
  explicit StandInProbe(bool answers) : answers_(answers) {}
  void send() override {}
  ProbeResult result() override { return answers_ ? ProbeResult::kEcho : ProbeResult::kNothing; }

 private:
  bool answers_;
};

}  // namespace

struct Kubelets::Node {
  std::string name;
  bus::Subject heartbeat;
  bool alive = false, ready = false;
  bool answers = false;  // probes; also if only its kubelet is down
  std::map<std::pair<std::string, std::string>, Object> pods;
  std::set<std::string> addresses;  // that Pods have got in the fork
  // These are created when they are needed.
  std::unique_ptr<kit::Client> client;
  std::unique_ptr<kit::Recorder> recorder;
  std::unique_ptr<kubelet::VolumeKeeper> volumes;
};

Kubelets::Kubelets(bus::Ports ports, const ClusterName& cluster, const Present& present, bool brisk)
    : ports_(ports),
      subjects_(cluster),
      cluster_(cluster),
      present_(present),
      brisk_(brisk),
      precedents_(present) {
  const Snapshot& snapshot = present.snapshot();
  for (const Object& node : snapshot.objects(schema::builtin_kind("", "nodes"))) {
    const auto* status = node.as<core::v1::Node>()->status();
    std::string_view ready = status_of_condition(status, "Ready");
    bool answers = status_of_condition(status, "MachineUnreachable") != "True";
    bool alive = (ready == "True" || ready == "False") && answers;
    nodes_.emplace(node.name(),
                   new Node{std::string(node.name()), subjects_.heartbeat("node", node.name()),
                            alive, ready == "True", answers});
    by_address_.emplace(kubelet_address(*node.as<core::v1::Node>()).address,
                        nodes_.find(node.name())->second.get());
  }
  for (const Object& pod : snapshot.objects(schema::builtin_kind("", "pods"))) adopt(pod);
  for (const Object& volume : snapshot.objects(schema::builtin_kind("", "persistentvolumes")))
    on_volume(volume);
  for (const Object& move : snapshot.objects(moves::kind())) on_move(move);
  heartbeat_timer_ = ports_.clock.after(kStepTime, [this] { send_heartbeats(); });
}

Kubelets::~Kubelets() = default;

// A Pod that is starting continues, and one that waits for an object starts once that exists.
void Kubelets::adopt(const Object& pod) {
  Node* node = working_node(node_name_of(pod));
  if (node == nullptr) return;
  node->pods.emplace(std::pair(pod.ns(), pod.name()), pod);
  for (const auto* gate : Elements(spec_of_pod(pod).readiness_gates())) {
    std::string_view type = text_of(gate->condition_type());
    if (status_of_condition(pod.as<core::v1::Pod>()->status(), type) == "True")
      open_gates_.emplace(type);
  }
  diagnosis::Moment moment{.now = ports_.clock.wall_seconds()};
  diagnosis::PodState state = diagnosis::state_of(pod, moment);
  if (pod.terminating() && !state.reason) step_soon(pod.key());
  if (!state.live || state.working) return;
  if (precedents_.fails(pod)) {
    // Otherwise its present run would last, and end the Problem.
    if (auto status = status_at_next_crash(state)) report(*node, pod, *status);
    return;
  }
  Obstacles obstacles = obstacles_of(pod, present_);
  if (state.reason && obstacles.empty()) return;
  if (state.reason) work_[pod.key()].obstacles = std::move(obstacles);
  step_soon(pod.key());
}

// Except after a loss, the heartbeats are those of earlier releases, which need not come each
// second.
void Kubelets::send_heartbeats() {
  bool fast = fast_heartbeats_ > 0;
  if (fast) --fast_heartbeats_;
  Buffer heartbeat = fast ? bus::encode_node_heartbeat(false) : Buffer();
  heartbeat_timer_ = ports_.clock.after(fast ? bus::kNodeHeartbeatInterval : kHeartbeatInterval,
                                        [this] { send_heartbeats(); });
  for (const auto& [name, node] : nodes_) {
    if (node->alive) ports_.bus.publish(node->heartbeat, heartbeat);
  }
}

void Kubelets::stop(const std::string& node) {
  auto found = nodes_.find(node);
  if (found == nodes_.end()) return;
  fast_heartbeats_ = kFastHeartbeats;
  send_heartbeats();
  found->second->alive = found->second->answers = false;
  found->second->volumes.reset();
}

std::unique_ptr<controllers::nodelifecycle::Probe> Kubelets::open(
    const controllers::nodelifecycle::ProbeTarget& target) {
  auto [first, last] = by_address_.equal_range(target.address);
  return std::make_unique<StandInProbe>(
      std::any_of(first, last, [](const auto& entry) { return entry.second->answers; }));
}

Kubelets::Node* Kubelets::working_node(std::string_view name) {
  auto found = nodes_.find(name);
  bool works = found != nodes_.end() && found->second->alive && found->second->ready;
  return works ? found->second.get() : nullptr;
}

// A deleted Node is about to be registered again.
Object Kubelets::object_of(const Node& node) const {
  ObjectKey key{&schema::builtin_kind("", "nodes"), "", node.name};
  Object now = present_.find(key);
  return now ? now : present_.snapshot().find(key);
}

kit::Client& Kubelets::client_of(Node& node) {
  if (!node.client) {
    node.client = std::make_unique<kit::Client>(
        ports_, kit::ClientOptions{cluster_, Actor("kubelet:" + node.name)});
  }
  return *node.client;
}

// ---- changes ----

void Kubelets::on_change(const Object& before, const Object& now) {
  const Object& any = now ? now : before;
  std::string_view resource = any.kind().builtin_resource();
  if (resource == "pods") return on_pod(before, now);
  // A guest's certificates end with its Node.
  if (resource == "nodes" && !now && guests::is_guest(before)) return stop(std::string(any.name()));
  if (resource == "nodes" && !now) return register_again(before);
  if (resource == "nodecredentials" && !now) return stop(std::string(any.name()));
  if (resource == "volumeattachments") return retry_waiting("");
  if (resource == "persistentvolumes" && now) return on_volume(now);
  if (resource == "volumemoves" && now) return on_move(now);
  if (resource == "localsnapshots" && now && !before) return take_snapshot(now);
  if (resource == "configmaps" || resource == "secrets" || resource == "persistentvolumeclaims")
    retry_waiting(any.ns());
}

void Kubelets::on_pod(const Object& before, const Object& now) {
  const Object& any = now ? now : before;
  if (!now || now.terminating()) precedents_.drop(any);
  Node* node = working_node(node_name_of(any));
  if (!now) {
    work_.erase(any.key());
    waiting_.erase(any.key());
    if (node == nullptr) return;
    node->pods.erase({std::string(any.ns()), std::string(any.name())});
    return release_volumes(*node);
  }
  if (node == nullptr) return;
  bool arrives =
      node->pods.insert_or_assign({std::string(now.ns()), std::string(now.name())}, now).second;
  if (arrives) return admit(*node, now);
  if (now.terminating() && !before.terminating()) return step_soon(now.key());
  if (before.generation() == now.generation() || have_same_images(before, now)) return;
  precedents_.drop(now);
  work_[now.key()] = {};
  step_soon(now.key());
}

// Without a directory of state, the real keeper only releases deleted volumes.
void Kubelets::on_volume(const Object& volume) {
  Node* node = working_node(volume.label(storage::kHostname).value_or(""));
  if (node == nullptr || node->volumes || !volume.terminating()) return;
  node->recorder = std::make_unique<kit::Recorder>(
      ports_, client_of(*node), kit::RecorderOptions{.component = "kubelet", .host = node->name});
  node->volumes = std::make_unique<kubelet::VolumeKeeper>(ports_, *node->client, *node->recorder,
                                                          node->name, "");
  node->volumes->start();
}

// A copy takes no time. The controller still waits for the Pods to end.
void Kubelets::on_move(const Object& object) {
  moves::Move move(object);
  Node* node = working_node(move.reporter());
  std::string state(move.phase == moves::kStopping ? moves::kVerified : moves::kCopied);
  if (node != nullptr && move.is_active() && move.copy.state != state)
    client_of(*node).call(moves::report_request(object, {state}),
                          [](const Result<kit::Answer>&) {});
}

void Kubelets::take_snapshot(const Object& object) {
  const snapshots::Snapshot snapshot(object);
  Node* node = working_node(snapshot.node);
  const Object claim = present_.find({&schema::builtin_kind("", "persistentvolumeclaims"),
                                      std::string(object.ns()), snapshot.claim});
  if (node == nullptr || !claim) return;
  const snapshots::Volume volume{snapshot.claim, storage::volume_of(claim),
                                 storage::requested(claim).units()};
  boost::json::object patch;
  patch["status"] = {{"phase", name_of(snapshots::Phase::kReady)},
                     {"volumes", snapshots::value_of({volume})}};
  client_of(*node).merge_patch(object.key(), boost::json::serialize(patch),
                               {.subresource = "status"}, [](const Result<Object>&) {});
}

// Like a real kubelet, it brings the labels and taints of its options, and none that others added.
void Kubelets::register_again(const Object& deleted) {
  Node* node = working_node(deleted.name());
  if (node == nullptr) return;
  json::object labels;
  for (const char* key : {"kubernetes.io/hostname", "kubernetes.io/os", "kubernetes.io/arch"}) {
    if (auto value = deleted.label(key)) labels[key] = *value;
  }
  if (auto own = nodes::parse_labels(deleted.annotation(nodes::kSetLabels).value_or(""))) {
    for (const auto& [key, value] : *own) labels[key] = value;
  }
  json::array taints;
  if (auto own = nodes::parse_taints(deleted.annotation(nodes::kRequestedTaints).value_or(""))) {
    for (const nodes::Taint& t : *own)
      taints.push_back(json::object{{"key", t.key}, {"value", t.value}, {"effect", t.effect}});
  }
  json::object object{{"metadata", json::object{{"name", node->name}, {"labels", labels}}},
                      {"spec", json::object{{"taints", taints}}},
                      {"status", codec::part_to_value(deleted.kind(), deleted.bytes(), "status")}};
  client_of(*node).create(deleted.kind(), "", object, {}, [](const Result<Object>&) {});
}

// A volume is detached only after its node has released it.
void Kubelets::release_volumes(Node& node) {
  Object object = object_of(node);
  std::set<std::string> listed = storage::volumes_in_use(object), used;
  for (const auto& [name, pod] : node.pods) {
    if (listed.empty() || pods::is_finished(pod)) continue;
    for (const storage::PodClaim& each : storage::claims_of(pod)) {
      Object claim = present_.find(
          {&schema::builtin_kind("", "persistentvolumeclaims"), name.first, each.name});
      if (!claim) continue;
      Object volume = present_.find(
          {&schema::builtin_kind("", "persistentvolumes"), "", storage::volume_of(claim)});
      std::string id = storage::attachment_id(storage::csi_handle_of(volume));
      if (listed.contains(id)) used.insert(id);
    }
  }
  if (used == listed) return;
  json::object status{{"volumesInUse", json::array(used.begin(), used.end())}};
  client_of(node).merge_patch(object.key(), json::serialize(json::object{{"status", status}}),
                              {.subresource = "status"}, [](const Result<Object>&) {});
}

// `ns` "": in all namespaces.
void Kubelets::retry_waiting(std::string_view ns) {
  ObjectKey first{&schema::builtin_kind("", "pods"), std::string(ns), ""};
  for (auto at = waiting_.lower_bound(first); at != waiting_.end() && (ns.empty() || at->ns == ns);
       ++at)
    step_soon(*at);
}

// ---- the life of a Pod ----

// `works`: the Pod of a Job does its work meanwhile.
void Kubelets::step_soon(const ObjectKey& pod, bool works) {
  bus::Duration time = kStepTime;
  if (brisk_) {
    time = works ? kBriskWorkTime
                 : std::chrono::milliseconds(1 + ports_.random.below(kMaxBriskStepMs));
  }
  work_[pod].timer = ports_.clock.after(time, [this, pod] { step(pod); });
}

void Kubelets::step(const ObjectKey& key) {
  Object pod = present_.find(key);
  Node* node = working_node(node_name_of(pod));
  if (node == nullptr) return;
  Work& work = work_[key];
  waiting_.erase(key);
  if (pod.terminating()) return end(*node, pod, work);
  if (pods::is_finished(pod) || work.stage == Work::Stage::kEnded) return;
  if (work.stage != Work::Stage::kRunning) return start(*node, pod, work);
  work.stage = Work::Stage::kEnded;
  report(*node, pod, status_on(*node, pod, {.exit_code = 0}));
}

// A rejection takes no time, so the Pod's controller sees no progress.
void Kubelets::admit(Node& node, const Object& pod) {
  std::vector<const Object*> others;
  for (const auto& [name, other] : node.pods) {
    if (other.uid() == pod.uid() || other.terminating() || pods::is_finished(other)) continue;
    auto known = work_.find(other.key());
    if (known == work_.end() || known->second.stage != Work::Stage::kEnded)
      others.push_back(&other);
  }
  Object object = object_of(node);
  auto rejection = rejection_of(pod, object, others);
  if (!rejection) return step_soon(pod.key());
  work_[pod.key()].stage = Work::Stage::kEnded;
  report(node, pod, status_on(node, pod, {.rejection = std::move(rejection)}));
}

void Kubelets::start(Node& node, const Object& pod, Work& work) {
  PodRun run{.obstacles = obstacles_of(pod, present_)};
  precedents_.add_image_obstacles(pod, &run.obstacles);
  bool waits = !run.obstacles.empty();
  work.stage = waits ? Work::Stage::kWaiting : Work::Stage::kRunning;
  if (waits) waiting_.insert(pod.key());
  if (std::exchange(work.obstacles, run.obstacles) == run.obstacles && waits) return;
  run.addresses = addresses_for(node, pod);
  json::object status = status_on(node, pod, run);
  if (auto failure = waits ? std::nullopt : precedents_.follow(pod)) {
    for (const char* field : {"phase", "conditions", "initContainerStatuses", "containerStatuses"})
      status[field] = (*failure)[field];
  } else if (!waits && belongs_to_job(pod) &&
             ++completions_[controller_reference(pod)->uid()->str()] <= kMaxCompletions) {
    step_soon(pod.key(), true);
  }
  report(node, pod, status);
}

// Only the owner of a finalizer, such as a Job, can see the last status.
void Kubelets::end(Node& node, const Object& pod, Work& work) {
  if (!Elements(pod.meta().finalizers()).empty() && !pods::is_finished(pod))
    report(node, pod, status_on(node, pod, {.exit_code = kExitAfterTerm}));
  work.stage = Work::Stage::kEnded;
  client_of(node).remove(pod.key(), 0, {.uid = std::string(pod.uid())}, [](const Status&) {});
}

std::vector<std::string> Kubelets::addresses_for(Node& node, const Object& pod) {
  std::vector<std::string> out = reported_addresses(pod);
  if (!out.empty()) return out;
  for (const auto& [name, other] : node.pods) {
    for (std::string& address : reported_addresses(other))
      node.addresses.insert(std::move(address));
  }
  Object object = object_of(node);
  json::value spec = codec::part_to_value(object.kind(), object.bytes(), "spec");
  for (const json::value& cidr : array_in(spec, "podCIDRs")) {
    auto range = ip::parse_range(cidr.as_string());
    if (!range) continue;
    // The first two addresses are those of the network and of its gateway.
    ip::Address address = range->first + 2;
    while (!node.addresses.insert(ip::text_of(address)).second) address = address + 1;
    out.push_back(ip::text_of(address));
  }
  return out;
}

json::object Kubelets::status_on(const Node& node, const Object& pod, const PodRun& run) const {
  Object object = object_of(node);
  if (open_gates_.empty() || Elements(spec_of_pod(pod).readiness_gates()).empty())
    return status_of(pod, object, run, ports_.clock.wall_ns());
  // The controller of such a gate doesn't run in a fork, but is known to work.
  json::value value = codec::to_value(pod.kind(), pod.bytes());
  json::array& conditions = make_array(make_object(value.as_object(), "status"), "conditions");
  for (const auto* gate : *spec_of_pod(pod).readiness_gates()) {
    std::string_view type = text_of(gate->condition_type());
    if (open_gates_.contains(type) &&
        status_of_condition(pod.as<core::v1::Pod>()->status(), type).empty())
      conditions.push_back(json::object{{"type", type}, {"status", "True"}});
  }
  auto bytes = codec::from_value(pod.kind(), value, nullptr);
  Object gated = bytes ? Object::trusted(pod.kind(), Payload(*std::move(bytes))) : pod;
  return status_of(gated, object, run, ports_.clock.wall_ns());
}

// A status that the store refuses leaves the Pod as it is, as with a real kubelet.
void Kubelets::report(Node& node, const Object& pod, const json::object& status) {
  auto patch = kubelet::status_patch(pod, status);
  if (!patch || patch->empty()) return;
  client_of(node).merge_patch(
      pod.key(), *std::move(patch),
      {.subresource = "status", .uid = std::string(pod.uid()), .return_object = false},
      [](const Result<Object>&) {});
}

}  // namespace kubus::rehearsal
