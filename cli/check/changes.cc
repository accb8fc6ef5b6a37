#include "cli/check/changes.h"

#include <algorithm>

#include "bus/actors.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/field_path.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/guards/delegation.h"
#include "services/history/inquiry/lane_pages.h"
#include "services/history/inquiry/people.h"
#include "services/history/undo/request.h"
#include "services/history/verdict/watched.h"

namespace kubus::cli::check {
namespace {

// The administrator has one name on the bus, and another in the kubeconfig that Helm uses.
bool is_by(const kit::EventView& event, const std::string& author) {
  return has_author(event, author) ||
         bus::shown_name(author_name(event)) == bus::shown_name(author);
}

bool touches(const kit::EventView& event, const std::string& field) {
  return std::ranges::any_of(strings_of(event->changed()), [&](const std::string& path) {
    return field_path::within(path, field);
  });
}

// is_authored() takes every write of a person, but a tool with a person's name keeps records too.
bool is_decision(const kit::EventView& event) {
  std::string_view resource = event.builtin_resource();
  auto is_ownership = [](const std::string& path) {
    return field_path::within(path, "metadata.managedFields");
  };
  return event.kind() != nullptr && is_authored(event) && resource != "events" &&
         resource != "leases" && text_of(event->subresource()) != "status" &&
         !text_of(event->name()).starts_with(kHelmRecords) &&
         (event->type() != wire::EventType::Modified ||
          !std::ranges::all_of(strings_of(event->changed()), is_ownership));
}

std::string_view annotation_of(const Object& object, std::string_view key) {
  return object ? object.annotation(key).value_or("") : "";
}

bool is_hook(const Object& object) {
  return !annotation_of(object, "helm.sh/hook").empty() ||
         !annotation_of(object, "argocd.argoproj.io/hook").empty();
}

bool is_of_release(const Object& object, const std::string& release) {
  if (auto id = annotation_of(object, "argocd.argoproj.io/tracking-id"); !id.empty())
    return id.starts_with(release + ":");
  if (auto name = annotation_of(object, "meta.helm.sh/release-name"); !name.empty())
    return name == release;
  // Argo CD before 3.0 has only this label, and Helm doesn't mark its hooks.
  return object && object.label("app.kubernetes.io/instance") == release;
}

// An object outside of all namespaces counts, unless a release in another namespace has it.
bool is_in_namespace(const kit::EventView& event, const Object& object, const std::string& ns) {
  if (is_within(event, ns)) return true;
  std::string_view home = annotation_of(object, "meta.helm.sh/release-namespace");
  if (!home.empty()) return home == ns;
  return text_of(event->namespace_()).empty() && event.builtin_resource() != "namespaces";
}

void add_own(const kit::EventView& event, const Scope& scope, Changes* changes) {
  ObjectKey key = verdict::key_of_change(event);
  Object object = event.object().value_or(Object());
  std::string_view resource = event.builtin_resource();
  if (!is_in_namespace(event, object, scope.ns)) {
    if (!key.ns.empty() && scope.release.empty()) changes->other_namespaces.insert(key.ns);
  } else if (is_hook(object) && resource != "configmaps" && resource != "secrets") {
    // The tool waits for its hooks, and fails with them. This check may be one.
    if (resource == "jobs") changes->hook_jobs.insert(key);
  } else if (scope.release.empty() || is_of_release(object, scope.release)) {
    changes->own.push_back(event);
    changes->reverted_by.reset();
    changes->replaced.erase(key);
  } else {
    changes->other_releases = true;
  }
}

void add_later(const kit::EventView& event, const Scope& scope, Changes* changes) {
  ObjectKey key = verdict::key_of_change(event);
  bool same_author = is_by(event, scope.author);
  if (!same_author && is_within(event, scope.ns))
    changes->other_authors.insert(bus::shown_name(author_name(event)));
  // Operators fill in the Secrets and ConfigMaps that a release creates for them.
  bool replaces = touches(event, "spec.template.spec") ||
                  (verdict::can_restart(*key.kind) && deletes(event)) ||
                  (touches(event, "data") && (same_author || by_person(event)));
  if (replaces && std::ranges::count(changes->own, key, verdict::key_of_change) > 0)
    changes->replaced.insert_or_assign(key, event);
}

// Returns whether the event is that of a standing guard, which is no part of the checked release
// even if it has the same writer.
bool note_standing_guard(const kit::EventView& event, Changes* changes) {
  const auto sender = guards::delegator_of(text_of(event->actor()), text_of(event->source()));
  if (!sender) return false;
  if (sender->kind->builtin_resource() == "standingguards") {
    if (event->type() == wire::EventType::Added)
      changes->standing.insert(verdict::key_of_change(event));
    return true;
  }
  if (!changes->standing.contains(*sender)) return false;
  if (undone_by(event) &&
      std::ranges::count(changes->own, verdict::key_of_change(event), verdict::key_of_change) > 0)
    changes->reverted_by = sender;
  return true;
}

}  // namespace

Status read_changes(Source& source, const Scope& scope, bool adds, Changes* changes) {
  auto range = history_range(source);
  if (!range) return range.error();
  if (changes->read_to < range->oldest) {
    return Error(Code::kExpired, "the changes were compacted; the history starts after revision " +
                                     std::to_string(range->oldest.value()));
  }
  std::vector<uint64_t> revisions;
  Status read = each_event(source, {"", "", "*", "", ""}, {changes->read_to, range->newest},
                           [&](const kit::EventView& event) {
                             if (is_decision(event)) revisions.push_back(event.revision().value());
                             return Status();
                           });
  auto events = read ? events_with_objects(source, revisions) : read.error();
  if (!events) return events.error();
  for (const kit::EventView& event : *events) {
    if (note_standing_guard(event, changes)) continue;
    (adds && is_by(event, scope.author) ? add_own : add_later)(event, scope, changes);
  }
  changes->read_to = range->newest;
  return {};
}

}  // namespace kubus::cli::check
