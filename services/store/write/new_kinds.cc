#include "services/store/write/new_kinds.h"

#include <fmt/format.h>

#include <string>
#include <vector>

namespace kubus::store {
namespace {

constexpr std::string_view kUpgradedNote = "members-know-kinds";
// Programs without kKindsFormat may lack the kinds from this number on, such as Problem.
constexpr uint16_t kFirstNewKind = 150;

bool is_settled(const Environment& env) {
  return !env.members_outdated || !env.state.latest().note(kUpgradedNote).empty();
}

}  // namespace

void note_upgraded_members(const Environment& env, Transaction& tx) {
  if (tx.changes() != 0 && !is_settled(env) && env.members_outdated().empty())
    tx.put_note(kUpgradedNote, as_bytes(kUpgradedNote));
}

Step check_members_know(Scope& s, Draft* draft) {
  const schema::KindInfo& kind = *draft->kind;
  if (kind.number < kFirstNewKind || is_settled(s.env)) return {};
  std::vector<std::string> names = s.env.members_outdated();
  if (names.empty()) return {};
  Error wait(Code::kUnavailable,
             fmt::format("{} can't be written until all machines of the control plane are "
                         "upgraded and respond; waiting for {}",
                         kind.qualified_resource(), fmt::join(names, ", ")));
  wait.retry_after_seconds = 1;
  return wait;
}

}  // namespace kubus::store
