#include "services/history/undo/past.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <set>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/patch/rollback.h"
#include "schemas/lib/schema/custom_info.h"
#include "services/history/inquiry/events.h"
#include "services/history/inquiry/long_reach.h"
#include "services/history/inquiry/points.h"

namespace kubus::undo {
namespace {

namespace json = boost::json;

constexpr const char* kWasPurged = "values of its earlier version were purged";

// Returns the newest version up to `to` that matches.
template <class F>
Result<std::optional<kit::EventView>> find_version(inquiry::Source& source, const ObjectKey& key,
                                                   Revision to, const F& matches) {
  constexpr uint32_t kVersions = 100;
  inquiry::VersionRange range;
  range.limit = kVersions;
  for (range.to = to;;) {
    auto versions = inquiry::versions_of(source, key, range);
    if (!versions) return versions.error();
    auto found = std::ranges::find_if(*versions, matches);
    if (found != versions->end()) return std::optional(*found);
    if (versions->size() < kVersions || versions->back().revision().value() == 1)
      return std::optional<kit::EventView>();
    range.to = Revision(versions->back().revision().value() - 1);
  }
}

Result<std::set<uint64_t>> purged_among(inquiry::Source& source,
                                        const std::vector<uint64_t>& revisions) {
  constexpr size_t kPerRead = 100;  // always fit into a page
  std::set<uint64_t> out;
  for (auto at = revisions.begin(); at != revisions.end();) {
    auto end = at + std::min<ptrdiff_t>(kPerRead, revisions.end() - at);
    auto events = inquiry::trace(source, std::vector<uint64_t>(at, end), {});
    if (!events) return events.error();
    for (const kit::EventView& e : *events) {
      if (inquiry::is_purged(e)) out.insert(e.revision().value());
    }
    at = end;
  }
  return out;
}

}  // namespace

bool is_compacted(inquiry::Source& source, Revision at) {
  auto range = inquiry::history_range(source);
  return range && at < range->oldest;
}

Result<json::value> past_value(inquiry::Source& source, const ObjectKey& key, Revision at) {
  inquiry::LongReach all(source);
  auto objects = inquiry::read_objects(all, {key.kind, key.ns, {key.name}}, "", "", at);
  if (objects) return codec::to_value(*key.kind, objects->front().bytes());
  if (objects.error().code == Code::kNotFound) return json::value();
  if (objects.error().code == Code::kExpired && key.kind->builtin_resource() == "secrets" &&
      is_compacted(source, at)) {
    return Error(Code::kExpired,
                 fmt::format("revision {} has been compacted, and old changes don't keep the "
                             "values of Secrets",
                             at.value()));
  }
  return objects.error();
}

Result<json::value> restorable_value(inquiry::Source& source, const ObjectKey& key, Revision at) {
  auto value = past_value(source, key, at);
  if (!value || value->is_null()) return value;
  auto purged = purged_among(source, {revision_in(*value).value()});
  if (!purged) return purged.error();
  if (!purged->empty()) return Error(Code::kExpired, kWasPurged);
  return value;
}

Result<Revision> before_deletion(inquiry::Source& source, const ObjectKey& key, Revision deletion) {
  Revision out(deletion.value() - 1);
  for (;;) {
    auto value = past_value(source, key, out);
    // The caller's own read reports what is unreadable.
    if (!value || metadata_text(*value, "deletionTimestamp").empty()) return out;
    Revision version = revision_in(*value);
    if (version.value() <= 1 || version > out) return out;
    out = Revision(version.value() - 1);
  }
}

Result<UndoStep> lost_or_error(const ObjectKey& key, const Error& error) {
  if (error.code != Code::kExpired && error.code != Code::kForbidden) return error;
  return lost_step(key, error.message);
}

Result<UndoStep> plan_against_present(inquiry::Source& source, ChangedObject object) {
  auto now = inquiry::current_value(source, object.key);
  if (!now) return lost_or_error(object.key, now.error());
  object.now = *std::move(now);
  std::string uid = metadata_text(object.now, "uid");
  if (!uid.empty() && uid != metadata_text(object.after, "uid") &&
      uid != metadata_text(object.before, "uid")) {
    auto added = find_version(source, object.key, revision_in(object.now),
                              [](const auto& e) { return e->type() == wire::EventType::Added; });
    if (!added) return added.error();
    object.restored = *added && text_of((**added)->manager()) == patch::kUndoManager;
  }
  return plan_step(object);
}

Result<std::vector<UndoStep>> plan_return(inquiry::Source& source,
                                          const std::vector<Object>& objects) {
  std::vector<uint64_t> revisions;
  revisions.reserve(objects.size());
  for (const Object& object : objects) revisions.push_back(object.revision().value());
  auto purged = purged_among(source, revisions);
  if (!purged) return purged.error();
  std::vector<UndoStep> out;
  for (const Object& object : objects) {
    json::value before = codec::to_value(object.kind(), object.bytes());
    bool finished = has_finished(object.kind(), before);
    ObjectKey key = object.key();
    // Under the name of another version, its fields would be misread.
    if (const schema::KindInfo& k = *key.kind; k.custom && k.custom->conversion) {
      std::string written = object.api_version();
      key.kind = &schema::sketched_kind(k.number, k.group, written.substr(written.find('/') + 1),
                                        k.resource, k.kind, k.namespaced);
    }
    auto step = plan_against_present(source, {key, std::move(before), nullptr, nullptr});
    if (!step) return step.error();
    bool creates = step->action == UndoStep::Action::kCreate;
    if (creates && finished)
      *step = lost_step(object.key(), "it had finished, and would run again");
    if (creates && purged->contains(object.revision().value()))
      *step = lost_step(object.key(), kWasPurged);
    out.push_back(*std::move(step));
  }
  return out;
}

}  // namespace kubus::undo
