#include "services/store/state/loader.h"

#include <algorithm>

#include "bus/jumps.h"
#include "schemas/lib/schema/registry.h"
#include "services/common/host/secrets/seal.h"
#include "services/store/state/clock_resets.h"
#include "services/store/state/custom_kinds.h"
#include "services/store/state/deltas.h"
#include "services/store/state/event_builder.h"
#include "services/store/state/index_terms.h"
#include "services/store/state/jumps.h"
#include "services/store/state/old_changes.h"

namespace kubus::store {
namespace {

constexpr size_t kFlushBytes = 32 << 20;
// Versions are sorted in memory in portions of this size.
constexpr size_t kMaxVersions = 32'000'000;
// Effects are sorted in memory and written once their causes are kNear revisions old. Later effects
// of these are rare, so the rows are almost in order.
constexpr size_t kMaxEffects = 2'000'000;
constexpr uint64_t kNear = 500'000;
constexpr size_t kNamesAtOnce = 4096;

Error malformed(uint64_t revision, const char* what) {
  return Error(Code::kInvalid, "revision " + std::to_string(revision) + ": " + what);
}

ByteView metadata_of(const wire::Event& event) {
  const auto* bytes = event.metadata() != nullptr ? event.metadata() : event.object();
  return bytes == nullptr ? ByteView() : ByteView(bytes->data(), bytes->size());
}

// A key of one or two numbers, without a string.
struct NumberKey {
  explicit NumberKey(uint64_t a) : size(sizeof(uint64_t)) { words[0] = __builtin_bswap64(a); }
  NumberKey(uint64_t a, uint64_t b) : size(sizeof words) {
    words[0] = __builtin_bswap64(a);
    words[1] = __builtin_bswap64(b);
  }
  operator std::string_view() const { return {reinterpret_cast<const char*>(words), size}; }
  uint64_t words[2] = {};
  size_t size;
};

void run_in_turn(const Loader::Jobs& jobs) {
  for (const auto& job : jobs) job();
}

}  // namespace

Buffer kept_secret(const archive::Entry& entry, const wire::Event& event) {
  if (entry.what == archive::Entry::Secret::kBody)
    return Buffer(entry.secret.begin(), entry.secret.end());
  if (entry.what != archive::Entry::Secret::kDigest || entry.secret.size() != sizeof(Chain))
    return {};
  secrets::Digest digest{};
  std::copy(entry.secret.begin(), entry.secret.end(), digest.begin());
  return secrets::stand_in(digest, metadata_of(event));
}

Loader::Loader(Engine& engine, const schema::Registry& kinds, std::string cluster,
               const Applied& horizon, IndexedOf indexed_of)
    : engine_(engine),
      kinds_(kinds),
      cluster_(std::move(cluster)),
      horizon_(horizon),
      indexed_of_(std::move(indexed_of)),
      derived_(horizon) {}

Status Loader::add(const archive::Entry& entry, ByteView bytes) {
  Payload block = Payload::copy_of(entry.record);
  auto record = decode_record(block.view());
  if (!record) return malformed(entry.revision, "a record in an unknown format");
  auto event = sound_event(entry.revision, *record, bytes, kinds_);
  if (!event) return event.error();
  Buffer secret = kept_secret(entry, **event);
  return add({entry.revision, block.view(), *record, facts_of(**event), secret}, block);
}

Status Loader::add(const Seen& seen, const Payload& block) {
  has_jumps_ |= seen.revision > std::max(derived_.last(), horizon_.revision) + 1;
  if (Status s = derived_.add(seen.revision, seen.record, seen.event); !s) return s;
  NumberKey key(seen.revision);
  records_.add(Keyspace::kJournal, key, seen.bytes, block);
  if (!seen.secret.empty()) records_.add(Keyspace::kSecrets, key, seen.secret);
  if (derived_.versions().size() >= kMaxVersions) {
    if (Status s = write_versions(); !s) return s;
  }
  if (derived_.effects().size() >= kMaxEffects) {
    if (Status s = write_effects(seen.revision - std::min(seen.revision, kNear)); !s) return s;
  }
  return flush(&records_, kFlushBytes);
}

Status Loader::add_old_change(const archive::Entry& entry) {
  if (entry.what == archive::Entry::Secret::kPurgeMark) {
    if (entry.record.size() > kMaxName) return malformed(entry.revision, "its purge is malformed");
    Rewritten mark = purge_mark(as_text(entry.record), entry.revision);
    rows_.add(mark.space, mark.key, mark.value);
    return flush(&rows_, kFlushBytes);
  }
  auto change = OldChange::decode(entry.record);
  if (!change || (*change)->revision() != entry.revision)
    return malformed(entry.revision, "its old change is malformed");
  for (const Rewritten& row : change->rows(entry.record)) rows_.add(row.space, row.key, row.value);
  return flush(&rows_, kFlushBytes);
}

// Versions are sorted by object, not by revision.
Status Loader::write_versions() {
  auto& versions = derived_.versions();
  std::sort(versions.begin(), versions.end(), [](const auto& a, const auto& b) {
    return a.oid != b.oid ? a.oid < b.oid : a.revision < b.revision;
  });
  for (const auto& v : versions) {
    rows_.add(Keyspace::kHistory, NumberKey(v.oid, v.revision), {&v.type, 1});
    if (Status s = flush(&rows_, kFlushBytes); !s) return s;
  }
  versions.clear();
  return flush(&rows_);
}

// Writes the effects of causes before that revision.
Status Loader::write_effects(uint64_t before) {
  auto& effects = derived_.effects();
  std::sort(effects.begin(), effects.end(), [](const auto& a, const auto& b) {
    return a.cause != b.cause ? a.cause < b.cause : a.revision < b.revision;
  });
  auto at = effects.begin();
  for (; at != effects.end() && at->cause < before; ++at) {
    rows_.add(Keyspace::kCauses, NumberKey(at->cause, at->revision), {});
    if (Status s = flush(&rows_, kFlushBytes); !s) return s;
  }
  effects.erase(effects.begin(), at);
  return flush(&rows_);
}

Status Loader::flush(Puts* puts, size_t above) {
  if (puts->bytes() <= above) return {};
  Status written = engine_.write(puts->sorted());
  puts->clear();
  return written;
}

Status Loader::write_past() {
  if (Status s = write_effects(UINT64_MAX); !s) return s;
  if (Status s = write_versions(); !s) return s;
  for (const std::string& mark : derived_.marks()) rows_.add(Keyspace::kMarks, mark, {});
  return flush(&rows_);
}

// Deletes existing objects whose value is lost: a state needs the values of all of them.
Status Loader::delete_lost(Chain* chain) {
  std::vector<const Derivation::Name*> names;
  for (const auto& [oid, name] : derived_.names()) {
    if (name.live && name.pruned) names.push_back(&name);
  }
  std::sort(names.begin(), names.end(),
            [](const auto* a, const auto* b) { return a->entry.oid < b->entry.oid; });
  if (Status s = flush(&records_); !s) return s;
  for (const auto* name : names) {
    if (Status s = delete_lost(*name, chain); !s) return s;
  }
  return {};
}

Status Loader::delete_lost(const Derivation::Name& name, Chain* chain) {
  auto tables = engine_.snapshot();
  if (!tables) return tables.error();
  auto value = (*tables)->get(Keyspace::kJournal, as_bytes(NumberKey(name.entry.revision)));
  auto stored = value ? decode_record(*value) : std::nullopt;
  auto pruned = stored ? event_of(**tables, *stored) : std::nullopt;
  if (!pruned) return malformed(name.entry.revision, "its record is missing");
  const auto* kind =
      kind_of_record(kinds_, name.kind, *flatbuffers::GetRoot<wire::Event>(pruned->view.data()));
  tables = std::shared_ptr<const Snapshot>();  // add() may write
  View::Name key = decode_object_key(name.key);
  uint64_t last = std::max(derived_.last(), horizon_.revision);
  uint64_t revision = jump_at_ns_ == 0 ? last + 1 : bus::jump_target(last, jump_at_ns_);
  jump_at_ns_ = 0;
  RecordHeader header{.type = RecordHeader::kDeleted, .kind = name.kind, .oid = name.entry.oid};
  auto ride = [&](const std::string& lane, uint8_t mark) {
    const LaneEntry& entry = derived_.lanes().at(lane).entry;
    if ((entry.events + 1) % kMarkEvery == 0) header.marks |= mark;
    return entry.revision;
  };
  Change change;
  change.type = ChangeType::kDeleted;
  change.kind = kind;
  change.ns = key.ns;
  change.name = key.name;
  EventLinks links{.revision = revision, .time_ns = derived_.last_time_ns()};
  links.object = name.entry.revision;
  links.resource = ride(resource_lane(name.kind), RecordHeader::kMarkResource);
  if (!key.ns.empty())
    links.ns = ride(namespace_lane(name.kind, key.ns), RecordHeader::kMarkNamespace);
  if (name.on_node != nullptr) {
    change.node = name.node;
    links.node = ride(node_lane(name.node), RecordHeader::kMarkNode);
  }
  flatbuffers::FlatBufferBuilder builder;
  ByteView event = build_event(&builder, change, Origin{"restore", "", "", {}, 0}, links);
  *chain = chain_next(*chain, event);
  Buffer secret;
  if (kind->confidential) {
    header.flags = RecordHeader::kSecret;
    secret = secrets::stand_in({}, {});
    *chain = chain_next(*chain, secret);
  }
  ++lost_[kind->qualified_resource()];
  Payload block = Payload::copy_of(as_bytes(archive::encode_record(header, event, {})));
  Record record = *decode_record(block.view());
  const auto* root = flatbuffers::GetRoot<wire::Event>(record.event.data());
  return add({revision, block.view(), record, facts_of(*root), secret}, block);
}

Status Loader::finish(const Chain& end, const RunAll& run_all, int64_t jump_at_ns) {
  jump_at_ns_ = jump_at_ns;
  Chain chain = end;
  if (Status s = indexed_of_ ? delete_lost(&chain) : Status(); !s) return s;
  derived_.finish();
  if (Status s = flush(&records_); !s) return s;
  if (Status s = write_names(run_all ? run_all : run_in_turn); !s) return s;
  for (const auto& [key, lane] : derived_.lanes())
    rows_.add(Keyspace::kLanes, key, as_bytes(encode(lane.entry)));
  uint32_t format = has_jumps_ ? kJumpFormat : kStateFormat;
  for (const auto& [oid, name] : derived_.names())
    format = std::max(format, format_of_kind(name.kind));
  if (has_old_) format = std::max(format, kOldChangesFormat);
  horizon_.time_ns = std::max(horizon_.time_ns, derived_.horizon_time_ns());
  uint64_t last = std::max(derived_.last(), horizon_.revision);
  int64_t time = last > horizon_.revision ? derived_.last_time_ns() : horizon_.time_ns;
  rows_.add(Keyspace::kMeta, kMetaFormat,
            {reinterpret_cast<const uint8_t*>(&format), sizeof(format)});
  rows_.add(Keyspace::kMeta, kMetaCluster, as_bytes(cluster_));
  rows_.add(Keyspace::kMeta, kMetaCompacted, as_bytes(encode(horizon_)));
  for (auto [kind, revision] : derived_.pruned())
    rows_.add(Keyspace::kMeta, pruned_key(kind), as_bytes(encode_revision(revision)));
  if (!derived_.clock_resets().empty()) {
    rows_.add(Keyspace::kMeta, std::string(kMetaNote).append(kClockResetsNote),
              as_bytes(derived_.clock_resets()));
  }
  rows_.add(Keyspace::kMeta, kMetaApplied, as_bytes(encode(Applied{last, time, chain})));
  if (Status s = flush(&rows_); !s) return s;
  return jump_at_ns_ == 0 ? Status() : request_jump(engine_, jump_at_ns_);
}

// One thread writes versions and causes; others collect the rows of existing objects. Rows are
// written in order, which fills the pages.
Status Loader::write_names(const RunAll& run_all) {
  std::vector<const Derivation::Name*> names;
  for (const auto& [oid, name] : derived_.names()) names.push_back(&name);
  std::sort(names.begin(), names.end(),
            [](const auto* a, const auto* b) { return a->entry.oid < b->entry.oid; });
  std::vector<Rows> parts((names.size() + kNamesAtOnce - 1) / kNamesAtOnce);
  Status past;
  Jobs jobs = {[&] { past = write_past(); }};
  for (size_t i = 0; i < parts.size(); ++i) {
    size_t from = i * kNamesAtOnce, count = std::min(kNamesAtOnce, names.size() - from);
    jobs.push_back([&, i, from, count] { collect(Names(names).subspan(from, count), &parts[i]); });
  }
  run_all(jobs);
  std::vector<Put> others;
  for (Rows& rows : parts) {
    if (past && !rows.status) past = rows.status;
    if (past) past = flush(&rows.latest);
    if (!past) return past;
    std::span<const Put> puts = rows.others.sorted();
    others.insert(others.end(), puts.begin(), puts.end());
  }
  std::sort(others.begin(), others.end(), Puts::before);
  return others.empty() ? past : engine_.write(others);
}

void Loader::collect(Names names, Rows* rows) const {
  auto tables = engine_.snapshot();
  if (!tables) rows->status = tables.error();
  for (const auto* name : names) {
    if (rows->status) rows->status = collect(**tables, *name, rows);
  }
}

// Stores the complete latest record if it is a delta, and the index terms.
Status Loader::collect(const Snapshot& tables, const Derivation::Name& name, Rows* rows) const {
  ObjectEntry entry = name.entry;
  auto put_entry = [&] {
    rows->others.add(name.live ? Keyspace::kObjects : Keyspace::kDead, name.key,
                     as_bytes(encode(entry)));
    return Status();
  };
  if (!name.live || (name.format != RecordHeader::kDelta && !indexed_of_)) return put_entry();
  auto value = tables.get(Keyspace::kJournal, as_bytes(revision_key(Revision(entry.revision))));
  auto record = value ? decode_record(*value) : std::nullopt;
  auto bytes = record ? event_of(tables, *record) : std::nullopt;
  if (!bytes) return malformed(entry.revision, "its record is missing");
  bool secret = (record->header.flags & RecordHeader::kSecret) != 0;
  if (record->header.format == RecordHeader::kDelta && !secret) {
    std::string whole = archive::encode_whole(*record, bytes->view);
    rows->latest.add(Keyspace::kLatest, NumberKey(entry.oid), as_bytes(whole));
  }
  if (!indexed_of_) return put_entry();
  const auto* event = flatbuffers::GetRoot<wire::Event>(bytes->view.data());
  const auto* kind = kind_of_record(kinds_, name.kind, *event);
  Indexed indexed = indexed_of_(*kind, metadata_of(*event));
  auto terms = index_terms(indexed.owners, name.node, indexed.references);
  for (const std::string& term : terms) {
    rows->others.add(Keyspace::kIndex, with_u64(term, entry.oid),
                     as_bytes(term_value(term, name.key, name.node)));
  }
  if (!terms.empty()) {
    rows->others.add(Keyspace::kIndex, terms_key(entry.oid), as_bytes(encode_terms(terms)));
    entry.flags |= ObjectEntry::kHasTerms;
  }
  if (!indexed.aged) return put_entry();
  rows->others.add(Keyspace::kIndex, with_u64(age_prefix(name.kind), entry.created),
                   as_bytes(with_u64({}, static_cast<uint64_t>(name.created_ns)) + name.key));
  entry.flags |= ObjectEntry::kAged;
  return put_entry();
}

}  // namespace kubus::store
