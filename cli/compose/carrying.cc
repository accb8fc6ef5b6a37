#include "cli/compose/carrying.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/compose/containers.h"
#include "cli/compose/describing.h"
#include "cli/compose/mounts.h"
#include "cli/compose/selecting.h"
#include "cli/compose/values.h"
#include "cli/streams/pod_streams.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/printable.h"
#include "services/common/host/node/containers/container_options.h"
#include "services/common/host/node/containers/pod_options.h"
#include "services/common/kinds/storage/storage.h"
#include "services/history/kept/transient_volumes.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;

// A running container, and the step for its service.
struct Predecessor {
  const ReleaseStep* step;
  Object pod;
  std::string name;
  size_t replica = 1;

  const json::object& manifest() const { return step->apply.manifest.value.as_object(); }
  bool gives_up(const std::string& path) const {
    return step->workload->disposable.contains({name, path}) ||
           (is_temporary_folder(path) && volumes_by_path(manifest(), name)[path].claim().empty());
  }
  // Returns the volumes on the Pod's disk that end with it, by its spec and its image's `config`.
  std::vector<std::string> paths_at_risk(const json::value& config) const {
    const auto mounts = volumes_by_path(as_workload(fields_in(pod)), name);
    std::vector<std::string> out;
    for (const auto& volume : kubus::object_in(config, "Volumes")) {
      const std::string path = normal_path("/" + std::string(volume.key()));
      if (!mounts.contains(path) && !gives_up(path)) out.push_back(printable(path));
    }
    for (const auto& [path, mounted] : mounts) {
      const json::value& folder = value_in(mounted.volume, "emptyDir");
      if (folder.is_object() && text_in(folder, "medium").empty() && !gives_up(path))
        out.push_back(printable(path));
    }
    return out;
  }
};

bool is_on_lost_node(const Object& pod) {
  const json::object fields = fields_in(pod);
  return std::ranges::any_of(
      array_in(value_in(fields, "status"), "conditions"),
      [](const auto& one) { return text_in(one, "reason") == "NodeNotReady"; });
}

class CarryPlanner {
 public:
  CarryPlanner(Session& session, const Place& place, const std::vector<ReleaseStep>& steps,
               bool may_pull)
      : session_(session), place_(place), steps_(steps), may_pull_(may_pull) {}

  Result<Carrying> run(const std::vector<Predecessor>& all) {
    std::vector<kept::PodContainer> containers;
    containers.reserve(all.size());
    for (const Predecessor& one : all) containers.push_back({one.pod, one.name});
    auto answers = kept::transient_volumes(session_, fetch_for(session_), containers,
                                           containers::kCheckTransientVolumes);
    for (size_t i = 0; i < all.size(); ++i) {
      if (!answers[i]) {
        on_no_answer(all[i], answers[i].error());
        continue;
      }
      for (const auto& [path, written] : *answers[i]) {
        if (!all[i].gives_up(path)) on_volume(all[i], path, written);
      }
    }
    if (refusals_.empty()) return std::move(out_);
    return Error(Code::kConflict,
                 fmt::format("{}.\n  Nothing was changed", fmt::join(refusals_, ".\n  ")));
  }

 private:
  static bool begins_to_keep(const Predecessor& one) {
    return !value_at(pod_template_of(one.manifest()), "/metadata/annotations/kubus.io~1replica")
                .is_null() &&
           !one.pod.annotation(containers::kReplica);
  }

  // Returns the configuration of the container's image from another node; null if none has it.
  json::value image_config(const Predecessor& one) {
    const json::value status = container_status(fields_in(one.pod), one.name);
    const std::string id = string_in(status, "imageID");
    const std::string image = id.find('@') == std::string::npos ? string_in(status, "image") : id;
    if (!configs_.contains(image)) {
      const auto answers =
          describe_images(session_, place_, {{one.step->workload, one.name, image, "IfNotPresent"}},
                          Deadline(session_, std::chrono::minutes(2)));
      configs_[image] = answers[0] ? value_in(*answers[0], "config") : json::value();
    }
    return configs_.at(image);
  }

