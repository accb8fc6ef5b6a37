#include "services/history/inquiry/people.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <ctime>

#include "bus/actors.h"
#include "bus/grants.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/field_path.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/guards/delegation.h"
#include "services/common/kinds/guards/guards.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/common/kinds/subscriptions/problems.h"
#include "services/history/inquiry/fields.h"

namespace kubus::inquiry {
namespace {

constexpr std::string_view kSystemUsers = "system:", kAccountUsers = "system:serviceaccount:";

std::tm local_time(int64_t time_ns) {
  std::time_t seconds =
      std::chrono::floor<std::chrono::seconds>(std::chrono::nanoseconds(time_ns)).count();
  std::tm out{};
  ::localtime_r(&seconds, &out);
  return out;
}

bool changes_only(const wire::Event& event, std::string_view field) {
  if (!event.changed() || event.changed()->size() == 0) return false;
  return std::all_of(event.changed()->begin(), event.changed()->end(), [&](const auto* path) {
    // The list of a large change is cut off, so only the subresource shows what the rest is.
    if (text_of(path) == "…") return text_of(event.subresource()) == field;
    return field_path::within(text_of(path), field);
  });
}

// The store creates these in the request that creates their namespace.
bool is_added_with_namespace(const wire::Event& event) {
  if (event.type() != wire::EventType::Added || !text_of(event.group()).empty()) return false;
  std::string_view resource = text_of(event.resource()), name = text_of(event.name());
  return (resource == "serviceaccounts" && name == "default") ||
         (resource == "configmaps" && name == "kube-root-ca.crt");
}

// Some custom kinds have no subresource for their status, and older programs elect their leader
// by an annotation. "…" ends a long list, in which the status comes last.
bool is_reported_field(const std::string& path) {
  return field_path::within(path, "status") || path == "…" || path == "metadata.generation" ||
         path == "metadata.annotations[control-plane.alpha.kubernetes.io/leader]";
}

// Argo CD sets and clears these in an Application for each sync.
bool is_sync_request(const std::string& path) {
  return field_path::within(path, "operation") ||
         path == "metadata.annotations[argocd.argoproj.io/refresh]";
}

}  // namespace

Author author_of(std::string_view actor, std::string_view user) {
  if (user.starts_with(kAccountUsers)) return Author::kProgram;
  // The writer of a Guard can be a user of the bus.
  if (actor == guards::kActor && user.starts_with(bus::kUserActorPrefix)) return Author::kProgram;
  if (!user.empty()) return user.starts_with(kSystemUsers) ? Author::kSystem : Author::kPerson;
  if (actor.starts_with(bus::kUserActorPrefix)) return Author::kProgram;
  const bus::ActorInfo* info = bus::find_actor(actor);
  return info && info->role == bus::Role::kAdmin ? Author::kPerson : Author::kSystem;
}

Author author_of(const kit::EventView& event) {
  // Nobody has asked for the snapshot before a release.
  if (event->type() == wire::EventType::Added && event.builtin_resource() == "localsnapshots" &&
      text_of(event->manager()) == snapshots::kReleaseManager)
    return Author::kSystem;
  // These only carry a command's changes to the cluster, which makes them in the author's name.
  const std::string_view resource = event.builtin_resource();
  if (resource == "stagedmanifests" ||
      (resource == "releases" && event->type() == wire::EventType::Added))
    return Author::kSystem;
  return author_of(text_of(event->actor()), text_of(event->user()));
}

bool by_person(const kit::EventView& event) {
  return author_of(event) == Author::kPerson && !is_added_with_namespace(event.event());
}

bool is_authored(const kit::EventView& event) {
  if (author_of(event) != Author::kProgram) return by_person(event);
  std::string_view resource = event.builtin_resource(), part = text_of(event->subresource());
  if (resource == "leases" || resource == "events" || resource == "endpoints" ||
      resource == "endpointslices" || part == "status" || part == "binding")
    return false;
  if (event->type() != wire::EventType::Modified) return !is_added_with_namespace(event.event());
  bool by_argo = gitops_tool_of(event) == GitOpsTool::kArgoCd;
  return !std::ranges::all_of(strings_of(event->changed()), [&](const std::string& path) {
    return is_reported_field(path) ||
           (by_argo && text_of(event->group()) == "argoproj.io" && is_sync_request(path));
  });
}

GitOpsTool gitops_tool_of(const kit::EventView& event) {
  constexpr std::pair<std::string_view, GitOpsTool> kControllers[] = {
      {"argocd-controller", GitOpsTool::kArgoCd},
      {"argocd-application-controller", GitOpsTool::kArgoCd},
      {"kustomize-controller", GitOpsTool::kFluxKustomize},
      {"helm-controller", GitOpsTool::kFluxHelm}};
  if (author_of(event) != Author::kProgram) return GitOpsTool::kNone;
  for (const auto& [name, tool] : kControllers) {
    // A deletion has no field manager.
    if (text_of(event->manager()) == name || text_of(event->user()).ends_with(name) ||
        text_of(event->source()).find(name) != std::string_view::npos)
      return tool;
  }
  return GitOpsTool::kNone;
}

std::string_view tool_name(GitOpsTool tool) {
  return tool == GitOpsTool::kArgoCd ? "Argo CD" : "Flux";
}

std::string author_name(std::string_view actor, std::string_view user) {
  if (user.starts_with(kAccountUsers)) user.remove_prefix(kSystemUsers.size());
  return printable(user.empty() ? actor : user);
}

std::string author_name(const kit::EventView& event) {
  std::string name = author_name(text_of(event->actor()), text_of(event->user()));
  const auto guard = guards::delegator_of(text_of(event->actor()), text_of(event->source()));
  return guard ? fmt::format("{}'s {}", name, typed_name(*guard->kind, guard->name)) : name;
}

bool has_author(const kit::EventView& event, std::string_view name) {
  return !name.empty() && (text_of(event->user()) == name || author_name(event) == name);
}

std::string typed_name(const schema::KindInfo& kind, std::string_view name) {
  // Many groups have a kind called Cluster, Service or Certificate.
  if (kind.number >= schema::kFirstCustomNumber)
    return printable(fmt::format("{}.{}/{}", kind.singular, kind.group, name));
  return printable(
      fmt::format("{}/{}", kind.singular.empty() ? to_lower(kind.kind) : kind.singular, name));
}

std::string typed_name(const kit::EventView& event) {
  if (event.kind()) return typed_name(*event.kind(), text_of(event->name()));
  std::string_view group = text_of(event->group());
  return printable(fmt::format("{}{}{}/{}", text_of(event->resource()), group.empty() ? "" : ".",
                               group, text_of(event->name())));
}

std::string typed_name(const kit::EventView& event, std::string_view current_namespace) {
  std::string_view ns = text_of(event->namespace_());
  if (ns.empty() || ns == current_namespace) return typed_name(event);
  return fmt::format("{} -n {}", typed_name(event), printable(ns));
}

std::string short_time(int64_t time_ns, int64_t now_ns) {
  std::tm then = local_time(time_ns), now = local_time(now_ns);
  bool today = then.tm_year == now.tm_year && then.tm_yday == now.tm_yday;
  std::array<char, sizeof "2026-12-24 05:38:44"> text{};
  return {text.data(), std::strftime(text.data(), text.size(), today ? "%T" : "%F %T", &then)};
}

std::string time_ago(int64_t time_ns, int64_t now_ns) {
  using namespace std::chrono;
  // A unit is used from two of it on, which avoids both singulars and a rounding error of half.
  constexpr std::array<std::pair<nanoseconds, const char*>, 4> kUnits{
      {{days(1), "days"}, {hours(1), "hours"}, {minutes(1), "minutes"}, {seconds(1), "seconds"}}};
  for (const auto& [length, name] : kUnits) {
    if (int64_t count = (now_ns - time_ns) / length.count(); count >= 2)
      return fmt::format("{} {} ago", count, name);
  }
  return "just now";
}

Routine routine_of(const kit::EventView& event) {
  if (by_person(event)) return Routine::kNone;
  std::string_view group = text_of(event->group()), resource = text_of(event->resource());
  if (resource == "events" && (group.empty() || group == "events.k8s.io"))
    return Routine::kEventObject;
  if ((resource == "lastoutputs" || resource == "stagedmanifests") && group == "kubus.io")
    return Routine::kStatus;
  // Each status of a Release is one of its steps.
  if (resource == "releases" && group == "kubus.io")
    return event->type() == wire::EventType::Deleted ? Routine::kStatus : Routine::kNone;
  if (resource == "localsnapshots" && group == "kubus.io" && author_of(event) == Author::kSystem)
    return Routine::kStatus;
  if (event->type() != wire::EventType::Modified) return Routine::kNone;
  if (resource == "leases" && group == "coordination.k8s.io" &&
      changes_only(event.event(), "spec.renewTime"))
    return Routine::kLeaseRenewal;
  if (group == "kubus.io" && resource.ends_with("problems") &&
      std::ranges::count(strings_of(event->changed()), subscriptions::kEndingPath) > 0)
    return Routine::kStatus;
  // Each renewed token of a person moves the time of their Login.
  bool is_login = resource == "logins" && group == "kubus.io";
  return changes_only(event.event(), is_login ? "spec.time" : "status") ? Routine::kStatus
                                                                        : Routine::kNone;
}

bool is_routine(const kit::EventView& event) {
  return routine_of(event) != Routine::kNone;
}

}  // namespace kubus::inquiry
