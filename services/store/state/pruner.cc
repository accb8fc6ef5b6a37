#include "services/store/state/pruner.h"
#include "schemas/lib/base/duration.h"

#include <algorithm>
#include <utility>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/phrases.h"
#include "services/store/state/clock_resets.h"

namespace kubus::store {
namespace {

// Groups that have ended since are pruned together: their records lie near each other.
constexpr bus::Duration kPruneEvery = std::chrono::seconds(30);

// Returns the last revision that the step may reach. Changes from a clock that was behind look old,
// so it stops before them while the change before is young.
uint64_t end_of_pruning(const StateContext& context, const PruningStep& step) {
  View view = context.committed_view();
  for (Revision reset : clock_resets_in(view.note(kClockResetsNote).view())) {
    if (reset.value() <= step.after || reset.value() > step.to) continue;
    Revision last = view.last_change_at(Revision(reset.value() - 1));
    Payload event = last.value() > step.after ? view.event(last) : Payload();
    if (event.empty()) continue;
    int64_t time = flatbuffers::GetRoot<wire::Event>(event.data())->time();
    // A time in the future is itself the wrong one.
    if (time > step.before_ns && time <= context.ports.clock.wall_ns()) return last.value();
  }
  return step.to;
}

}  // namespace

uint64_t pruned_to(const StateContext& context, uint16_t kind) {
  auto value = context.tables.snapshot().get(Keyspace::kMeta, as_bytes(pruned_key(kind)));
  return value ? decode_revision(*value) : 0;
}

Error value_pruned(const StateContext& context, const schema::KindInfo& kind, Revision at) {
  std::string message = "the values of " + kind.qualified_resource() + " at revision " +
                        std::to_string(at.value()) + " are " + phrase::kPruned;
  auto keep = context.options.keep_kinds.find(kind.number);
  if (keep != context.options.keep_kinds.end())
    message += ": they are kept for " + duration_text(keep->second);
  return Error(Code::kExpired, message + "; the history is complete from revision " +
                                   std::to_string(pruned_to(context, kind.number)) + " on");
}

void Pruner::add_custom_kinds() {
  const schema::Registry& kinds = context_.ports.kinds;
  if (std::exchange(kind_changes_, kinds.changes()) == kinds.changes()) return;
  for (const auto& [name, time] : context_.options.keep_custom_kinds) {
    if (const auto* kind = kinds.by_user_word(name))
      context_.options.keep_kinds[kind->number] = time;
  }
}

uint16_t Pruner::due() {
  if (!context_.options.keep_custom_kinds.empty()) add_custom_kinds();
  if (compactor_.is_deferred() && !compactor_.is_pressing()) return 0;
  bus::Instant now = context_.ports.clock.now();
  uint16_t due = 0;
  for (const auto& [kind, keep] : context_.options.keep_kinds) {
    auto at = next_at_.find(kind);
    if (at == next_at_.end()) return kind;
    if (at->second <= now && (due == 0 || at->second < next_at_.at(due))) due = kind;
  }
  return due;
}

void Pruner::plan(ApplyJob* job) {
  const StateOptions& options = context_.options;
  uint64_t applied = context_.tables.applied().revision;
  bool busy = context_.jumps.count(applied, job->applied.revision) >= options.apply_changes / 4;
  uint16_t kind = busy && !compactor_.is_pressing() ? 0 : due();
  if (kind == 0) return;
  PruningStep& step = job->pruning;
  step.keys = context_.keys;
  step.cluster = context_.cluster_id;
  step.seed = secrets::seed_of(context_.ports.random);
  step.kind = kind;
  step.after = std::max(pruned_to(context_, kind), context_.tables.compacted().revision);
  step.to = applied;
  step.before_ns = context_.ports.clock.wall_ns() - options.keep_kinds.at(kind).count();
  if (uint64_t end = compactor_.end_of_future_times(step.after, step.before_ns); end > 0) {
    step.to = std::min(step.to, end);
    step.before_ns = INT64_MAX;
  }
  step.to = end_of_pruning(context_, step);
}

void Pruner::on_done(const PruningStep& step) {
  if (!step.keys) return;
  context_.stats.pruned += step.changed;
  bus::Duration pause = std::min(kPruneEvery, context_.options.keep_kinds.at(step.kind));
  next_at_[step.kind] = context_.ports.clock.now() + (step.more ? bus::Duration::zero() : pause);
}

}  // namespace kubus::store
