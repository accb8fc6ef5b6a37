// What a sender leaves to its successor, in the Subscription's status. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "schemas/lib/base/ids.h"
#include "services/bridge/sinks/incident.h"

namespace kubus::bridge {

struct Remembered {
  // A symptom is a fault of requests or calls, which usually follows from an outage.
  enum class Role : uint8_t { kMachine, kWorkload, kSymptom, kOther };

  Incident incident;
  Role role = Role::kOther;
  std::string group;
};

struct IncidentMemory {
  std::map<std::string, Remembered> subjects;
  Revision forwarded;  // the last message that was sent and isn't about a Problem
};

// Subjects and groups are digests, because the readers of a Subscription may not read its Problems.
std::string digest_of(std::string_view salt, std::string_view name);

// Returns status.memory. Of more than 200 subjects it keeps those whose alarm stands or is due, and
// then the latest.
boost::json::object json_of(const IncidentMemory& memory);
// Times after `now` are from a clock that was ahead, and count as `now`.
IncidentMemory memory_in(const boost::json::object& saved, int64_t now);

}  // namespace kubus::bridge
