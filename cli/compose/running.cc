#include "cli/compose/running.h"

#include <algorithm>
#include <boost/json/value.hpp>
#include <cstdio>

#include "bus/kit/requests.h"
#include "cli/applying.h"
#include "cli/resources.h"
#include "cli/rollouts.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/meta/v1/meta_generated.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;
using Condition = Dependency::Condition;

constexpr const char* kWorkloads[][2] = {
    {"apps", "deployments"}, {"apps", "daemonsets"}, {"batch", "jobs"}};
constexpr const char* kOthers[] = {"services", "configmaps", "secrets"};

std::string selector_of(const Place& place, const std::string& service = "") {
  std::string out = std::string(kProjectLabel) + "=" + place.project;
  return service.empty() ? out : out + "," + kServiceLabel + "=" + service;
}

int64_t number_at(const json::object& object, std::string_view part, std::string_view field) {
  const json::value* parent = object.if_contains(part);
  const json::value* value =
      parent && parent->is_object() ? parent->get_object().if_contains(field) : nullptr;
  return value && value->is_int64() ? value->get_int64() : 0;
}

bool has_condition(const json::object& object, std::string_view type) {
  const json::value* status = object.if_contains("status");
  const json::value* list = status ? status->as_object().if_contains("conditions") : nullptr;
  if (!list) return false;
  return std::any_of(list->as_array().begin(), list->as_array().end(), [&](const json::value& c) {
    return c.at("type") == json::string_view(type) && c.at("status") == "True";
  });
}

struct State {
  bool reached = false;
  std::string failure;  // "": it may still be reached
};

State state_of(const Object& object, Condition wanted) {
  json::value whole = codec::to_value(object.kind(), object.bytes());
  const json::object& o = whole.as_object();
  if (object.kind().resource == "jobs") {
    if (has_condition(o, "Failed")) return {false, "its command failed"};
    bool complete = has_condition(o, "Complete");
    return {complete || (wanted != Condition::kCompleted && number_at(o, "status", "ready") > 0)};
  }
  if (wanted == Condition::kStarted && number_at(o, "status", "replicas") > 0) return {true};
  Progress progress = progress_of(object.kind(), o);
  return {progress.complete, progress.failed ? progress.message : ""};
}

// Returns why the first Pod that isn't ready waits.
std::string reason_of(Session& session, const Place& place, const std::string& service) {
  auto pods = pods_of(session, place, {service});
  if (!pods) return "";
  for (const Object& pod : *pods) {
    json::value whole = codec::to_value(pod.kind(), pod.bytes());
    const json::value* status = whole.as_object().if_contains("status");
    const json::value* list =
        status ? status->as_object().if_contains("containerStatuses") : nullptr;
    if (!list || list->as_array().empty()) continue;
    const json::value* waiting = list->at(0).at("state").as_object().if_contains("waiting");
    const json::value* message = waiting ? waiting->as_object().if_contains("message") : nullptr;
    if (message) return ": " + std::string(message->as_string());
  }
  return "; `kubus compose logs " + service + "` may say why";
}

const Workload* find_workload(const Translation& translation, std::string_view service) {
  for (const Workload& workload : translation.workloads) {
    if (workload.service == service) return &workload;
  }
  return nullptr;
}

// ---- deleting ----

bool is_ours(const Object& object, const Place& place) {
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
  auto answer = session.call(kit::delete_request(object.key(), std::nullopt, {}));
  if (!answer && answer.error().code != Code::kNotFound) return answer.error();
  std::printf("%s deleted\n", display_name(object.kind(), object.name()).c_str());
  return {};
}

