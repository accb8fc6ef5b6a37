#include "cli/import/steps.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/json.hpp>
#include <cstdio>
#include <filesystem>
#include <functional>

#include "bus/kit/requests.h"
#include "cli/import/holds.h"
#include "cli/import/local_files.h"
#include "cli/objects/changes.h"
#include "cli/objects/command_group.h"
#include "cli/objects/manifests.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/patch/rollback.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/storage/storage.h"
#include "services/history/undo/step.h"

namespace kubus::cli::moving {
namespace {

// A file instead of an object: whoever can write it chooses the exec plugin that --finish runs.
std::string source_file(const Session& session) {
  return session.layout().dir + "/import.json";
}

Error with_causes(Code code, std::string message, const std::set<std::string>& lines) {
  for (const std::string& line : lines) message += "\n  " + printable(line);
  return {code, std::move(message)};
}

std::string objects(size_t count) {
  return fmt::format("{} {}", count, count == 1 ? "object" : "objects");
}

kit::WriteOptions as_importer(std::string subresource = "") {
  kit::WriteOptions options;
  options.field_manager = patch::kImportManager;
  options.subresource = std::move(subresource);
  return options;
}

Status create_object(Session& session, const ObjectKey& key, const json::value& manifest) {
  auto request = kit::create_request(*key.kind, key.ns, manifest, as_importer());
  if (!request) return request.error();
  auto answer = call_in_command(session, *std::move(request));
  return answer ? Status() : answer.error();
}

// Sends a merge patch that leaves every field with its manager. `managers` are added.
Status patch_object(Session& session, const ObjectKey& key, json::value change,
                    const char* subresource = "", const json::array& managers = {}) {
  return retry_on_conflict([&]() -> Status {
    auto object = session.get(key);
    if (!object) return object.error();
    json::array all = array_in(Item(*object).meta(), "managedFields");
    all.insert(all.end(), managers.begin(), managers.end());
    make_path(&change, {"metadata"})["managedFields"] = all;
    kit::WriteOptions options = as_importer(subresource);
    options.revision = object->revision();
    wire::RequestT request = kit::merge_patch_request(key, json::serialize(change), options);
    if (key.kind->custom) request.operations.front()->api_version = key.kind->api_version();
    auto answer = call_in_command(session, std::move(request));
    return answer ? Status() : answer.error();
  });
}

Status write_status(Session& session, const ObjectKey& key, const json::value& status,
                    const json::array& managers = {}) {
  return patch_object(session, key, json::object{{"status", status}}, "status", managers);
}

ObjectKey guard_key(const json::value& manifest) {
  return {&schema::builtin_kind("admissionregistration.k8s.io", text_in(manifest, "kind")), "",
          string_in(value_in(manifest, "metadata"), "name")};
}

Status add_all(Session& session, std::string_view resource, const std::string& labels,
               Inventory* to) {
  auto page = session.list_all(*schema::builtin_registry().by_user_word(resource), "", labels, "");
  if (!page) return page.error();
  for (const Object& object : page->items) to->add(object);
  return {};
}

Result<Inventory> read_counterparts(Session& session, const Inventory& old) {
  Inventory here;
  for (const char* resource : {"nodes", "namespaces", "persistentvolumeclaims", "ingressclasses",
                               "runtimeclasses", "priorityclasses"}) {
    if (Status s = add_all(session, resource, "", &here); !s) return s.error();
  }
  for (const auto& [name, item] : old.items) {
    const schema::KindInfo& kind = item.kind();
    const schema::KindInfo* known = session.kinds().by_resource(kind.group, kind.resource);
    if (known == nullptr || portable::describes_cluster(kind)) continue;
    auto object =
        session.get({known, std::string(item.object.ns()), std::string(item.object.name())});
    if (object) here.add(*object);
    if (!object && object.error().code != Code::kNotFound) return object.error();
  }
  return here;
}

class Importer {
 public:
  Importer(Session& session, const ImportPlan& plan) : session_(session), plan_(plan) {
    for (const Step& step : plan.steps) {
      if (!step.manifest.is_null() || step.verdict == Verdict::kExists)
        by_old_uid_[std::string(step.item->object.uid())] = step.item;
    }
  }

