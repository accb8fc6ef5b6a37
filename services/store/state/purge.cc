#include "services/store/state/purge.h"

#include <map>

#include "bus/pruned.h"
#include "schemas/bus/event_generated.h"
#include "services/history/redaction/purged_event.h"
#include "services/store/state/deltas.h"
#include "services/store/state/encoding.h"
#include "services/store/state/old_changes.h"

namespace kubus::store {
namespace {

constexpr size_t kMaxPurged = 64, kMaxPurgedBytes = 4 << 20;

template <class T>
ByteView bytes_in(const T* vector) {
  return vector == nullptr ? ByteView() : ByteView(vector->data(), vector->size());
}

class PurgeRun {
 public:
  PurgeRun(const Snapshot& tables, PurgeStep* step)
      : tables_(tables), step_(*step), redactor_(*step->plan->query.redactor) {}

  Status run() {
    if (step_.plan->query.old_changes) return erase_old_changes();
    const auto& versions = step_.plan->versions;
    size_t& at = step_.at = step_.from;
    for (; at < versions.size() && versions[at] <= step_.to; ++at) {
      if (at - step_.from >= kMaxPurged || bytes_ >= kMaxPurgedBytes) break;
      if (Status s = old_copies(versions[at]); !s.ok()) return s;
      if (Status s = version(versions[at]); !s.ok()) return s;
    }
    for (const auto& [revision, change] : redacted_) old_.put(change, &out_);
    return {};
  }
  std::vector<Rewritten> take() { return std::move(out_); }

 private:
  void count(uint64_t revision) {
    if (std::exchange(step_.last, revision) != revision) ++step_.changed;
    if (step_.first == 0) step_.first = revision;
  }

  Status erase_old_changes() {
    constexpr size_t kMaxChanges = 8192, kMaxBytes = 32 << 20;
    const PurgeQuery& q = step_.plan->query;
    if (step_.from == 0 && !q.dry_run) out_.push_back(purge_mark(q.name, q.to.value()));
    for (uint64_t revision : old_.after(step_.from, kMaxChanges)) {
      if (revision > q.to.value() || bytes_ >= kMaxBytes) break;
      auto change = old_.at(revision);
      if (!change) return malformed(revision);
      step_.at = revision;
      step_.more = true;
      bytes_ += change->event.size();
      if (change->home() != q.name) continue;
      count(revision);
      if (!q.dry_run) old_.erase(revision, &out_);
    }
    return {};
  }

  // A version can be an old change, and also the version before the next one.
  Status old_copies(uint64_t version) {
    for (uint64_t revision : {version, old_.successor_of(version)}) {
      auto change = redacted_.contains(revision) ? redacted_[revision] : old_.at(revision);
      if (!change) continue;
      Payload& bytes = revision == version ? change->event : change->before;
      bytes_ += bytes.size();
      const auto& event = *flatbuffers::GetRoot<wire::Event>(bytes.data());
      ByteView shown = bytes_in(event.object() != nullptr ? event.object() : event.metadata());
      if (shown.empty()) continue;
      if (step_.scans) redactor_.collect(shown, &step_.values);
      auto rest = step_.scans ? std::nullopt : redactor_.redact(shown, step_.values);
      if (!rest) continue;
      count(version);
      if (step_.plan->query.dry_run) continue;
      bytes = Payload(purged_event(event, *rest));
      redacted_[revision] = *std::move(change);
      if (Status s = clear_hidden(step_.plan->oid); !s.ok()) return s;
    }
    return {};
  }

  Buffer purged_event(const wire::Event& event, ByteView shown) const {
    auto scrub = [&](std::string_view text) { return redactor_.scrub(text, step_.values); };
    return build_purged(event, {shown, redactor_.paths(), scrub});
  }

  // There is nothing to do if it was compacted meanwhile.
  Status version(uint64_t revision) {
    std::string key = revision_key(Revision(revision));
    auto value = record_at(revision);
    if (!value) return {};
    bytes_ += value->size();
    auto record = decode_record(*value);
    Buffer whole;
    if (!record || !unpack(&*record, &whole)) return malformed(revision);
    const auto* event = flatbuffers::GetRoot<wire::Event>(record->event.data());
    if (bus::is_pruned(*event)) return {};  // it holds no values any more
    bool secret = (record->header.flags & RecordHeader::kSecret) != 0;
    Buffer body;
    std::optional<ByteView> stored;
    if (secret) stored = tables_.get(Keyspace::kSecrets, as_bytes(key));
    if (stored) {
      auto opened = secrets::open(*step_.plan->keys, place(revision), *stored);
      if (!opened) return opened.error();
      body = *std::move(opened);
    }
    ByteView shown = secret ? bytes_in(event->metadata()) : bytes_in(event->object());
    if (!step_.scans)
      return rewrite(revision, *record, *event, shown, stored ? &*stored : nullptr, body);
    redactor_.collect(secret ? ByteView(body) : shown, &step_.values);
    return {};
  }

