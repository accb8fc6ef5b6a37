#include "services/store/state/batch_builder.h"

#include <algorithm>

#include "bus/jumps.h"
#include "bus/selections.h"
#include "schemas/lib/base/check.h"
#include "services/store/state/clock_resets.h"
#include "services/store/state/event_builder.h"
#include "services/store/state/index_terms.h"
#include "services/store/state/requests.h"
#include "services/store/state/selections.h"
#include "services/store/state/stored.h"

namespace kubus::store {

// ---- the public face ----

Transaction::~Transaction() {
  if (builder_ != nullptr) builder_->abandon();
}
int64_t Transaction::time_ns() const {
  return builder_->open().clock_ns;
}
Revision Transaction::next_revision() const {
  return builder_->next_revision();
}
View Transaction::view() const {
  return builder_->view();
}
Revision Transaction::add(const Change& change, const Origin& origin) {
  return builder_->add(change, origin);
}
void Transaction::put_note(std::string_view name, ByteView value) {
  builder_->put(Keyspace::kMeta, std::string(kMetaNote).append(name), as_text(value));
}
Transaction::Savepoint Transaction::savepoint() const {
  return builder_->savepoint();
}
void Transaction::rollback(const Savepoint& to) {
  builder_->rollback(to);
}
size_t Transaction::changes() const {
  return builder_->open().changes.size();
}
size_t Transaction::bytes() const {
  return builder_->open().arena->bytes();
}

// ---- opening and closing ----

void BatchBuilder::begin() {
  KUBUS_CHECK(!open_);
  Position& latest = context_.latest;
  before_ = latest;
  open_.emplace();
  open_->arena = std::make_shared<Arena>();
  auto batch = std::make_shared<Batch>();
  batch->number = ++latest.number;
  batch->first = latest.revision.next();
  if (context_.must_jump()) {
    batch->first =
        Revision(bus::jump_target(latest.revision.value(), context_.ports.clock.wall_ns()));
  }
  batch->last = latest.revision;
  int64_t now = open_->clock_ns = context_.ports.clock.wall_ns();
  if (now > latest.time_ns || now < latest.time_ns - kMaxClockWaitNs) latest.time_ns = now;
  batch->time_ns = latest.time_ns;
  batch->memory = open_->arena;
  open_->batch = std::move(batch);
  context_.tables.set_open_lanes([this](std::string_view key, uint64_t limit) -> const LaneEntry* {
    if (limit < open_->batch->number) return nullptr;
    auto at = open_->lanes.find(key);
    return at == open_->lanes.end() ? nullptr : &at->second.entry;
  });
}

void BatchBuilder::abandon() {
  if (!open_) return;
  context_.tables.overlay().undo(open_->batch.get(), 0);
  context_.tables.set_open_lanes(nullptr);
  open_.reset();
  context_.latest = before_;
}

OpenBatch BatchBuilder::finish() {
  if (open_->batch->first != before_.revision.next())
    put(Keyspace::kMeta, kMetaJumped, context_.jump_due);
  if (open_->batch->time_ns < before_.time_ns) record_clock_reset();
  for (const auto& [key, touched] : open_->lanes) put(Keyspace::kLanes, key, encode(touched.entry));
  context_.tables.set_open_lanes(nullptr);
  open_->batch->bytes = open_->arena->bytes();
  OpenBatch finished = *std::move(open_);
  open_.reset();
  return finished;
}

void BatchBuilder::record_clock_reset() {
  const Batch& batch = *open_->batch;
  put(Keyspace::kMeta, std::string(kMetaNote).append(kClockResetsNote),
      with_clock_reset(as_text(view().note(kClockResetsNote).view()), batch.first.value()));
  context_.ports.log.warn("the clock was set back by " +
                          std::to_string((before_.time_ns - batch.time_ns) / std::nano::den) +
                          " s before revision " + std::to_string(batch.first.value()));
}

Transaction::Savepoint BatchBuilder::savepoint() const {
  Arena::Mark mark = open_->arena->mark();
  return {open_->changes.size(),
          open_->batch->puts.size(),
          open_->lane_undo.size(),
          open_->records.size(),
          mark.chunks,
          mark.used};
}

void BatchBuilder::rollback(const Transaction::Savepoint& to) {
  OpenBatch& open = *open_;
  context_.tables.overlay().undo(open.batch.get(), to.puts);
  while (open.lane_undo.size() > to.lanes) {
    auto& [lane, entry] = open.lane_undo.back();
    auto touched = open.lanes.find(lane);
    touched->second.entry = entry;
    // Its kind may have been rolled back too, and another one may get the number.
    if (entry.revision < open.batch->first.value()) open.lanes.erase(touched);
    open.lane_undo.pop_back();
  }
  open.changes.resize(to.changes);
  open.records.resize(to.records);
  open.batch->last = open.changes.empty() ? before_.revision : open.changes.back().revision;
  context_.latest.revision = open.batch->last;
  open.arena->truncate({to.chunks, to.used});
}

void BatchBuilder::put(Keyspace space, std::string_view key, std::string_view value) {
  uint8_t* at;
  OverlayPut put = Overlay::encode(open_->arena.get(), space, false, key, value.size(), &at);
  if (!value.empty()) std::memcpy(at, value.data(), value.size());
  context_.tables.overlay().add(open_->batch.get(), put);
}

void BatchBuilder::erase(Keyspace space, std::string_view key) {
  uint8_t* at;
  OverlayPut put = Overlay::encode(open_->arena.get(), space, true, key, 0, &at);
  context_.tables.overlay().add(open_->batch.get(), put);
}

// ---- one change ----

Revision BatchBuilder::add(const Change& change, const Origin& origin) {
  KUBUS_CHECK(open_ && change.kind != nullptr && !change.name.empty());
  KUBUS_CHECK(change.ns.size() <= kMaxNs && change.name.size() <= kMaxName &&
              change.node.size() <= kMaxName);
  OpenBatch& open = *open_;
  Revision revision = next_revision();
  std::string key = object_key(change.kind->number, change.ns, change.name);

  RecordHeader header;
  std::string notices = notices_of(change, &header.notices);
  uint64_t previous = 0;
  ObjectEntry entry = move_entry(change, key, &previous);
  Links lanes = advance_lanes(change);
  index(change, key, &entry);
  for (uint64_t cause : origin.cause_revisions) {
    if (cause < revision.value()) put(Keyspace::kCauses, cause_key(cause, revision.value()), {});
  }
  // The record follows the entry, and a confidential body follows the record: see KindSnapshot.
  if (change.type != ChangeType::kDeleted) put(Keyspace::kObjects, key, encode(entry));

  bool secret = change.kind->confidential;
  header.type = static_cast<uint8_t>(change.type);
  header.kind = change.kind->number;
  header.oid = entry.oid;
  header.marks = lanes.marks;
  header.flags = secret ? RecordHeader::kSecret : 0;
  if (change.type != ChangeType::kAdded)
    choose_base(context_.tables.finder(open.batch->number), previous, &header);
  ByteView event = build_event(
      &builder_, change, origin,
      {revision.value(), open.batch->time_ns, lanes.resource, lanes.ns, previous, lanes.node});
  ByteView record = put_record(header, event, notices);
  open.records.push_back(record.subspan(sizeof(RecordHeader), event.size()));
  if (secret) open.records.push_back(put_body(change.object));
  char type = static_cast<char>(change.type);
  put(Keyspace::kHistory, history_key(entry.oid, revision), {&type, 1});
  open.changes.push_back({revision, change.type, change.kind, record,
                          RequestMemory::key_of(origin.actor, origin.request_id)});
  open.batch->last = context_.latest.revision = revision;
  return revision;
}

ByteView BatchBuilder::put_record(RecordHeader header, ByteView event, std::string_view notices) {
  header.event_size = static_cast<uint32_t>(event.size());
  size_t event_space = (event.size() + 7) & ~size_t{7},
         notice_space = (notices.size() + 7) & ~size_t{7};
  size_t size = sizeof(header) + event_space + notice_space;
  uint8_t* at;
  OverlayPut put = Overlay::encode(open_->arena.get(), Keyspace::kJournal, false,
                                   revision_key(next_revision()), size, &at);
  std::memset(at + size - notice_space, 0, notice_space);
  std::memset(at + sizeof(header) + event.size(), 0, event_space - event.size());
  std::memcpy(at, &header, sizeof(header));
  std::memcpy(at + sizeof(header), event.data(), event.size());
  std::memcpy(at + sizeof(header) + event_space, notices.data(), notices.size());
  context_.tables.overlay().add(open_->batch.get(), put);
  return put.value;
}

// Encrypted, if there are keys.
ByteView BatchBuilder::put_body(ByteView body) {
  std::string key = revision_key(next_revision());
  if (context_.keys->empty()) {
    put(Keyspace::kSecrets, key, as_text(body));
  } else {
    Buffer sealed =
        secrets::seal(&context_.keys->newest(), {context_.cluster_id, next_revision().value()},
                      body, secrets::fresh_of(context_.ports.random));
    put(Keyspace::kSecrets, key, as_text(sealed));
  }
  return open_->batch->puts.back().value;
}

// Returns the object's entry after the change, and erases the one that it replaces. The caller puts
// the new one of a living object once it is complete.
ObjectEntry BatchBuilder::move_entry(const Change& change, const std::string& key,
                                     uint64_t* previous) {
  uint64_t revision = next_revision().value(), limit = open_->batch->number;
  auto live = context_.tables.entry(Keyspace::kObjects, key, limit);
  KUBUS_CHECK(live.has_value() == (change.type != ChangeType::kAdded));
  if (change.type == ChangeType::kAdded) {
    auto dead = context_.tables.entry(Keyspace::kDead, key, limit);
    if (dead) erase(Keyspace::kDead, key);
    *previous = dead ? dead->revision : 0;
    return {revision, revision, dead ? dead->oid : revision, 0};
  }
  *previous = live->revision;
  live->revision = revision;
  if (change.type == ChangeType::kDeleted) {
    erase(Keyspace::kObjects, key);
    put(Keyspace::kDead, key, encode(ObjectEntry{revision, 0, live->oid, 0}));
  }
  return *live;
}

// ---- lanes ----

// Moves the lane's head to the next revision; returns the former head.
uint64_t BatchBuilder::advance(const std::string& key, const Lane& lane, int live, bool* mark) {
  OpenBatch& open = *open_;
  auto at = open.lanes.find(key);
  if (at == open.lanes.end()) {
    LaneEntry entry = context_.tables.lane(key, open.batch->number);
    at = open.lanes.emplace(key, TouchedLane{lane, entry}).first;
  }
  LaneEntry& entry = at->second.entry;
  open.lane_undo.emplace_back(key, entry);
  uint64_t previous = entry.revision;
  entry.revision = next_revision().value();
  entry.live += static_cast<uint64_t>(static_cast<int64_t>(live));
  *mark = ++entry.events % kMarkEvery == 0;
  if (*mark) put(Keyspace::kMarks, mark_key(key, next_revision()), {});
  return previous;
}

BatchBuilder::Links BatchBuilder::advance_lanes(const Change& c) {
  Links links;
  int live = c.type == ChangeType::kAdded ? 1 : c.type == ChangeType::kDeleted ? -1 : 0;
  bool mark = false;
  links.resource = advance(resource_lane(c.kind->number), Lane{c.kind, "", "", ""}, live, &mark);
  if (mark) links.marks |= RecordHeader::kMarkResource;
  if (!c.ns.empty()) {
    links.ns = advance(namespace_lane(c.kind->number, c.ns),
                       Lane{c.kind, std::string(c.ns), "", ""}, live, &mark);
    if (mark) links.marks |= RecordHeader::kMarkNamespace;
  }
  if (!c.node.empty()) {
    links.node = advance(node_lane(c.node), Lane{nullptr, "", "", std::string(c.node)}, 0, &mark);
    if (mark) links.marks |= RecordHeader::kMarkNode;
  }
  return links;
}

// For the nodes whose Pods refer to the object, except the one that gets the event itself, and for
// the kind's selection. Reads the former version, so it runs before the object's entry changes.
std::string BatchBuilder::notices_of(const Change& change, uint32_t* count) {
  std::string encoded;
  auto add = [&](const std::string& node) {
    if (node == change.node) return;
    NoticeEntry notice{0, false, node};
    notice.previous = advance(node_lane(node), Lane{nullptr, "", "", node}, 0, &notice.mark);
    encode_notice(&encoded, notice);
    ++*count;
  };
  const schema::KindInfo& kind = *change.kind;
  if (change.referable)
    std::ranges::for_each(
        nodes_referring(context_, kind, change.ns, change.name, open_->batch->number), add);
  if (const SelectionRule* rule = selection_of(kind.group, kind.resource)) {
    if (rule->lane == bus::kAuthoritiesSelection && !change.selects_authorities) return encoded;
    Object before, now;
    if (change.type != ChangeType::kAdded)
      before = view().find(kind, change.ns, change.name).object(kind);
    if (change.type != ChangeType::kDeleted)
      now = Object::trusted(kind, Payload(change.object, nullptr));
    if (rule->contains(before, now)) add(std::string(rule->lane));
  }
  return encoded;
}

// ---- index ----

void BatchBuilder::index_age(const Change& c, const std::string& key, ObjectEntry* entry) {
  if (!c.aged && (entry->flags & ObjectEntry::kAged) == 0) return;
  std::string age = with_u64(age_prefix(c.kind->number), entry->created);
  if (c.aged && c.type == ChangeType::kAdded) {
    put(Keyspace::kIndex, age, with_u64({}, static_cast<uint64_t>(open_->batch->time_ns)) + key);
    entry->flags |= ObjectEntry::kAged;
  } else if (c.type == ChangeType::kDeleted && (entry->flags & ObjectEntry::kAged) != 0) {
    erase(Keyspace::kIndex, age);
  }
}

void BatchBuilder::index(const Change& c, const std::string& key, ObjectEntry* entry) {
  if (c.keeps_index) return;
  std::vector<std::string> terms, old;
  if (c.type != ChangeType::kDeleted) terms = index_terms(c.owners, c.node, c.references);
  std::string terms_at = terms_key(entry->oid);
  if ((entry->flags & ObjectEntry::kHasTerms) != 0)
    old = decode_terms(*context_.tables.peek(Keyspace::kIndex, terms_at, open_->batch->number));
  index_age(c, key, entry);
  if (old == terms) return;
  for (const std::string& term : old) {
    if (!std::binary_search(terms.begin(), terms.end(), term))
      erase(Keyspace::kIndex, with_u64(term, entry->oid));
  }
  for (const std::string& term : terms) {
    if (std::binary_search(old.begin(), old.end(), term)) continue;
    put(Keyspace::kIndex, with_u64(term, entry->oid), term_value(term, key, c.node));
  }
  if (terms.empty()) {
    erase(Keyspace::kIndex, terms_at);
    entry->flags &= static_cast<uint8_t>(~ObjectEntry::kHasTerms);
  } else {
    put(Keyspace::kIndex, terms_at, encode_terms(terms));
    entry->flags |= ObjectEntry::kHasTerms;
  }
}

}  // namespace kubus::store
