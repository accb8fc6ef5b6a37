#include "services/store/state/state.h"

#include <algorithm>

#include "bus/jumps.h"
#include "schemas/bus/event_generated.h"
#include "services/store/state/applier.h"
#include "services/store/state/batch_builder.h"
#include "services/store/state/commits.h"
#include "services/store/state/context.h"
#include "services/store/state/event_builder.h"
#include "services/store/state/journaled.h"
#include "services/store/state/kind_snapshot.h"
#include "services/store/state/old_changes.h"
#include "services/store/state/opening.h"
#include "services/store/state/upgrade.h"

namespace kubus::store {

namespace {

constexpr const char* kNotLeading = "this member of the store doesn't lead";

}  // namespace

struct State::Parts {
  Parts(bus::Ports ports, std::unique_ptr<Engine> engine, std::unique_ptr<Journal> journal,
        StateOptions options)
      : context(ports, std::move(engine), std::move(journal), std::move(options)),
        compactor(context),
        pruner(context, compactor),
        purger(context),
        re_encrypter(context),
        applier(context, compactor, pruner, purger, re_encrypter),
        builder(context),
        commits(context, builder, applier) {}

  Status receive(const JournalEntry& entry, const Chain& chain) {
    if (!entry.note.empty()) following.note(entry.note, entry.time_ns);
    if (entry.last < entry.first) return {};
    auto batch = add_journaled(&context.tables.overlay(), &context.latest, entry);
    if (!batch) return batch.error();
    for (const OverlayPut& put : (*batch)->puts) {
      if (put.space == Keyspace::kSecrets) re_encrypter.learn_key_of(put.value);
    }
    commits.add_received(*std::move(batch), chain, following);
    return {};
  }

