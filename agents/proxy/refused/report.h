// The Event with which a node reports that its kernel refuses the rules of an object. The diagnosis
// makes a Problem of it. Nothing waits for these writes, and one that fails isn't repeated.
#pragma once

#include <string>

#include "bus/kit/client.h"

namespace kubus::proxy {

// Creates or renews the Event.
void report_refusal(const bus::Ports& ports, kit::Client& client, const std::string& node,
                    const Object& about, const std::string& complaint);
// Deletes it.
void withdraw_refusal(kit::Client& client, const std::string& node, const Object& about);

}  // namespace kubus::proxy