  Status run() {
    if (Status s = create_guard(); !s) return s;
    std::optional<portable::Stage> stage;
    for (const Step& step : plan_.steps) {
      if (step.manifest.is_null()) continue;
      portable::Stage next = portable::stage_of(step.item->kind());
      if (std::exchange(stage, next) != next && next >= portable::Stage::kWorkloads) {
        // An operator would create an empty claim in place of a missing one.
        if (lacks_storage_) return failure("; workloads wait for the claims and volumes");
        link_owners();
      }
      note(step, write(step));
      if (lost_) return *lost_;
    }
    link_owners();
    if (lost_) return *lost_;
    if (!failed_.empty()) return failure("");
    fmt::print("imported {}\n", objects(created_));
    return {};
  }

 private:
  Status create_guard() {
    bool needed = std::ranges::any_of(plan_.steps, [](const Step& step) {
      return step.is_new() && step.item->resource() == "persistentvolumeclaims";
    });
    for (const json::value& manifest : needed ? guard_manifests() : std::vector<json::value>()) {
      Status s = create_object(session_, guard_key(manifest), manifest);
      if (!s && s.error().code != Code::kAlreadyExists) return s;
    }
    return {};
  }

  Status write(const Step& step) {
    if (step.is_new()) {
      if (Status s = create(step); !s) return s;
      ++created_;
    }
    if (!array_in(step.item->meta(), "ownerReferences").empty()) unlinked_.push_back(&step);
    if (step.status.is_null()) return {};
    auto object = session_.get(step.item->object.key());
    if (!object) return object.error();
    Item now(*object);
    if (now.resource() == "jobs") {
      // A Job with zero completions finishes by itself, even while it is suspended.
      bool waits = flag_in(now.spec(), "suspend") && !has_finished(now.kind(), now.value) &&
                   number_in(now.spec(), "completions", 1) > 0;
      return waits ? write_status(session_, object->key(), step.status) : Status();
    }
    // A status without a manager has only the defaults of its schema.
    if (now.status() == step.status ||
        std::ranges::any_of(array_in(now.meta(), "managedFields"), manages_status))
      return {};
    json::array managers = array_in(step.item->meta(), "managedFields");
    portable::erase_items(managers, std::not_fn(manages_status));
    Status s = write_status(session_, step.item->object.key(), step.status, managers);
    // Without the subresource, the status came with the object.
    return s || s.error().code == Code::kNotFound ? Status() : s;
  }

  Status create(const Step& step) {
    const Item& item = *step.item;
    json::value manifest = step.manifest;
    if (json::array owners = owners_of(item); !owners.empty())
      make_path(&manifest, {"metadata"})["ownerReferences"] = owners;
    if (item.resource() == "services" && !text_in(item.spec(), "clusterIP").empty()) {
      json::value same = manifest;
      make_path(&same, {"spec"})["clusterIP"] = text_in(item.spec(), "clusterIP");
      Status s = create_object(session_, item.object.key(), same);
      if (s || s.error().code != Code::kInvalid) return s;
    }
    Status s = create_object(session_, item.object.key(), manifest);
    if (s || s.error().code != Code::kAlreadyExists || !is_always_there(item)) return s;
    return patch_object(session_, item.object.key(), manifest);
  }

  // Returns the references to those owners that exist here, with their new uids.
  json::array owners_of(const Item& item) {
    json::array out;
    for (json::value reference : array_in(item.meta(), "ownerReferences")) {
      auto old = by_old_uid_.find(string_in(reference, "uid"));
      if (old == by_old_uid_.end()) continue;
      auto owner = session_.get(old->second->object.key());
      if (!owner) continue;
      reference.as_object()["uid"] = owner->uid();
      out.push_back(std::move(reference));
    }
    return out;
  }

  // Adds the owners that were created after their dependents.
  void link_owners() {
    std::erase_if(unlinked_, [&](const Step* step) {
      if (lost_) return false;
      json::array owners = owners_of(*step->item);
      auto object = session_.get(step->item->object.key());
      if (!object) note(*step, object.error());
      if (object && array_in(Item(*object).meta(), "ownerReferences").size() < owners.size()) {
        json::value change;
        make_path(&change, {"metadata"})["ownerReferences"] = owners;
        note(*step, patch_object(session_, object->key(), change));
      }
      return owners.size() == array_in(step->item->meta(), "ownerReferences").size();
    });
  }

