#include "cli/compose/running.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/value.hpp>
#include <cstdio>

#include "bus/kit/informer.h"
#include "bus/kit/requests.h"
#include "cli/compose/building.h"
#include "cli/compose/service.h"
#include "cli/objects/applying.h"
#include "cli/objects/command_group.h"
#include "cli/objects/data_losses.h"
#include "cli/objects/resources.h"
#include "cli/objects/rollouts.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/json_reading.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/host/node/pod_options.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;
using Condition = Dependency::Condition;

constexpr const char* kWorkloads[][2] = {
    {"apps", "deployments"}, {"apps", "daemonsets"}, {"batch", "jobs"}};
// They belong to one service each.
constexpr const char* kNamesAndPolicies[][2] = {{"", "services"},
                                                {"networking.k8s.io", "networkpolicies"}};
constexpr const char* kFiles[] = {"configmaps", "secrets"};
constexpr const char* kFieldManager = "kubus-compose";
// Of a Pod template: the versions of its image and files, so that a change replaces the Pods.
constexpr const char* kInputsAnnotation = "kubus.io/compose-inputs";

std::string selector_of(const Place& place, const std::string& service = "") {
  std::string out = std::string(kProjectLabel) + "=" + place.project;
  return service.empty() ? out : out + "," + kServiceLabel + "=" + service;
}

int64_t number_at(const json::object& object, std::string_view part, std::string_view field) {
  return kubus::number_in(value_in(object, part), field);
}

struct State {
  bool reached = false;
  std::string failure;  // "": it may still be reached
};

State state_of(const Object& object, Condition wanted) {
  json::value whole = codec::to_value(object.kind(), object.bytes());
  const json::object& o = whole.as_object();
  if (object.kind().builtin_resource() == "jobs") {
    if (has_true_condition(o, "Failed")) return {false, "its command failed"};
    bool complete = has_true_condition(o, "Complete");
    return {complete || (wanted != Condition::kCompleted && number_at(o, "status", "ready") > 0)};
  }
  if (wanted == Condition::kStarted && number_at(o, "status", "replicas") > 0) return {true};
  Progress progress = progress_of(object.kind(), o);
  return {progress.complete, progress.failed ? progress.message : ""};
}

// Returns the value at a JSON pointer, or null.
json::value value_at(const json::value& in, std::string_view pointer) {
  json::error_code code;
  const json::value* found = in.find_pointer(pointer, code);
  return found == nullptr ? json::value() : *found;
}

// Whether the command of a service without `restart` has ended successfully.
bool has_completed(const Object& pod) {
  if (pod.terminating() || !pod.annotation(agents::kKeepCompleted)) return false;
  json::value status = codec::part_to_value(pod.kind(), pod.bytes(), "status");
  return value_at(status, "/containerStatuses/0/state/terminated/exitCode") == 0;
}

// Returns the string at a JSON pointer as one printable line; "": there is none.
std::string line_at(const json::value& in, std::string_view pointer) {
  json::value found = value_at(in, pointer);
  std::string text = found.is_string() ? std::string(found.get_string()) : "";
  std::replace(text.begin(), text.end(), '\n', ' ');
  return printable(text.erase(text.find_last_not_of(' ') + 1));
}

// Returns the message of the Pod's latest warning; "": there is none.
std::string last_warning(Session& session, const Object& pod) {
  auto events =
      session.list_all(schema::builtin_kind("", "events"), std::string(pod.ns()), "",
                       fmt::format("involvedObject.kind=Pod,involvedObject.name={}", pod.name()));
  if (!events) return "";
  std::sort(events->items.begin(), events->items.end(),
            [](const Object& a, const Object& b) { return b.revision() < a.revision(); });
  for (const Object& object : events->items) {
    json::value event = codec::to_value(object.kind(), object.bytes());
    if (value_at(event, "/type") == "Warning") return line_at(event, "/message");
  }
  return "";
}

