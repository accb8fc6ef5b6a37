// Copies of a project's ConfigMaps and Secrets that never change. A Pod template names the copies
// of its own release, so old code never gets new settings.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cli/compose/owned.h"

namespace kubus::cli::compose {

class ConfigCopies {
 public:
  static Result<ConfigCopies> read(Session& session, const Place& place);

  // Makes `workload` read a copy of `original`. Returns the copy's manifest if it must be created.
  // A variable whose value is as in `running` keeps its copy, so the history shows what has
  // changed.
  std::optional<boost::json::object> use(const boost::json::object& original,
                                         const boost::json::object& running,
                                         boost::json::object* workload);
  // Deletes those that nothing names, except the latest of each original, which an undo may need.
  Status collect_garbage();

 private:
  ConfigCopies(Session& session, const Place& place) : session_(&session), place_(&place) {}

  Session* session_;
  const Place* place_;
  std::map<ObjectName, std::vector<boost::json::object>> by_original_;  // the newest first
};

}  // namespace kubus::cli::compose
