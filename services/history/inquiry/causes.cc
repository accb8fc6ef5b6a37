#include "services/history/inquiry/causes.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/field_path.h"
#include "services/history/inquiry/blame.h"
#include "services/history/inquiry/event_text.h"
#include "services/history/inquiry/explanations.h"
#include "services/history/inquiry/object_history.h"

namespace kubus::inquiry {
namespace {

constexpr uint32_t kMaxTracedVersions = 200;

// Returns all revisions or, with a field, those that set its current value.
Result<std::vector<uint64_t>> revisions_about(Events versions, const ObjectKey& key,
                                              const std::string& field, Notes* notes) {
  std::vector<uint64_t> out;
  if (field.empty()) {
    for (const kit::EventView& e : versions) out.push_back(e.revision().value());
    return out;
  }
  if (Status s = require_content(*key.kind); !s) return s.error();
  if (Status s = drop_pruned(&versions, notes); !s) return s.error();
  std::vector<Fields> fields;
  for (const kit::EventView& e : versions)
    fields.push_back(fields_of(*key.kind->type, value_of(e, true)));
  for (const auto& [path, b] : blame(fields)) {
    if (field_path::within(path, field)) out.push_back(versions[b.version].revision().value());
  }
  std::sort(out.begin(), out.end());
  out.erase(std::unique(out.begin(), out.end()), out.end());
  if (out.empty()) return Error(Code::kNotFound, fmt::format("the object has no field {}", field));
  return out;
}

// Reading objects is expensive; only these kinds have explanations.
bool has_explanations(const kit::EventView& e) {
  const schema::KindInfo* kind = e.kind();
  if (kind == nullptr) return false;
  for (const char* resource : {"pods", "events", "deployments", "nodes"}) {
    if (kind->builtin_resource() == resource) return true;
  }
  return false;
}

}  // namespace

Result<std::vector<uint64_t>> changes_of(Source& source, const ObjectKey& key,
                                         const CauseQuery& query, Notes* notes) {
  auto versions = versions_of(source, key, {kMaxTracedVersions, query.after, query.to});
  if (!versions) return versions.error();
  Events own;  // those before belong to a deleted object of the same name
  for (const kit::EventView& e : *versions) {
    own.push_back(e);
    if (e->type() == wire::EventType::Added) break;
  }
  if (own.empty())
    return Error(Code::kNotFound,
                 display_name(*key.kind, key.name) + " has no changes in that time");
  std::reverse(own.begin(), own.end());
  return revisions_about(std::move(own), key, query.field, notes);
}

Result<CauseTree> cause_tree_of(Source& source, const Events& events,
                                const std::vector<uint64_t>& about) {
  std::vector<uint64_t> explained;
  for (const kit::EventView& e : events) {
    if (has_explanations(e)) explained.push_back(e.revision().value());
  }
  auto found = events_with_objects(source, explained);
  if (!found) return found.error();
  // An explanation is shown only where it changed.
  std::map<uint64_t, std::vector<std::string>> notes;
  std::map<std::string, std::vector<std::string>> shown;
  for (const kit::EventView& e : *found) {
    std::vector<std::string> now = explanations_of(e);
    if (std::exchange(shown[target_of(e)], now) != now)
      notes[e.revision().value()] = std::move(now);
  }
  std::vector<CauseNode> nodes;
  std::map<std::string, uint64_t> first;
  for (const kit::EventView& e : events) {
    uint64_t revision = e.revision().value();
    std::string text = std::to_string(revision) + "  " + time_text(e) + "  " + short_line(e);
    if (std::string trigger = trigger_of(e); !trigger.empty())
      text += fmt::format("  ({})", trigger);
    uint64_t previous = first.emplace(target_of(e), revision).first->second;
    nodes.push_back(
        {revision, causes_of(e), previous, std::move(text), target_of(e), notes[revision]});
  }
  return CauseTree(std::move(nodes), {about.begin(), about.end()});
}

Result<CauseTree> cause_tree_of(Source& source, const ObjectKey& key, const CauseQuery& query,
                                Notes* notes) {
  auto about = changes_of(source, key, query, notes);
  if (!about) return about.error();
  auto events = trace(source, *about, {.causes = true, .effects = true});
  if (!events) return events.error();
  return cause_tree_of(source, *events, *about);
}

}  // namespace kubus::inquiry