// Returns why the Pod isn't ready; "": it is, or nothing says why. `see_logs` follows an exit code.
std::string trouble_of(Session& session, const Object& pod, const std::string& see_logs) {
  json::value status = codec::part_to_value(pod.kind(), pod.bytes(), "status");
  if (value_at(status, "/conditions/0/reason") == "Unschedulable")
    return line_at(status, "/conditions/0/message");
  json::value container = value_at(status, "/containerStatuses/0");
  if (value_at(container, "/ready") == true) return "";
  // A back-off is only the result of the container's last end.
  bool backs_off = value_at(container, "/state/waiting/reason") == "CrashLoopBackOff";
  json::value end = value_at(container, backs_off ? "/lastState/terminated" : "/state/terminated");
  if (end.is_object()) {
    if (std::string message = line_at(end, "/message"); !message.empty()) return message;
    if (value_at(end, "/reason") == "OOMKilled") return "it ran out of memory";
    return fmt::format("its command ended with code {}{}",
                       number_at(json::object{{"end", end}}, "end", "exitCode"), see_logs);
  }
  std::string waiting = line_at(container, "/state/waiting/message");
  if (!waiting.empty()) return waiting;
  std::string probe = std::string(phrase::kReadiness) + phrase::kProbeFailed;
  std::string warning = last_warning(session, pod);
  if (warning.starts_with(probe)) warning.replace(0, probe.size(), "its healthcheck failed:");
  return warning;
}

// Returns the end of the sentence "the service isn't ready". `failure`: what its workload says.
std::string reason_of(Session& session, const Place& place, const std::string& service,
                      const std::string& failure) {
  std::string see_logs = fmt::format("; `kubus compose logs {}` may say why", service);
  if (auto pods = pods_of(session, place, {service})) {
    for (const Object& pod : *pods) {
      if (pod.terminating()) continue;
      std::string trouble = trouble_of(session, pod, see_logs);
      if (!trouble.empty()) return fmt::format(": {}", trouble);
    }
  }
  return failure.empty() ? see_logs : fmt::format(": {}{}", failure, see_logs);
}

// Returns the claims, ConfigMaps and Secrets that a workload mounts.
std::set<ObjectName> sources_of(const json::object& workload) {
  constexpr const char* kSources[][2] = {
      {"PersistentVolumeClaim", "/persistentVolumeClaim/claimName"},
      {"ConfigMap", "/configMap/name"},
      {"Secret", "/secret/secretName"}};
  std::set<ObjectName> out;
  json::value volumes = value_at(workload.at("spec"), "/template/spec/volumes");
  if (!volumes.is_array()) return out;
  for (const json::value& volume : volumes.get_array()) {
    for (const auto& [kind, pointer] : kSources) {
      json::value name = value_at(volume, pointer);
      if (name.is_string()) out.emplace(kind, name.get_string().c_str());
    }
  }
  return out;
}

const Workload* find_workload(const Translation& translation, std::string_view service) {
  for (const Workload& workload : translation.workloads) {
    if (workload.service == service) return &workload;
  }
  return nullptr;
}

// ---- deleting ----

// Earlier releases labelled a claim that existed already. Its creator still manages its access
// modes.
bool was_taken_over(const Object& claim) {
  json::value managers =
      value_at(codec::to_value(claim.kind(), claim.bytes()), "/metadata/managedFields");
  return managers.is_array() &&
         std::any_of(managers.get_array().begin(), managers.get_array().end(),
                     [](const json::value& entry) {
                       return value_at(entry, "/manager") != kFieldManager &&
                              !value_at(entry, "/fieldsV1/f:spec/f:accessModes").is_null();
                     });
}

bool is_ours(const Object& object, const Place& place) {
  if (object.kind().builtin_name() == "PersistentVolumeClaim" && was_taken_over(object))
    return false;
  return object.label(kProjectLabel) == place.project &&
         place.external.count({object.kind().kind, std::string(object.name())}) == 0;
}

Result<std::vector<Object>> objects_of(Session& session, const schema::KindInfo& kind,
                                       const Place& place) {
  auto page = session.list_all(kind, place.ns, selector_of(place), "");
  if (!page) return page.error();
  std::erase_if(page->items, [&](const Object& object) { return !is_ours(object, place); });
  return std::move(page->items);
}

Status remove(Session& session, const Object& object) {
  if (Status s = announce_data_losses(session, {{object.key()}}); !s) return s;
  auto answer = call_in_command(session, kit::delete_request(object.key(), std::nullopt, {}));
  if (!answer && answer.error().code != Code::kNotFound) return answer.error();
  std::printf("%s deleted\n", display_name(object.kind(), object.name()).c_str());
  return {};
}

