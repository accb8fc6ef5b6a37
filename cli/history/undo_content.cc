#include "cli/history/undo_content.h"

#include <algorithm>
#include <boost/json.hpp>
#include <set>

#include "cli/history/events.h"
#include "cli/object_reads.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/member.h"

namespace kubus::cli {
namespace {

namespace json = boost::json;
using codec::member;

// Returns the last revision before the Namespace became terminating.
Result<Revision> before_deletion(Session& session, const ObjectKey& ns, Revision deletion) {
  VersionRange range;
  range.to = deletion;
  auto versions = versions_of(session, ns, range);
  if (!versions) return versions.error();
  for (const kit::EventView& e : *versions) {
    auto object = e.object();
    if (e->type() != wire::EventType::Deleted && object && !object->terminating()) break;
    deletion = e.revision();
  }
  return Revision(deletion.value() - 1);
}

UndoStep lost_step(ObjectKey key, std::string why) {
  UndoStep step;
  step.key = std::move(key);
  step.note = std::move(why);
  step.lost = true;
  return step;
}

// Controllers derive Endpoints from the Service of the same name if that has a selector.
bool is_derived(const Object& object, const std::vector<Object>& all) {
  return object.kind().resource == "endpoints" &&
         std::any_of(all.begin(), all.end(), [&](const Object& o) {
           if (o.kind().resource != "services" || o.name() != object.name()) return false;
           json::value spec = codec::part_to_value(o.kind(), o.bytes(), "spec");
           return member(&spec, "selector") != nullptr;
         });
}

}  // namespace

Result<std::vector<UndoStep>> plan_content(Session& session, const ObjectKey& ns,
                                           Revision deletion) {
  auto at = before_deletion(session, ns, deletion);
  if (!at) return at.error();
  std::vector<UndoStep> out;
  std::vector<Object> all;
  for (const schema::KindInfo* kind : session.client().kinds().kinds()) {
    if (!kind->stored || !kind->namespaced) continue;
    if (kind->resource == "events" || kind->resource == "leases") continue;
    auto objects = read_objects(session, {kind, ns.name, {}}, "", "", *at);
    if (objects) {
      all.insert(all.end(), objects->begin(), objects->end());
    } else if (objects.error().code == Code::kExpired) {
      out.push_back(lost_step({kind, ns.name, "*"}, objects.error().message));
    } else {
      return objects.error();
    }
  }
  for (const Object& object : all) {
    json::value before = codec::to_value(object.kind(), object.bytes());
    if (object.terminating() || returns_with_owner(object.kind(), before) ||
        is_derived(object, all))
      continue;
    auto now = current_value(session, object.key());
    if (!now) return now.error();
    bool finished = has_finished(object.kind(), before);
    UndoStep step = plan_step({object.key(), std::move(before), nullptr, *std::move(now)});
    if (finished && step.action == UndoStep::Action::kCreate)
      step = lost_step(object.key(), "it had finished, and would run again");
    out.push_back(std::move(step));
  }
  return out;
}

Status plan_volumes(Session& session, std::vector<UndoStep>* steps) {
  std::vector<UndoStep> of_volumes;
  std::set<std::string> names;
  for (UndoStep& claim : *steps) {
    const json::value* name = member(member(&claim.body, "spec"), "volumeName");
    if (claim.action != UndoStep::Action::kCreate || name == nullptr ||
        claim.key.kind->resource != "persistentvolumeclaims")
      continue;
    ObjectKey key{&schema::builtin_kind("", "persistentvolumes"), "",
                  std::string(name->as_string())};
    auto volume = current_value(session, key);
    if (!volume) return volume.error();
    names.insert(key.name);
    of_volumes.push_back(plan_binding(key, *volume, &claim));
  }
  // Creating a deleted volume's object again wouldn't bring back its data.
  std::erase_if(*steps, [&](const UndoStep& s) {
    return s.key.kind->resource == "persistentvolumes" && names.contains(s.key.name);
  });
  steps->insert(steps->end(), of_volumes.begin(), of_volumes.end());
  return {};
}

}  // namespace kubus::cli
