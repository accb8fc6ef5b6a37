// The reasons of a node without room or without a Pod's volume, which explanations search for. The
// rules of schemas/lib/base/phrases.h apply.
#pragma once

namespace kubus::phrase {

inline constexpr const char* kTooManyPods = "Too many pods";
inline constexpr const char* kInsufficient = "Insufficient ";
inline constexpr const char* kVolumeElsewhere = "node(s) had volume node affinity conflict";
inline constexpr const char* kNoPool = "node(s) had no pool for claims with snapshots";
inline constexpr const char* kPoolReserved =
    "node(s) had too little unreserved space in their pool";

}  // namespace kubus::phrase