// No services named: the objects of all, and those that belong to none.
Status remove_all(Session& session, const schema::KindInfo& kind, const Place& place,
                  const std::vector<std::string>& services = {}) {
  auto objects = objects_of(session, kind, place);
  if (!objects) return objects.error();
  for (const Object& object : *objects) {
    if (!services.empty() && !is_among(services, object.label(kServiceLabel).value_or("")))
      continue;
    if (Status s = remove(session, object); !s) return s;
  }
  return {};
}

Status await_end(Session& session, const Object& object, const Deadline& deadline) {
  Status gone = await_object(session, object.key(), deadline,
                             [&](const Object& now) { return !now || now.uid() != object.uid(); });
  if (gone) return {};
  return Error(gone.error().code, display_name(object.kind(), object.name()) + " still exists");
}

bool has_owner(const Object& object) {
  const auto* owners = object.meta().owner_references();
  return owners != nullptr && owners->size() > 0;
}

// Waits until the Pods of deleted workloads are gone. No services named: those of all.
Status await_pods_end(Session& session, const Place& place,
                      const std::vector<std::string>& services, const Deadline& deadline) {
  auto pods = pods_of(session, place, services);
  if (!pods) return pods.error();
  for (const Object& pod : *pods) {
    if (!has_owner(pod)) continue;
    if (Status s = await_end(session, pod, deadline); !s) return s;
  }
  return {};
}

// Deletes workloads, then names and policies. No services named: those of all.
Status remove_services(Session& session, const Place& place,
                       const std::vector<std::string>& services, const Deadline& deadline) {
  for (const auto& [group, resource] : kWorkloads) {
    if (Status s = remove_all(session, schema::builtin_kind(group, resource), place, services); !s)
      return s;
  }
  if (Status s = await_pods_end(session, place, services, deadline); !s) return s;
  for (const auto& [group, resource] : kNamesAndPolicies) {
    if (Status s = remove_all(session, schema::builtin_kind(group, resource), place, services); !s)
      return s;
  }
  return {};
}

// Whether the cluster created the object by itself, for the namespace or for the project's objects.
bool is_derived(const Object& object, const Place& place) {
  std::string_view kind = object.kind().builtin_name();
  if (kind == "ServiceAccount") return object.name() == "default";
  if (kind == "ConfigMap") return object.name() == "kube-root-ca.crt";
  if (kind == "Event" || kind == "AddressSet" || kind == "Problem") return true;
  return is_ours(object, place) && (has_owner(object) || kind == "Endpoints");
}

// Returns the name of an object that would be lost with the namespace; "": there is none.
Result<std::string> remaining_object(Session& session, const Place& place,
                                     const schema::Registry& kinds) {
  for (const schema::KindInfo* kind : kinds.kinds()) {
    if (!kind->namespaced || !kind->stored || !kind->served()) continue;
    auto page = session.list_all(*kind, place.ns, "", "");
    if (!page) return page.error();
    for (const Object& object : page->items) {
      if (!object.terminating() && !is_derived(object, place))
        return display_name(*kind, object.name());
    }
  }
  return std::string();
}

// ---- starting ----

json::object namespace_of(const Place& place) {
  return {{"apiVersion", "v1"},
          {"kind", "Namespace"},
          {"metadata", {{"name", place.ns}, {"labels", {{kProjectLabel, place.project}}}}}};
}

class Starter {
 public:
  Starter(Session& session, const Place& place, const Deadline& deadline,
          const schema::Registry& kinds)
      : session_(session), place_(place), deadline_(deadline), kinds_(kinds) {}

  Status create_namespace() {
    auto there = session_.get(key_of(namespace_of(place_)));
    if (there && !there->terminating()) return {};
    if (there) {
      if (Status s = await_end(session_, *there, deadline_); !s) return s;
    }
    return apply(namespace_of(place_));
  }

  // Finds out whether the object can be applied. An object of somebody else isn't taken over, but
  // a claim is used as it is, as Docker does with a volume.
  Status check(const json::object& object) {
    ObjectKey key = key_of(object);
    auto there = session_.get(key);
    if (!there && there.error().code != Code::kNotFound) return there.error();
    if (there && is_ours(*there, place_) && there->terminating()) {
      if (Status s = await_end(session_, *there, deadline_); !s) return s;
    }
    if (!there || is_ours(*there, place_)) return try_out(object);
    std::string name = display_name(*key.kind, key.name);
    if (key.kind->builtin_name() != "PersistentVolumeClaim")
      return Error(Code::kConflict, name + " exists in the namespace " + place_.ns +
                                        " and isn't part of this project; delete it, or choose "
                                        "another namespace with -n");
    std::fprintf(stderr, "%s wasn't created by this project; it is used as an external volume\n",
                 name.c_str());
    borrowed_.insert(key);
    return {};
  }

