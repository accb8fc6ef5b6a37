// Shell completion of verbs, their options, kinds and names.
#pragma once

#include <string>

#include "schemas/lib/schema/registry.h"

namespace kubus::cli {

// A script for bash, and for zsh with bashcompinit.
std::string completion_script(const schema::Registry& kinds);

}  // namespace kubus::cli
