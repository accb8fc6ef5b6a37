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

struct Hooks {
  std::vector<std::string> before, after;  // commands; empty: none
  std::string container;
  int64_t timeout_seconds = 300;      // of each command
  std::vector<std::string> excluded;  // patterns of paths, from the root of a volume
  Database database = Database::kNone;
  // With a database: where its container has claims, and the container's command and arguments.
  std::vector<std::string> claim_mounts, arguments;
};

// Whether the Pod has an annotation with kHookPrefix, valid or not.
bool has_hooks(const Object& pod);
// kInvalid names the annotation that is unknown or malformed, but doesn't quote its value.
Result<Hooks> hooks_of(const Object& pod);

}  // namespace kubus::backups