  Status apply(const json::object& object) {
    ObjectKey key = key_of(object);
    if (borrowed_.count(key) != 0) return {};
    auto done = send(object, false);
    // The command of a Job can't change: another Job replaces it.
    if (!done && done.error().code == Code::kInvalid && key.kind->builtin_resource() == "jobs") {
      auto old = session_.get(key);
      if (Status s = old ? retire(*old) : Status(); !s) return s;
      done = send(object, false);
    }
    if (!done) return Error(done.error().code, key.name + ": " + done.error().message);
    std::printf("%s %s\n", display_name(*key.kind, key.name).c_str(), *done);
    std::fflush(stdout);
    return {};
  }

  // Returns the workload with the versions of its imported image, configs and secrets.
  json::object with_inputs(json::object workload) {
    json::object& pod = Service::part(Service::part(workload, "spec"), "template");
    std::string inputs = imported_digest(
        session_, pod.at("spec").at("containers").at(0).at("image").as_string().c_str());
    for (const auto& [kind_name, name] : sources_of(workload)) {
      const schema::KindInfo& kind = schema::builtin_kind("", kind_name);
      auto source = session_.get({&kind, place_.ns, name});
      if (!source) {
        std::fprintf(stderr, "%s doesn't exist in the namespace %s; Pods wait for it\n",
                     display_name(kind, name).c_str(), place_.ns.c_str());
      } else if (kind_name != "PersistentVolumeClaim") {
        inputs +=
            (inputs.empty() ? "" : ",") + name + "@" + std::to_string(source->revision().value());
      }
    }
    if (!inputs.empty())
      Service::part(Service::part(pod, "metadata"), "annotations")[kInputsAnnotation] = inputs;
    return workload;
  }

  Status await(const Workload& workload, Condition wanted) {
    ObjectKey key = key_of(workload.object);
    kit::Informer own(
        session_.host().ports(), session_.client(),
        {.kind = key.kind, .ns = key.ns, .field_selector = "metadata.name=" + key.name});
    kit::Informer pods(session_.host().ports(), session_.client(),
                       {.kind = &schema::builtin_kind("", "pods"),
                        .ns = key.ns,
                        .label_selector = selector_of(place_, workload.service)});
    State state;
    bool completed = false;
    own.on_change([&](const kit::Informer::Change& change) {
      if (change.now && !state.reached) state = state_of(change.now, wanted);
    });
    pods.on_change([&](const kit::Informer::Change&) {
      completed = !pods.all().empty() &&
                  std::all_of(pods.all().begin(), pods.all().end(),
                              [](const auto& pod) { return has_completed(pod.second); });
    });
    own.start();
    pods.start();
    if (!session_.run_until([&] {
          return state.reached || completed || !state.failure.empty() || deadline_.passed();
        }))
      return Error(Code::kTimeout, "interrupted");
    if (state.reached || completed) return {};
    std::string why = reason_of(session_, place_, workload.service, state.failure);
    return Error(Code::kTimeout, "the service " + workload.service + " isn't ready" + why);
  }

  // Deletes the names and policies that the files no longer have, except those of services that
  // keep running. Reports such claims.
  Status prune(const Translation& translation, const StartOptions& options) {
    std::set<ObjectKey> wanted;
    for (const json::value& object : translation.shared) wanted.insert(key_of(object.as_object()));
    for (const auto& [group, resource] : kNamesAndPolicies) {
      auto objects = objects_of(session_, schema::builtin_kind(group, resource), place_);
      if (!objects) return objects.error();
      for (const Object& object : *objects) {
        std::string service(object.label(kServiceLabel).value_or(""));
        if (wanted.count(object.key()) != 0 || translation.inactive.count(service) != 0) continue;
        if (!options.remove_orphans && find_workload(translation, service) == nullptr) continue;
        if (Status s = remove(session_, object); !s) return s;
      }
    }
    if (options.partial) return {};
    auto claims = objects_of(session_, schema::builtin_kind("", "persistentvolumeclaims"), place_);
    if (!claims) return claims.error();
    for (const Object& claim : *claims) {
      if (wanted.count(claim.key()) == 0)
        std::fprintf(stderr, "%s is no longer used; its files stay until `down --volumes`\n",
                     display_name(claim.kind(), claim.name()).c_str());
    }
    return {};
  }