  // A silent node may return with the files. But a node that can never answer must not block every
  // update, and a dead one must not block a service without such volumes.
  void on_no_answer(const Predecessor& one, const Error& error) {
    if (!one.step->renews_pods) return;
    const bool can_answer = error.code != Code::kMethodNotAllowed && error.code != Code::kForbidden;
    const bool is_earlier = format_in(one.manifest()) < Format::kLikeDocker;
    const bool needs_image = is_earlier && can_answer && is_on_lost_node(one.pod);
    const json::value config = needs_image && may_pull_ ? image_config(one) : json::value();
    const std::vector<std::string> paths = one.paths_at_risk(config);
    const bool has_unknown_volumes = (is_earlier && config.is_null()) || begins_to_keep(one);
    if (paths.empty() && !has_unknown_volumes) return;
    const std::string listed = fmt::format("{}", fmt::join(paths, ", "));
    const std::string why = fmt::format("can't tell whether {} has files in {} on the node {}: {}",
                                        one.name, paths.empty() ? "a volume of its image" : listed,
                                        one.pod.field("spec.nodeName").value_or(""), error.message);
    const bool waits = can_answer && (!paths.empty() || !needs_image || may_pull_);
    if (!waits && !begins_to_keep(one)) return fmt::print(stderr, "Warning: {}\n", why);
    const std::string give_up =
        has_unknown_volumes ? fmt::format("`kubus compose down {}`", one.step->workload->service)
                            : fmt::format("`{}: [{}]` in the service", kDisposableField, listed);
    refusals_.insert(
        fmt::format("{}. This update would discard such files. Try again, or give them up with {}",
                    why, give_up));
  }

  void on_volume(const Predecessor& one, const std::string& path, bool written) {
    const MountedVolume next = volumes_by_path(one.manifest(), one.name)[path];
    const std::string files =
        fmt::format("{} has written files to its volume {}", one.name, printable(path));
    const std::string give_up =
        fmt::format("`{}: [{}]` to give them up", kDisposableField, printable(path));
    if (!next.claim().empty()) {
      // Also without files: the first upload may arrive before the Pod ends.
      if (Status s = carry(one, path, next); !s && written)
        refusals_.insert(fmt::format(
            "{}, but {}. Save them with `kubus compose cp`, and then run `kubus compose down {}`",
            files, s.error().message, one.step->workload->service));
      return;
    }
    if (!written) return;
    const std::string lines = fmt::format("Add `{}: [{}]` to the service to keep them, or {}",
                                          kKeepField, printable(path), give_up);
    if (one.step->renews_pods) {
      refusals_.insert(fmt::format("{}, and this update would discard them. {}", files, lines));
    } else if (one.replica == 1) {
      fmt::print(stderr, "Warning: {}, which no backup holds and a restart can delete. {}\n", files,
                 lines);
    }
  }

  // A node fills a place only while that is empty, so no other Pod may get there first.
  bool stays_empty(const Predecessor& one, const MountedVolume& next) const {
    const std::string filled =
        line_at(pod_template_of(one.manifest()), "/metadata/annotations/kubus.io~1fill-from-image");
    const bool is_shared = std::ranges::any_of(steps_, [&](const ReleaseStep& step) {
      return step.workload != nullptr && &step != one.step &&
             sources_of(step.workload->object).contains({"PersistentVolumeClaim", next.claim()});
    });
    const bool stops_first = one.manifest().at("kind") == "Job" ||
                             value_at(one.manifest(), "/spec/strategy/type") == "Recreate";
    return is_among(containers::annotation_values(filled), text_in(next.mount, "name")) &&
           !is_shared && stops_first && text_in(next.mount, "subPath").empty() &&
           (one.replica == 1 || !text_in(next.mount, "subPathExpr").empty());
  }