  void note(const Step& step, const Status& result) {
    if (result) return;
    const Error& error = result.error();
    failed_.insert(fmt::format("{}: {}", step.item->name(), error.message));
    lacks_storage_ |= among(step.item->resource(), {"persistentvolumeclaims", "persistentvolumes"});
    if (error.code == Code::kTimeout || error.code == Code::kUnavailable) {
      lost_ = Error(error.code, printable(fmt::format("{}: {}; repeat the import to continue",
                                                      step.item->name(), error.message)));
    }
  }

  Error failure(std::string_view more) const {
    return with_causes(Code::kInvalid,
                       fmt::format("imported {}, but not these{}. Fix or --skip them, and "
                                   "repeat the import:",
                                   objects(created_), more),
                       failed_);
  }

  Session& session_;
  const ImportPlan& plan_;
  std::map<std::string, const Item*> by_old_uid_;
  std::vector<const Step*> unlinked_;
  std::set<std::string> failed_;
  std::optional<Error> lost_;  // the cluster didn't answer, or the user interrupted
  size_t created_ = 0;
  bool lacks_storage_ = false;
};

Result<Inventory> read_dump(Session& session, const ManifestFiles& files) {
  auto documents = read_documents(files);
  if (!documents) return documents.error();
  if (documents->empty()) return Error(Code::kBadRequest, "the dump has no objects");
  if (std::ranges::any_of(*documents, [](const json::value& document) {
        return text_in(document, "apiVersion") == "v1" && text_in(document, "kind") == "Config";
      }))
    return Error(Code::kBadRequest, "-f names a kubeconfig instead of a dump; use --kubeconfig");
  return inventory_of(*std::move(documents), session.kinds());
}

// Returns nullopt if the old cluster isn't named or reachable, and the user has said that it is
// stopped.
Result<std::optional<Inventory>> read_old_users(Session& session, FinishRequest* request) {
  constexpr const char* kRemedy = "if the old cluster and its Pods are stopped, add --stopped";
  std::optional<Inventory> out;
  if (auto source = codec::parse_json(read_or_empty(source_file(session)), nullptr);
      source && request->old.kubeconfig.empty()) {
    request->old.kubeconfig = text_in(*source, "kubeconfig");
    if (request->old.context.empty()) request->old.context = text_in(*source, "context");
  }
  if (request->old.kubeconfig.empty()) {
    if (request->old_is_stopped) return out;
    return Error(Code::kBadRequest,
                 fmt::format("name the old cluster with --kubeconfig; {}", kRemedy));
  }
  auto old = read_old_cluster(session, &request->old, Extent::kUsersOfFiles);
  if (old && !old->forbidden.empty()) {
    return Error(Code::kForbidden, fmt::format("you may not list {} in the old cluster",
                                               fmt::join(old->forbidden, ", ")));
  }
  if (old) return std::optional(*std::move(old));
  const Error& error = old.error();
  if (session.interrupted()) return error;
  if (!request->old.is_unreachable) {
    return Error(error.code,
                 fmt::format("{}; this doesn't show that it is stopped. If it is, remove {} and "
                             "use --stopped without --kubeconfig",
                             error.message, printable(source_file(session))));
  }
  if (!request->old_is_stopped)
    return Error(error.code, fmt::format("{}; {}", error.message, kRemedy));
  fmt::print("{}; it counts as stopped\n", error.message);
  return out;
}

Result<Inventory> read_held(Session& session) {
  Inventory here;
  for (const char* resource : {"nodes", "persistentvolumes", "persistentvolumeclaims", "pods"}) {
    if (Status s = add_all(session, resource, "", &here); !s) return s.error();
  }
  for (const char* resource : {"deployments", "statefulsets", "daemonsets", "replicasets",
                               "replicationcontrollers", "jobs", "cronjobs"}) {
    if (Status s = add_all(session, resource, std::string(kHeld), &here); !s) return s.error();
  }
  return here;
}

bool has_held(const Inventory& here) {
  return std::ranges::any_of(here.items,
                             [](auto& e) { return e.second.object.label(kHeld).has_value(); });
}

Status remove_source(const Session& session) {
  std::error_code error;
  std::filesystem::remove(source_file(session), error);
  if (!error) return {};
  return Error(Code::kUnavailable,
               fmt::format("can't remove {}: {}", source_file(session), error.message()));
}

// Records which cluster --finish asks. After a dump that is none, unless earlier objects wait.
Status record_source(Session& session, const ImportRequest& request) {
  if (request.files.empty()) {
    json::value source{{"kubeconfig", std::filesystem::absolute(request.old.kubeconfig).string()},
                       {"context", request.old.context}};
    return write_file(source_file(session), json::serialize(source));
  }
  auto here = read_held(session);
  if (!here) return here.error();
  return has_held(*here) ? Status() : remove_source(session);
}

// Returns the number of objects that stay held.
size_t carry_out(Session& session, std::vector<Release> releases) {
  std::map<std::set<std::string>, std::vector<std::string>> waiting;  // names by obstacles
  size_t count = 0;
  for (Release& release : releases) {
    ObjectKey key = release.item->object.key();
    if (release.obstacles.empty()) {
      Status s = release.status.is_null() ? Status() : write_status(session, key, release.status);
      if (s) s = patch_object(session, key, release.patch);
      if (s) fmt::print("{} {}\n", printable(key.str()), release.outcome);
      if (s) continue;
      release.obstacles.insert(s.error().message);
    }
    waiting[release.obstacles].push_back(key.str());
    ++count;
  }
  for (const auto& [obstacles, names] : waiting) {
    fmt::print("waiting: {}\n", printable(fmt::format("{}", fmt::join(names, ", "))));
    for (const std::string& obstacle : obstacles) fmt::print("  {}\n", printable(obstacle));
  }
  return count;
}

}  // namespace

Status import_objects(Session& session, ImportRequest request) {
  session.ask_for_kinds();
  auto old = request.files.empty() ? read_old_cluster(session, &request.old, Extent::kEverything)
                                   : read_dump(session, request.files);
  if (!old) return old.error();
  auto here = read_counterparts(session, *old);
  if (!here) return here.error();
  ImportPlan plan = plan_import(*old, *here, request.options);
  fmt::print("{}", plan_text(plan, *old, request.names_all));
  std::fflush(stdout);
  if (!plan.obstacles.empty())
    return with_causes(Code::kConflict, "nothing was imported:", plan.obstacles);
  if (!request.confirmed) {
    fmt::print("Nothing was changed. Add --yes to import.\n");
    return {};
  }
  if (Status s = record_source(session, request); !s) return s;
  if (Status s = Importer(session, plan).run(); !s) return s;
  if (std::ranges::any_of(plan.steps, [](const Step& step) {
        return step.is_new() &&
               object_in(at_path(step.manifest, "/metadata"), "labels").contains(kHeld);
      }))
    fmt::print("Next, run `kubus import --finish`. It names what to stop in the old cluster.\n");
  return {};
}

Status finish_import(Session& session, FinishRequest request) {
  auto here = read_held(session);
  if (!here) return here.error();
  auto config = read_config(session.layout());
  if (!config) return config.error();
  if (has_held(*here)) {
    auto old = read_old_users(session, &request);
    if (!old) return old.error();
    std::vector<std::string> own_pods;
    for (const Item* pod : here->starting_with("pods/")) own_pods.emplace_back(pod->object.uid());
    const Item* node = here->find("nodes/" + config->node);
    Handover handover{
        .here = *here,
        .old = old->has_value() ? &**old : nullptr,
        .old_is_stopped = request.old_is_stopped,
        .this_host = std::string(node != nullptr ? node->label(storage::kHostname) : ""),
        .accepted = request.accepted,
        .check_path = [&](const std::string& path) { return check_local_path(path, own_pods); },
        .now = codec::format_time(session.now_ns() / 1'000'000'000)};
    if (size_t held = carry_out(session, plan_releases(handover)); held > 0) {
      std::fflush(stdout);
      return Error(Code::kConflict,
                   fmt::format("{} must wait; repeat `kubus import --finish`", objects(held)));
    }
  }
  for (const json::value& manifest : guard_manifests()) {
    auto answer = call_in_command(session, kit::delete_request(guard_key(manifest), {}, {}));
    if (!answer && answer.error().code != Code::kNotFound) return answer.error();
  }
  if (Status s = remove_source(session); !s) return s;
  fmt::print("nothing waits for the old cluster\n");
  return {};
}

}  // namespace kubus::cli::moving
