#include "services/store/write/new_kinds.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "schemas/bus/table_patches.h"
#include "schemas/lib/base/json_fields.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/storage.h"
#include "services/store/state/formats.h"

namespace kubus::store {
namespace {

// Programs without kKindsFormat may lack the kinds from this number on, such as Problem.
constexpr uint16_t kFirstNewKind = 150;

std::string_view upgraded_note(uint32_t format) {
  if (format == kReleasesFormat) return "members-know-releases";
  if (format == kSnapshotsFormat) return "members-know-snapshots";
  if (format == kSettingsFormat) return "members-know-settings";
  if (format == kCredentialsFormat) return "members-know-credentials";
  return format == kGuardsFormat ? "members-know-guards" : "members-know-kinds";
}

bool is_settled(const Environment& env, uint32_t format) {
  return !env.members_outdated || !env.state.latest().note(upgraded_note(format)).empty();
}

// Whether every member that can become the leader knows the format.
bool leaders_know(const Environment& env, uint32_t format) {
  if (!env.members_outdated) return true;
  // An older member may have joined since. Silent members are outdated for every format.
  return is_settled(env, format) && env.members_outdated(format) == env.members_outdated(0);
}

// An older member would drop these fields.
bool is_user_with_limits(const Draft& draft) {
  if (draft.type == ChangeType::kDeleted || draft.kind->builtin_resource() != "users") return false;
  const json::object& spec = object_in(draft.now, "spec");
  return !text_in(spec, "expires").empty() || !array_in(spec, "groups").empty();
}

// An older member would drop these fields too, and continue with a plain move.
bool is_move_with_pools(const Draft& draft) {
  if (draft.type == ChangeType::kDeleted || draft.kind->builtin_resource() != "volumemoves")
    return false;
  auto is_pooled = [](const json::value& volume) { return flag_in(volume, "fromPool"); };
  const json::object& spec = object_in(draft.now, "spec");
  return spec.contains("convert") || spec.contains("failover") ||
         std::ranges::any_of(array_in(object_in(draft.now, "status"), "volumes"), is_pooled);
}

// The controllers of an older member would give its claims plain directories.
bool is_class_with_pools(const Draft& draft) {
  return draft.type != ChangeType::kDeleted && draft.kind->builtin_resource() == "storageclasses" &&
         text_in(draft.now, "provisioner") == storage::kLocalProvisioner &&
         text_in(object_in(draft.now, "parameters"), storage::kSnapshotsParameter) == "true";
}

// Returns the members whose release may be too old for the format.
std::vector<std::string> members_too_old(const Environment& env, uint32_t format) {
  if (!env.members_outdated) return {};
  if (!is_settled(env, format)) return env.members_outdated(format);
  if (format != kCredentialsFormat) return {};
  // One may have joined or been downgraded since, and its gateway would ignore a Revocation.
  std::vector<std::string> names = env.members_outdated(format), silent = env.members_outdated(0);
  std::erase_if(names,
                [&](const std::string& name) { return std::ranges::count(silent, name) > 0; });
  return names;
}

}  // namespace

void note_upgraded_members(const Environment& env, Transaction& tx) {
  for (uint32_t format : {kKindsFormat, kGuardsFormat, kCredentialsFormat, kSettingsFormat,
                          kSnapshotsFormat, kReleasesFormat}) {
    if (tx.changes() != 0 && !is_settled(env, format) && env.members_outdated(format).empty())
      tx.put_note(upgraded_note(format), as_bytes(upgraded_note(format)));
  }
}

bool members_write_selections(const Environment& env) {
  return leaders_know(env, kGuardsFormat);  // they came with the same release
}

uint16_t members_request_version(const Environment& env) {
  return leaders_know(env, kSnapshotsFormat) ? wire::kTablesVersion : 1;
}

bool members_know_late_gateway_kinds(const Environment& env) {
  return members_too_old(env, kSnapshotsFormat).empty();
}

bool members_select_authorities(const Environment& env) {
  return is_settled(env, kSnapshotsFormat);
}

Step check_members_know(Scope& s, Draft* draft) {
  const schema::KindInfo& kind = *draft->kind;
  bool limited = is_user_with_limits(*draft);
  const bool of_pools = is_move_with_pools(*draft) || is_class_with_pools(*draft);
  if (kind.number < kFirstNewKind && !limited && !of_pools) return {};
  uint32_t format = std::max(kKindsFormat, format_of_kind(kind.number));
  if (limited) format = kCredentialsFormat;
  if (of_pools) format = kSnapshotsFormat;
  std::vector<std::string> names = members_too_old(s.env, format);
  if (names.empty()) return {};
  Error wait(Code::kUnavailable,
             fmt::format("{} can't be written until all machines of the control plane are "
                         "upgraded and respond; waiting for {}",
                         limited ? "users with groups or an expiry" : kind.qualified_resource(),
                         fmt::join(names, ", ")));
  wait.retry_after_seconds = 1;
  return wait;
}

}  // namespace kubus::store
