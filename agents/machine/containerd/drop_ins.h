// Merges drop-in files into containerd's configuration, key by key. containerd's own `imports`
// can't do that before version 2: an imported file replaces all settings of a plugin. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus::agents {

struct DropIn {
  std::string path, text;
};

// Returns `base` with the settings of the files; later ones win. All texts are TOML. Values are
// copied as they are written, and containerd checks them. Returns kInvalid with path and line for
// broken syntax, for an array of tables, and for a setting that must keep its value.
Result<std::string> merge_drop_ins(std::string_view base, const std::vector<DropIn>& files);

}  // namespace kubus::agents
