// Writes the objects of a cluster as manifests for another cluster: `kubus export --manifests`.
#pragma once

#include <string>

#include "cli/command/session.h"

namespace kubus::cli {

struct ManifestExport {
  std::string directory;  // must be empty or absent
  std::string ns;         // "": the entire cluster
  bool with_secrets = false;
};

// Writes a file for each object that people created, and prints what it left out and what the other
// cluster needs. Returns kForbidden, after writing the rest, if some kinds can't be read. After any
// other error, the directory is as it was.
Status export_manifests(Session& session, const ManifestExport& options);

}  // namespace kubus::cli
