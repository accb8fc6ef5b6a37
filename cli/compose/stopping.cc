#include "cli/compose/stopping.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <functional>

#include "bus/kit/requests.h"
#include "cli/compose/machines.h"
#include "cli/compose/origin.h"
#include "cli/compose/pulling.h"
#include "cli/compose/selecting.h"
#include "cli/objects/command_group.h"
#include "cli/objects/data_losses.h"
#include "cli/objects/resources.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/host/node/containers/container_options.h"
#include "services/common/host/node/containers/pod_options.h"
#include "services/common/kinds/acme/names.h"
#include "services/common/kinds/images/pushed.h"

namespace kubus::cli::compose {
namespace {

// As in Docker, a volume stays while others use it.
Result<bool> is_claim_of_others(Session& session, const Object& object) {
  if (object.kind().builtin_name() != "PersistentVolumeClaim") return false;
  auto used = sources_in_use(
      session, std::string(object.ns()),
      fmt::format("{0},{0}!={1}", kProjectLabel, object.label(kProjectLabel).value_or("")));
  // A narrow role that may delete the claim needs no further rights for `down -v`.
  if (!used && used.error().code == Code::kForbidden) return false;
  if (!used) return used.error();
  return used->contains({object.kind().kind, std::string(object.name())});
}

Status remove(Session& session, const Object& object) {
  auto is_used = is_claim_of_others(session, object);
  if (!is_used) return is_used.error();
  if (*is_used) {
    fmt::print(stderr, "{} stays: another project uses it\n",
               display_name(object.kind(), object.name()));
    return {};
  }
  if (Status s = announce_data_losses(session, {{object.key()}}); !s) return s;
  auto answer = call_in_command(session, kit::delete_request(object.key(), std::nullopt, {}));
  if (!answer && answer.error().code != Code::kNotFound) return answer.error();
  std::printf("%s deleted\n", display_name(object.kind(), object.name()).c_str());
  return {};
}

std::string_view service_label(const Object& object) {
  return object.label(kServiceLabel).value_or("");
}

bool has_owner(const Object& object) {
  const auto* owners = object.meta().owner_references();
  return owners != nullptr && owners->size() > 0;
}

// Waits until the Pods of deleted workloads are gone.
Status await_pods_end(Session& session, const Place& place,
                      const std::function<bool(std::string_view service)>& is_deleted,
                      const Deadline& deadline) {
  auto pods = pods_of(session, place, {});
  if (!pods) return pods.error();
  for (const Object& pod : *pods) {
    if (!has_owner(pod) || !is_deleted(service_label(pod))) continue;
    if (Status s = await_end(session, pod, deadline); !s) return s;
  }
  return {};
}

// These stay while the project has services or claims.
std::vector<ObjectKey> lasting_records(const Place& place) {
  return {record_of_images(place), record_of_origin(place)};
}

// Whether the cluster created the object by itself, for the namespace or for the project's objects.
bool is_derived(const Object& object, const Place& place) {
  std::string_view kind = object.kind().builtin_name();
  if (kind == "ServiceAccount") return object.name() == "default";
  if (kind == "ConfigMap") return object.name() == "kube-root-ca.crt";
  if (kind == "Event" || kind == "AddressSet" || kind == "Problem" || kind == "Guard") return true;
  return is_ours(object, place) && (has_owner(object) || kind == "Endpoints");
}

// Whether it is a pushed image whose tags are all those of builds.
bool is_build(const Object& object) {
  constexpr size_t kTagDigits = 12;
  return object.kind() == pushed::kind() &&
         std::ranges::all_of(pushed::Image::of(object).tags,
                             [](const std::string& tag) { return is_hex(tag, kTagDigits); });
}

// Returns the name of an object that would be lost with the namespace; "": there is none.
Result<std::string> remaining_object(Session& session, const Place& place, bool volumes,
                                     const schema::Registry& kinds) {
  for (const schema::KindInfo* kind : kinds.kinds()) {
    if (!kind->namespaced || !kind->stored || !kind->served()) continue;
    // These only record commands.
    if (kind->builtin_name() == "StagedManifest" || kind->builtin_name() == "Release") continue;
    auto page = session.list_all(*kind, place.ns, "", "");
    if (!page && page.error().code == Code::kNotFound) continue;  // the cluster is older
    if (!page) return page.error();
    for (const Object& object : page->items) {
      if (is_among(lasting_records(place), object.key())) continue;
      // The next `up` builds and orders these again.
      if (volumes && (is_build(object) || object.label(acme::kMark))) continue;
      if (!object.terminating() && !is_derived(object, place))
        return display_name(*kind, object.name());
    }
  }
  return std::string();
}

Status remove_empty_namespace(Session& session, const Place& place, bool volumes,
                              const schema::Registry& kinds) {
  auto ns = session.get({&schema::builtin_kind("", "namespaces"), "", place.ns});
  if (!ns || ns->terminating() || !is_ours(*ns, place)) return {};
  auto remaining = remaining_object(session, place, volumes, kinds);
  if (!remaining || remaining->empty()) {
    Status removed = remaining ? remove(session, *ns) : remaining.error();
    // The role `edit` may run a project in a namespace, but not delete that.
    return !removed && removed.error().code == Code::kForbidden ? Status() : removed;
  }
  std::fflush(stdout);
  std::fprintf(stderr, "namespace/%s stays: it contains %s\n", place.ns.c_str(),
               remaining->c_str());
  return {};
}

class Stopper {
 public:
  Stopper(Session& session, const Place& place, const DownScope& scope, const Deadline& deadline)
      : session_(session), place_(place), scope_(scope), deadline_(deadline) {}