  // Deletes the workloads that have ended, so that they run again, and those of services that have
  // another kind now. Reports or deletes those of services that the files no longer have. All that
  // comes first, because their successors may use the same volumes.
  Status retire_old(const Translation& translation, bool remove_orphans) {
    for (const auto& [group, resource] : kWorkloads) {
      auto objects = objects_of(session_, schema::builtin_kind(group, resource), place_);
      if (!objects) return objects.error();
      for (const Object& object : *objects) {
        const Workload* now = find_workload(translation, object.name());
        if (now != nullptr && key_of(now->object) == object.key() && !has_ended(object)) continue;
        if (translation.inactive.count(std::string(object.name())) != 0) continue;
        if (now == nullptr && !remove_orphans) {
          std::fprintf(stderr, "%s is no longer in the file; --remove-orphans deletes it\n",
                       display_name(object.kind(), object.name()).c_str());
        } else if (Status s = retire(object); !s) {
          return s;
        }
      }
    }
    return {};
  }

 private:
  ObjectKey key_of(const json::object& object) const {
    const schema::KindInfo* kind =
        kinds_.by_api_version(object.at("apiVersion").as_string(), object.at("kind").as_string());
    return {kind, kind->namespaced ? place_.ns : "",
            std::string(object.at("metadata").at("name").as_string())};
  }

  Result<const char*> send(const json::object& object, bool dry_run) {
    return apply_manifest(session_, {"", key_of(object), object},
                          {.field_manager = kFieldManager, .force = true, .dry_run = dry_run});
  }

  Status try_out(json::object object) {
    ObjectKey key = key_of(object);
    auto done = send(object, true);
    // A changed Job will be a new one.
    if (!done && done.error().code == Code::kInvalid && key.kind->builtin_resource() == "jobs") {
      Service::part(object, "metadata")["name"] = object_name("new-" + key.name);
      done = send(object, true);
    }
    if (done) return {};
    return Error(done.error().code,
                 key.name + ": " + done.error().message + "; nothing was changed");
  }

  bool has_ended(const Object& workload) {
    if (workload.kind().builtin_resource() == "jobs") {
      State state = state_of(workload, Condition::kCompleted);
      return state.reached || !state.failure.empty();
    }
    auto pods = pods_of(session_, place_, {std::string(workload.name())});
    return pods && !pods->empty() && std::all_of(pods->begin(), pods->end(), has_completed);
  }

  // Deletes a workload, and returns when its containers have ended.
  Status retire(const Object& workload) {
    if (Status s = remove(session_, workload); !s) return s;
    if (Status s = await_end(session_, workload, deadline_); !s) return s;
    return await_pods_end(session_, place_, {std::string(workload.name())}, deadline_);
  }

  Session& session_;
  const Place& place_;
  const Deadline& deadline_;
  const schema::Registry& kinds_;
  std::set<ObjectKey> borrowed_;
};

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

}  // namespace

Translation only(Translation all, const std::vector<std::string>& services, bool dependencies) {
  if (services.empty()) return all;
  std::set<std::string> wanted(services.begin(), services.end()), images;
  std::set<ObjectName> mounted;
  // Backwards, a service comes before those that it depends on.
  for (auto w = all.workloads.rbegin(); w != all.workloads.rend(); ++w) {
    if (wanted.count(w->service) == 0) {
      all.inactive.insert(w->service);
      continue;
    }
    if (!dependencies) w->after.clear();
    for (const Dependency& d : w->after) wanted.insert(d.service);
    mounted.merge(sources_of(w->object));
    images.insert(line_at(w->object.at("spec"), "/template/spec/containers/0/image"));
  }
  std::erase_if(all.workloads, [&](const Workload& w) { return wanted.count(w.service) == 0; });
  std::erase_if(all.builds, [&](const Build& build) { return images.count(build.image) == 0; });
  json::array shared;
  for (const json::value& object : all.shared) {
    const json::value* service =
        object.at("metadata").at("labels").as_object().if_contains(kServiceLabel);
    if (mounted.count({line_at(object, "/kind"), line_at(object, "/metadata/name")}) != 0 ||
        (service != nullptr && wanted.count(service->as_string().c_str()) != 0))
      shared.push_back(object);
  }
  all.shared = std::move(shared);
  return all;
}

