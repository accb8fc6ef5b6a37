#include "services/store/state/applier.h"

#include <algorithm>

#include "schemas/lib/base/check.h"
#include "services/store/state/revision_limits.h"

namespace kubus::store {
namespace {

constexpr bus::Duration kRetry = std::chrono::seconds(1);
constexpr bus::Duration kRecheck = std::chrono::seconds(30);
constexpr bus::Duration kStepPause = std::chrono::milliseconds(50);
constexpr bus::Duration kRoomCheck = std::chrono::seconds(1);
constexpr bus::Duration kEventsCached = std::chrono::minutes(1);

// Any write may need a new segment of 32 MiB, and a journal that can't create one stops.
constexpr uint64_t kDiskDeletesOnly = 128 << 20, kDiskFull = 48 << 20;  // bytes free
constexpr uint64_t kMapDeletesOnly = 90, kMapFull = 97;                 // percent in use

bool is_full(const EngineUsage& usage) {
  return usage.percent() >= kMapFull || usage.disk_free < kDiskFull;
}

// Returns the time until values may have become old enough, also if nothing is written meanwhile.
bus::Duration recheck_delay(const StateOptions& options) {
  bus::Duration delay = kRecheck;
  for (const auto& [kind, keep] : options.keep_kinds)
    delay = std::min(delay, std::max(keep, kRetry));
  return delay;
}

bool changes_only_leases(const Batch& batch) {
  return std::ranges::all_of(batch.puts, [](const OverlayPut& put) {
    return put.space != Keyspace::kJournal ||
           (!put.erase && decode_record(put.value)->header.kind == lease_kind());
  });
}

// Free pages are otherwise kept: writing to a hole is slower.
void trim_if_short(ApplyJob& job, Engine& engine) {
  constexpr uint64_t kWorthwhileBytes = 4 << 20;
  job.usage = engine.usage();
  if (job.usage.disk_free >= Compactor::kFreeBytes || job.usage.unused < kWorthwhileBytes) return;
  engine.trim();
  job.usage = engine.usage();
}

}  // namespace

Applier::Applier(StateContext& context, Compactor& compactor, Pruner& pruner, Purger& purger,
                 ReEncrypter& re_encrypter)
    : context_(context),
      compactor_(compactor),
      pruner_(pruner),
      purger_(purger),
      re_encrypter_(re_encrypter) {}

Applier::~Applier() {
  if (job_) job_->cancelled = true;
  if (proposed_) proposed_->cancelled = true;
  if (trimming_) trimming_->cancelled = true;
}

void Applier::add(std::shared_ptr<Batch> batch) {
  context_.jumps.add(batch->first.value(), batch->last.value());
  waiting_bytes_ += batch->bytes;
  if (changes_only_leases(*batch)) {
    check_room();  // which the next write of the tables would do too late
  } else {
    last_beside_leases_ = batch->last.value();
  }
  waiting_.push_back(std::move(batch));
}

// ---- when ----

void Applier::schedule() {
  write_committed();
  if (job_ || proposed_ || !context_.leads || !failure_.empty()) return;
  const StateOptions& options = context_.options;
  uint64_t changes =
      context_.jumps.count(context_.tables.applied().revision, context_.committed.revision.value());
  bool due = changes >= options.apply_changes || waiting_bytes_ >= options.apply_bytes ||
             (!flushes_.empty() && (changes > 0 || audit_waits())) ||
             (audit_.is_urgent && audit_.is_urgent());
  if (due) return start();
  bool requested = re_encrypter_.is_active() || purger_.is_active() || compactor_.has_request();
  if (changes > 0 && !requested && can_rest()) {
    if (timer_ == nullptr) recheck_in(options.lease_apply_delay);
    return;
  }
  bool aged = compactor_.is_due() || pruner_.due() != 0;
  if (changes == 0 && !requested && !aged) {
    bool deferred = compactor_.is_deferred();
    if ((deferred || !options.keep_kinds.empty()) && timer_ == nullptr)
      recheck_in(deferred ? Compactor::kDeferral : recheck_delay(options));
    return;
  }
  if (timer_ == nullptr || (rechecking_ && (changes > 0 || requested))) {
    rechecking_ = false;
    bus::Duration delay =
        changes > 0 ? options.apply_delay : std::min(options.apply_delay, kStepPause);
    timer_ = context_.ports.clock.after(delay, [this] { on_timeout(); });
  }
}

// Returns whether the waiting batches may stay in the journal for long. A renewal of a Lease costs
// a block there, but dozens of pages in the tables. Compaction waits with them, but the history may
// exceed its number of revisions only by a thousandth.
bool Applier::can_rest() const {
  const StateOptions& options = context_.options;
  uint64_t applied = context_.tables.applied().revision;
  if (last_beside_leases_ > applied || audit_waits() || !options.keep_kinds.empty()) return false;
  if (compaction_behind_ || compactor_.is_pressing()) return false;
  uint64_t waiting = context_.jumps.count(applied, context_.committed.revision.value());
  return waiting < options.keep_revisions / 1000 || !compactor_.is_due();
}

void Applier::on_timeout() {
  timer_.reset();
  failure_.clear();
  write_committed();
  if (job_ || proposed_ || !context_.leads) return;
  if (!waiting_.empty() || re_encrypter_.is_active() || purger_.is_active() || pruner_.due() != 0 ||
      compactor_.is_due())
    return start();
  schedule();
}

void Applier::recheck_in(bus::Duration delay) {
  rechecking_ = true;
  timer_ = context_.ports.clock.after(delay, [this] { on_timeout(); });
}

void Applier::flush(std::function<void(Status)> done) {
  Revision committed = context_.committed.revision;
  bool written = committed.value() == context_.tables.applied().revision && !audit_waits();
  if (written || !context_.leads) return done({});
  flushes_.emplace_back(committed, std::move(done));
  schedule();
}

// ---- one write of the tables ----

void Applier::start() {
  timer_.reset();
  if (context_.journal->shared() != nullptr) {
    proposed_ = next_job();
    proposed_->number = last_write() + 1;
    return run(
        proposed_, [](ApplyJob& job, Engine& engine) { job.plan(engine); }, &Applier::on_planned);
  }
  job_ = next_job();
  auto both = [](ApplyJob& job, Engine& engine) {
    job.plan(engine);
    if (job.status.ok()) job.write(engine);
  };
  run(job_, both, &Applier::on_done);
}

std::shared_ptr<ApplyJob> Applier::next_job() {
  auto job = std::make_shared<ApplyJob>();
  job->applied = context_.tables.applied();
  job->compacted = context_.tables.compacted();
  if (purger_.take_turn(!waiting_.empty())) {
    purger_.plan(job.get());
  } else {
    size_t bytes = 0;
    for (const auto& batch : waiting_) {
      if (compacts_first_) break;
      if (!job->batches.empty() && bytes + batch->bytes > 2 * context_.options.apply_bytes) break;
      bytes += batch->bytes;
      job->batches.push_back(batch);
      job->applied = {batch->last.value(), batch->time_ns, batch->chain};
    }
    compactor_.plan(job.get());
    re_encrypter_.plan(job.get());
    pruner_.plan(job.get());
    job->keeping = compactor_.plan_keeping(bytes);
  }
  job->audit = std::exchange(audit_undone_, {});
  if (audit_.take) {
    for (AuditPut& put : audit_.take()) job->audit.push_back(std::move(put));
  }
  return job;
}

void Applier::run(std::shared_ptr<ApplyJob> job, void (*work)(ApplyJob&, Engine&),
                  void (Applier::*then)(ApplyJob&)) {
  context_.ports.workers.run(
      "apply",
      [job, work, engine = context_.engine] {
        if (!job->cancelled) work(*job, *engine);
      },
      lifetime_.bind([this, job, then] {
        if (!job->cancelled) (this->*then)(*job);
      }));
}

void Applier::on_done(ApplyJob& job) {
  auto keep = std::move(job_);
  if (job.usage.size > 0) context_.usage = job.usage;
  watch_room();
  if (!job.status.ok()) return on_failure(job);
  const Applied applied = context_.tables.applied(), compacted = context_.tables.compacted();
  bool idle = job.batches.empty() && job.rows.empty() &&
              job.re_encryption.at == job.re_encryption.after && !job.purge.plan &&
              job.pruning.at == job.pruning.after && job.compacted.revision == compacted.revision;
  if (job.compacted.revision == compacted.revision) compacts_first_ = false;
  ++context_.stats.applies;
  context_.stats.compacted += context_.jumps.count(compacted.revision, job.compacted.revision);
  context_.stats.applied_changes += context_.jumps.count(applied.revision, job.applied.revision);
  context_.tables.advance(std::move(job.after), job.applied, job.compacted);
  drop_batches(job);
  // The cache serves reads that follow each other, and would otherwise fill up with old events.
  bool expired =
      applied.time_ns / kEventsCached.count() != job.applied.time_ns / kEventsCached.count();
  if (job.rewrites || expired) context_.tables.clear_events();
  compactor_.on_done(job);
  compaction_behind_ = job.compacted.revision != compacted.revision && compactor_.is_due();
  re_encrypter_.on_done(job.re_encryption);
  purger_.on_done(job.purge);
  pruner_.on_done(job.pruning);
  if (!job.batches.empty()) context_.journal->release(Revision(job.applied.revision));
  if (job.number != 0) {
    committed_.pop_front();
    context_.journal->shared()->release_table_write(job.number);
  }
  if (!job.audit.empty() && audit_.on_written) audit_.on_written({});
  if (idle) recheck_in(recheck_delay(context_.options));  // the rest is too recent to be compacted
  schedule();
  finish_flushes();
  if (wants_relief_ && overlay_bytes_ <= context_.options.overlay_bytes && on_relief_) {
    wants_relief_ = false;
    on_relief_();
  }
}

void Applier::on_failure(ApplyJob& job) {
  if (committed_.empty()) audit_undone_ = std::move(job.audit);
  compacts_first_ = !job.batches.empty() && compactor_.is_short_of_disk();
  failure_ = job.status.error().message;
  context_.ports.log.error("writing the tables failed: " + failure_);
  timer_ = context_.ports.clock.after(kRetry, [this] { on_timeout(); });
  if (audit_.on_written) audit_.on_written(job.status);
  for (auto& [revision, done] : std::exchange(flushes_, {})) done(job.status);
}

void Applier::finish_flushes() {
  std::vector<std::function<void(Status)>> finished;
  for (auto at = flushes_.begin(); at != flushes_.end();) {
    if (at->first.value() > context_.tables.applied().revision) {
      ++at;
      continue;
    }
    finished.push_back(std::move(at->second));
    at = flushes_.erase(at);
  }
  for (auto& done : finished) done({});
}

// ---- with a shared journal ----

uint64_t Applier::last_write() const {
  auto value = context_.tables.snapshot().get(Keyspace::kMeta, as_bytes(kMetaWrites));
  return value ? decode_revision(*value) : 0;
}

void Applier::begin_shared() {
  last_rewrite_ = last_write();
  context_.journal->shared()->release_table_write(last_write());
}

void Applier::on_planned(ApplyJob& job) {
  if (job.status.ok())
    return context_.journal->shared()->append_table_write(job.number, encode(job));
  auto keep = std::move(proposed_);
  on_failure(job);
}

Status Applier::receive(ByteView bytes) {
  std::optional<TableWrite> write = decode_table_write(bytes);
  if (!write) return Error(Code::kInvalid, "a write of the tables is malformed");
  uint64_t written = last_write(), last = committed_.empty() ? written : committed_.back()->number;
  if (write->number <= written) {
    if (write->scrubs) context_.journal->scrub({}, {});
    return {};
  }
  if (write->number != last + 1 || write->applied.revision > context_.committed.revision.value()) {
    return Error(Code::kInvalid, "write " + std::to_string(write->number) +
                                     " of the tables follows write " + std::to_string(last));
  }
  if (write->rewrites) last_rewrite_ = write->number;
  for (const Rewritten& row : write->rows) {
    if (row.space == Keyspace::kSecrets) re_encrypter_.learn_key_of(row.value);
  }
  if (proposed_) {
    committed_.push_back(std::move(proposed_));
  } else {
    committed_.push_back(std::make_shared<ApplyJob>());
    static_cast<TableWrite&>(*committed_.back()) = *std::move(write);
  }
  write_committed();
  return {};
}

void Applier::write_committed() {
  if (job_ || committed_.empty() || !failure_.empty()) return;
  job_ = committed_.front();
  job_->batches.clear();
  for (const auto& batch : waiting_) {
    if (batch->last.value() > job_->applied.revision) break;
    job_->batches.push_back(batch);
  }
  // Before the write: after a crash it would count as done.
  if (job_->scrubs) context_.scrub_files(Revision(job_->applied.revision));
  run(
      job_, [](ApplyJob& job, Engine& engine) { job.write(engine); }, &Applier::on_done);
}

void Applier::stop_leading() {
  if (proposed_) proposed_->cancelled = true;
  proposed_.reset();
  audit_undone_.clear();
  for (auto& [revision, done] : std::exchange(flushes_, {})) done({});
}

// ---- the overlay ----

// The overlay still holds what the tables have now. Drops it in small parts, to keep turns of the
// loop short, and completely before the tables change again.
void Applier::drop_batches(const ApplyJob& job) {
  while (!dropping_.empty()) on_drop_timeout();
  for (const auto& batch : job.batches) {
    KUBUS_CHECK(waiting_.front() == batch);
    overlay_bytes_ -= batch->bytes;
    waiting_bytes_ -= batch->bytes;
    waiting_.pop_front();
    dropping_.push_back(batch);
  }
  on_drop_timeout();
}

void Applier::on_drop_timeout() {
  constexpr size_t kMaxPuts = 1500;
  std::vector<std::shared_ptr<Batch>> some;
  for (size_t puts = 0; puts < kMaxPuts && !dropping_.empty(); dropping_.pop_front()) {
    puts += dropping_.front()->puts.size();
    some.push_back(std::move(dropping_.front()));
  }
  context_.tables.overlay().drop(some);
  drop_timer_.reset();
  if (!dropping_.empty()) {
    drop_timer_ = context_.ports.clock.after(bus::Duration::zero(), [this] { on_drop_timeout(); });
  }
}

bool Applier::is_saturated(size_t percent) {
  bool saturated = overlay_bytes_ > context_.options.overlay_bytes / 100 * percent;
  wants_relief_ |= saturated;
  return saturated;
}

// ---- room ----

bool Applier::can_write() const {
  return failure_.empty() && !is_full(context_.usage);
}

bool Applier::is_tight() const {
  const EngineUsage& usage = context_.usage;
  return usage.percent() >= kMapDeletesOnly || usage.disk_free < kDiskDeletesOnly;
}

Room Applier::room() const {
  if (!context_.journal_failure.empty() || !can_write()) return Room::kNone;
  return is_tight() ? Room::kDeletesOnly : Room::kOk;
}

void Applier::watch_room() {
  if (room() != Room::kOk || context_.usage.disk_free < Compactor::kFreeBytes) check_room();
}

void Applier::check_room() {
  if (room_timer_ || trimming_) return;
  room_timer_ = context_.ports.clock.after(kRoomCheck, [this] {
    room_timer_.reset();
    trimming_ = std::make_shared<ApplyJob>();
    run(trimming_, trim_if_short, &Applier::on_trimmed);
  });
}

void Applier::on_trimmed(ApplyJob& job) {
  auto keep = std::move(trimming_);
  context_.usage = job.usage;
  watch_room();
  schedule();
}

std::string Applier::room_reason() const {
  std::string failure = context_.journal_failure.empty() ? failure_ : context_.journal_failure;
  if (is_full(context_.usage)) return "the store is full" + (failure.empty() ? "" : ": " + failure);
  if (!failure.empty()) return failure;
  return room() == Room::kOk ? "" : "the store is nearly full: only deletes are accepted";
}

}  // namespace kubus::store