Status remove_all(Session& session, const schema::KindInfo& kind, const Place& place) {
  auto objects = objects_of(session, kind, place);
  if (!objects) return objects.error();
  for (const Object& object : *objects) {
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

// Whether the cluster created the object by itself, for the namespace or for the project's objects.
bool is_derived(const Object& object, const Place& place) {
  const std::string& kind = object.kind().kind;
  if (kind == "ServiceAccount") return object.name() == "default";
  if (kind == "ConfigMap") return object.name() == "kube-root-ca.crt";
  if (kind == "Event" || kind == "AddressSet") return true;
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

  // Refuses to take over an object of somebody else. A claim of that name is used as it is, as
  // Docker does with a volume.
  Status check(const json::object& object) {
    ObjectKey key = key_of(object);
    auto there = session_.get(key);
    if (!there) return there.error().code == Code::kNotFound ? Status() : Status(there.error());
    if (is_ours(*there, place_))
      return there->terminating() ? await_end(session_, *there, deadline_) : Status();
    std::string name = display_name(*key.kind, key.name);
    if (key.kind->kind != "PersistentVolumeClaim")
      return Error(Code::kConflict, name + " exists in the namespace " + place_.ns +
                                        " and isn't part of this project; delete it, or choose "
                                        "another namespace with -n");
    std::fprintf(stderr, "%s wasn't created by this project; it is used as an external volume\n",
                 name.c_str());
    borrowed_.insert(key);
    return {};
  }

  Status apply(const json::object& object) {
    Manifest manifest{"", key_of(object), object};
    const ObjectKey& key = manifest.key;
    if (borrowed_.count(key) != 0) return {};
    ApplyOptions options{.field_manager = "kubus-compose", .force = true};
    auto done = apply_manifest(session_, manifest, options);
    // The command of a Job can't change: another Job replaces it.
    if (!done && done.error().code == Code::kInvalid && key.kind->resource == "jobs") {
      auto old = session_.get(key);
      if (Status s = old ? retire(*old) : Status(); !s) return s;
      done = apply_manifest(session_, manifest, options);
    }
    if (!done) return Error(done.error().code, key.name + ": " + done.error().message);
    std::printf("%s %s\n", display_name(*key.kind, key.name).c_str(), *done);
    std::fflush(stdout);
    return {};
  }

  Status await(const Workload& workload, Condition wanted) {
    State state;
    Status waited =
        await_object(session_, key_of(workload.object), deadline_, [&](const Object& now) {
          if (now) state = state_of(now, wanted);
          return state.reached || !state.failure.empty();
        });
    if (waited && state.failure.empty()) return {};
    std::string why = state.failure.empty() ? reason_of(session_, place_, workload.service)
                                            : ": " + state.failure;
    return Error(Code::kTimeout, "the service " + workload.service + " isn't ready" + why);
  }

  // Deletes the workloads of services that have another kind now, and reports or deletes those of
  // services that the files no longer have. Their successors may use the same volumes.
  Status retire_old(const Translation& translation, bool remove_orphans) {
    for (const auto& [group, resource] : kWorkloads) {
      auto objects = objects_of(session_, schema::builtin_kind(group, resource), place_);
      if (!objects) return objects.error();
      for (const Object& object : *objects) {
        const Workload* now = find_workload(translation, object.name());
        if (now != nullptr && key_of(now->object) == object.key()) continue;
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

}  // namespace

Status start(Session& session, const Place& place, const Translation& translation,
             const StartOptions& options, const Deadline& deadline, const schema::Registry& kinds) {
  Starter starter(session, place, deadline, kinds);
  if (Status s = starter.create_namespace(); !s) return s;
  for (const json::value& object : translation.shared) {
    if (Status s = starter.check(object.as_object()); !s) return s;
  }
  for (const Workload& workload : translation.workloads) {
    if (Status s = starter.check(workload.object); !s) return s;
  }
  if (Status s = starter.retire_old(translation, options.remove_orphans); !s) return s;
  for (const json::value& object : translation.shared) {
    if (Status s = starter.apply(object.as_object()); !s) return s;
  }
  for (const Workload& workload : translation.workloads) {
    for (const Dependency& d : workload.after) {
      if (Status s = starter.await(*find_workload(translation, d.service), d.condition); !s)
        return s;
    }
    if (Status s = starter.apply(workload.object); !s) return s;
  }
  for (const Workload& workload : translation.workloads) {
    if (!options.wait) break;
    if (Status s = starter.await(workload, Condition::kHealthy); !s) return s;
  }
  return {};
}

Status stop(Session& session, const Place& place, bool volumes, const Deadline& deadline,
            const schema::Registry& kinds) {
  for (const auto& [group, resource] : kWorkloads) {
    if (Status s = remove_all(session, schema::builtin_kind(group, resource), place); !s) return s;
  }
  if (Status s = await_pods_end(session, place, {}, deadline); !s) return s;
  for (const char* resource : kOthers) {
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

Result<std::vector<Object>> pods_of(Session& session, const Place& place,
                                    const std::vector<std::string>& services) {
  auto page = session.list_all(schema::builtin_kind("", "pods"), place.ns, selector_of(place), "");
  if (!page) return page.error();
  std::erase_if(page->items, [&](const Object& pod) {
    return !services.empty() && std::find(services.begin(), services.end(),
                                          pod.label(kServiceLabel).value_or("")) == services.end();
  });
  return std::move(page->items);
}

}  // namespace kubus::cli::compose
