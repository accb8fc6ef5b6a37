#include "agents/kubelet/pods/status.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "agents/kubelet/pods/container_status.h"
#include "agents/kubelet/pods/desired.h"
#include "agents/kubelet/pods/pod_level.h"
#include "agents/kubelet/pods/resize.h"
#include "agents/kubelet/pods/units.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/equality.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::kubelet {
namespace {

namespace json = boost::json;

constexpr int kLostExit = 137;  // exit code of a run whose end is unknown
constexpr const char* kIgnored = "kubus.io/NotActedOn";

struct Condition {
  std::string type;
  bool holds = false;
  std::string reason, message;
};

class StatusBuilder {
 public:
  StatusBuilder(const Object& pod, const DesiredPod& desired, const ObservedPod& observed,
                const PodMemory& memory, const NodeFacts& node, int64_t now,
                json::storage_ptr storage)
      : object_(pod),
        pod_(desired),
        observed_(observed),
        memory_(memory),
        node_(node),
        now_(now),
        status_(std::move(storage)) {
    json::value status = codec::part_to_value(pod.kind(), pod.bytes(), "status", status_.storage());
    if (status.is_object()) status_ = std::move(status.as_object());
  }

  json::object build() {
    read_containers();
    set_phase();
    set_addresses();
    if (!status_.contains("startTime")) status_["startTime"] = codec::format_time(now_ / kSecond);
    if (object_.generation() > 0) status_["observedGeneration"] = object_.generation();
    set_conditions();
    return std::move(status_);
  }

 private:
  // Handles containers that were reported as running and are missing in the runtime (the node lost
  // power, or somebody removed them): their run has ended, with an unknown exit code.
  void remember(json::object& container, const char* list) {
    for (const json::value& old : array_in(status_, list)) {
      if (!old.is_object() || !old.get_object().contains("state") ||
          old.at("name") != container.at("name"))
        continue;
      int64_t restarts = kubus::number_in(old, "restartCount");
      bool lost =
          !container.contains("containerID") && old.at("state").get_object().contains("running");
      if (lost) {
        container["lastState"] = lost_run(old.get_object());
        ++restarts;
      }
      container["restartCount"] = std::max(restarts, container.at("restartCount").as_int64());
    }
  }

  static json::object lost_run(const json::object& old) {
    json::object run{{"exitCode", kLostExit},
                     {"reason", "ContainerStatusUnknown"},
                     {"message", "the container no longer exists; its exit code is unknown"},
                     {"startedAt", nullptr},
                     {"finishedAt", nullptr}};
    if (const json::value* id = old.if_contains("containerID")) run["containerID"] = *id;
    return {{"terminated", std::move(run)}};
  }

  // The state of a container that was next to start when its Pod was deleted.
  static json::object never_ended() {
    json::object run{{"exitCode", kLostExit},
                     {"reason", "ContainerStatusUnknown"},
                     {"message", "the Pod was deleted while the container wasn't running"},
                     {"startedAt", nullptr},
                     {"finishedAt", nullptr}};
    return {{"terminated", std::move(run)}};
  }

  // Whether the Pod is terminating, and no container runs or is about to.
  bool deleted() const {
    return pod_.terminating &&
           std::all_of(observed_.containers.begin(), observed_.containers.end(), ended);
  }