  Following following;
  std::function<uint64_t()> written_everywhere;
  StateContext context;
  Compactor compactor;
  Pruner pruner;
  Purger purger;
  ReEncrypter re_encrypter;
  Applier applier;
  BatchBuilder builder;
  Commits commits;
};

State::State(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}
State::~State() = default;

Result<std::unique_ptr<State>> State::open(bus::Ports ports, std::unique_ptr<Engine> engine,
                                           std::unique_ptr<Journal> journal, StateOptions options) {
  auto parts =
      std::make_unique<Parts>(ports, std::move(engine), std::move(journal), std::move(options));
  Parts* p = parts.get();
  if (Status s = open_disks(&p->context, &p->applier, &p->commits.requests()); !s.ok())
    return s.error();
  if (Status s = p->re_encrypter.check_bodies(); !s.ok()) return s.error();
  p->applier.watch_room();
  JournalHandler handler;
  handler.committed = [p](auto durable) { p->commits.on_committed(durable); };
  handler.lost = [p](const Error& error) { p->commits.on_lost(error); };
  handler.received = std::bind_front(&Parts::receive, p);
  handler.table_write = std::bind_front(&Applier::receive, &p->applier);
  p->context.journal->start(std::move(handler));
  std::unique_ptr<State> state(new State(std::move(parts)));
  if (state->is_replicated()) {
    p->applier.begin_shared();
    state->follow();
  }
  p->applier.schedule();
  return state;
}

// ---- reading ----

View State::committed() const {
  return parts_->context.committed_view();
}
View State::latest() const {
  return parts_->context.latest_view();
}
OldChanges State::old_changes() const {
  return OldChanges(parts_->context.tables.snapshot());
}
uint32_t State::format() const {
  return format_in(parts_->context.tables.snapshot());
}
View State::unpinned() const {
  const StateContext& context = parts_->context;
  return View(&context, context.committed.number, context.committed.revision);
}
Result<std::shared_ptr<const KindSnapshot>> State::snapshot(
    const schema::KindInfo& kind, const std::optional<std::string>& ns) const {
  return KindSnapshot::create(parts_->context, kind, ns);
}
Status State::pin_readers(Revision revision) {
  Status readable = unpinned().readable_at(revision);
  if (readable) parts_->context.pinned = revision;
  return readable;
}

std::vector<Published::Notice> State::notices_of(Revision revision) const {
  std::vector<Published::Notice> out;
  const StateContext& context = parts_->context;
  Payload value =
      context.tables.get(Keyspace::kJournal, revision_key(revision), context.committed.number);
  auto record = decode_record(value.view());
  if (!record || record->header.notices == 0) return out;
  Payload event = unpinned().event(revision);
  for (const NoticeEntry& n : record->all_notices())
    out.push_back({std::string(n.node), Payload(build_notice(event.view(), n.node, n.previous))});
  return out;
}

std::vector<Lane> State::all_lanes() const {
  std::vector<Lane> out;
  const StateContext& context = parts_->context;
  Merged m = context.tables.merged(Keyspace::kLanes, context.committed.number);
  for (m.seek_from(""); m.valid(); m.next())
    out.push_back(lane_of_key(as_text(m.key()), context.ports.kinds));
  return out;
}

std::vector<View::Name> State::oldest(const schema::KindInfo& kind, int64_t before_ns,
                                      uint64_t keep, size_t limit, Revision* from) const {
  std::vector<View::Name> names;
  View view = latest();
  uint64_t live = view.count(kind, std::nullopt), excess = live > keep ? live - keep : 0;
  std::string prefix = age_prefix(kind.number);
  const StateContext& context = parts_->context;
  int64_t now = context.ports.clock.wall_ns();
  Merged m = context.tables.merged(Keyspace::kIndex, context.latest.number);
  m.seek_from(with_u64(prefix, from->value()));
  *from = m.at_prefix(prefix) ? Revision(read_u64(m.key(), prefix.size())) : view.revision();
  for (; m.at_prefix(prefix) && names.size() < limit; m.next()) {
    // An object from a clock that was far ahead must not hold back the younger ones.
    auto created = static_cast<int64_t>(read_u64(m.value(), 0));
    if (names.size() >= excess && created >= before_ns && created - now <= now - before_ns) break;
    names.push_back(decode_object_key(as_text(m.value()).substr(8)));
  }
  return names;
}

// ---- writing ----

bool State::must_jump() const {
  return parts_->context.must_jump();
}
const std::string& State::history_id() const {
  return parts_->context.jump_due;
}
Transaction State::begin() {
  parts_->builder.begin();
  return Transaction(&parts_->builder);
}
void State::commit(Transaction transaction, Done done, Buffer note) {
  transaction.builder_ = nullptr;
  parts_->commits.commit(std::move(done), std::move(note));
}

const std::string& State::cluster_id() const {
  return parts_->context.cluster_id;
}
Room State::room() const {
  return parts_->applier.room();
}
std::string State::room_reason() const {
  return parts_->applier.room_reason();
}
bool State::is_short_of_disk(uint64_t more_bytes) const {
  return parts_->compactor.is_short_of_disk(more_bytes);
}
bool State::saturated(size_t percent) const {
  return parts_->applier.is_saturated(percent);
}
void State::on_relief(std::function<void()> f) {
  parts_->applier.on_relief(std::move(f));
}

std::optional<PastRequest> State::remembered(std::string_view actor,
                                             std::string_view request_id) const {
  return parts_->commits.requests().find(actor, request_id);
}
std::vector<std::pair<Lane, Revision>> State::take_moved_lanes() {
  return parts_->commits.take_moved_lanes();
}

// ---- replication ----

bool State::is_replicated() const {
  return parts_->context.journal->shared() != nullptr;
}
void State::set_following(Following following) {
  parts_->following = std::move(following);
}

void State::set_written_everywhere(std::function<uint64_t()> f) {
  parts_->written_everywhere = std::move(f);
}

void State::set_members_room(std::function<uint64_t()> f) {
  parts_->compactor.set_members_room(std::move(f));
}

void State::set_members_read(std::function<bool(uint32_t)> f) {
  parts_->compactor.set_members_read(std::move(f));
}

void State::lead() {
  parts_->context.leads = true;
  parts_->context.journal_failure.clear();
  parts_->commits.mark_all_lanes_moved();
  parts_->re_encrypter.take_over();
  parts_->applier.schedule();
}

void State::follow() {
  parts_->context.leads = false;
  parts_->purger.cancel();
  parts_->re_encrypter.cancel();
  parts_->commits.stop(kNotLeading);
  parts_->applier.stop_leading();
}

bool State::is_impaired() {
  return !parts_->applier.can_write() || parts_->applier.is_tight() ||
         parts_->re_encrypter.lacks_key();
}

TableWrites State::table_writes() const {
  return {parts_->applier.last_write(), parts_->applier.last_rewrite()};
}

// ---- maintenance ----

Result<ReEncryptionProgress> State::re_encrypt() {
  if (!parts_->context.leads) return Error(Code::kUnavailable, kNotLeading);
  auto progress = parts_->re_encrypter.reload_keys();
  if (!progress) return progress;
  parts_->applier.schedule();
  // A member whose tables still need the old keys couldn't start without them.
  if (parts_->written_everywhere)
    progress->done &= parts_->written_everywhere() >= parts_->applier.last_rewrite();
  return progress;
}

Result<PurgeProgress> State::purge(PurgeQuery query) {
  if (!parts_->context.leads) return Error(Code::kUnavailable, kNotLeading);
  auto progress = parts_->purger.start(std::move(query));
  if (progress) parts_->applier.schedule();
  return progress;
}
PurgeProgress State::purge_progress() const {
  return parts_->purger.progress();
}
void State::on_purged(std::function<void(const PurgeQuery&, const PurgeProgress&)> f) {
  parts_->purger.on_purged(std::move(f));
}

void State::set_audit_source(AuditSource source) {
  parts_->applier.set_audit_source(std::move(source));
}
void State::write_audit() {
  parts_->applier.schedule();
}
void State::read_audit(const std::function<void(ByteView)>& each) const {
  auto at = parts_->context.tables.snapshot().cursor(Keyspace::kAudit);
  std::map<std::string_view, ByteView> rows;
  for (at->lower_bound({}); at->valid(); at->next()) rows[as_text(at->key())] = at->value();
  for (const auto& write : parts_->applier.committed_writes()) {
    for (const Rewritten& row : write->rows) {
      if (row.space == Keyspace::kAudit) rows[row.key] = row.value;
    }
  }
  for (const auto& [key, value] : rows) {
    if (!value.empty()) each(value);
  }
}

void State::defer_compaction() {
  parts_->compactor.defer();
  parts_->applier.schedule();
}
void State::compact_to(Revision horizon) {
  parts_->compactor.request(horizon);
  parts_->applier.schedule();
}
void State::flush(std::function<void(Status)> done) {
  parts_->applier.flush(std::move(done));
}

Status State::verify() const {
  auto broken = [](uint64_t revision, const std::string& what) {
    return Error(Code::kInvalid, "revision " + std::to_string(revision) + ": " + what);
  };
  const StateContext& context = parts_->context;
  const Snapshot& tables = context.tables.snapshot();
  const Applied& applied = context.tables.applied();
  Chain chain = context.tables.compacted().chain;
  uint64_t expected = context.tables.compacted().revision;
  auto cursor = tables.cursor(Keyspace::kJournal);
  for (cursor->lower_bound(as_bytes(revision_key(Revision(expected + 1)))); cursor->valid();
       cursor->next()) {
    uint64_t revision = read_u64(cursor->key(), 0);
    auto record = decode_record(cursor->value());
    if (!bus::can_follow(expected, revision) || !record)
      return broken(expected + 1, "its record is missing or malformed");
    expected = revision;
    auto event = event_of(tables, *record);
    if (!event) return broken(revision, "its base is missing or does not match");
    chain = chain_next(chain, archive::event_digest(*record, event->view));
    if ((record->header.flags & RecordHeader::kSecret) == 0) continue;
    auto body = tables.get(Keyspace::kSecrets, cursor->key());
    if (!body) return broken(revision, "its confidential body is missing");
    chain = chain_next(chain, *body);
    if (context.options.closed_secrets) continue;
    Status opens = secrets::check(*context.keys, {context.cluster_id, revision}, *body);
    if (!opens.ok()) return opens;
  }
  if (expected != applied.revision) return broken(expected + 1, "its record is missing");
  if (chain != applied.chain)
    return broken(expected, "the chain hash differs: a record was altered");
  return old_changes().check(context.tables.compacted().revision);
}

StateStats State::stats() const {
  const StateContext& context = parts_->context;
  StateStats stats = context.stats;
  stats.syncs = context.journal->syncs();
  stats.overlay_bytes = parts_->applier.overlay_bytes();
  stats.overlay_changes =
      context.jumps.count(context.tables.applied().revision, context.committed.revision.value());
  stats.engine_used = context.usage.used;
  stats.engine_size = context.usage.size;
  stats.free_bytes = std::min(context.usage.disk_free, stats.engine_size - stats.engine_used);
  stats.past_bytes = parts_->compactor.history_bytes();
  stats.old_bytes = parts_->compactor.old_bytes();
  stats.history_room = parts_->compactor.history_room();
  return stats;
}

}  // namespace kubus::store
