#include "cli/compose/release.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdio>
#include <map>

#include "cli/compose/building.h"
#include "cli/compose/config_copies.h"
#include "cli/compose/machines.h"
#include "cli/compose/mounts.h"
#include "cli/compose/readiness.h"
#include "cli/compose/selecting.h"
#include "cli/compose/stopping.h"
#include "cli/objects/resources.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;

using compose_names::kInputsAnnotation;
using compose_names::kVersionAnnotation;

// Of a Pod template: a random value from the last `up --force-recreate`.
constexpr const char* kRecreatedAnnotation = "kubus.io/compose-recreated";
constexpr size_t kVersionLength = 10;

std::string template_annotation(const json::object& workload, const char* key) {
  return string_in(value_in(value_in(pod_template_of(workload), "metadata"), "annotations"), key);
}

void annotate_template(const char* key, const std::string& value, json::object* workload) {
  if (value.empty()) return;
  make_object(make_object(pod_template_in(*workload), "metadata"), "annotations")[key] = value;
}

ApplyStep apply_step(const Place& place, json::object manifest, Object before) {
  ObjectKey key = key_in(place, manifest);
  return {.manifest = {place.project, std::move(key), std::move(manifest)},
          .field_manager = kFieldManager,
          .force = true,
          .before = std::move(before)};
}

bool has_same_content(const json::object& manifest, const json::object& before) {
  for (std::string_view field : {"data", "binaryData", "stringData"}) {
    bool plain = field == "stringData";
    for (const auto& [key, value] : kubus::object_in(manifest, field)) {
      std::string text(value.as_string());
      if (text_in(value_in(before, plain ? "data" : field), key) !=
          (plain ? codec::base64(as_bytes(text)) : text))
        return false;
    }
  }
  return true;
}

// Refuses to start a service on an empty folder or export while its data is in a claim.
Status check_unclaimed(Session& session, const Place& place, const Translation& translation) {
  for (const std::string& name : translation.unclaimed) {
    auto claim = session.get({&schema::builtin_kind("", "persistentvolumeclaims"), place.ns, name});
    if (!claim && claim.error().code != Code::kNotFound) return claim.error();
    if (claim && is_ours(*claim, place) && !claim->terminating())
      return Error(Code::kConflict, "the data of the volume " + name +
                                        " is in a claim, not where its driver_opts say; copy the "
                                        "data there and delete persistentvolumeclaim/" +
                                        name + ", or remove driver_opts");
  }
  return {};
}

// No manifest can change the class of a claim. The default size differs between classes, so a claim
// with a chosen class grows only on request, and keeps a larger size.
Status fit_to_claim(const Object& claim, json::object* manifest) {
  json::object& spec = make_object(*manifest, "spec");
  const std::string wanted = string_in(spec, "storageClassName");
  const std::string present = storage::class_of_claim(claim).value_or("");
  if (wanted.empty() && !was_applied(claim, "/f:spec/f:storageClassName")) return {};
  if (!wanted.empty() && wanted != present) {
    if (storage::volume_of(claim).empty()) {
      return Error(Code::kConflict,
                   fmt::format("pvc/{0} has the class \"{1}\", but no files yet; run `kubus delete "
                               "pvc {0} -n {2}`, and repeat this command. Nothing was changed",
                               claim.name(), present, claim.ns()));
    }
    return Error(
        Code::kConflict,
        fmt::format("pvc/{0} has the class \"{1}\"; an administrator converts it with `kubus "
                    "volume move {0} --class {2} -n {3}`. Nothing was changed",
                    claim.name(), present, wanted, claim.ns()));
  }
  spec["storageClassName"] = present;
  json::value& size = spec.at("resources").at("requests").at("storage");
  const Quantity requested = Quantity::parse(size.as_string()).value_or(Quantity());
  if (size == kClaimSize || requested.units() < storage::requested(claim).units())
    size = value_at(fields_in(claim), "/spec/resources/requests/storage");
  return {};
}