  void read_containers() {
    json::array inits(status_.storage()), mains(status_.storage());
    for (const DesiredContainer& c : pod_.containers) {
      ContainerView v =
          view_of(pod_, c, observed_, memory_, node_.runtime_name, now_, status_.storage());
      if (v.stage == Stage::kWaiting && initialized_ && deleted()) v.json["state"] = never_ended();
      remember(v.json, c.init ? "initContainerStatuses" : "containerStatuses");
      if (c.init) {
        bool passed = c.sidecar ? v.json.at("started").as_bool() : v.stage == Stage::kEndedWell;
        initialized_ &= passed;
        if (!passed) add_name(c.name, &uninitialized_);
        init_failed_ |= v.stage == Stage::kEndedBadly && !c.sidecar;
        sidecars_run_ |= c.sidecar && v.stage == Stage::kRunning;
        if (c.sidecar && !v.json.at("ready").as_bool()) add_name(c.name, &unready_);
        inits.push_back(std::move(v.json));
        continue;
      }
      all_ended_ &= v.stage == Stage::kEndedWell || v.stage == Stage::kEndedBadly;
      any_failed_ |= v.stage == Stage::kEndedBadly;
      all_ran_ &= v.ran;
      began_ |= v.ran_here;
      if (!v.json.at("ready").as_bool()) add_name(c.name, &unready_);
      mains.push_back(std::move(v.json));
    }
    // A regular container starts only after all init containers: what a sidecar does later doesn't
    // change that the Pod was initialized.
    initialized_ |= began_;
    // kubectl shows why a Pod was rejected only if no container is waiting.
    if (memory_.eviction && !observed_.sandbox() && !status_.contains("containerStatuses")) return;
    if (!inits.empty()) status_["initContainerStatuses"] = std::move(inits);
    status_["containerStatuses"] = std::move(mains);
    read_ephemeral();
  }

  // They affect neither the phase nor conditions.
  void read_ephemeral() {
    json::array list;
    for (const DesiredContainer& c : pod_.ephemeral) {
      json::object each =
          view_of(pod_, c, observed_, memory_, node_.runtime_name, now_, status_.storage()).json;
      remember(each, "ephemeralContainerStatuses");
      each.erase("started");
      list.push_back(std::move(each));
    }
    if (!list.empty()) status_["ephemeralContainerStatuses"] = std::move(list);
  }

  static void add_name(const std::string& name, std::string* list) {
    *list += (list->empty() ? "" : " ") + name;
  }

  void set_phase() {
    std::string phase = "Running";
    bool evicted = memory_.eviction && !running();
    bool over = !memory_.eviction && overdue(pod_, now_) && !running();
    if (init_failed_ || over || evicted) {
      phase = "Failed";
    } else if (all_ended_ && !sidecars_run_) {
      phase = any_failed_ ? "Failed" : "Succeeded";
    } else if (deleted()) {
      phase = "Failed";
    } else if (!all_ran_ || !initialized_) {
      phase = "Pending";
    }
    bool ran_before = text_in(status_, "phase") == "Running";
    if (phase == "Pending" && ran_before) phase = "Running";  // phases never go back
    if (pod_.finished) phase = status_["phase"].as_string().c_str();
    status_["phase"] = phase;
    if (pod_.finished) return;
    if (over) {
      status_["reason"] = "DeadlineExceeded";
      status_["message"] = "the Pod exceeded its activeDeadlineSeconds";
    }
    if (evicted) {
      status_["reason"] = memory_.eviction->reason;
      status_["message"] = memory_.eviction->message;
    }
  }

  bool running() const {
    return std::any_of(observed_.containers.begin(), observed_.containers.end(), may_run);
  }

  void set_addresses() {
    std::vector<std::string> of_node{node_.address};
    if (!node_.ipv6_address.empty()) of_node.push_back(node_.ipv6_address);
    set_addresses("hostIP", "hostIPs", of_node);
    const auto* spec = object_.as<core::v1::Pod>()->spec();
    if (spec && spec->host_network().value_or(false)) {
      set_addresses("podIP", "podIPs", of_node);
    } else if (observed_.sandbox()) {
      set_addresses("podIP", "podIPs", observed_.sandbox()->ips);
    }
  }

  void set_addresses(const char* first, const char* list, const std::vector<std::string>& ips) {
    if (ips.empty()) return;
    status_[first] = ips.front();
    json::array& all = status_[list].emplace_array();
    for (const std::string& ip : ips) all.emplace_back(nullptr).emplace_object()["ip"] = ip;
  }

  // ---- conditions ----

