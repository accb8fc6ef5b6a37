// Finds the version that each event of a sequence replaced. Caches the objects of the events that
// it has seen, and reads others from the store.
#pragma once

#include <cstdint>
#include <map>

#include "services/history/inquiry/events.h"

namespace kubus::inquiry {

class PreviousVersions {
 public:
  explicit PreviousVersions(size_t max_bytes) : max_bytes_(max_bytes) {}

  // Reads what advance() will need for these events in few requests. Optional.
  void prefetch(Source& source, const Events& events);
  // Returns the object before a modification. It is empty for other events, if its values were
  // pruned, and if events have no content of the kind. Fails only if a retry may succeed.
  Result<Object> advance(Source& source, const kit::EventView& event);

 private:
  void keep(Revision revision, const Object& object);
  Object take(Revision revision);

  size_t max_bytes_, bytes_ = 0;
  std::map<Revision, Object> objects_;
};

}  // namespace kubus::inquiry
