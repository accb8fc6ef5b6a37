#include "services/controllers/standingguards/changes.h"

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <map>
#include <ranges>
#include <tuple>
#include <utility>

#include "bus/kit/request_group.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/guards/guards.h"
#include "services/common/kinds/releases/releases.h"
#include "services/history/inquiry/people.h"
#include "services/history/releases/commands.h"
#include "services/history/undo/request.h"
#include "services/history/undo/step.h"

namespace kubus::controllers::standingguard {
namespace {

using Effect = Change::Effect;

// Returns the changed fields without those that scale, pause or only mark the object.
std::vector<std::string> released_paths(const kit::EventView& event) {
  std::vector<std::string> out = strings_of(event->changed());
  const bool has_settings = event.builtin_resource() == "ingresses";
  std::erase_if(out, [&](const std::string& path) {
    if (has_settings && path.starts_with("metadata.annotations"))
      return path.contains("last-applied-configuration");
    return path.starts_with("metadata.") || path.starts_with("status") || path == "spec.replicas" ||
           path == "spec.paused" || path == "spec.suspend";
  });
  return out;
}

Effect effect_of(const kit::EventView& event) {
  if (event->type() == wire::EventType::Added) return Effect::kCreates;
  if (undo::deletes(event)) return Effect::kDeletes;
  auto marks_pods = [](const std::string& path) {
    return path.starts_with("spec.template.metadata");
  };
  return std::ranges::all_of(released_paths(event), marks_pods) ? Effect::kRestarts
                                                                : Effect::kEdits;
}

std::string unit_in(const boost::json::object& metadata) {
  const boost::json::object &labels = object_in(metadata, "labels"),
                            &annotations = object_in(metadata, "annotations");
  const std::string_view tracked = text_in(annotations, "argocd.argoproj.io/tracking-id");
  for (const std::string_view name :
       {tracked.substr(0, tracked.find(':')), text_in(labels, "kustomize.toolkit.fluxcd.io/name"),
        text_in(annotations, "meta.helm.sh/release-name"),
        text_in(labels, "kubus.io/compose-project")}) {
    if (!name.empty()) return std::string(name);
  }
  return "";
}

// Their change can break an application, but a revert could lift a protection.
bool is_rule(const schema::KindInfo& kind) {
  const std::string_view resource = kind.builtin_resource();
  return kind.group == "rbac.authorization.k8s.io" || resource == "resourcequotas" ||
         resource == "limitranges" || resource == "networkpolicies";
}

// Commands for other workloads belong to other applications, also if nothing labels them. The
// commands between them, as for a Service, stay with the earlier one.
std::vector<Changes> split_by_workloads(const Changes& changes) {
  std::vector<Changes> out(1);
  std::set<ObjectKey> workloads;  // of out.back()
  for (auto at = changes.begin(); at != changes.end();) {
    const auto end = std::find_if(at, changes.end(),
                                  [&](const Change& one) { return one.command != at->command; });
    std::set<ObjectKey> own;
    for (const Change& one : std::ranges::subrange(at, end)) {
      if (guards::is_workload(*one.key.kind)) own.insert(one.key);
    }
    const bool are_others = !own.empty() && !workloads.empty() &&
                            std::ranges::find_first_of(own, workloads) == own.end();
    if (are_others && at->unit.empty()) {
      out.emplace_back();
      workloads.clear();
    }
    workloads.merge(own);
    out.back().insert(out.back().end(), at, end);
    at = end;
  }
  return out;
}

}  // namespace

bool is_configuration(const ObjectKey& key) {
  return key.kind->builtin_resource() == "configmaps" || key.kind->builtin_resource() == "secrets";
}

bool may_be_released(const kit::EventView& event) {
  if (event.kind() == nullptr || !inquiry::is_authored(event)) return false;
  const std::string_view resource = event.builtin_resource();
  if (!guards::is_revertible(*event.kind()) && !is_rule(*event.kind()) && resource != "jobs" &&
      !event.kind()->custom)
    return false;
  const releases::Tool tool = releases::tool_of(event);
  const bool by_operator = tool == releases::Tool::kApi && !inquiry::by_person(event);
  return !by_operator && tool != releases::Tool::kUndo && !releases::is_helm_record(event) &&
         text_of(event->subresource()).empty() &&
         !guards::guard_behind(text_of(event->actor()), text_of(event->source())) &&
         !text_of(event->request_id()).contains(kit::kNoUndoGroupPrefix) &&
         (event->type() != wire::EventType::Modified || undo::deletes(event) ||
          !released_paths(event).empty());
}

std::optional<Change> change_of(const kit::EventView& event) {
  if (!may_be_released(event)) return std::nullopt;
  const boost::json::object metadata = object_in(undo::object_or_metadata(event), "metadata");
  const boost::json::object& annotations = object_in(metadata, "annotations");
  if (!array_in(metadata, "ownerReferences").empty() || annotations.contains("helm.sh/hook") ||
      annotations.contains("argocd.argoproj.io/hook"))
    return std::nullopt;
  Change out{.key = releases::object_of(event),
             .revision = event.revision(),
             .effect = effect_of(event),
             .time_ns = event->time(),
             .author = inquiry::author_name(event),
             .unit = unit_in(metadata),
             .command = std::string(kit::group_of(text_of(event->request_id())))};
  out.applications = {out.unit, releases::application_in(metadata).name};
  if (guards::is_workload(*out.key.kind)) out.applications.insert(out.key.name);
  out.applications.erase("");
  out.run_by = releasing::release_in_source(text_of(event->source()));
  return out;
}

std::vector<Changes> take_complete(Changes* pending, int64_t now_ns,
                                   const std::function<bool(const std::string&)>& is_at_work) {
  // A tool that never pauses still gets its Guards.
  constexpr int64_t kLongestNs = 30 * std::nano::den;
  constexpr size_t kMaxChanges = 500;
  std::vector<Changes> all;
  std::map<std::pair<std::string, std::string>, size_t> latest;  // by author and unit
  for (Change& change : std::exchange(*pending, {})) {
    const auto [entry, is_new] = latest.try_emplace({change.author, change.unit}, all.size());
    auto continues = [&](const Changes& release) {
      const bool is_same_run = !change.run_by.empty() && change.run_by == release.back().run_by;
      return release.size() < kMaxChanges &&
             (is_same_run || (change.time_ns - release.back().time_ns < kQuietNs &&
                              change.time_ns - release.front().time_ns < kLongestNs));
    };
    if (is_new || !continues(all[entry->second])) {
      entry->second = all.size();
      all.emplace_back();
    }
    all[entry->second].push_back(std::move(change));
  }
  std::vector<Changes> out;
  for (Changes& release : all) {
    // The clock may have been set back.
    const bool is_quiet = std::abs(now_ns - release.back().time_ns) >= kQuietNs;
    if (is_quiet && !is_at_work(release.back().run_by)) {
      std::ranges::move(split_by_workloads(release), std::back_inserter(out));
    } else {
      pending->insert(pending->end(), release.begin(), release.end());
    }
  }
  std::ranges::sort(*pending, {}, &Change::revision);
  return out;
}

std::string guardian_of(const Changes& release, const std::vector<Object>& standing_guards) {
  // An administrator's comes first, then one of an application, and then the first name.
  std::set<std::tuple<bool, bool, std::string>> ranked;
  for (const Object& one : standing_guards) {
    const std::string application = one.field("spec.application").value_or("");
    auto is_meant = [&](const Change& change) { return change.applications.contains(application); };
    if (!application.empty() && std::ranges::none_of(release, is_meant)) continue;
    ranked.emplace(one.field("status.byAdministrator") != "true", application.empty(), one.name());
  }
  return ranked.empty() ? "" : std::get<std::string>(*ranked.begin());
}

std::optional<guards::GuardedRelease> scope_of(Changes release, const std::set<ObjectKey>& read) {
  std::erase_if(release, [&](const Change& one) {
    return is_configuration(one.key) && !read.contains(one.key);
  });
  auto any = [&](Effect effect, const auto& test) {
    return std::ranges::any_of(
        release, [&](const Change& one) { return one.effect == effect && test(*one.key.kind); });
  };
  auto is_secret = [](const schema::KindInfo& kind) { return kind.confidential; };
  auto is_plain = [](const auto& kind) {
    return guards::is_revertible(kind) && !kind.confidential;
  };
  const bool replaces =
      any(Effect::kCreates, guards::is_workload) && any(Effect::kDeletes, guards::is_workload);
  guards::GuardedRelease out;
  // A restart after the change of a Secret only brings that change into effect.
  const bool restarts =
      any(Effect::kRestarts, guards::is_workload) && !any(Effect::kEdits, is_secret);
  if (!replaces && !restarts && !any(Effect::kEdits, is_plain)) {
    if (any(Effect::kEdits, is_secret)) {
      out.exemption = guards::Exemption::kSecretAlone;
    } else if (any(Effect::kCreates, is_plain)) {
      out.exemption = guards::Exemption::kInstallation;
    } else if (any(Effect::kCreates, is_rule) || any(Effect::kEdits, is_rule)) {
      out.exemption = guards::Exemption::kOtherKinds;
    } else {
      return std::nullopt;  // whoever only deletes something wants it to be gone
    }
  }
  std::set<ObjectKey> seen;
  std::set<ObjectKey> added;  // configuration that didn't exist before has nothing to return to
  for (const Change& one : release) {
    if (seen.insert(one.key).second && one.effect == Effect::kCreates && is_configuration(one.key))
      added.insert(one.key);
    out.revisions.push_back(one.revision.value());
    if (!out.exemption && guards::is_revertible(*one.key.kind) && !added.contains(one.key))
      out.revertible.push_back(one.revision.value());
  }
  return out;
}

}  // namespace kubus::controllers::standingguard
