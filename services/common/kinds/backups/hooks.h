// What a Pod's annotations request for the backups of its claims. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"
#include "services/common/kinds/backups/consistency.h"

namespace kubus::backups {

struct ClaimMount {
  std::string volume, path;  // the Pod's name for the claim, and its place in a container
};

struct Hooks {
  std::vector<std::string> before, after;  // commands; empty: none
  std::string container;
  int64_t timeout_seconds = 300;      // of each command
  std::vector<std::string> excluded;  // patterns of paths, from the root of a volume
  Database database = Database::kNone;
  bool allows_detection = true;  // the Pod has neither the annotation "database" nor commands
  // With a database: where its container has claims, and the container's command and arguments.
  std::vector<ClaimMount> claim_mounts;
  std::vector<std::string> arguments;
};

// Whether the Pod has an annotation with kHookPrefix, valid or not.
bool has_hooks(const Object& pod);
// kInvalid names the annotation that is unknown or malformed, but doesn't quote its value.
Result<Hooks> hooks_of(const Object& pod);
// Returns the hooks for a database that was found in one of the Pod's volumes. `own` is the result
// of hooks_of(), and allows detection.
Hooks hooks_for_detected(const Object& pod, Hooks own, Database database, std::string_view volume);

}  // namespace kubus::backups