  // Returns the record as it is after this step.
  std::optional<ByteView> record_at(uint64_t revision) const {
    auto mine = unpacked_.find(revision);
    if (mine != unpacked_.end()) return as_bytes(mine->second);
    return tables_.get(Keyspace::kJournal, as_bytes(revision_key(Revision(revision))));
  }

  // Unpacks the event of a delta. Returns false if its base is missing.
  bool unpack(Record* record, Buffer* event) const {
    if (record->header.format != RecordHeader::kDelta) return true;
    auto whole = event_of([this](uint64_t r) { return record_at(r); }, *record);
    if (!whole) return false;
    *event = std::move(whole->made);
    record->event = *event;
    return true;
  }

  // Stores the deltas against a version complete, because the version is about to change. Their
  // headers still name it, which keeps the common bases for later versions. Complete ones are
  // written again too: another member's zstd may have made a delta of them.
  Status free_dependents(uint64_t revision, uint64_t oid) {
    auto at = tables_.cursor(Keyspace::kHistory);
    std::string prefix = with_u64({}, oid);
    for (at->lower_bound(as_bytes(history_key(oid, Revision(revision + 1)))); at->valid();
         at->next()) {
      if (!as_text(at->key()).starts_with(prefix)) break;
      uint64_t later = read_u64(at->key(), prefix.size());
      auto value = record_at(later);
      auto record = value ? decode_record(*value) : std::nullopt;
      if (!record || record->header.place == 0) break;  // another group
      if (record->header.base != revision || unpacked_.contains(later)) continue;
      Buffer event;
      if (!unpack(&*record, &event)) return malformed(later);
      std::string whole = archive::encode_whole(*record, event);
      out_.push_back(
          {Keyspace::kJournal, revision_key(Revision(later)), Buffer(whole.begin(), whole.end())});
      unpacked_[later] = std::move(whole);
    }
    return {};
  }

  // Erases records that were kept only as bases: they hold the values too.
  Status clear_hidden(uint64_t oid) {
    for (uint64_t r : hidden_below(oid)) {
      if (Status s = free_dependents(r, oid); !s.ok()) return s;
      out_.push_back({Keyspace::kJournal, revision_key(Revision(r)), {}});
    }
    return {};
  }

  // Returns the bases of the oldest readable version that are not readable themselves.
  std::vector<uint64_t> hidden_below(uint64_t oid) const {
    auto at = tables_.cursor(Keyspace::kHistory);
    std::string prefix = with_u64({}, oid);
    at->lower_bound(as_bytes(prefix));
    if (!at->valid() || !as_text(at->key()).starts_with(prefix)) return {};
    std::vector<uint64_t> all = lineage(tables_, read_u64(at->key(), prefix.size()));
    all.erase(all.begin());
    return all;
  }

  Status rewrite(uint64_t revision, const Record& record, const wire::Event& event, ByteView shown,
                 const ByteView* stored, const Buffer& body) {
    auto new_shown = shown.empty() ? std::nullopt : redactor_.redact(shown, step_.values);
    auto new_body = body.empty() ? std::nullopt : redactor_.redact(body, step_.values);
    if (!new_shown && !new_body) return {};
    count(revision);
    if (step_.plan->query.dry_run) return {};
    uint64_t oid = record.header.oid;
    if (!tables_.get(Keyspace::kHistory, as_bytes(history_key(oid, Revision(revision)))))
      return clear_hidden(oid);  // it is only a base
    if (Status s = free_dependents(revision, oid); !s.ok()) return s;
    if (Status s = clear_hidden(oid); !s.ok()) return s;
    std::string key = revision_key(Revision(revision));
    if (new_body && stored != nullptr) {
      out_.push_back({Keyspace::kSecrets, key,
                      secrets::replace(*step_.plan->keys, place(revision), *stored, *new_body,
                                       secrets::fresh_of(step_.seed, revision))});
    }
    Buffer rebuilt = purged_event(event, new_shown ? ByteView(*new_shown) : shown);
    archive::Digest digest = archive::event_digest(record, record.event);
    std::string whole = archive::encode_record(record.header, rebuilt, record.notices, &digest);
    out_.push_back({Keyspace::kJournal, key, Buffer(whole.begin(), whole.end())});
    return {};
  }

  secrets::Place place(uint64_t revision) const { return {step_.plan->cluster, revision}; }
  static Error malformed(uint64_t revision) {
    return Error(Code::kInvalid,
                 "the tables lack a sound record of revision " + std::to_string(revision));
  }

  const Snapshot& tables_;
  PurgeStep& step_;
  const Redactor& redactor_;
  size_t bytes_ = 0;
  std::vector<Rewritten> out_;
  std::map<uint64_t, std::string> unpacked_;  // by revision
  OldChanges old_{tables_};
  std::map<uint64_t, OldChange> redacted_;  // by revision
};

}  // namespace

std::vector<Rewritten> plan_purge(const Snapshot& tables, PurgeStep* step) {
  if (!step->plan) return {};
  PurgeRun s(tables, step);
  step->failure = s.run();
  return step->failure.ok() ? s.take() : std::vector<Rewritten>();
}

}  // namespace kubus::store