class ReleasePlanner {
 public:
  ReleasePlanner(Session& session, const Place& place, const Translation& translation,
                 const ReleaseOptions& options, const Deadline& deadline, ConfigCopies copies)
      : session_(session),
        place_(place),
        translation_(translation),
        options_(options),
        deadline_(deadline),
        copies_(std::move(copies)) {}

  Result<std::vector<ReleaseStep>> run() {
    for (const json::value& object : translation_.shared)
      wanted_.insert(key_in(place_, object.as_object()));
    auto ns = namespace_step(session_, place_, deadline_);
    if (!ns) return ns.error();
    if (Status s = add_old_workloads(); !s) return s.error();
    if (Status s = add_old_parts(); !s) return s.error();
    if (*ns) out_.push_back({**ns});
    for (const json::value& object : translation_.shared) {
      if (Status s = add_shared(object.as_object()); !s) return s.error();
    }
    for (const Workload& workload : translation_.workloads) {
      if (Status s = add_workload(workload); !s) return s.error();
    }
    if (options_.one_off.empty()) std::ranges::move(held_, std::back_inserter(out_));
    if (Status s = options_.partial ? Status() : report_unused_claims(); !s) return s.error();
    return std::move(out_);
  }

 private:
  void add_deletion(const Object& object) {
    out_.push_back(
        {{.manifest = {place_.project, object.key(), nullptr}, .prunes = true, .before = object}});
  }

  // Those of services that have another kind or Pod now, or that the files no longer have. They
  // come first, because their successors may use the same volumes.
  Status add_old_workloads() {
    auto objects = workloads_of(session_, place_);
    if (!objects) return objects.error();
    for (const Object& object : *objects) {
      const Workload* now = find_workload(translation_, object.name());
      if (now != nullptr && key_in(place_, now->object) == object.key()) continue;
      if (object.name() == options_.one_off) continue;
      if (translation_.inactive.contains(std::string(object.name()))) {
        if (object.kind().builtin_resource() == "cronjobs" && options_.one_off.empty())
          fmt::print(stderr,
                     "the scheduled runs of {} keep their release, unless you name it too\n",
                     object.name());
        continue;
      }
      if (now == nullptr && !options_.remove_orphans) {
        fmt::print(stderr, "{} is no longer in the file; --remove-orphans deletes it\n",
                   display_name(object.kind(), object.name()));
      } else {
        add_deletion(object);
        out_.back().replaces = now != nullptr;
      }
    }
    return {};
  }

  // The older Ingress of a renamed service would keep its requests.
  bool has_wanted_host(const Object& object) const {
    json::object old = fields_in(object);
    for (const json::value& wanted : translation_.shared) {
      for (const json::value& entry : array_in(value_in(wanted, "spec"), "tls")) {
        if (std::ranges::count(array_in(value_in(old, "spec"), "tls"), entry) > 0) return true;
      }
    }
    return false;
  }

  // Those that the files no longer have, except the parts of services that keep running.
  Status add_old_parts() {
    for (const auto& [group, resource] : kPartsOfServices) {
      auto objects = objects_of(session_, schema::builtin_kind(group, resource), place_);
      if (!objects) return objects.error();
      for (const Object& object : *objects) {
        std::string service(object.label(kServiceLabel).value_or(""));
        if (service.empty() || service == options_.one_off || wanted_.contains(object.key()) ||
            translation_.inactive.contains(service))
          continue;
        // Old Pods still need their Secret, and so does `rollout undo`.
        bool is_orphan = find_workload(translation_, service) == nullptr;
        if (is_orphan ? options_.remove_orphans || has_wanted_host(object)
                      : object.kind().builtin_name() != "Secret")
          add_deletion(object);
      }
    }
    return {};
  }

