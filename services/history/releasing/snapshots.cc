#include "services/history/releasing/snapshots.h"

#include <algorithm>
#include <ratio>

#include "bus/kit/request_group.h"
#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/json_reading.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/releases/releases.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/history/inquiry/events.h"

namespace kubus::releasing {
namespace {

// A Release completes once it has started a Job that nothing depends on.
bool has_failed(inquiry::Source& writer, const Progress& progress, const std::string& ns) {
  if (progress.phase != Phase::kCompleted && progress.reason != Reason::kGuardFailed)
    return progress.phase != Phase::kWatching;
  return std::ranges::any_of(progress.jobs, [&](const std::string& name) {
    const auto job =
        inquiry::current_value(writer, {&schema::builtin_kind("batch", "jobs"), ns, name});
    return job && job->is_object() && has_true_condition(job->get_object(), "Failed");
  });
}

bool was_reverted_since(inquiry::Source& writer, const Object& snapshot, std::string_view claim) {
  const auto reverts = inquiry::read_objects(
      writer, {&snapshots::revert_kind(), std::string(snapshot.ns()), {}}, "", "", {});
  return reverts && std::ranges::any_of(*reverts, [&](const Object& one) {
           const snapshots::Revert revert(one);
           return one.meta().creation_timestamp() >= snapshots::Snapshot(snapshot).time &&
                  revert.phase != snapshots::RevertPhase::kFailed &&
                  find_claim(revert.volumes, claim) != nullptr;
         });
}

// If the last try has run a Job and failed, the files may be half migrated. Returns the mark of the
// first such try in a row; "" if there is none.
std::string first_failed_try(inquiry::Source& writer, const ObjectKey& claim,
                             const std::vector<Object>& all, const std::vector<Object>& earlier) {
  for (const Object& release : earlier) {
    const Progress progress = progress_of(release);
    const bool is_one_off =
        text_of(status_of_release(release).command()).contains(kit::kNoUndoGroupPrefix);
    const bool ended_early = progress.phase >= Phase::kFailed && progress.guard.empty();
    if (is_one_off || (progress.jobs.empty() && ended_early)) continue;
    if (progress.jobs.empty() || !has_failed(writer, progress, claim.ns)) break;
    for (const Object& one : all) {
      if (std::ranges::count(progress.snapshots, one.name()) > 0 &&
          find_claim(snapshots::Snapshot(one).volumes, claim.name) != nullptr &&
          !was_reverted_since(writer, one, claim.name))
        return std::string(snapshots::first_try_of(one));
    }
    break;
  }
  return "";
}

}  // namespace

Object snapshot_of_command(const std::vector<Object>& all, std::string_view mark,
                           std::string_view claim) {
  for (const Object& one : all) {
    if (one.annotation(snapshots::kBeforeCommand) != mark) continue;
    // One snapshot has all claims of a Pod.
    const snapshots::Snapshot fields(one);
    if (fields.claim == claim || find_claim(fields.volumes, claim) != nullptr) return one;
  }
  return {};
}

Sight sight_of_snapshot(const Object& snapshot) {
  const snapshots::Snapshot fields(snapshot);
  if (fields.phase == snapshots::Phase::kFailed) return {Sight::State::kFailed, fields.message};
  if (fields.phase == snapshots::Phase::kPending) return {Sight::State::kWorking};
  return {.state = Sight::State::kReached, .snapshot = std::string(snapshot.name())};
}

Result<wire::RequestT> order_snapshot(inquiry::Source& writer, const wire::SnapshotOrderT& order,
                                      const ObjectKey& claim, const std::vector<Object>& all,
                                      const std::vector<Object>& earlier) {
  constexpr int64_t kMaxHeldSeconds = int64_t{30} * 86'400;
  const auto reason = snapshots::reason_named(order.reason).value_or(snapshots::Reason::kRelease);
  boost::json::object manifest = snapshots::new_snapshot(claim.name, reason);
  boost::json::object& marks = make_object(make_object(manifest, "metadata"), "annotations");
  marks[snapshots::kBeforeCommand] = order.mark;
  if (reason == snapshots::Reason::kRelease) {
    if (const std::string first = first_failed_try(writer, claim, all, earlier); !first.empty())
      marks[snapshots::kFirstTry] = first;
  }
  make_object(manifest, "spec")["note"] = order.note;
  make_object(manifest, "spec")["heldUntil"] =
      codec::format_time(writer.now_ns() / std::nano::den +
                         std::clamp<int64_t>(order.held_seconds, 0, kMaxHeldSeconds));
  return kit::create_request(snapshots::kind(), claim.ns, manifest,
                             {.field_manager = snapshots::kReleaseManager, .return_object = false});
}

}  // namespace kubus::releasing
