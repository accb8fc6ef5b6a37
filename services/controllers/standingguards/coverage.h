// Reads what the Guard of a release covers. Blocking.
#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <vector>

#include "services/controllers/standingguards/changes.h"
#include "services/history/inquiry/source.h"

namespace kubus::controllers::standingguard {

struct Coverage {
  boost::json::object release;   // spec.release of the Guard, without the StandingGuard's name
  std::vector<uint64_t> causes;  // some of its revisions, by which the history finds the Guard
  std::vector<Object> absorbed;  // running Guards whose releases have become a part of this one
};

// A change of configuration takes effect when its readers get new Pods. So a release includes its
// author's recent changes of what its workloads read. `guards`: those of the namespace. Returns
// nullopt if the release needs no Guard.
Result<std::optional<Coverage>> coverage_of(inquiry::Source& writer, Changes release,
                                            const std::vector<Object>& guards);

}  // namespace kubus::controllers::standingguard
