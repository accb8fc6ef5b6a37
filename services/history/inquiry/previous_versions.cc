#include "services/history/inquiry/previous_versions.h"

#include <set>

#include "bus/kit/temporary.h"
#include "schemas/bus/event_generated.h"

namespace kubus::inquiry {

void PreviousVersions::prefetch(Source& source, const Events& events) {
  std::set<uint64_t> missing;
  for (const kit::EventView& e : events) {
    if (e->type() != wire::EventType::Modified || e->object() == nullptr) continue;
    if (e->previous_object() != 0 && !objects_.contains(Revision(e->previous_object())))
      missing.insert(e->previous_object());
  }
  for (const kit::EventView& e : events) missing.erase(e.revision().value());
  auto found = events_with_objects(source, {missing.begin(), missing.end()});
  if (!found) return;  // advance() reads them one by one
  for (const kit::EventView& e : *found) {
    if (auto object = e.object()) keep(e.revision(), *object);
  }
}

Result<Object> PreviousVersions::advance(Source& source, const kit::EventView& event) {
  auto object = event.object();
  if (!object) return Object();
  Object was = take(Revision(event->previous_object()));
  if (event->type() != wire::EventType::Deleted) keep(event.revision(), *object);
  if (event->type() != wire::EventType::Modified) return Object();
  if (was) return was;
  Selection one{&object->kind(), std::string(object->ns()), {std::string(object->name())}};
  auto read = read_objects(source, one, "", "", Revision(event.revision().value() - 1));
  if (read) return std::move(read->front());
  if (kit::is_temporary(read.error())) return read.error();
  return Object();
}

// Copies the bytes: an event's object keeps the entire page in memory.
void PreviousVersions::keep(Revision revision, const Object& object) {
  take(revision);
  bytes_ += object.bytes().size();
  objects_.emplace(revision, Object::trusted(object.kind(), Payload::copy_of(object.bytes())));
  while (bytes_ > max_bytes_) take(objects_.begin()->first);
}

Object PreviousVersions::take(Revision revision) {
  auto node = objects_.extract(revision);
  if (node.empty()) return {};
  bytes_ -= node.mapped().bytes().size();
  return std::move(node.mapped());
}

}  // namespace kubus::inquiry
