#include "services/store/state/pruning.h"

#include <algorithm>
#include <map>

#include "bus/pruned.h"
#include "services/history/records/file/unpacker.h"
#include "services/history/redaction/purged_event.h"
#include "services/store/state/deltas.h"
#include "services/store/state/encoding.h"

namespace kubus::store {
namespace {

constexpr uint64_t kMaxRecords = 16'384;  // records of any kind
constexpr size_t kMaxPruned = 1024, kMaxPrunedBytes = 4 << 20;

class Pruning {
 public:
  Pruning(const Snapshot& tables, PruningStep* step) : tables_(tables), step_(*step) {}

  // What ends a group is the first version of the next, or the deletion.
  Status run() {
    uint64_t last = 0;
    if (Status s = find_last(&last); !s) return s;
    auto at = tables_.cursor(Keyspace::kJournal);
    for (at->lower_bound(as_bytes(revision_key(Revision(step_.after + 1)))); at->valid();
         at->next()) {
      uint64_t revision = read_u64(at->key(), 0);
      if (revision > last) break;
      if (step_.changed >= kMaxPruned || bytes_ >= kMaxPrunedBytes) {
        step_.more = true;
        return {};
      }
      auto record = decode_record(at->value());
      if (!record) return malformed(revision);
      const RecordHeader& header = record->header;
      if (header.kind == step_.kind) {
        bool begins = header.place == 0 && header.type != static_cast<uint8_t>(ChangeType::kAdded);
        Status s = begins ? prune(group_up_to(header.oid, revision - 1)) : Status();
        if (s && header.type == RecordHeader::kDeleted)
          s = prune(group_up_to(header.oid, revision));
        if (!s) return s;
      }
      step_.at = revision;
    }
    return {};
  }
  std::vector<Rewritten> take() { return std::move(out_); }

 private:
  static Error malformed(uint64_t revision) {
    return Error(Code::kInvalid,
                 "the tables lack a sound record of revision " + std::to_string(revision));
  }

  std::optional<Record> record_at(uint64_t revision) const {
    auto value = tables_.get(Keyspace::kJournal, as_bytes(revision_key(Revision(revision))));
    return value ? decode_record(*value) : std::nullopt;
  }

  // Finds the last record that is old enough and within the limit of a step.
  Status find_last(uint64_t* last) {
    auto at = tables_.cursor(Keyspace::kJournal);
    // Moves to the record of a revision, or for a number that a jump has skipped to the next one.
    auto seek = [&](uint64_t revision) {
      at->lower_bound(as_bytes(revision_key(Revision(revision))));
      return at->valid();
    };
    *last = step_.after;
    if (step_.after < step_.to && seek(step_.after + 1)) *last = read_u64(at->key(), 0) - 1;
    uint64_t reach = std::min(step_.to, *last + kMaxRecords), behind = reach + 1;
    for (uint64_t probe = reach; behind - *last > 1; probe = *last + (behind - *last) / 2) {
      auto record = seek(probe) ? decode_record(at->value()) : std::nullopt;
      auto event = record ? event_of(tables_, *record) : std::nullopt;
      if (!event) return malformed(probe);
      int64_t time = flatbuffers::GetRoot<wire::Event>(event->view.data())->time();
      (time <= step_.before_ns ? *last : behind) = probe;
    }
    step_.more = *last == reach && reach < step_.to;
    return {};
  }

  // Returns the versions of that revision's group up to it.
  std::vector<uint64_t> group_up_to(uint64_t oid, uint64_t revision) const {
    std::vector<uint64_t> group;
    std::string prefix = with_u64({}, oid);
    auto at = tables_.cursor(Keyspace::kHistory);
    at->lower_bound(as_bytes(history_key(oid, Revision(revision + 1))));
    at->valid() ? at->prev() : at->last();
    for (; at->valid() && as_text(at->key()).starts_with(prefix); at->prev()) {
      group.push_back(read_u64(at->key(), prefix.size()));
      auto record = record_at(group.back());
      if (!record || record->header.place == 0) break;
    }
    std::reverse(group.begin(), group.end());
    return group;
  }

  // In order of revision: bases come first.
  Status prune(const std::vector<uint64_t>& group) {
    if (group.empty()) return {};
    std::vector<uint64_t> hidden = lineage(tables_, group.front());
    for (auto r = hidden.rbegin(); r + 1 != hidden.rend(); ++r) drop_hidden(*r);
    rests_.clear();
    for (uint64_t revision : group) {
      if (Status s = prune(revision); !s) return s;
    }
    return {};
  }

  // Erases a record that compaction kept only as a base.
  void drop_hidden(uint64_t revision) {
    auto record = record_at(revision);
    if (!record) return;
    unpacker_.take(revision, *record);
    out_.push_back({Keyspace::kJournal, revision_key(Revision(revision)), {}});
  }

  Status prune(uint64_t revision) {
    auto record = record_at(revision);
    auto bytes = record ? unpacker_.take(revision, *record) : std::nullopt;
    if (!bytes) return malformed(revision);
    bytes_ += bytes->size();
    const auto* event = flatbuffers::GetRoot<wire::Event>(bytes->data());
    if (bus::is_pruned(*event)) return {};  // and all of its group is, too
    ++step_.changed;
    Purged purged;
    purged.whole = true;
    const Buffer& rest = rests_[revision] = build_purged(*event, purged);
    archive::Digest digest = archive::event_digest(*record, *bytes);
    std::string key = revision_key(Revision(revision));
    std::string kept = archive::encode_record(record->header, rest, record->notices, &digest);
    if (auto base = rests_.find(record->header.base); base != rests_.end()) {
      auto delta = archive::encode_delta(*decode_record(as_bytes(kept)), base->second);
      if (delta) kept = *std::move(delta);
    }
    if ((record->header.flags & RecordHeader::kSecret) != 0) prune_body(revision, key);
    out_.push_back({Keyspace::kJournal, std::move(key), Buffer(kept.begin(), kept.end())});
    return {};
  }

  void prune_body(uint64_t revision, const std::string& key) {
    auto stored = tables_.get(Keyspace::kSecrets, as_bytes(key));
    if (!stored) return;
    secrets::Place place{step_.cluster, revision};
    out_.push_back({Keyspace::kSecrets, key,
                    secrets::replace(*step_.keys, place, *stored, {},
                                     secrets::fresh_of(step_.seed, revision))});
  }

  const Snapshot& tables_;
  PruningStep& step_;
  archive::Unpacker unpacker_;
  std::map<uint64_t, Buffer> rests_;  // events without values, the bases of the group's new deltas
  size_t bytes_ = 0;
  std::vector<Rewritten> out_;
};

}  // namespace

Result<std::vector<Rewritten>> plan_pruning(const Snapshot& tables, PruningStep* step) {
  step->at = step->after;
  if (!step->keys) return std::vector<Rewritten>();
  Pruning pruning(tables, step);
  if (Status s = pruning.run(); !s) return s.error();
  return pruning.take();
}

}  // namespace kubus::store
