#include "services/store/state/apply.h"

#include <algorithm>
#include <array>
#include <iterator>

#include "services/store/state/compaction.h"
#include "services/store/state/deltas.h"
#include "services/store/state/upgrade.h"

namespace kubus::store {
namespace {

bool is_before(const Put& a, const Put& b) {
  if (a.space != b.space) return a.space < b.space;
  return as_text(a.key) < as_text(b.key);
}

// Sorts puts by key, which is the order of pages, and keeps the last of each key.
std::vector<Put> sorted(std::vector<Put> puts) {
  std::array<std::vector<Put>, kKeyspaces> spaces;
  for (const Put& put : puts) spaces[static_cast<size_t>(put.space)].push_back(put);
  puts.clear();
  for (auto& space : spaces) {
    if (!std::is_sorted(space.begin(), space.end(), is_before))
      std::stable_sort(space.begin(), space.end(), is_before);
    for (size_t i = 0; i < space.size(); ++i) {
      bool superseded = i + 1 < space.size() && as_text(space[i].key) == as_text(space[i + 1].key);
      if (!superseded) puts.push_back(space[i]);
    }
  }
  return puts;
}

Put meta(std::string_view key, const std::string& value) {
  return {Keyspace::kMeta, false, as_bytes(key), as_bytes(value)};
}

}  // namespace

void ApplyJob::plan(const Engine& engine) {
  auto tables = engine.snapshot();  // its own, because snapshots belong to one thread
  if (!tables.ok()) {
    status = tables.error();
    return;
  }
  Keeping old(**tables, keeping);
  CompactionStep step{compact_to, compact_before, compact_anyway, shrinking,
                      std::bind_front(&Keeping::pass, &old)};
  leases = apply_limits(**tables, compacted.revision, limits, &step);
  auto erasures = plan_compaction(**tables, step, &compacted);
  auto encrypted = plan_re_encryption(**tables, &re_encryption);
  auto purged = plan_purge(**tables, &purge);
  auto pruned = plan_pruning(**tables, &pruning);
  if (!erasures.ok() || !pruned.ok()) {
    status = erasures.ok() ? pruned.error() : erasures.error();
    return;
  }
  rewrites = !encrypted.empty() || !purged.empty() || !pruned->empty();
  scrubs = !purged.empty() || re_encryption.found_plain;
  rows = old.finish(compacted.revision);
  // Rewritten values first: compaction erases some of them.
  for (ReEncrypted& r : encrypted)
    rows.push_back({Keyspace::kSecrets, std::move(r.key), std::move(r.value)});
  for (auto* some : {&purged, &*pruned}) std::ranges::move(*some, std::back_inserter(rows));
  for (Erasure& e : *erasures) rows.push_back({e.space, std::move(e.key), {}});
  for (const AuditPut& a : audit) rows.push_back({Keyspace::kAudit, a.key, a.value});
  if (pruning.at <= pruning.after) return;
  std::string position = encode_revision(pruning.at);
  rows.push_back({Keyspace::kMeta, pruned_key(pruning.kind), {position.begin(), position.end()}});
}

void ApplyJob::write(Engine& engine) {
  auto tables = engine.snapshot();
  if (!tables.ok()) {
    status = tables.error();
    return;
  }
  std::vector<Put> puts;
  for (const Rewritten& r : rows)
    puts.push_back({r.space, r.value.empty(), as_bytes(r.key), r.value});
  DeltaWriter deltas(**tables, puts);
  uint32_t needed = 0;  // format
  for (const auto& batch : batches) {
    for (const OverlayPut& put : batch->puts) {
      puts.push_back({put.space, put.erase, put.key, put.value});
      if (put.space == Keyspace::kObjects)
        needed = std::max(needed, format_of_kind(read_u16(put.key, 0)));
      if (put.space == Keyspace::kJournal && !put.erase) deltas.pass(Put(puts.back()), &puts);
    }
  }
  std::string applied_value = encode(applied), compacted_value = encode(compacted);
  puts.push_back(meta(kMetaApplied, applied_value));
  puts.push_back(meta(kMetaCompacted, compacted_value));
  if (number != 0) needed = std::max(needed, kReplicatedFormat);
  std::string number_value = encode_revision(number), format = encode_format(needed);
  if (number != 0) puts.push_back(meta(kMetaWrites, number_value));
  // The last row of a key counts, and kOldChangesFormat can be among the rows.
  if (needed > format_in(**tables))
    puts.insert(needed > kOldChangesFormat ? puts.end() : puts.begin(), meta(kMetaFormat, format));
  puts = sorted(std::move(puts));
  tables = std::shared_ptr<const Snapshot>();  // it would prevent LMDB from reusing pages
  status = engine.write(puts);
  usage = engine.usage();
  if (!status.ok()) return;
  auto snapshot = engine.snapshot();
  if (!snapshot.ok()) {
    status = snapshot.error();
    return;
  }
  after = *std::move(snapshot);
}

}  // namespace kubus::store
