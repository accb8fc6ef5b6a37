#include "services/store/state/compactor.h"

#include <algorithm>

#include "schemas/bus/event_generated.h"
#include "services/store/state/clock_resets.h"
#include "services/store/state/upgrade.h"

namespace kubus::store {
namespace {

constexpr uint64_t kTightPercent = 75;  // of the map in use

}  // namespace

bool Compactor::has_request() const {
  const Tables& tables = context_.tables;
  return position_of(std::min(requested_.value(), tables.applied().revision)) >
         position_of(tables.compacted().revision);
}

void Compactor::defer() {
  deferred_until_ = context_.ports.clock.now() + kDeferral;
}

bool Compactor::is_deferred() const {
  return context_.ports.clock.now() < deferred_until_;
}

uint64_t Compactor::history_bytes() const {
  uint64_t bytes = 0;
  for (Keyspace space : {Keyspace::kJournal, Keyspace::kSecrets, Keyspace::kHistory,
                         Keyspace::kMarks, Keyspace::kCauses})
    bytes += context_.usage.tables[static_cast<size_t>(space)];
  return bytes;
}

uint64_t Compactor::old_bytes() const {
  if (context_.tables.format() < kOldChangesFormat) return 0;
  return context_.usage.tables[static_cast<size_t>(Keyspace::kMeta)];
}

uint64_t Compactor::history_room() const {
  return history_bytes() + old_bytes() + context_.usage.unused + context_.usage.disk_free;
}

uint64_t Compactor::smallest_room() const {
  return std::min(history_room(), members_room_ ? members_room_() : UINT64_MAX);
}

bool Compactor::is_short_of_disk(uint64_t more_bytes) const {
  return smallest_room() < history_bytes() + old_bytes() + kFreeBytes + more_bytes;
}

// A small history stays: without it the disk would be just as full.
uint64_t Compactor::max_bytes() const {
  const StateOptions& options = context_.options;
  uint64_t taken = kFreeBytes + old_bytes();
  uint64_t fits = std::max(smallest_room(), taken + options.keep_least_bytes) - taken;
  return std::min(options.keep_bytes, fits);
}

uint64_t Compactor::excess_bytes() const {
  if (is_deferred() && !is_pressing()) return 0;
  uint64_t bytes = history_bytes();
  return bytes - std::min(bytes, max_bytes());
}

// On a full disk, old changes give way after the exact history, and only while is_short_of_disk().
uint64_t Compactor::old_excess() const {
  uint64_t bytes = old_bytes(), least = context_.options.keep_least_bytes,
           taken = kFreeBytes + std::min(least, history_bytes());
  uint64_t fits = bytes <= least ? least : std::max(smallest_room(), taken + least) - taken;
  return bytes - std::min({bytes, fits, context_.options.keep_changes_bytes});
}

bool Compactor::is_due() const {
  return target() > context_.tables.compacted().revision || old_excess() > 0;
}

bool Compactor::is_pressing() const {
  const StateOptions& options = context_.options;
  uint64_t held = context_.jumps.count(context_.tables.compacted().revision,
                                       context_.tables.applied().revision);
  held -= std::min(held, leases_);
  uint64_t bytes = history_bytes();
  return context_.usage.percent() >= kTightPercent || (is_short_of_disk() && bytes > max_bytes()) ||
         held - held / 5 > options.keep_revisions_max || bytes - bytes / 5 > options.keep_bytes;
}

uint64_t Compactor::target_at_any_age() const {
  uint64_t applied = position_of(context_.tables.applied().revision),
           compacted = position_of(context_.tables.compacted().revision);
  uint64_t to = position_of(requested_.value());
  if (context_.usage.percent() >= kTightPercent)
    to = std::max(to, compacted + (applied - compacted) / 2);
  return to;
}

// Counts Leases too. The step knows how many there are.
uint64_t Compactor::target_of_max() const {
  uint64_t head = position_of(context_.committed.revision.value());
  return std::max(target_at_any_age(), head - std::min(head, context_.options.keep_revisions_max));
}

// How many revisions an excess of bytes takes is only known in the step.
uint64_t Compactor::target() const {
  if (excess_bytes() > 0) return context_.tables.applied().revision;
  return context_.jumps.revision_of(target_position());
}

uint64_t Compactor::target_position() const {
  const StateOptions& options = context_.options;
  uint64_t applied = position_of(context_.tables.applied().revision);
  uint64_t head = position_of(context_.committed.revision.value()), target = target_of_max();
  if (head > options.keep_revisions) target = std::max(target, head - options.keep_revisions);
  if (context_.usage.percent() >= kTightPercent) target = applied;
  if (is_deferred() && !is_pressing()) target = position_of(requested_.value());
  return std::min(target, applied);
}

uint64_t Compactor::end_of_future_times(uint64_t after, int64_t before_ns) const {
  View view = context_.committed_view();
  auto time_of = [&](Revision revision) {
    Payload event = view.event(revision);
    return event.empty() ? before_ns : flatbuffers::GetRoot<wire::Event>(event.data())->time();
  };
  Revision first(context_.jumps.revision_of(position_of(after) + 1));
  std::vector<Revision> resets = clock_resets_in(view.note(kClockResetsNote).view());
  std::erase_if(resets, [&](Revision reset) { return reset <= first; });
  if (resets.empty() || time_of(first) <= context_.ports.clock.wall_ns()) return 0;
  auto is_old = [&](Revision reset) { return time_of(reset) < before_ns; };
  if (std::ranges::none_of(resets, is_old)) return 0;
  return view.last_change_at(Revision(resets.front().value() - 1)).value();
}

// Compaction touches pages all over the tables, so writers have priority: a job with many changes
// compacts nothing, unless the history is over its limits.
void Compactor::plan(ApplyJob* job) const {
  const StateOptions& options = context_.options;
  uint64_t changes =
      context_.jumps.count(context_.tables.applied().revision, job->applied.revision);
  job->compact_before = context_.ports.clock.wall_ns() - options.keep_time.count();
  job->compact_anyway =
      std::max(context_.jumps.revision_of(target_at_any_age()),
               end_of_future_times(context_.tables.compacted().revision, job->compact_before));
  if (changes >= options.apply_changes / 4 && !is_pressing()) return;
  uint64_t step = std::max<uint64_t>(options.compact_step, 2 * changes);
  uint64_t end = position_of(context_.tables.compacted().revision) + step,
           applied = position_of(context_.tables.applied().revision);
  job->compact_to = context_.jumps.revision_of(std::min(target_position(), end));
  // An idle cluster would keep renewals until its history is full, so `min` has an end.
  job->limits = {
      .held = context_.jumps.count(context_.tables.compacted().revision,
                                   context_.committed.revision.value()),
      .lease_events =
          context_.tables.lane(resource_lane(lease_kind()), context_.committed.number).events,
      .max = options.keep_revisions_max,
      .min = keeps_changes() ? options.keep_revisions : 0,
      .min_after = context_.jumps.revision_of(target_of_max())};
  job->shrinking = {
      .bytes = excess_bytes(),
      .to = context_.jumps.revision_of(std::min(applied, end)),
      .newest_after = context_.jumps.revision_of(applied - std::min(applied, options.keep_least)),
      .newest_bytes = options.keep_least_bytes};
}

// Returns a time that the clock has shown for a while: one that is briefly far ahead must not
// remove all old changes.
int64_t Compactor::settled_time() const {
  uint64_t applied = position_of(context_.tables.applied().revision);
  uint64_t revision =
      context_.jumps.revision_of(applied - std::min(applied, context_.options.keep_least));
  const Applied& horizon = context_.tables.compacted();
  Payload event =
      revision > horizon.revision ? context_.committed_view().event(Revision(revision)) : Payload();
  return std::min(
      context_.ports.clock.wall_ns(),
      event.empty() ? horizon.time_ns : flatbuffers::GetRoot<wire::Event>(event.data())->time());
}

KeepingStep Compactor::plan_keeping(uint64_t batch_bytes) const {
  constexpr uint64_t kStepBytes = 4 << 20, kLastBytes = 32 << 20;
  const StateOptions& options = context_.options;
  KeepingStep step{.max_added = kStepBytes + 4 * batch_bytes, .excess = old_excess()};
  if (options.keep_changes) step.before_ns = INT64_MAX;
  if (options.keep_changes || old_bytes() > 0) {
    for (auto [kind, time] : options.keep_kinds)
      step.values_before_ns[kind] = context_.ports.clock.wall_ns() - time.count();
  }
  if (!keeps_changes()) return step;
  step.before_ns = settled_time() - options.keep_changes->count();
  bool readable = context_.tables.format() >= kOldChangesFormat || !members_read_ ||
                  members_read_(kOldChangesFormat);
  // With the last bytes of a disk, compaction must only free space.
  step.keeps = readable && smallest_room() >= history_bytes() + old_bytes() + kLastBytes;
  return step;
}

}  // namespace kubus::store
