// What `compose down` may delete: only what its files and its command line name. Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "cli/compose/project.h"

namespace kubus::cli::compose {

struct DownOptions {
  std::vector<std::string> services;  // results of service_name(); none: those of all profiles
  bool volumes = false;
  bool remove_orphans = false;  // services that the files don't have
};

struct DownScope {
  DownOptions options;
  std::vector<std::string> services;  // to delete
  std::vector<std::string> spared;    // the other services of the files
  std::set<std::string> claims;       // to delete, unless a remaining service mounts them

  bool is_whole() const { return options.services.empty(); }
  // These two take the kServiceLabel of an object, also of a Pod of `run`.
  bool covers(std::string_view label) const;
  bool spares(std::string_view label) const;
};

// Also works on files that `up` would refuse.
DownScope scope_of_down(const Project& project, const DownOptions& options);

}  // namespace kubus::cli::compose
