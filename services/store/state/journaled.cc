#include "services/store/state/journaled.h"

#include <algorithm>

#include "bus/jumps.h"
#include "services/store/state/apply.h"
#include "services/store/state/upgrade.h"

namespace kubus::store {

Result<std::shared_ptr<Batch>> add_journaled(Overlay* overlay, Position* latest,
                                             const JournalEntry& entry) {
  std::vector<OverlayPut> puts;
  const Payload& bytes = entry.parts.front();
  if (!bus::can_follow(latest->revision.value(), entry.first.value()))
    return Error(Code::kInvalid, "revisions are not dense");
  if (!Overlay::decode(bytes.view(), &puts)) return Error(Code::kInvalid, "the batch is malformed");
  auto unknown = [](const OverlayPut& put) {
    return put.space == Keyspace::kJournal && !put.erase && !decode_record(put.value);
  };
  if (std::ranges::any_of(puts, unknown))
    return Error(Code::kInvalid, "a record has an unknown format");
  auto batch = std::make_shared<Batch>();
  *latest = {latest->number + 1, entry.last, entry.time_ns};
  batch->number = latest->number;
  batch->first = entry.first;
  batch->last = entry.last;
  batch->time_ns = entry.time_ns;
  batch->memory = std::make_shared<Payload>(bytes);
  batch->bytes = bytes.size();
  for (const OverlayPut& put : puts) overlay->add(batch.get(), upgraded(put));
  return batch;
}

std::vector<ByteView> chained_records(const Batch& batch) {
  std::vector<ByteView> records;
  for (const OverlayPut& put : batch.puts) {
    if (put.erase) continue;
    if (put.space == Keyspace::kSecrets) records.push_back(put.value);
    if (put.space == Keyspace::kJournal) records.push_back(decode_record(put.value)->event);
  }
  return records;
}

Status drain_journal(Journal& journal, Engine& engine) {
  Tables tables;
  if (Status s = tables.load(engine); !s) return s;
  ApplyJob job;
  job.compacted = tables.compacted();
  Position latest{0, Revision(tables.applied().revision), tables.applied().time_ns};
  auto add = [&](const JournalEntry& entry) -> Result<std::vector<ByteView>> {
    auto batch = add_journaled(&tables.overlay(), &latest, entry);
    if (!batch) return batch.error();
    return chained_records(*job.batches.emplace_back(*std::move(batch)));
  };
  auto durable = journal.recover(latest.revision, tables.applied().chain, add);
  if (!durable) return durable.error();
  if (durable->empty()) return {};
  job.applied = {latest.revision.value(), latest.time_ns, durable->back().chain};
  job.write(engine);
  return job.status;
}

}  // namespace kubus::store