  Status run(const schema::Registry& kinds) {
    if (Status s = record_machines(session_, place_); !s) return s;
    if (Status s = remove_workloads(); !s) return s;
    if (Status s = remove_one_offs(); !s) return s;
    auto is_deleted = [&](std::string_view service) { return scope_.covers(service); };
    if (Status s = await_pods_end(session_, place_, is_deleted, deadline_); !s) return s;
    for (const auto& [group, resource] : kPartsOfServices) {
      if (Status s = remove_parts(schema::builtin_kind(group, resource)); !s) return s;
    }
    if (Status s = scope_.options.volumes ? remove_claims() : Status(); !s) return s;
    if (!ends_project()) return {};
    if (Status s = remove_config_maps(); !s) return s;
    return remove_empty_namespace(session_, place_, scope_.options.volumes, kinds);
  }

 private:
  bool ends_project() const { return scope_.is_whole() && !has_remaining_services_; }

  // The folders of other services outlive a `down`, and their next Pods must find them.
  bool forgets_machines() const {
    return scope_.options.volumes && ends_project() &&
           std::ranges::all_of(former_folders(session_, place_),
                               [&](const auto& entry) { return scope_.covers(entry.first); });
  }

  static void say_stays(const Object& object, const std::string& why) {
    std::fflush(stdout);
    fmt::print(stderr, "{} stays: {}\n", display_name(object.kind(), object.name()), why);
  }

  void keep(const Object& object, const boost::json::object& workload) {
    has_remaining_services_ = true;
    for (const ObjectName& source : sources_of(workload))
      users_.emplace(source, display_name(object.kind(), object.name()));
    if (scope_.is_whole()) say_stays(object, "it isn't in the file; --remove-orphans deletes it");
  }

  Status remove_workloads() {
    auto workloads = workloads_of(session_, place_);
    if (!workloads) return workloads.error();
    for (const Object& workload : *workloads) {
      if (!scope_.covers(service_label(workload))) {
        keep(workload, fields_in(workload));
      } else if (Status s = remove(session_, workload); !s) {
        return s;
      }
    }
    return {};
  }

