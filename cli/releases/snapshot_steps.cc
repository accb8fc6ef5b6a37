#include "cli/releases/snapshot_steps.h"

#include <memory>
#include <set>
#include <string>

#include "cli/apply/dependent_steps.h"
#include "cli/objects/command_group.h"
#include "cli/volumes/snapshotting.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/history/verdict/watched.h"

namespace kubus::cli {
namespace {

constexpr std::chrono::minutes kHeldAfterRelease{30};

Result<std::set<ObjectKey>> pooled_claims_near(Session& session,
                                               const std::vector<ApplyStep>& steps) {
  std::set<std::string> namespaces;
  for (const ApplyStep& step : steps) namespaces.insert(step.manifest.key.ns);
  namespaces.erase("");
  std::set<ObjectKey> out;
  for (const std::string& ns : namespaces) {
    auto claims = session.list_all(schema::builtin_kind("", "persistentvolumeclaims"), ns, "", "");
    if (!claims && claims.error().code == Code::kForbidden) continue;
    if (!claims) return claims.error();
    for (const Object& claim : claims->items) {
      if (can_have_snapshots(session, claim)) out.insert(claim.key());
    }
  }
  return out;
}

verdict::CommandObjects objects_of_steps(Session& session, std::vector<ApplyStep> steps) {
  // A later status would make an object look changed.
  for (ApplyStep& step : steps) {
    if (auto now = session.get(step.manifest.key); now && step.before) step.before = *now;
  }
  const auto outcomes = dry_run_steps(session, steps, false);
  verdict::CommandObjects out;
  for (size_t i = 0; i < steps.size(); ++i) {
    const ApplyStep& step = steps[i];
    boost::json::value value = step.manifest.value;
    if (step.prunes) value = codec::to_value(step.before.kind(), step.before.bytes());
    if (outcomes[i] && outcomes[i]->verdict == std::string_view("unchanged")) {
      out.unchanged.insert(step.manifest.key);
    } else {
      out.changed[step.manifest.key] = value.as_object();
    }
  }
  return out;
}

}  // namespace

Result<bool> add_snapshot_steps(Session& session, const Invocation& call,
                                const std::vector<ApplyStep>& steps, bus::Duration duration,
                                Script* script) {
  if (call.options.flag("no-snapshot")) return false;
  auto pooled = pooled_claims_near(session, steps);
  if (!pooled) return pooled.error();
  if (pooled->empty()) return false;
  session.hide_warnings_of_dry_runs();
  const verdict::CommandObjects objects = objects_of_steps(session, steps);
  const auto data = verdict::find_application_data(session, objects);
  if (!data) return data.error();
  const char* note = "before the release";
  for (const auto& entry : objects.changed) {
    if (entry.first.kind->builtin_resource() == "jobs") note = "before the migration";
  }
  auto reason = snapshots::Reason::kRelease;
  bus::Duration held = duration + kHeldAfterRelease;
  // The shells in which somebody looks at the harm must not displace the release's snapshot.
  if (group_of_command(session).starts_with(kit::kNoUndoGroupPrefix)) {
    note = "before `compose run`";
    reason = snapshots::Reason::kHourly;
    held = duration;
  }
  std::erase_if(*pooled, [&](const ObjectKey& claim) { return !data->claims.contains(claim); });
  script->plan.snapshots = std::make_unique<wire::SnapshotOrderT>();
  wire::SnapshotOrderT& order = *script->plan.snapshots;
  order.mark = group_of_command(session);
  order.note = note;
  order.reason = name_of(reason);
  order.held_seconds = held / std::chrono::seconds(1);
  for (const ObjectKey& claim : *pooled) script->add_wait(releasing::Action::Snapshot, claim);
  return !pooled->empty();
}

}  // namespace kubus::cli
