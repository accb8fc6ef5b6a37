// What the store and the CLI both assume about the members of a replicated store.
#pragma once

#include <cstdint>

namespace kubus::wire {

// A member that is more revisions than this behind the leader doesn't keep up. Statuses aren't
// sent at the same time, so revisions always differ under load.
inline constexpr uint64_t kMaxMemberLag = 10'000;

}  // namespace kubus::wire
