// How much history the store keeps, as given to `kubus up`: in DIR/keep.json. A limit that isn't
// set has the store's default.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "agents/machine/state/layout.h"
#include "schemas/lib/base/result.h"

namespace kubus::machine {

struct HistoryLimits {
  std::optional<uint64_t> hours, revisions, mib;
  std::map<std::string, std::string>
      kinds;  // kind → how long to keep values of past versions: "6h"
};

// No limit is set if the file is missing. kBadRequest names a malformed field.
Result<HistoryLimits> read_history_limits(const Layout& layout);
Status write_history_limits(const Layout& layout, const HistoryLimits& kept);

}  // namespace kubus::machine
