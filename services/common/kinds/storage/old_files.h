// The name of the snapshot in which a source keeps its files after a switch to its standby. Pure.
#pragma once

#include <string>
#include <string_view>

#include "services/common/kinds/storage/snapshots.h"

namespace kubus::standbys {

// `claim`: the first one of the VolumeStandby with that uid.
inline std::string name_of_old_files(std::string_view claim, std::string_view uid,
                                     bool has_lost_writes) {
  constexpr size_t kUniqueDigits = 8;
  return snapshots::name_prefix(claim) + (has_lost_writes ? "aside-" : "switched-") +
         std::string(uid.substr(0, kUniqueDigits));
}

}  // namespace kubus::standbys