  Status report_unused_claims() {
    auto claims = objects_of(session_, schema::builtin_kind("", "persistentvolumeclaims"), place_);
    if (!claims) return claims.error();
    for (const Object& claim : *claims) {
      if (!wanted_.contains(claim.key()))
        fmt::print(stderr, "{} isn't used by the file; it stays with its files\n",
                   display_name(claim.kind(), claim.name()));
    }
    return {};
  }

  // Returns an empty object if there is none. kConflict: it is somebody else's.
  Result<Object> present(const ObjectKey& key) {
    auto there = session_.get(key);
    if (!there) return there.error().code == Code::kNotFound ? Result<Object>(Object()) : there;
    if (auto owner = there->label(kProjectLabel); owner && owner != place_.project)
      return Error(Code::kConflict, fmt::format("{} exists in the namespace {} and belongs to the "
                                                "project {}; choose another name, or "
                                                "another namespace with -n",
                                                display_name(*key.kind, key.name), key.ns, *owner));
    if (!is_ours(*there, place_))
      return Error(Code::kConflict,
                   fmt::format("{} exists in the namespace {} and isn't part of this project; "
                               "delete it, or choose another namespace with -n",
                               display_name(*key.kind, key.name), key.ns));
    if (!there->terminating()) return there;
    if (Status s = await_end(session_, *there, deadline_); !s) return s.error();
    return Object();
  }

  // The Pods of a new project read only copies, so another project may have the original's name.
  bool can_do_without(const ObjectKey& key) {
    auto there = session_.get(key);
    return translation_.format >= Format::kNewProject && there && there->label(kProjectLabel);
  }

  Status add_shared(json::object manifest) {
    ObjectKey key = key_in(place_, manifest);
    std::string_view kind = key.kind->builtin_name();
    const bool is_setting = kind == "ConfigMap" || kind == "Secret";
    if (is_setting) settings_[name_of_manifest(manifest)] = manifest;
    if (is_setting && key.name.starts_with(kSentFilesPrefix)) return {};  // it has only copies
    if (kind == "PersistentVolumeClaim" && translation_.format >= Format::kNewProject)
      set_format(translation_.format, &manifest);
    auto before = present(key);
    if (!before && is_setting && can_do_without(key)) return {};
    // Docker also uses a volume as it is.
    if (!before && before.error().code == Code::kConflict && kind == "PersistentVolumeClaim") {
      fmt::print(stderr, "{} wasn't created by this project; it is used as an external volume\n",
                 display_name(*key.kind, key.name));
      return {};
    }
    if (!before) return before.error();
    json::object old = fields_in(*before);
    if (kind == "PersistentVolumeClaim" && *before) {
      if (Status s = fit_to_claim(*before, &manifest); !s) return s;
    }
    if (kind == "Secret" && key.name.starts_with("env-")) {
      // Old Pods and `rollout undo` still need the variables that the files have lost.
      for (const auto& [name, value] : kubus::object_in(old, "data"))
        make_object(manifest, "data").emplace(name, value);
    }
    if (is_setting) {
      std::string version = *before && has_same_content(manifest, old)
                                ? std::string(before->annotation(kVersionAnnotation).value_or(""))
                                : session_.host().ports().random.suffix(kVersionLength);
      if (!version.empty())
        make_object(make_object(manifest, "metadata"), "annotations")[kVersionAnnotation] =
            versions_[key] = version;
    }
    const bool is_unnamed =
        kind == "PersistentVolumeClaim" && key.name.starts_with(kUnnamedVolumesPrefix);
    // After a failed migration, the old code must keep its settings and its ports.
    const bool is_held =
        is_setting || (*before && (kind == "Ingress" || kind == "Service" ||
                                   before->label(kServiceLabel) == options_.one_off));
    (is_held ? held_ : out_)
        .push_back({.apply = apply_step(place_, std::move(manifest), *before),
                    .outlasts_undo = is_unnamed && !*before});
    return {};
  }

