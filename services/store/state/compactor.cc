#include "services/store/state/compactor.h"

#include <algorithm>

#include "schemas/bus/event_generated.h"
#include "services/store/state/clock_resets.h"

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

uint64_t Compactor::history_room() const {
  return history_bytes() + context_.usage.unused + context_.usage.disk_free;
}

uint64_t Compactor::smallest_room() const {
  return std::min(history_room(), members_room_ ? members_room_() : UINT64_MAX);
}

bool Compactor::is_short_of_disk(uint64_t more_bytes) const {
  return smallest_room() < history_bytes() + kFreeBytes + more_bytes;
}

// A small history stays: without it the disk would be just as full.
uint64_t Compactor::max_bytes() const {
  const StateOptions& options = context_.options;
  uint64_t fits = std::max(smallest_room(), kFreeBytes + options.keep_least_bytes) - kFreeBytes;
  return std::min(options.keep_bytes, fits);
}

uint64_t Compactor::excess_bytes() const {
  if (is_deferred() && !is_pressing()) return 0;
  uint64_t bytes = history_bytes();
  return bytes - std::min(bytes, max_bytes());
}

bool Compactor::is_pressing() const {
  const StateOptions& options = context_.options;
  uint64_t held = context_.jumps.count(context_.tables.compacted().revision,
                                       context_.tables.applied().revision);
  uint64_t bytes = history_bytes();
  return context_.usage.percent() >= kTightPercent || (is_short_of_disk() && bytes > max_bytes()) ||
         held - held / 5 > options.keep_revisions_max || bytes - bytes / 5 > options.keep_bytes;
}

uint64_t Compactor::target_at_any_age() const {
  const StateOptions& options = context_.options;
  uint64_t applied = position_of(context_.tables.applied().revision),
           compacted = position_of(context_.tables.compacted().revision);
  uint64_t head = position_of(context_.committed.revision.value()),
           to = position_of(requested_.value());
  if (head > options.keep_revisions_max) to = std::max(to, head - options.keep_revisions_max);
  if (context_.usage.percent() >= kTightPercent)
    to = std::max(to, compacted + (applied - compacted) / 2);
  return to;
}

// How many revisions an excess of bytes takes is only known in the step.
uint64_t Compactor::target() const {
  if (excess_bytes() > 0) return context_.tables.applied().revision;
  return context_.jumps.revision_of(target_position());
}

uint64_t Compactor::target_position() const {
  const StateOptions& options = context_.options;
  uint64_t applied = position_of(context_.tables.applied().revision);
  uint64_t head = position_of(context_.committed.revision.value()), target = target_at_any_age();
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
  job->shrinking = {
      .bytes = excess_bytes(),
      .to = context_.jumps.revision_of(std::min(applied, end)),
      .newest_after = context_.jumps.revision_of(applied - std::min(applied, options.keep_least)),
      .newest_bytes = options.keep_least_bytes};
}

}  // namespace kubus::store