  void set_conditions() {
    std::string phase(status_["phase"].as_string());
    bool done = phase == "Succeeded" || phase == "Failed";
    const SandboxStatus* sandbox = observed_.sandbox();
    bool network = sandbox && sandbox->ready;
    Condition ready{"ContainersReady", !done && initialized_ && unready_.empty()};
    if (!ready.holds) {
      ready.reason = phase == "Succeeded" ? "PodCompleted"
                     : phase == "Failed"  ? "PodFailed"
                                          : "ContainersNotReady";
      if (!done && !unready_.empty())
        ready.message = "containers with unready status: [" + unready_ + "]";
    }
    Condition pod_ready = ready;
    pod_ready.type = "Ready";
    if (std::string gate = open_gate(); pod_ready.holds && !gate.empty())
      pod_ready = {"Ready", false, "ReadinessGatesNotReady",
                   "the condition " + gate + " isn't True"};
    Condition initialized{"Initialized", initialized_, phase == "Succeeded" ? "PodCompleted" : ""};
    if (!initialized_) {
      initialized.reason = "ContainersNotInitialized";
      initialized.message = "containers with incomplete status: [" + uninitialized_ + "]";
    }
    set({"PodReadyToStartContainers", network});
    if (network) date_sandbox(*sandbox);
    set(initialized);
    set(pod_ready);
    set(ready);
    set({"PodScheduled", true});
    if (memory_.eviction && memory_.eviction->for_node)
      set({"DisruptionTarget", true, "TerminationByKubelet", memory_.eviction->message});
    std::string ignored;
    for (const std::string& what : not_acted_on(object_))
      ignored += (ignored.empty() ? "" : "; ") + what;
    if (!ignored.empty()) set({kIgnored, true, "NotImplemented", ignored});
    set_resize_conditions();
    if (pod_.restarts_all) set_restart_condition(done);
  }

  // After a restart of the machine a sandbox can be replaced before its loss was reported. The time
  // tells diagnosis that the containers ended with it, and didn't crash.
  void date_sandbox(const SandboxStatus& sandbox) {
    json::value& since = (*find("PodReadyToStartContainers"))["lastTransitionTime"];
    std::string created = codec::format_time(sandbox.created_at / kSecond);
    if (!since.is_string() || std::string_view(since.get_string()) < created) since = created;
  }

  // It holds until the first container has started again.
  void set_restart_condition(bool done) {
    int round = round_of(pod_, observed_);
    bool restarting =
        !done && round > 0 &&
        std::all_of(observed_.containers.begin(), observed_.containers.end(),
                    [&](const ContainerStatus& run) { return is_outdated(run, round); });
    set({"AllContainersRestarting", restarting, restarting ? "RestartAllContainersStarted" : ""});
  }

  // The spec may ask for more than the node has granted. Each container notes the granted amounts.
  void set_pod_resources(bool resizing) {
    if (with_pod_level(object_, "").empty() || pod_.containers.empty()) return;
    const std::string& note = pod_.containers.front().resources;
    if (note.empty()) return;
    const json::value granted = value_in(json::parse(note), kPodLevel);
    if (!granted.is_object()) return;
    status_["allocatedResources"] = object_in(granted, "requests");
    if (!resizing) status_["resources"] = granted;
  }

  void set_resize_conditions() {
    if (const auto& why = memory_.resize_pending) {
      set({"PodResizePending", true, why->reason, why->message});
    } else {
      unset("PodResizePending");
    }
    bool resizing = false;
    std::string error;
    for (const DesiredContainer& c : pod_.containers) {
      const ContainerStatus* run = observed_.latest(c.name);
      const ContainerMemory& m = memory_.of(c.name);
      if (!run || !runs(*run) || resize_of(c, *run, m) == Resize::kNone) continue;
      resizing = true;
      if (m.resized.id == run->id && !m.resized.error.empty()) error = m.resized.error;
    }
    set_pod_resources(resizing);
    if (!resizing) return unset("PodResizeInProgress");
    set({"PodResizeInProgress", true, error.empty() ? "" : "Error", error});
  }

