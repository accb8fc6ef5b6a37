// Finds the changes that one request or one command made.
#pragma once

#include <cstdint>
#include <string_view>

#include "services/history/inquiry/events.h"
#include "services/history/inquiry/source.h"

namespace kubus::undo {

enum class UndoScope : uint8_t {
  kCommand,  // all requests of the same group (bus/kit/request_group.h), such as one `kubus apply`
  kRequest,
  // As kCommand, but a thousand changes by others in a row also end the command. Its search is
  // short on a busy cluster too. For dry runs.
  kNearby,
  kAuthor,  // the result of changes_by()
};

inline constexpr int64_t kMaxPauseNs = 10'000'000'000;       // between two requests of a command
inline constexpr int64_t kMaxSlowPauseNs = 900'000'000'000;  // the same for kit::kSlowGroupPrefix

// Returns whether `next` is part of the command whose latest change is `last`.
bool continues_command(const kit::EventView& last, const kit::EventView& next);

// The first and the last change that an undo reverts.
struct UndoneRange {
  uint64_t first = 0, last = 0;
};
// Returns the group for the requests of an undo.
std::string undo_group(UndoneRange range, int64_t now_ns);
// Returns nullopt if neither an undo nor the revert of a Guard made the change.
std::optional<UndoneRange> undone_by(const kit::EventView& e);

// Returns whether the change began or finished a deletion.
bool deletes(const kit::EventView& e);
// Returns whether the change is of the Namespace `ns` or of an object in it; "" matches all.
bool is_within(const kit::EventView& e, std::string_view ns);

// Helm doesn't mark the requests of a command, and keeps its own record of what it has applied.
bool made_by_helm(const kit::EventView& e);
inline constexpr std::string_view kHelmRecords = "sh.helm.release.v1.";  // begins their names
inline constexpr std::string_view kHelmWarning =
    "Helm made this change, and won't learn of the undo. `helm rollback` reverts the entire "
    "release.";

// Returns the changes that belong to the one at `revision`, as far as the reader may see them:
// oldest first, without objects. A pause of ten seconds ends a command, but the deletions that it
// has left to its Guard bring it along. kBadRequest: the revision
// is in the future; kExpired: it was compacted; kForbidden: the reader may not see it.
Result<inquiry::Events> changes_with(inquiry::Source& source, uint64_t revision, UndoScope scope);

}  // namespace kubus::undo
