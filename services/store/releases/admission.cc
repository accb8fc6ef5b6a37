#include "services/store/releases/admission.h"

#include <fmt/format.h>

#include <set>
#include <string>

#include "bus/kit/request_group.h"
#include "schemas/lib/base/json_fields.h"
#include "services/common/kinds/releases/releases.h"
#include "services/store/errors/errors.h"
#include "services/store/guards/standing.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store {
namespace {

namespace json = boost::json;

constexpr uint64_t kMaxReleasesInNamespace = 1000;

std::vector<Object> rivals_of(const ObjectWrite& write, const View& view) {
  std::vector<std::string> applications;
  for (const json::value& one : array_in(object_in(write.now, "spec"), "applications"))
    applications.emplace_back(one.as_string());
  std::vector<Object> out = stored_objects(*write.kind, write.ns, view);
  std::erase_if(out, [&](const Object& other) {
    return other.name() == write.name || !releasing::changes_any_of(other, applications);
  });
  return out;
}

// A client submits a Release aside, so that no undo of its command deletes it.
std::string command_of(std::string_view request_id) {
  std::string out(kit::group_of(request_id));
  const std::string_view aside = kit::kNoUndoGroupPrefix;
  if (const size_t at = out.find(aside); at != std::string::npos) out.erase(at, aside.size());
  return out;
}

// Otherwise anybody could run manifests that they may not read, also after their cancellation.
Status check_own_manifests(const ObjectWrite& write, const View& view) {
  std::set<std::string_view> uids;
  for (const json::value& part : array_in(object_in(write.now, "spec"), "staged"))
    uids.insert(text_in(part, "uid"));
  for (const Object& other : stored_objects(*write.kind, write.ns, view)) {
    for (const auto* part : Elements(releasing::spec_of_release(other).staged())) {
      if (!uids.contains(text_of(part->uid()))) continue;
      return kinds::forbidden(*write.kind, write.name,
                              fmt::format("a StagedManifest belongs to release/{}", other.name()));
    }
  }
  return {};
}

Status admit_new_release(const DelegatorWrite& release, const View& view) {
  const ObjectWrite& write = release.write;
  // A chain of Releases could keep a writer's rights at work for ever.
  if (release.delegation != nullptr)
    return kinds::forbidden(*write.kind, write.name, "only a client can submit a Release");
  if (view.count(*write.kind, std::string(write.ns)) >= kMaxReleasesInNamespace) {
    return kinds::forbidden(*write.kind, write.name,
                            fmt::format("a namespace can have {} Releases; delete ended ones",
                                        kMaxReleasesInNamespace));
  }
  if (Status st = check_own_manifests(write, view); !st) return st;
  const int64_t planned_at = number_in(object_in(write.now, "spec"), "plannedAt");
  for (const Object& other : rivals_of(write, view)) {
    if (releasing::is_at_work(other))
      return conflict(*write.kind, write.name, fmt::format("release/{} is at work", other.name()));
    if (releasing::last_revision_of(other) > planned_at) {
      return conflict(*write.kind, write.name,
                      fmt::format("release/{} has written since it was planned", other.name()));
    }
  }
  write.now.get_object()["status"] =
      json::object{{"writer", recorded_writer(write, view)},
                   {"source", release.origin.source},
                   {"command", command_of(release.origin.request_id)},
                   {"phase", releasing::kRunning},
                   {"submittedAt", write.revision.value()}};
  return {};
}

// The status is the last write of each request that a Release sends.
Status admit_report(const DelegatorWrite& release, const View& view) {
  const ObjectWrite& write = release.write;
  const json::object& before = object_in(write.old, "status");
  json::object& status = make_object(write.now.get_object(), "status");
  const bool has_changes = release.request_start < write.revision;
  if (has_changes) {
    if (!before.contains("firstRevision")) status["firstRevision"] = release.request_start.value();
    status["lastRevision"] = write.revision.value() - 1;
  }
  if (!flag_in(before, "yields") ||
      (!has_changes && text_in(status, "phase") != releasing::kRunning))
    return {};
  for (const Object& other : rivals_of(write, view)) {
    if (releasing::submitted_at(other) > number_in(before, "submittedAt")) {
      return conflict(*write.kind, write.name,
                      fmt::format("release/{} has taken its place", other.name()));
    }
  }
  return {};
}

}  // namespace

bool hides_manifests(const schema::KindInfo& kind, wire::Verb verb) {
  return kind == releasing::staged_kind() && verb != wire::Verb::Create;
}

Status admit_release(const DelegatorWrite& release, const Authorizer& authorizer,
                     const Roles& roles, const View& view) {
  const ObjectWrite& write = release.write;
  if (write.old.is_null()) return admit_new_release(release, view);
  if (release.subresource.empty()) {
    const bool runs = text_in(object_in(write.old, "status"), "phase") == releasing::kRunning;
    if (!runs || release.is_by_controllers()) return {};
    return check_not_overruling(write, authorizer, roles, view);
  }
  if (release.is_by_controllers()) return admit_report(release, view);
  return kinds::forbidden(*write.kind, write.name, "only the cluster writes its status");
}

}  // namespace kubus::store
