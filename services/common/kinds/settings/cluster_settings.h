// What the ClusterSettings (schemas/settings) mean. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <string>
#include <vector>

#include "schemas/lib/object.h"

namespace kubus::settings {

// Of the only object.
ObjectKey key();
boost::json::object spec_of(const Object& object);

inline constexpr const char *kCurrent = "Current", *kApplying = "Applying", *kRefused = "Refused";

// An item of status.machines.
struct MachineEntry {
  std::string name, state;
  int64_t generation = 0;
  std::string message = {};
  boost::json::object in_force = {};
  std::string backup_destination = {};

  boost::json::object to_json() const;
  friend bool operator==(const MachineEntry&, const MachineEntry&) = default;
};
// `object` may be empty.
std::vector<MachineEntry> machines_of(const Object& object);

// Returns the schedule of a spec for that destination; empty: there is none.
const boost::json::object& schedule_in(const boost::json::object& spec,
                                       std::string_view destination);

// Returns the fields by which the spec `after` keeps less data than `before`. `status` has
// the values that machines keep for undecided fields.
std::vector<std::string> lowered_limits(const boost::json::object& before,
                                        const boost::json::object& after,
                                        const boost::json::value& status = {});
// Returns the sentence that announces the loss by these fields.
std::string loss_text(const std::vector<std::string>& limits);

}  // namespace kubus::settings