  Status carry(const Predecessor& one, const std::string& path, const MountedVolume& next) {
    const std::string claim = next.claim();
    const std::string node = one.pod.field("spec.nodeName").value_or("");
    std::string folder = string_in(next.mount, "subPathExpr");
    auto present =
        session_.get({&schema::builtin_kind("", "persistentvolumeclaims"), place_.ns, claim});
    if (!present && present.error().code != Code::kNotFound) return present.error();
    const std::string_view attempted = one.pod.annotation(containers::kCarryVolumes).value_or("");
    const bool is_further_path = !folder.empty() && one.pod.annotation(containers::kReplica);
    if (present && !is_further_path && attempted.find('"' + claim + '/') == std::string_view::npos)
      return Error(Code::kConflict,
                   "the claim " + claim + " exists already, and may hold other files");
    if (!stays_empty(one, next))
      return Error(Code::kConflict, "other Pods may write to the volume " + claim + " first");
    const std::string home(present ? present->annotation(storage::kSelectedNode).value_or(node)
                                   : node);
    if (home != node || out_.nodes.emplace(claim, node).first->second != node)
      return Error(Code::kConflict,
                   "its Pods and the claim " + claim + " wouldn't be on one machine");
    if (!folder.empty())
      folder.replace(0, containers::kReplicaFolder.size(), std::to_string(one.replica));
    make_object(out_.pods[one.pod.key()], one.name)[path] = claim + "/" + folder;
    return {};
  }

  Session& session_;
  const Place& place_;
  const std::vector<ReleaseStep>& steps_;
  bool may_pull_;
  std::map<std::string, json::value> configs_;  // by image
  Carrying out_;
  std::set<std::string> refusals_;
};

// Returns the Pod template without the names of mounted copies, and the labels that a Job gets.
json::object lasting_part(json::object workload) {
  make_object(pod_template_in(workload), "metadata").erase("labels");
  for (json::value& volume : make_array(pod_spec_in(workload), "volumes")) {
    volume.as_object().erase("secret");
    volume.as_object().erase("configMap");
  }
  return pod_template_of(workload);
}

}  // namespace

Status check_kept_volumes(const Project& project, const std::vector<std::string>& services) {
  for (const auto& [given, node] : project.services().members) {
    const std::string name = service_name(given);
    const json::object& running = running_workload(project, name);
    const Node* paths = node.find(kKeepField);
    if (paths == nullptr || running.empty() || !is_among(services, name)) continue;
    for (const std::string& path : texts_of(*paths)) {
      if (volumes_by_path(running, name)[normal_path(path)].claim().empty())
        return Error(
            Code::kConflict,
            fmt::format(
                "{}: the files in {} aren't in a claim yet. Run `up` first to keep them, or "
                "remove this line to give them up; nothing was changed",
                paths->place(), path));
    }
  }
  return {};
}

bool keeps_layers(const Object& before, const Object& after) {
  const json::object old = fields_in(before);
  return format_in(old) >= Format::kLikeDocker && before.kind().builtin_resource() != "cronjobs" &&
         lasting_part(old) == lasting_part(fields_in(after));
}

Result<Carrying> plan_carrying(Session& session, const Place& place,
                               const std::vector<ReleaseStep>& steps, bool may_pull) {
  auto pods = pods_of(session, place, {});
  if (!pods) return pods.error();
  std::vector<Predecessor> all;
  for (const ReleaseStep& step : steps) {
    if (step.workload == nullptr ||
        (step.apply.before && step.workload->object.at("kind") == "CronJob"))
      continue;
    const json::object& manifest = step.apply.manifest.value.as_object();
    if (!step.renews_pods && format_in(manifest) >= Format::kLikeDocker) continue;
    for (const json::value& container : all_containers(pod_spec_of(manifest))) {
      const std::string name = string_in(container, "name");
      size_t replica = 0;
      for (const Object& pod : replicas_among(*pods, name)) {
        replica =
            leading_integer<size_t>(pod.annotation(containers::kReplica).value_or(""), replica + 1);
        if (pod.field("status.phase") == "Running") all.push_back({&step, pod, name, replica});
      }
    }
  }
  return CarryPlanner(session, place, steps, may_pull).run(all);
}

}  // namespace kubus::cli::compose
