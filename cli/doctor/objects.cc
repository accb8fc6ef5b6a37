#include <algorithm>

#include "cli/doctor/checks.h"
#include "schemas/core/v1/componentstatus_generated.h"
#include "schemas/core/v1/node_generated.h"
#include "schemas/core/v1/persistentvolume_generated.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/schema/registry.h"

namespace kubus::cli {
namespace {

using Diagnosis = std::optional<Finding>;

// For a Pod to become ready or to end.
constexpr int64_t kPodPatienceSeconds = 300;

// Returns the condition of that type, or null.
template <class Holder>
auto condition_named(const Holder* status, std::string_view type)
    -> decltype(status->conditions()->Get(0)) {
  if (status == nullptr || status->conditions() == nullptr) return nullptr;
  for (const auto* condition : *status->conditions()) {
    if (text_of(condition->type()) == type) return condition;
  }
  return nullptr;
}

// "`kubus describe pod/web -n shop`"
std::string command_for(const char* verb, const Object& object) {
  return std::string("`kubus ") + verb + " " + object.kind().singular + "/" +
         std::string(object.name()) + (object.ns().empty() ? "" : " -n ") +
         std::string(object.ns()) + "`";
}

Diagnosis diagnose_component(const Object& component, int64_t) {
  const auto* healthy = condition_named(component.as<core::v1::ComponentStatus>(), "Healthy");
  if (healthy == nullptr || text_of(healthy->status()) == "True") return {};
  return Finding{"doesn't work: " + string_of(healthy->error()),
                 "read its log; `kubus up --restart`"};
}

Diagnosis diagnose_node(const Object& node, int64_t) {
  const auto* status = node.as<core::v1::Node>()->status();
  const auto* ready = condition_named(status, "Ready");
  if (ready == nullptr || text_of(ready->status()) != "True") {
    return Finding{
        "is not ready: " + (ready ? string_of(ready->message()) : "it has never reported"),
        "run `kubus doctor` on its machine; if that is gone, `kubus node remove " +
            std::string(node.name()) + " --lost`"};
  }
  const auto* unreachable = condition_named(status, "MachineUnreachable");
  if (unreachable != nullptr && text_of(unreachable->status()) == "True")
    return Finding{"doesn't answer, so Services avoid its Pods", "check its power and network"};
  for (std::string type : {"MemoryPressure", "DiskPressure", "PIDPressure"}) {
    const auto* pressure = condition_named(status, type);
    if (pressure != nullptr && text_of(pressure->status()) == "True")
      return Finding{"has " + type + " and evicts Pods", "free some on its machine, or add a node"};
  }
  return {};
}

Diagnosis diagnose_container(const Object& pod, const core::v1::ContainerStatus& container) {
  const auto* waiting = container.state() ? container.state()->waiting() : nullptr;
  std::string reason = waiting ? string_of(waiting->reason()) : "";
  if (reason.empty() || reason == "ContainerCreating" || reason == "PodInitializing") return {};
  std::string what = "can't run " + string_of(container.name()) + ": " + reason;
  if (reason == "CrashLoopBackOff") return Finding{what, command_for("logs", pod)};
  if (reason.find("Image") == std::string::npos)
    return Finding{what + ": " + string_of(waiting->message()), command_for("describe", pod)};
  return Finding{what, "check the name and pull secrets of " + string_of(container.image()) +
                           ", or load it with `kubus image import`"};
}

Diagnosis diagnose_pod(const Object& pod, int64_t now) {
  if (auto deadline = pod.meta().deletion_timestamp()) {
    if (now - *deadline < kPodPatienceSeconds) return {};
    return Finding{"doesn't end", "check its node and finalizers: " + command_for("describe", pod)};
  }
  const auto* status = pod.as<core::v1::Pod>()->status();
  std::string_view phase = status ? text_of(status->phase()) : "";
  if (status == nullptr || phase == "Succeeded" || phase == "Failed") return {};
  const auto* scheduled = condition_named(status, "PodScheduled");
  std::string_view reason = scheduled ? text_of(scheduled->reason()) : "";
  if (reason == "SchedulingGated") return {};
  if (reason == "Unschedulable") {
    return Finding{"fits on no node: " + string_of(scheduled->message()),
                   "change what it requests, or add a node with `kubus token create`"};
  }
  for (const auto* all : {status->init_container_statuses(), status->container_statuses()}) {
    for (flatbuffers::uoffset_t i = 0; all != nullptr && i < all->size(); ++i) {
      if (Diagnosis found = diagnose_container(pod, *all->Get(i))) return found;
    }
  }
  const auto* ready = condition_named(status, "Ready");
  if (ready != nullptr && text_of(ready->status()) == "True") return {};
  auto since = ready ? ready->last_transition_time() : pod.meta().creation_timestamp();
  if (now - since.value_or(now) < kPodPatienceSeconds) return {};
  return Finding{"has not been ready for minutes", command_for("describe", pod)};
}

// A claim that is Pending matters only to a Pod, which reports it.
Diagnosis diagnose_claim(const Object& claim, int64_t) {
  const auto* status = claim.as<core::v1::PersistentVolumeClaim>()->status();
  if (status == nullptr || text_of(status->phase()) != "Lost") return {};
  return Finding{"has lost its volume", "create the volume again; " + command_for("why", claim)};
}

struct CheckedKind {
  const char *subject, *resource;
  Diagnosis (*diagnose)(const Object& object, int64_t now);
};
constexpr CheckedKind kCheckedKinds[] = {{"control plane", "componentstatuses", diagnose_component},
                                         {"nodes", "nodes", diagnose_node},
                                         {"Pods", "pods", diagnose_pod},
                                         {"claims", "persistentvolumeclaims", diagnose_claim}};

}  // namespace

std::vector<Object> other_working_nodes(Session& session, const ClusterConfig& config) {
  constexpr size_t kMaxNodes = 16;
  auto release_of = [](const Object& node) {
    const auto* status = node.as<core::v1::Node>()->status();
    return status && status->node_info() ? string_of(status->node_info()->kubelet_version()) : "";
  };
  std::vector<Object> out;
  auto all = session.list_all(schema::builtin_kind("", "nodes"), "", "", "");
  if (!all) return out;
  auto own = std::ranges::find(all->items, config.node, &Object::name);
  for (const Object& node : all->items) {
    bool other_release = own != all->items.end() && release_of(*own) != release_of(node);
    bool simulated = node.name().starts_with(std::string(kHollowPrefix) + "-");
    if (node.name() == config.node || other_release || simulated || diagnose_node(node, 0))
      continue;
    if (out.size() < kMaxNodes) out.push_back(node);
  }
  return out;
}

std::vector<Check> check_objects(Session& session) {
  std::vector<Check> out;
  int64_t now = session.host().ports().clock.wall_seconds();
  for (const CheckedKind& kind : kCheckedKinds) {
    auto all = session.list_all(schema::builtin_kind("", kind.resource), "", "", "");
    if (!all) {
      out.push_back({"store",
                     {{"it doesn't list objects: " + all.error().message,
                       "read store.log and nats-server.log in " + session.layout().logs()}}});
      break;
    }
    Check check{kind.subject, {}, std::to_string(all->items.size()) + " checked"};
    for (const Object& object : all->items) {
      Diagnosis found = kind.diagnose(object, now);
      if (!found) continue;
      std::string ns = object.ns().empty() ? "" : std::string(object.ns()) + "/";
      check.problems.push_back(
          {ns + std::string(object.name()) + " " + found->what, found->remedy});
    }
    out.push_back(std::move(check));
  }
  return out;
}

}  // namespace kubus::cli
