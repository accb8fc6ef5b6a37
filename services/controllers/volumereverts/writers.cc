#include "services/controllers/volumereverts/writers.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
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

// Returns when the condition Ready of a Pod or Node last changed; 0 if it has none.
int64_t readiness_changed_at(const Object& object) {
  const json::object status = part_of(object, "status");
  for (const json::value& one : array_in(status, "conditions")) {
    if (text_in(one, "type") == "Ready")
      return codec::parse_time(text_in(one, "lastTransitionTime")).value_or(0);
  }
  return 0;
}

bool runs_unready_since(const Object& pod, int64_t time) {
  const json::object status = part_of(pod, "status");
  auto hangs = [&](const json::value& one) {
    const auto start =
        codec::parse_time(text_in(object_in(object_in(one, "state"), "running"), "startedAt"));
    return start && *start <= time && !flag_in(one, "ready");
  };
  return readiness_changed_at(pod) <= time &&
         std::ranges::any_of(array_in(status, "containerStatuses"), hangs);
}

class Search {
 public:
  Search(Informers& informers, const Object& object)
      : informers_(informers), object_(object), revert_(object) {}

  Result<Writers> run(int64_t now) {
    if (is_stopping()) {
      if (Status s = add_owners(); !s) return s.error();
    }
    std::vector<Object> users;
    bool is_delayed = false;
    for (const Object& pod : all("", "pods")) {
      if (pods::is_finished(pod)) continue;
      if (is_stopping() && is_outdated(pod)) {
        if (Status s = check_delay(pod, now); !s) return s.error();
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

  std::vector<Object> stranded(int64_t reverted_at, int64_t now) const {
    constexpr int64_t kRecoverySeconds = 10, kReplacementSeconds = 30;
    std::vector<Object> out;
    int64_t back = 0;  // when the last Pod with the files became ready
    for (const Object& pod : all("", "pods")) {
      if (!active(pod)) continue;
      if (mounts_files(pod)) {
        back = std::max(back, ready_since(pod).value_or(now));
      } else if (is_of_named_server(pod)) {
        out.push_back(pod);
      }
    }
    if (now < back + kRecoverySeconds) return {};
    // That spares their replacements, and the Pods of later releases.
    const int64_t latest = std::min(back, reverted_at + kReplacementSeconds);
    std::erase_if(out, [&](const Object& pod) {
      return pod.meta().creation_timestamp().value_or(0) > latest || !runs_unready_since(pod, back);
    });
    return out;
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

  // Meanwhile the database serves, so a late revert would set aside writes that nobody has meant.
  Status check_delay(const Object& pod, int64_t now) const {
    constexpr int64_t kMaxDelaySeconds = 120;
    if (node_of(pod) == revert_.node || !is_on_silent_node(pod)) return {};
    const int64_t since =
        std::max<int64_t>(object_.meta().creation_timestamp().value_or(0),
                          readiness_changed_at(informers_.of("", "nodes").find("", node_of(pod))));
    if (now < since + kMaxDelaySeconds) return {};
    return Error(Code::kTimeout,
                 fmt::format("the files stay, because pod/{0} may still run on node {1}, which "
                             "isn't ready; repair that node, or run `kubus node remove {1} --lost`",
                             pod.name(), node_of(pod)));
  }

  bool is_of_named_server(const Object& pod) const {
    const OwnerRef ref = controller_of(pod);
    if (ref.kind == "ReplicaSet")
      return is_named("Deployment", ref.name.substr(0, ref.name.rfind('-')));
    return (ref.kind == "StatefulSet" || ref.kind == "DaemonSet") && is_named(ref.kind, ref.name);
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
          !undo::has_finished(job.kind(), codec::to_value(job.kind(), job.bytes())))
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

  bool mounts_files(const Object& pod) const {
    auto is_reverted = [&](const storage::PodClaim& used) {
      return snapshots::find_claim(revert_.volumes, used.name) != nullptr;
    };
    return std::ranges::any_of(storage::claims_of(pod), is_reverted);
  }

  bool uses_files(const Object& pod) const {
    if (node_of(pod) != revert_.node || !mounts_files(pod)) return false;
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

Result<Writers> find_writers(Informers& informers, const Object& revert, int64_t now) {
  return Search(informers, revert).run(now);
}

std::vector<Object> find_stranded(Informers& informers, const Object& revert, int64_t reverted_at,
                                  int64_t now) {
  return Search(informers, revert).stranded(reverted_at, now);
}

}  // namespace kubus::controllers::volumereverts
