#include "services/store/write/new_kinds.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "services/store/state/formats.h"

namespace kubus::store {
namespace {

// Programs without kKindsFormat may lack the kinds from this number on, such as Problem.
constexpr uint16_t kFirstNewKind = 150;

std::string_view upgraded_note(uint32_t format) {
  return format == kGuardsFormat ? "members-know-guards" : "members-know-kinds";
}

bool is_settled(const Environment& env, uint32_t format) {
  return !env.members_outdated || !env.state.latest().note(upgraded_note(format)).empty();
}

}  // namespace

void note_upgraded_members(const Environment& env, Transaction& tx) {
  for (uint32_t format : {kKindsFormat, kGuardsFormat}) {
    if (tx.changes() != 0 && !is_settled(env, format) && env.members_outdated(format).empty())
      tx.put_note(upgraded_note(format), as_bytes(upgraded_note(format)));
  }
}

bool members_write_selections(const Environment& env) {
  constexpr uint32_t kFormat = kGuardsFormat;  // they came with the same release
  if (!env.members_outdated) return true;
  // An older member may have joined since. Silent members are outdated for every format.
  return is_settled(env, kFormat) && env.members_outdated(kFormat) == env.members_outdated(0);
}

Step check_members_know(Scope& s, Draft* draft) {
  const schema::KindInfo& kind = *draft->kind;
  uint32_t format = std::max(kKindsFormat, format_of_kind(kind.number));
  if (kind.number < kFirstNewKind || is_settled(s.env, format)) return {};
  std::vector<std::string> names = s.env.members_outdated(format);
  if (names.empty()) return {};
  Error wait(Code::kUnavailable,
             fmt::format("{} can't be written until all machines of the control plane are "
                         "upgraded and respond; waiting for {}",
                         kind.qualified_resource(), fmt::join(names, ", ")));
  wait.retry_after_seconds = 1;
  return wait;
}

}  // namespace kubus::store
