// Volumes of kubus.io/local that stay for a while after their claim was deleted, so that an undo
// can attach them again. Pure.
#pragma once

#include <cstdint>
#include <string_view>

#include "schemas/lib/object.h"

namespace kubus::storage {

// Of a claim that an undo creates, until it is bound. The claim gets the volume in its
// spec.volumeName if that belonged to a claim of the same namespace and name.
inline constexpr std::string_view kRestoresClaim = "kubus.io/restores-claim";
// Of a volume whose claim belongs to a Pod and never returns.
inline constexpr std::string_view kEphemeralVolume = "kubus.io/ephemeral";

// Of a terminating volume that nobody asked to delete: the waiting time in seconds. Its node lets
// that time pass by its own knowledge too.
inline constexpr std::string_view kWaitingSeconds = "kubus.io/waiting-seconds";

// Whether the volume has files that stay for a while when its claim is gone.
bool is_keepable(const Object& volume);
// Whether its claim is gone, too.
bool is_kept(const Object& volume);
// The time at which a kept volume was released, in Unix seconds.
int64_t released_at(const Object& volume);
// Whether the volume has the files of a claim with that name, which may be deleted.
bool has_files_of(const Object& volume, std::string_view ns, std::string_view name);
// Whether `claim` takes the place of the volume's deleted claim.
bool restores(const Object& claim, const Object& volume);

}  // namespace kubus::storage