  // Returns the digests of the imported images. A user who may not read them keeps those of `old`.
  Result<std::vector<std::string>> digests_of(const json::object& manifest,
                                              const json::object& old) {
    std::vector<std::string> out;
    for (const json::value& container : all_containers(pod_spec_of(manifest))) {
      auto digest = imported_digest(session_, string_in(container, "image"));
      if (digest && !digest->empty()) out.push_back(*digest);
      if (digest) continue;
      if (digest.error().code != Code::kForbidden) return digest.error();
      out = split(template_annotation(old, kInputsAnnotation), ',');
      std::erase_if(out, [](const std::string& input) { return !input.starts_with("sha256:"); });
      break;
    }
    return out;
  }

  // Makes the manifest name the versions of all that it reads. A service of an earlier format reads
  // the originals, except a Job that starts anew.
  Status add_inputs(json::object* manifest, const json::object& old, bool has_ended) {
    const std::set<ObjectName> running = has_ended ? std::set<ObjectName>() : sources_of(old);
    auto inputs = digests_of(*manifest, old);
    if (!inputs) return inputs.error();
    for (const auto& [kind, name] : sources_of(*manifest)) {
      ObjectKey key{&schema::builtin_kind("", kind), place_.ns, name};
      bool is_claim = kind == "PersistentVolumeClaim";
      if (is_claim && wanted_.contains(key)) continue;
      if (settings_.contains({kind, name}) &&
          (format_in(*manifest) >= Format::kLikeDocker || name.starts_with(kSentFilesPrefix) ||
           (manifest->at("kind") == "Job" && !running.contains({kind, name})))) {
        if (auto copy = copies_.use(settings_[{kind, name}], old, manifest))
          out_.push_back(
              {.apply = apply_step(place_, *std::move(copy), {}), .outlasts_undo = true});
      } else if (versions_.contains(key)) {
        inputs->push_back(name + "@" + versions_[key]);
      } else if (auto source = session_.get(key); !source) {
        fmt::print(stderr, "{} doesn't exist in the namespace {}; Pods wait for it\n",
                   display_name(*key.kind, name), key.ns);
      } else if (!is_claim) {
        inputs->push_back(fmt::format("{}@{}", name, source->revision().value()));
      }
    }
    annotate_template(kInputsAnnotation, fmt::format("{}", fmt::join(*inputs, ",")), manifest);
    return {};
  }

  bool keeps_pods(const json::object& manifest, const Object& before) {
    auto tried = send_step(session_, apply_step(place_, manifest, before), true);
    return tried && pod_template_of(fields_in(tried->object)) == pod_template_of(fields_in(before));
  }

  void add_held_steps(const Workload& workload, const json::object& manifest) {
    // In a new project no Pod reads the originals, but `why` expects them to change first.
    const bool is_for_why =
        translation_.format >= Format::kNewProject && manifest.at("kind") != "Job";
    const std::set<ObjectName> sources = sources_of(is_for_why ? workload.object : manifest);
    for (ReleaseStep& step : std::exchange(held_, {})) {
      const json::object& object = step.apply.manifest.value.as_object();
      if (sources.contains(name_of_manifest(object)) ||
          string_in(value_at(object, "/metadata/labels"), kServiceLabel) == workload.service)
        step.reader = &workload;
      (step.reader != nullptr ? out_ : held_).push_back(std::move(step));
    }
  }

