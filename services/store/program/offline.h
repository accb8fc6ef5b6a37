// Modes of kubus-store that don't serve: `--restore FILE`, `--check`.
#pragma once

#include <optional>

#include "schemas/lib/options/program.h"

namespace kubus::store {

// Declared beside the store's own options, some of which restoring and checking use too.
void declare_offline_options(Options* options);

// nullopt: neither was requested; else the exit code.
std::optional<int> run_offline(const Program& program);

}  // namespace kubus::store
