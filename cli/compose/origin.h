// Tells apart projects of one name that come from different repositories or folders.
#pragma once

#include <string>
#include <string_view>

#include "cli/compose/owned.h"

namespace kubus::cli::compose {

struct ProjectOrigin {
  std::string repository;  // Git's remote `origin`, and the project's path in it; "": there is none
  std::string folder;

  const std::string& name() const { return repository.empty() ? folder : repository; }
  // All checkouts of one repository are the same, wherever they lie.
  bool is_same(const ProjectOrigin& other) const;
};

// Returns "HOST/PATH" for each form of a remote's URL, without credentials. A folder stays one.
std::string repository_name(std::string_view url);

// A ConfigMap with the project's origin. It counts while the project has services or claims.
ObjectKey record_of_origin(const Place& place);

// Warns if the project in the cluster has another origin, or may have one. kConflict: the command
// deletes volumes, and only the folder's name has led to the project of another repository.
Status check_origin(Session& session, const Place& place, const Project& project,
                    bool deletes_volumes);

// Writes the record. Another origin is replaced only with `takes_over`. A failure is ignored,
// because a narrow role may have no ConfigMaps.
void record_origin(Session& session, const Place& place, const Project& project, bool takes_over);

}  // namespace kubus::cli::compose