  // Returns the first readiness gate whose condition isn't True.
  std::string open_gate() {
    const auto* spec = object_.as<core::v1::Pod>()->spec();
    if (!spec || !spec->readiness_gates()) return "";
    for (const auto* gate : *spec->readiness_gates()) {
      std::string type = gate->condition_type() ? gate->condition_type()->str() : "";
      const json::object* c = find(type);
      if (!c || c->at("status") != "True") return type;
    }
    return "";
  }

  json::object* find(const std::string& type) {
    json::value& list = status_["conditions"];
    if (!list.is_array()) list.emplace_array();
    for (json::value& c : list.as_array()) {
      if (text_in(c, "type") == type) return &c.as_object();
    }
    return nullptr;
  }

  void set(const Condition& c) {
    const char* status = c.holds ? "True" : "False";
    json::object* old = find(c.type);
    bool turned = !old || text_in(*old, "status") != status;
    if (!old) {
      constexpr size_t kFields = 7;
      old = &status_["conditions"].as_array().emplace_back(nullptr).emplace_object();
      old->reserve(kFields);
      old->emplace("type", c.type);
    }
    if (turned) {
      (*old)["status"] = status;
      (*old)["lastTransitionTime"] = codec::format_time(now_ / kSecond);
    }
    (*old)["lastProbeTime"] = nullptr;
    put(*old, "reason", c.reason);
    put(*old, "message", c.message);
    if (object_.generation() > 0) (*old)["observedGeneration"] = object_.generation();
  }

  void unset(const std::string& type) {
    json::array& all = status_["conditions"].as_array();
    all.erase(std::remove_if(all.begin(), all.end(),
                             [&](const json::value& c) { return text_in(c, "type") == type; }),
              all.end());
  }

  static void put(json::object& in, const char* key, const std::string& value) {
    if (value.empty()) {
      in.erase(key);
    } else {
      in[key] = value;
    }
  }

  const Object& object_;
  const DesiredPod& pod_;
  const ObservedPod& observed_;
  const PodMemory& memory_;
  const NodeFacts& node_;
  int64_t now_;
  json::object status_;
  bool initialized_ = true, init_failed_ = false, all_ended_ = true, any_failed_ = false,
       all_ran_ = true, sidecars_run_ = false, began_ = false;
  std::string unready_, uninitialized_;
};

}  // namespace

json::object status_of(const Object& pod, const DesiredPod& desired, const ObservedPod& observed,
                       const PodMemory& memory, const NodeFacts& node, int64_t now,
                       json::storage_ptr storage) {
  return StatusBuilder(pod, desired, observed, memory, node, now, std::move(storage)).build();
}

bool turns(const Object& pod, const json::object& status) {
  if (pod.field("status.phase").value_or("") != std::string_view(status.at("phase").as_string()))
    return true;
  std::string_view was = "False", is = "False";
  const auto* before = pod.as<core::v1::Pod>()->status();
  if (before && before->conditions()) {
    for (const auto* c : *before->conditions()) {
      if (c->type() && c->type()->string_view() == "Ready" && c->status())
        was = c->status()->string_view();
    }
  }
  for (const json::value& c : status.at("conditions").as_array()) {
    if (text_in(c, "type") == "Ready") is = std::string_view(c.at("status").as_string());
  }
  return was != is;
}

Result<std::string> status_patch(const Object& pod, const json::value& status) {
  const schema::TypeInfo& type = *pod.kind().type->find("status")->type;
  auto bytes = codec::from_value(type, status, nullptr);
  if (!bytes) return bytes.error();
  const auto* before = pod.as<core::v1::Pod>()->status();
  const auto* after = flatbuffers::GetRoot<core::v1::PodStatus>(bytes->data());
  if (codec::equal_tables(type, before, after)) return std::string();
  json::value canonical = codec::to_value(type, *bytes, status.storage());
  json::object changes(status.storage());
  json::object& changed = changes["status"].emplace_object();
  for (auto& member : canonical.as_object()) {
    if (!codec::equal_fields(*type.find(member.key()), before, after))
      changed[member.key()] = std::move(member.value());
  }
  return json::serialize(changes);
}

}  // namespace kubus::kubelet
