#include "services/controllers/volumereverts/writers.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/rollouts/progress.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/common/kinds/storage/storage.h"
#include "services/controllers/deployment/template.h"
#include "services/controllers/pods.h"
#include "services/controllers/revisions/revisions.h"
#include "services/controllers/statefulset/members.h"
#include "services/controllers/values.h"
#include "services/history/undo/step.h"

namespace kubus::controllers::volumereverts {
namespace {

namespace json = boost::json;

bool has_started(const Object& pod) {
  const json::object status = part_of(pod, "status");
  auto runs = [](const json::value& one) {
    return object_in(one, "state").contains("running") || !text_in(one, "containerID").empty();
  };
  return std::ranges::any_of(array_in(status, "containerStatuses"), runs) ||
         std::ranges::any_of(array_in(status, "initContainerStatuses"), runs);
}

class Search {
 public:
  Search(Informers& informers, const Object& object)
      : informers_(informers), object_(object), revert_(object) {}

  Result<Writers> run() {
    if (is_stopping()) {
      if (Status s = add_owners(); !s) return s.error();
    }
    std::vector<Object> users;
    bool is_delayed = false;
    for (const Object& pod : all("", "pods")) {
      if (pods::is_finished(pod)) continue;
      if (is_stopping() && is_outdated(pod)) {
        out_.ending.push_back(pod);
        is_delayed |= is_on_silent_node(pod);
      } else if (uses_files(pod)) {
        users.push_back(pod);
      }
    }
    // Nothing proves that such a Pod has ended. Until its node does, the database keeps serving.
    if (!is_delayed) out_.ending.insert(out_.ending.end(), users.begin(), users.end());
    return out_;
  }

 private:
  bool is_stopping() const { return revert_.phase == snapshots::RevertPhase::kStopping; }
  static std::string resource_of(std::string_view kind) {
    return to_lower(std::string(kind)) + "s";
  }
  bool is_named(std::string_view kind, std::string_view name) const {
    const std::string entry = fmt::format("{}/{}", resource_of(kind), name);
    return std::ranges::count(revert_.workloads, entry) > 0;
  }
  std::vector<Object> all(std::string_view group, std::string_view resource) const {
    const auto& cached = informers_.of(group, resource).all();
    std::vector<Object> out;
    auto at = cached.lower_bound(std::pair(std::string(object_.ns()), std::string()));
    for (; at != cached.end() && at->first.first == object_.ns(); ++at) out.push_back(at->second);
    return out;
  }
  Object owner_of(const Object& object, std::string_view group) const {
    const OwnerRef ref = controller_of(object);
    Object owner = informers_.of(group, resource_of(ref.kind)).find(object.ns(), ref.name);
    return owner && owner.uid() == ref.uid ? owner : Object();
  }

  bool is_on_silent_node(const Object& pod) const {
    const Object node = informers_.of("", "nodes").find("", node_of(pod));
    return node && status_of_condition(node.as<core::v1::Node>()->status(), "Ready") != "True";
  }

  Status add_owners() {
    for (const char* resource : {"deployments", "statefulsets", "daemonsets"}) {
      for (const Object& workload : all("apps", resource)) {
        if (is_named(workload.kind().kind, workload.name())) out_.templates.push_back(workload);
      }
    }
    for (const Object& set : all("apps", "replicasets")) {
      const bool rests = int_in(part_of(set, "spec"), "replicas") == 0 &&
                         int_in(part_of(set, "status"), "observedGeneration") >= set.generation();
      if (rests || !is_outdated_set(set)) continue;
      const Object owner = owner_of(set, "apps");
      if (owner && flag_in(part_of(owner, "spec"), "paused"))
        return Error(Code::kConflict, fmt::format("deployment/{} is paused", owner.name()));
      out_.ending.push_back(set);
    }
    for (const Object& job : all("batch", "jobs")) {
      const OwnerRef owner = controller_of(job);
      if ((is_named("Job", job.name()) || is_named(owner.kind, owner.name)) &&
          !inquiry::has_finished(job.kind(), codec::to_value(job.kind(), job.bytes())))
        out_.ending.push_back(job);
    }
    return {};
  }

  bool is_outdated_set(const Object& set) const {
    const OwnerRef ref = controller_of(set);
    if (ref.kind != "Deployment" || !is_named(ref.kind, ref.name)) return false;
    const Object owner = owner_of(set, "apps");
    return !owner || deployment::template_of(part_of(owner, "spec")) !=
                         deployment::template_of(part_of(set, "spec"));
  }

  bool is_outdated(const Object& pod) const {
    const OwnerRef ref = controller_of(pod);
    // The name of a deleted ReplicaSet or Job still shows its owner.
    const std::string_view stem = ref.name.substr(0, ref.name.rfind('-'));
    if (ref.kind == "ReplicaSet") {
      const Object set = owner_of(pod, "apps");
      return set ? is_outdated_set(set) : is_named("Deployment", stem);
    }
    if (ref.kind == "Job") return is_named("Job", ref.name) || is_named("CronJob", stem);
    if (!ref) return is_named("Pod", pod.name());
    if ((ref.kind != "StatefulSet" && ref.kind != "DaemonSet") || !is_named(ref.kind, ref.name))
      return false;
    const Object owner = owner_of(pod, "apps");
    return !owner || has_other_revision(pod, owner);
  }

  bool has_other_revision(const Object& pod, const Object& owner) const {
    const json::object value = codec::to_value(owner.kind(), owner.bytes()).as_object();
    // Below a partition, the next Pod would be the same.
    const int64_t first = number_in(object_in(object_in(value, "spec"), "ordinals"), "start");
    const auto ordinal = statefulset::ordinal_of(owner, pod.name());
    if (ordinal && *ordinal < first + rollouts::progress_of(value).partition) return false;
    const revisions::History history(
        owner, value, informers_.index("apps", "controllerrevisions").owned_by(owner.uid()));
    const revisions::Version* present = history.present();
    const auto label = pod.label(revisions::kPodLabel);
    return present == nullptr || (label != present->name() && label != present->hash());
  }

  bool uses_files(const Object& pod) const {
    auto is_reverted = [&](const storage::PodClaim& used) {
      return snapshots::find_claim(revert_.volumes, used.name) != nullptr;
    };
    if (node_of(pod) != revert_.node || std::ranges::none_of(storage::claims_of(pod), is_reverted))
      return false;
    if (!is_stopping()) return has_started(pod);
    // The store binds none, so a later Pod has come with its nodeName, and so would the next one.
    // It ends in Stopped, when the kubelet holds back its replacement.
    return pod.meta().creation_timestamp() <= object_.meta().creation_timestamp();
  }

  Informers& informers_;
  const Object& object_;
  const snapshots::Revert revert_;
  Writers out_;
};

}  // namespace

std::vector<kit::Informer*> caches_of_writers(Informers& informers) {
  informers.index("apps", "controllerrevisions");
  std::vector<kit::Informer*> out{&informers.of("", "pods"), &informers.of("batch", "jobs")};
  for (const char* resource :
       {"deployments", "replicasets", "statefulsets", "daemonsets", "controllerrevisions"})
    out.push_back(&informers.of("apps", resource));
  return out;
}

Result<Writers> find_writers(Informers& informers, const Object& revert) {
  return Search(informers, revert).run();
}

}  // namespace kubus::controllers::volumereverts
