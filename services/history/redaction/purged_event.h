// Builds events without purged values.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/bytes.h"

namespace kubus::store {

struct Purged {
  ByteView shown;                  // replaces the object, or its metadata
  std::vector<std::string> paths;  // of the purged values, added to those of earlier purges
  std::function<std::string(std::string_view)> scrub;  // applied to texts that may repeat a value
  // Drops the object entirely, and what is useless without it: former labels, uid and request id.
  bool whole = false;
};

Buffer build_purged(const wire::Event& event, const Purged& purged);
// Returns the event's version without its author and changes (bus::is_former_version()).
Buffer build_former(const wire::Event& event);

// The place of an event in a history that lacks some others.
struct Relinked {
  wire::EventType type = wire::EventType::Added;
  int64_t time_ns = 0;
  uint64_t resource = 0, ns = 0, object = 0, node = 0;  // the revision before in each lane
};
Buffer build_relinked(const wire::Event& event, const Relinked& place);

}  // namespace kubus::store
