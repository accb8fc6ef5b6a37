// The Event with which a node reports that its kernel refuses the rules of an object. The diagnosis
// makes a Problem of it. Nothing waits for these writes, and one that fails isn't repeated.
#pragma once

#include <string>

#include "bus/kit/client.h"

namespace kubus::proxy {

struct RefusedObject {
  ObjectKey key;
  std::string uid;
  friend auto operator<=>(const RefusedObject&, const RefusedObject&) = default;
};

// Creates or renews the Event.
void report_refusal(bus::Clock& clock, kit::Client& client, const std::string& node,
                    const RefusedObject& about, const std::string& complaint);
// Deletes it.
void withdraw_refusal(kit::Client& client, const std::string& node, const RefusedObject& about);

}  // namespace kubus::proxy
