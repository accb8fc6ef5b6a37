#include "services/store/executor/new_kinds.h"

#include <fmt/format.h>

#include "services/store/state/formats.h"

namespace kubus::store {
namespace {

constexpr std::string_view kUpgradedNote = "members-know-kinds";

bool is_settled(const Environment& env) {
  return !env.members_outdated || !env.state.latest().note(kUpgradedNote).empty();
}

}  // namespace

std::vector<std::string> outdated_members(const Environment& env) {
  return is_settled(env) ? std::vector<std::string>() : env.members_outdated();
}

void note_upgraded_members(const Environment& env, Transaction& tx) {
  if (tx.changes() != 0 && !is_settled(env) && env.members_outdated().empty())
    tx.put_note(kUpgradedNote, as_bytes(kUpgradedNote));
}

Status check_members_know(const Scope& s, const schema::KindInfo& kind) {
  if (!needs_kinds_format(kind.number)) return {};
  std::vector<std::string> names = outdated_members(s.env);
  if (names.empty()) return {};
  Error wait(Code::kUnavailable,
             fmt::format("{} can't be written until all machines of the control plane are "
                         "upgraded and respond; waiting for {}",
                         kind.qualified_resource(), fmt::join(names, ", ")));
  wait.retry_after_seconds = 1;
  return wait;
}

}  // namespace kubus::store
