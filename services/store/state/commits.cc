#include "services/store/state/commits.h"

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/strings.h"
#include "services/store/state/custom_kinds.h"
#include "services/store/state/event_builder.h"

namespace kubus::store {
namespace {

Committed committed_of(const Batch& batch, const std::vector<ChangeNote>& changes) {
  Committed committed{batch.first, batch.last, batch.time_ns, {}};
  committed.events.reserve(changes.size());
  for (const ChangeNote& change : changes) {
    Record record = *decode_record(change.record);
    const auto* event = flatbuffers::GetRoot<wire::Event>(record.event.data());
    Published p;
    p.revision = change.revision;
    p.type = change.type;
    p.kind = change.kind;
    p.ns = event->namespace_()->string_view();
    p.name = event->name()->string_view();
    if (event->node() != nullptr) p.node = event->node()->string_view();
    p.event = Payload(record.event, batch.memory);
    if (record.header.notices > 0) {
      for (const NoticeEntry& n : record.all_notices()) {
        p.notices.push_back(
            {std::string(n.node), Payload(build_notice(record.event, n.node, n.previous))});
      }
    }
    committed.events.push_back(std::move(p));
  }
  return committed;
}

}  // namespace

Commits::Commits(StateContext& context, BatchBuilder& builder, Applier& applier)
    : context_(context),
      builder_(builder),
      applier_(applier),
      requests_(context.options.remember_requests, context.options.remember_requests_max) {}

void Commits::commit(State::Done done, Buffer note) {
  KUBUS_CHECK(builder_.is_open());
  if (builder_.open().changes.empty()) {
    builder_.abandon();
    bool journaled = !note.empty();
    if (pending_.empty() && !journaled) return done(Committed{});
    pending_.push_back({nullptr, {}, {}, std::move(done), journaled});
    if (!journaled) return;
    Revision last = context_.latest.revision;
    return context_.journal->append(
        {last.next(), last, context_.ports.clock.wall_ns(), {}, {}, Payload(std::move(note))});
  }
  if (!context_.journal_failure.empty()) {
    builder_.abandon();
    return done(Error(Code::kUnavailable, context_.journal_failure));
  }
  OpenBatch finished = builder_.finish();
  const Batch& batch = *finished.batch;
  applier_.count_bytes(static_cast<int64_t>(batch.bytes));
  // Monotonic: a request that is repeated after a jump of the wall clock must not run again.
  int64_t now_ns = context_.ports.clock.now().ns;
  for (const ChangeNote& change : finished.changes) {
    if (!change.request.empty()) requests_.add(change.request, change.revision, now_ns, false);
  }
  requests_.expire(now_ns);
  JournalEntry entry{batch.first, batch.last, batch.time_ns, {}, std::move(finished.records)};
  for (ByteView part : finished.arena->parts()) entry.parts.emplace_back(part, finished.arena);
  if (!note.empty()) entry.note = Payload(std::move(note));
  pending_.push_back({std::move(finished.batch), std::move(finished.changes),
                      std::move(finished.lanes), std::move(done)});
  context_.journal->append(std::move(entry));
}

void Commits::finish_empty(Finished* finished) {
  while (!pending_.empty() && !pending_.front().journaled) {
    finished->emplace_back(std::move(pending_.front().done), Committed{});
    pending_.pop_front();
  }
}

void Commits::finish_front(const Durable& durable, Finished* finished) {
  KUBUS_CHECK(!pending_.empty());
  Pending p = std::move(pending_.front());
  pending_.pop_front();
  if (p.batch == nullptr) {
    finished->emplace_back(std::move(p.done), Committed{});
    return;
  }
  KUBUS_CHECK(p.batch->last == durable.last);
  p.batch->chain = context_.chain = durable.chain;
  context_.committed = {p.batch->number, durable.last, p.batch->time_ns};
  ++context_.stats.batches;
  context_.stats.changes += p.changes.size();
  // An object that was written together with its definition has a provisional KindInfo.
  auto settle = [&](const schema::KindInfo** kind) {
    if (*kind != nullptr && (*kind)->custom)
      *kind = context_.ports.kinds.by_number((*kind)->number);
  };
  for (ChangeNote& c : p.changes) {
    if (!c.request.empty()) requests_.commit(c.request);
    settle(&c.kind);
    if (format_of_kind(c.kind->number) == kKindsFormat && !c.kind->custom)
      learn_from_change(context_.ports, c.kind->number, decode_record(c.record)->event);
  }
  for (auto& [key, touched] : p.lanes) {
    settle(&touched.lane.kind);
    moved_[key] = {std::move(touched.lane), Revision(touched.entry.revision)};
  }
  finished->emplace_back(std::move(p.done), committed_of(*p.batch, p.changes));
  applier_.add(std::move(p.batch));
}

void Commits::on_committed(std::span<const Durable> durable) {
  Finished finished;
  for (const Durable& d : durable) {
    finish_empty(&finished);
    finish_front(d, &finished);
  }
  finish_empty(&finished);
  applier_.schedule();
  for (auto& [done, committed] : finished) done(std::move(committed));
}

void Commits::add_received(std::shared_ptr<Batch> batch, const Chain& chain,
                           const Following& following) {
  KUBUS_CHECK(pending_.empty());
  batch->chain = context_.chain = chain;
  context_.committed = context_.latest;
  ++context_.stats.batches;
  int64_t received_ns = context_.ports.clock.now().ns;
  for (const OverlayPut& put : batch->puts) {
    if (put.space != Keyspace::kJournal) continue;
    Record record = *decode_record(put.value);
    const auto* event = flatbuffers::GetRoot<wire::Event>(record.event.data());
    std::string request =
        RequestMemory::key_of(text_of(event->actor()), text_of(event->request_id()));
    if (!request.empty()) requests_.add(request, Revision(event->revision()), received_ns, true);
    ++context_.stats.changes;
    learn_from_change(context_.ports, record.header.kind, record.event);
    if (const schema::KindInfo* kind = context_.ports.kinds.by_number(record.header.kind))
      following.change(*kind, Revision(event->revision()));
  }
  requests_.expire(received_ns);
  applier_.count_bytes(static_cast<int64_t>(batch->bytes));
  applier_.add(std::move(batch));
}

void Commits::mark_all_lanes_moved() {
  Merged m = context_.tables.merged(Keyspace::kLanes, context_.committed.number);
  for (m.seek_from(""); m.valid(); m.next()) {
    std::string_view key = as_text(m.key());
    // The lanes of deleted namespaces stay in the table, and there can be any number of them.
    uint64_t head = decode_lane(m.value()).revision;
    if (head <= context_.tables.compacted().revision) continue;
    moved_[std::string(key)] = {lane_of_key(key, context_.ports.kinds), Revision(head)};
  }
}

void Commits::on_lost(const Error& error) {
  std::string reason = "the journal failed: " + error.message;
  context_.ports.log.error(reason);
  stop(reason);
}

void Commits::stop(const std::string& reason) {
  KUBUS_CHECK(!builder_.is_open());
  context_.journal_failure = reason;
  std::vector<State::Done> undone;
  while (!pending_.empty()) {
    Pending p = std::move(pending_.back());
    pending_.pop_back();
    if (p.batch) {
      context_.tables.overlay().undo(p.batch.get(), 0);
      applier_.count_bytes(-static_cast<int64_t>(p.batch->bytes));
      for (const ChangeNote& c : p.changes) requests_.forget(c.request);
    }
    undone.push_back(std::move(p.done));
  }
  context_.latest = context_.committed;
  for (auto done = undone.rbegin(); done != undone.rend(); ++done)
    (*done)(Error(Code::kUnavailable, context_.journal_failure));
}

std::vector<std::pair<Lane, Revision>> Commits::take_moved_lanes() {
  std::vector<std::pair<Lane, Revision>> lanes;
  if (moved_.empty()) return lanes;
  lanes.emplace_back(Lane(), context_.committed.revision);
  for (auto& [key, moved] : moved_) lanes.push_back(std::move(moved));
  moved_.clear();
  return lanes;
}

}  // namespace kubus::store
