// Options that limit how long the history keeps values of a kind. Pure.
#pragma once

#include <chrono>
#include <string>
#include <string_view>

#include "schemas/lib/base/result.h"
#include "schemas/lib/schema/registry.h"

namespace kubus::archive {

using std::chrono::nanoseconds;

struct KindKept {
  const schema::KindInfo* kind = nullptr;  // null: a custom kind that may be defined later
  nanoseconds time{};
  std::string name;  // "leases.coordination.k8s.io"
};
// Parses text such as "leases.coordination.k8s.io=1h". kBadRequest names the problem.
Result<KindKept> parse_kind_kept(std::string_view text, const schema::Registry& kinds);

}  // namespace kubus::archive