std::set<ObjectName> own_claims(const Translation& all, const std::vector<std::string>& services) {
  std::set<ObjectName> own, others;
  for (const Workload& w : all.workloads)
    (is_among(services, w.service) ? own : others).merge(sources_of(w.object));
  std::erase_if(own, [&](const ObjectName& source) {
    return source.first != "PersistentVolumeClaim" || others.count(source) != 0;
  });
  return own;
}

Status start(Session& session, const Place& place, const Translation& translation,
             const StartOptions& options, const Deadline& deadline, const schema::Registry& kinds) {
  if (Status s = check_unclaimed(session, place, translation); !s) return s;
  Starter starter(session, place, deadline, kinds);
  if (Status s = starter.create_namespace(); !s) return s;
  for (const json::value& object : translation.shared) {
    if (Status s = starter.check(object.as_object()); !s) return s;
  }
  for (const Workload& workload : translation.workloads) {
    if (Status s = starter.check(workload.object); !s) return s;
  }
  if (Status s = starter.retire_old(translation, options.remove_orphans); !s) return s;
  if (Status s = starter.prune(translation, options); !s) return s;
  for (const json::value& object : translation.shared) {
    if (Status s = starter.apply(object.as_object()); !s) return s;
  }
  for (const Workload& workload : translation.workloads) {
    for (const Dependency& d : workload.after) {
      if (Status s = starter.await(*find_workload(translation, d.service), d.condition); !s)
        return s;
    }
    if (Status s = starter.apply(starter.with_inputs(workload.object)); !s) return s;
  }
  for (const Workload& workload : translation.workloads) {
    if (!options.wait) break;
    if (Status s = starter.await(workload, Condition::kHealthy); !s) return s;
  }
  return {};
}

Status stop(Session& session, const Place& place, bool volumes, const Deadline& deadline,
            const schema::Registry& kinds) {
  if (Status s = remove_services(session, place, {}, deadline); !s) return s;
  for (const char* resource : kFiles) {
    if (Status s = remove_all(session, schema::builtin_kind("", resource), place); !s) return s;
  }
  if (volumes) {
    const schema::KindInfo& claims = schema::builtin_kind("", "persistentvolumeclaims");
    if (Status s = remove_all(session, claims, place); !s) return s;
  }
  auto ns = session.get({&schema::builtin_kind("", "namespaces"), "", place.ns});
  if (!ns || ns->terminating() || !is_ours(*ns, place)) return {};
  auto remaining = remaining_object(session, place, kinds);
  if (!remaining) return remaining.error();
  if (remaining->empty()) return remove(session, *ns);
  std::fflush(stdout);
  std::fprintf(stderr, "namespace/%s stays: it contains %s\n", place.ns.c_str(),
               remaining->c_str());
  return {};
}

Status stop_services(Session& session, const Place& place, const std::vector<std::string>& services,
                     std::set<ObjectName> claims, const Deadline& deadline) {
  if (Status s = remove_services(session, place, services, deadline); !s) return s;
  // What runs may differ from the files.
  for (const auto& [group, resource] : kWorkloads) {
    auto workloads = objects_of(session, schema::builtin_kind(group, resource), place);
    if (!workloads) return workloads.error();
    for (const Object& workload : *workloads) {
      if (is_among(services, workload.name())) continue;
      json::value whole = codec::to_value(workload.kind(), workload.bytes());
      for (const ObjectName& source : sources_of(whole.as_object())) claims.erase(source);
    }
  }
  auto all = objects_of(session, schema::builtin_kind("", "persistentvolumeclaims"), place);
  if (!all) return all.error();
  for (const Object& claim : *all) {
    if (claims.count({claim.kind().kind, std::string(claim.name())}) == 0) continue;
    if (Status s = remove(session, claim); !s) return s;
  }
  return {};
}

Result<std::vector<Object>> pods_of(Session& session, const Place& place,
                                    const std::vector<std::string>& services) {
  auto page = session.list_all(schema::builtin_kind("", "pods"), place.ns, selector_of(place), "");
  if (!page) return page.error();
  std::erase_if(page->items, [&](const Object& pod) {
    return !services.empty() && !is_among(services, pod.label(kServiceLabel).value_or(""));
  });
  return std::move(page->items);
}

}  // namespace kubus::cli::compose