  // Deletes the Pods of `run`, which would keep their claims from being deleted.
  Status remove_one_offs() {
    auto all = pods_of(session_, place_, {});
    if (!all) return all.error();
    for (const Object& pod : *all) {
      if (!pod.annotation(containers::kAttended) || has_owner(pod) || !was_applied(pod)) continue;
      const bool is_left_over = pod.annotation(containers::kDescribeImages).has_value();
      if (!scope_.covers(service_label(pod)) && !(scope_.is_whole() && is_left_over)) {
        keep(pod, as_workload(fields_in(pod)));
        continue;
      }
      // An undo of `down` must not run their commands again.
      auto sent = call_without_undo(session_, kit::delete_request(pod.key(), std::nullopt, {}));
      if (!sent && sent.error().code != Code::kNotFound) return sent.error();
      if (Status s = await_end(session_, pod, deadline_); !s) return s;
    }
    return {};
  }

  Status remove_parts(const schema::KindInfo& kind) {
    auto objects = objects_of(session_, kind, place_);
    if (!objects) return objects.error();
    for (const Object& object : *objects) {
      // The services that keep running may have resolved a fixed address.
      const bool is_of_deleted_service =
          scope_.covers(service_label(object)) && !object.annotation(containers::kAllPorts);
      if (!is_of_deleted_service && !ends_project()) continue;
      if (Status s = remove(session_, object); !s) return s;
    }
    return {};
  }

  Status remove_claims() {
    KUBUS_CHECK(scope_.options.volumes);
    auto claims = objects_of(session_, schema::builtin_kind("", "persistentvolumeclaims"), place_);
    if (!claims) return claims.error();
    for (const Object& claim : *claims) {
      const std::string name(claim.name());
      const bool is_in_scope = claim.key() == key_in(place_, machine_claim(place_))
                                   ? forgets_machines()
                                   : scope_.claims.contains(name);
      if (auto user = users_.find({claim.kind().kind, name}); user != users_.end()) {
        if (is_in_scope || scope_.is_whole()) say_stays(claim, user->second + " uses it");
      } else if (is_in_scope) {
        if (Status s = remove(session_, claim); !s) return s;
      } else if (scope_.is_whole() && !claim.terminating()) {
        say_stays(claim, fmt::format("it isn't in the file; `kubus delete pvc {} -n {}` deletes it",
                                     name, place_.ns));
      }
    }
    return {};
  }

  Status remove_config_maps() {
    auto maps = objects_of(session_, schema::builtin_kind("", "configmaps"), place_);
    if (!maps) return maps.error();
    auto claims = objects_of(session_, schema::builtin_kind("", "persistentvolumeclaims"), place_);
    // The images stay pinned while the project has data, which an older image may not open.
    const bool has_data = !claims || !std::ranges::all_of(*claims, &Object::terminating);
    for (const Object& map : *maps) {
      if (has_data && is_among(lasting_records(place_), map.key())) continue;
      if (map.key() == record_of_machines(place_) && !forgets_machines()) continue;
      if (Status s = remove(session_, map); !s) return s;
    }
    return {};
  }

  Session& session_;
  const Place& place_;
  const DownScope& scope_;
  const Deadline& deadline_;
  bool has_remaining_services_ = false;
  std::map<ObjectName, std::string> users_;  // a remaining workload or Pod that reads the object
};

}  // namespace

Status stop(Session& session, const Place& place, const DownScope& scope, const Deadline& deadline,
            const schema::Registry& kinds) {
  return Stopper(session, place, scope, deadline).run(kinds);
}

Status await_end(Session& session, const Object& object, const Deadline& deadline) {
  Status gone = await_object(session, object.key(), deadline,
                             [&](const Object& now) { return !now || now.uid() != object.uid(); });
  if (gone) return {};
  return Error(gone.error().code, display_name(object.kind(), object.name()) + " still exists");
}

}  // namespace kubus::cli::compose
