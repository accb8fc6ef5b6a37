#include "tests/sim/checkers/chronicle.h"

#include "schemas/bus/event_generated.h"
#include "schemas/core/v1/event_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/schema/custom_info.h"

namespace kubus::sim {
namespace {

constexpr const char* kTypes[] = {"creates", "changes", "deletes", "tells of"};

}  // namespace

ObjectKey key_of(const wire::Event& e) {
  std::string_view group = text_of(e.group()), resource = text_of(e.resource());
  std::string ns(text_of(e.namespace_()));
  const schema::KindInfo* kind =
      e.kind_number() < schema::kFirstCustomNumber
          ? schema::builtin_registry().by_resource(group, resource)
          : &schema::sketched_kind(e.kind_number(), group, text_of(e.kind_version()), resource,
                                   text_of(e.kind()), !ns.empty());
  return {kind, std::move(ns), std::string(text_of(e.name()))};
}

std::string name_of(const wire::Event& e) {
  return key_of(e).str();
}

Chronicle::Chronicle(Cluster& cluster, Story& story)
    : story_(story),
      client_(cluster.outside("observer").ports(), cluster.client_options("admin")),
      feed_(
          cluster.outside("observer").ports(), client_, bus::LaneId{}, Revision(),
          [this](const kit::EventView& e) { on_event(e); },
          [this] { story_.wrong("feeds", "the observer's position was compacted"); }) {}

void Chronicle::on_event(const kit::EventView& event) {
  Revision expected = events_.empty() ? Revision(1) : events_.back().revision().next();
  if (event.revision() != expected) {
    story_.wrong("revisions", "event " + std::to_string(event.revision().value()) + " follows " +
                                  std::to_string(expected.value() - 1));
  }
  ObjectKey key = key_of(event.event());
  if (!key.kind)
    return story_.wrong("events", "an event of an unknown kind: " + name_of(event.event()));
  Object before = find(key);
  if (event->type() == wire::EventType::Added && before)
    story_.wrong("events", key.str() + " is created, but it exists");
  if (event->type() != wire::EventType::Added && !before && !key.kind->confidential)
    story_.wrong("events", key.str() + " is changed, but it doesn't exist");
  events_.push_back(event);
  if (event->type() == wire::EventType::Deleted) {
    state_.erase(key);
  } else if (auto object = event.object()) {
    state_[key] = *object;
  }
  if (story_.enabled()) tell(event, before);
  for (const Listener& l : listeners_) l(event, before);
}

void Chronicle::tell(const kit::EventView& event, const Object& before) {
  std::string line = std::string(kTypes[static_cast<size_t>(event->type())]) + " " +
                     name_of(event.event()) + " @" + std::to_string(event.revision().value());
  auto object = event.object();
  for (const char* path : {"spec.nodeName", "status.phase"}) {
    std::string now = object ? object->field(path).value_or("") : "";
    std::string old = before ? before.field(path).value_or("") : "";
    if (now != old) line += std::string(" ") + path + "=" + now;
  }
  if (object && object->kind().resource == "events") {
    const auto* e = object->as<core::v1::Event>();
    line += " " + std::string(text_of(e->reason())) + ": " + std::string(text_of(e->message()));
    return story_.log(text_of(event->actor()), line);
  }
  if (object && object->terminating() && !(before && before.terminating())) line += " terminating";
  if (event->changed() && line.back() != 'g' && event->type() == wire::EventType::Modified) {
    for (const auto* path : *event->changed()) line += " " + path->str();
  }
  story_.log(text_of(event->actor()), line);
}

Object Chronicle::find(const ObjectKey& key) const {
  auto found = state_.find(key);
  return found == state_.end() ? Object() : found->second;
}

std::vector<Object> Chronicle::all(std::string_view resource, std::string_view ns) const {
  std::vector<Object> out;
  for (const auto& [key, object] : state_) {
    if (key.kind->resource == resource && (ns.empty() || key.ns == ns)) out.push_back(object);
  }
  return out;
}

}  // namespace kubus::sim