  Status add_workload(const Workload& workload) {
    json::object manifest = workload.object;
    const bool is_one_off = workload.service == options_.one_off;
    auto before = is_one_off ? Object() : present(key_in(place_, manifest));
    if (!before) return before.error();
    json::object old = fields_in(*before);
    const bool ended = *before && has_ended(session_, place_, *before);
    if (Status s = add_inputs(&manifest, old, ended); !s) return s;
    annotate_template(kRecreatedAnnotation,
                      options_.recreates.contains(workload.service)
                          ? session_.host().ports().random.suffix(kVersionLength)
                          : template_annotation(old, kRecreatedAnnotation),
                      &manifest);
    // A stopped service starts again. Other numbers are left to people and autoscalers.
    json::value replicas = value_at(old, "/spec/replicas");
    if (replicas == 0 || (replicas == 1 && was_applied(*before, "/f:spec/f:replicas")))
      make_object(manifest, "spec").emplace("replicas", 1);
    // The Pods of an earlier release aren't replaced only to tie them.
    if (keep_machine(workload, *before, session_.is_remote(), &manifest) &&
        (!*before || (replicas == 0 && value_at(manifest, "/spec/replicas") != 0) ||
         !keeps_pods(manifest, *before))) {
      if (Status s = tie_to_machine(session_, place_, workload, &manifest); !s) return s;
    }
    ObjectKey claim = key_in(place_, machine_claim(place_));
    if (sources_of(manifest).contains({claim.kind->kind, claim.name}) &&
        wanted_.insert(claim).second) {
      if (Status s = add_shared(machine_claim(place_)); !s) return s;
    }
    // The command of a Job can't change: another Job replaces it. Other commands that have ended
    // run again in their Pods, if those keep their files.
    const bool is_job = manifest.at("kind") == "Job";
    const bool renews = !*before || (ended && (is_job || format_in(old) < Format::kLikeDocker)) ||
                        !keeps_pods(manifest, *before);
    if (!is_one_off) add_held_steps(workload, manifest);
    out_.push_back({.apply = apply_step(place_, std::move(manifest), *before),
                    .workload = &workload,
                    .replaces = *before && renews && (ended || is_job),
                    .renews_pods = renews});
    return {};
  }

  Session& session_;
  const Place& place_;
  const Translation& translation_;
  const ReleaseOptions& options_;
  const Deadline& deadline_;
  ConfigCopies copies_;
  std::map<ObjectName, json::object> settings_;  // the ConfigMaps and Secrets, as in the files
  std::vector<ReleaseStep> held_;                // until the step of their workload
  std::set<ObjectKey> wanted_;                   // the shared objects
  std::map<ObjectKey, std::string> versions_;    // of those that have kVersionAnnotation
  std::vector<ReleaseStep> out_;
};

}  // namespace

Result<std::vector<ReleaseStep>> release_steps(Session& session, const Place& place,
                                               const Translation& translation,
                                               const ReleaseOptions& options,
                                               const Deadline& deadline) {
  if (Status s = check_unclaimed(session, place, translation); !s) return s.error();
  auto copies = ConfigCopies::read(session, place);
  if (!copies) return copies.error();
  return ReleasePlanner(session, place, translation, options, deadline, *std::move(copies)).run();
}

std::vector<ApplyStep> trial_steps(const std::vector<ReleaseStep>& steps) {
  std::vector<ApplyStep> out;
  for (const ReleaseStep& step : steps) {
    ApplyStep& trial = out.emplace_back(step.apply);
    ObjectKey& key = trial.manifest.key;
    if (!step.replaces || trial.prunes || key.kind->group == "apps") continue;
    trial.manifest.value.at("metadata").at("name") = key.name = object_name("new-" + key.name);
    trial.before = {};
  }
  return out;
}

Result<std::optional<ApplyStep>> namespace_step(Session& session, const Place& place,
                                                const Deadline& deadline) {
  static const std::optional<ApplyStep> kNone;
  json::object manifest{
      {"apiVersion", "v1"},
      {"kind", "Namespace"},
      {"metadata", {{"name", place.ns}, {"labels", {{kProjectLabel, place.project}}}}}};
  auto there = session.get(key_in(place, manifest));
  if (there ? !there->terminating() : there.error().code == Code::kForbidden) return kNone;
  if (!there && there.error().code != Code::kNotFound) return there.error();
  if (Status s = there ? await_end(session, *there, deadline) : Status(); !s) return s.error();
  return std::optional(apply_step(place, std::move(manifest), {}));
}

}  // namespace kubus::cli::compose
