// How a move ends whose target may have the last copy of the files.
#pragma once

namespace kubus::moves {

// The reason of a move that has failed because its source left the cluster. The target then keeps
// its unfinished copy as volumes/NAME.stale-UID, which only a person deletes.
inline constexpr const char* kSourceRemoved = "SourceRemoved";

}  // namespace kubus::moves
