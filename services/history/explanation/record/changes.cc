#include "services/history/explanation/record/changes.h"

#include <fmt/format.h>

#include <algorithm>

#include "bus/kit/request_group.h"
#include "bus/old_changes.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/patch/rollback.h"
#include "services/common/host/node/containers/container_options.h"
#include "services/history/explanation/record/gitops.h"
#include "services/history/inquiry/people.h"
#include "services/history/undo/request.h"
#include "services/history/undo/step.h"

namespace kubus::explanation {
namespace {

constexpr uint32_t kVersionsPerPage = 100;
constexpr size_t kMaxPages = 4, kMaxChanges = 16;

bool starts_deletion(const kit::EventView& event) {
  return std::ranges::count(strings_of(event->changed()), "metadata.deletionTimestamp") > 0;
}

// A thousand failing Pods write the status of their workload very often. Bisects the history for
// a revision shortly after the generation at `to` began; returns `to` for kinds without one.
Revision skip_status(Reader& reader, const ObjectKey& key, Revision to) {
  auto version_at = [&](uint64_t revision) {
    inquiry::Events one = reader.versions(key, 1, true, Revision(revision));
    return one.empty() ? Object() : one[0].object().value_or(Object());
  };
  Object last = version_at(to.value());
  if (!last || last.generation() == 0) return to;
  uint64_t low = 0, high = to.value();
  while (high - low > kVersionsPerPage / 2) {
    uint64_t middle = low + (high - low) / 2;
    Object then = version_at(middle);
    bool same = then && then.uid() == last.uid() && then.generation() == last.generation();
    (same ? high : low) = middle;
  }
  return Revision(high);
}

inquiry::Events edits_of(Reader& reader, const ObjectKey& key) {
  inquiry::Events out;
  Revision to;
  for (size_t page = 0; page < kMaxPages; ++page) {
    inquiry::Events versions = reader.versions(key, kVersionsPerPage, false, to);
    size_t known = out.size();
    for (const kit::EventView& event : versions) {
      bool of_status = text_of(event->subresource()) == "status" ||
                       inquiry::routine_of(event) == inquiry::Routine::kStatus;
      if (!of_status && !bus::is_former_version(event.event())) out.push_back(event);
      if (out.size() == kMaxChanges) return out;
    }
    if (versions.empty()) break;
    to = Revision(versions.back()->previous_object());
    if (!to) break;
    if (out.size() == known) to = skip_status(reader, key, to);
  }
  return out;
}

inquiry::Fields content_of(const kit::EventView& event) {
  auto object = event.object();
  if (!object) return {};
  boost::json::object whole = json_of(*object);
  whole.erase("status");
  inquiry::Fields out;
  // The index of a taint changes when another one is removed.
  if (object->kind().builtin_resource() == "nodes") {
    for (const auto& taint : array_in(object_in(whole, "spec"), "taints")) {
      std::string_view value = text_in(taint, "value");
      out[fmt::format("spec.taints[{}]", text_in(taint, "key"))] =
          fmt::format("{}{}{}", value, value.empty() ? "" : ":", text_in(taint, "effect"));
    }
    make_object(whole, "spec").erase("taints");
  }
  out.merge(inquiry::fields_of(*object->kind().type, whole));
  std::erase_if(out, [](const auto& field) {
    const auto& [path, value] = field;
    bool bookkeeping = path.starts_with("metadata.") && !path.starts_with("metadata.labels") &&
                       !path.starts_with("metadata.annotations");
    return value.is_structured() || bookkeeping || path == "kind" || path == "apiVersion" ||
           path.ends_with("/last-applied-configuration]");
  });
  return out;
}

std::vector<inquiry::FieldChange> fields_changed_by(
    const kit::EventView& event, const std::map<uint64_t, kit::EventView>& whole) {
  auto with_values = [&](uint64_t revision) -> const kit::EventView* {
    auto found = whole.find(revision);
    bool has = found != whole.end() && found->second.object() && !inquiry::is_pruned(found->second);
    return has ? &found->second : nullptr;
  };
  const kit::EventView* after = with_values(event.revision().value());
  const kit::EventView* before = with_values(event->previous_object());
  if (after != nullptr && (before != nullptr || event->type() == wire::EventType::Added))
    return inquiry::compare(before ? content_of(*before) : inquiry::Fields(), content_of(*after));
  std::vector<inquiry::FieldChange> out;
  for (const std::string& path : strings_of(event->changed())) out.push_back({path, {}, {}});
  return out;
}

}  // namespace

Change change_of(const kit::EventView& event) {
  Change out;
  if (event->type() == wire::EventType::Added) {
    out.type = Change::Type::kCreated;
  } else if (event->type() == wire::EventType::Deleted || starts_deletion(event)) {
    out.type = Change::Type::kDeleted;
  }
  out.object = key_of(event);
  out.revision = event.revision().value();
  out.time_ns = event->time();
  out.author = inquiry::author_name(event);
  out.by_person = inquiry::by_person(event);
  out.by_cluster = inquiry::author_of(event) == inquiry::Author::kSystem;
  out.by_undo = text_of(event->manager()) == patch::kUndoManager;
  out.commit = releases::commit_in(text_of(event->request_id()));
  out.provenance = inquiry::provenance_of(event);
  out.by_helm = undo::made_by_helm(event);
  return out;
}

std::vector<Change> changes_of(Reader& reader, const ObjectKey& key) {
  inquiry::Events edits = edits_of(reader, key);
  std::set<uint64_t> wanted;
  for (const kit::EventView& event : edits) {
    if (!key.kind->confidential)
      wanted.insert({event.revision().value(), event->previous_object()});
  }
  std::map<uint64_t, kit::EventView> whole = reader.events(wanted);
  std::vector<Change> out;
  for (auto event = edits.rbegin(); event != edits.rend(); ++event) {
    Change change = change_of(*event);
    // Only the whole event has the labels and images.
    if (auto found = whole.find(change.revision); found != whole.end())
      change.provenance = inquiry::provenance_of(found->second);
    // What follows the start of a deletion only completes it.
    bool deleting = !out.empty() && out.back().type == Change::Type::kDeleted;
    if (deleting && change.type != Change::Type::kCreated) continue;
    if (change.type != Change::Type::kDeleted) change.fields = fields_changed_by(*event, whole);
    out.push_back(std::move(change));
  }
  std::ranges::reverse(out);
  return out;
}

std::optional<releases::Command> command_of(Reader& reader, const Change& change) {
  constexpr size_t kReach = 100;
  auto has_it = [&](const releases::Command& one) { return one.includes(change.revision); };
  std::vector<releases::Command>& known = reader.commands[change.object.ns];
  if (std::ranges::none_of(known, has_it) && reader.sought.insert(change.revision).second) {
    auto window = releases::read_window(reader, change.object.ns, change.revision, kReach, false);
    for (size_t i = 0; window && i < window->commands.size(); ++i) {
      const releases::Command& one = window->commands[i];
      // Those at the window's ends may be incomplete.
      if (has_it(one) || (one.revision() > window->cut && window->end == 0)) known.push_back(one);
    }
  }
  const auto found = std::ranges::find_if(known, has_it);
  return found == known.end() ? std::nullopt : std::optional(*found);
}

std::vector<int64_t> times_of_last_commands(Reader& reader, const std::string& ns, size_t limit) {
  constexpr size_t kReach = 60;
  const uint64_t now = reader.revision_at(reader.now_ns() / kSecond).value();
  const auto window = releases::read_window(reader, ns, now, kReach, false);
  std::vector<int64_t> out;
  if (!window) return out;
  for (const releases::Command& command : window->commands) {
    const int64_t time_ns = command.changes.back()->time();
    if (time_ns <= reader.now_ns()) out.push_back(time_ns / kSecond);
  }
  std::ranges::sort(out, std::greater<>());
  out.resize(std::min(out.size(), limit));
  return out;
}

bool belong_together(Reader& reader, const Change& a, const Change& b) {
  if (a.author != b.author || a.revision == 0 || b.revision == 0) return false;
  if (share_commit(reader, a, b)) return true;
  // An admission policy takes effect with its binding.
  if (a.object.kind->group == "admissionregistration.k8s.io" && a.object.kind != b.object.kind &&
      a.object.kind->group == b.object.kind->group)
    return true;
  if (a.by_helm && b.by_helm) {
    // Hooks can take minutes, and two upgrades can follow each other within seconds.
    const auto upgrade = command_of(reader, a);
    return upgrade && upgrade->helm ? upgrade->includes(b.revision)
                                    : std::abs(a.time_ns - b.time_ns) < 10 * kSecond;
  }
  std::set<std::string> commands;
  for (const Change* change : {&a, &b}) {
    inquiry::Events one = reader.versions(change->object, 1, false, Revision(change->revision));
    commands.emplace(one.empty() ? "" : kit::group_of(text_of(one[0]->request_id())));
  }
  if (commands.size() == 1 && !commands.contains("")) return true;
  const auto command = a.by_cluster ? std::nullopt : command_of(reader, a);
  return command && command->includes(b.revision);
}

bool removes_one_off(Reader& reader, const Change& change) {
  if (change.type != Change::Type::kDeleted || change.object.kind->builtin_resource() != "pods")
    return false;
  const Object pod = reader.get(change.object, Revision(change.revision - 1));
  return pod && (pod.annotation(containers::kAttended) == "true" ||
                 undo::has_finished(pod.kind(), json_of(pod)));
}

Object last_version_of(Reader& reader, const ObjectKey& key) {
  inquiry::Events last = reader.versions(key, 1, true);
  return last.empty() ? Object() : last[0].object().value_or(Object());
}

}  // namespace kubus::explanation
