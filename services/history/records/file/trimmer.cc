#include "services/history/records/file/trimmer.h"

#include <algorithm>

namespace kubus::archive {

void Trimmer::take(const Entry& entry, const Record& record, ByteView event) {
  const RecordHeader& header = record.header;
  if (header.type == RecordHeader::kDeleted) {
    versions_.erase(header.oid);
    return;
  }
  std::vector<Kept>& kept = versions_[header.oid];
  std::erase_if(kept, [&](const Kept& k) {
    return k.revision > header.base || !may_carry(k.place, header.place);
  });
  for (Kept& k : kept) {
    k.what = Entry::Secret::kNone;
    k.secret.clear();
  }
  kept.push_back({entry.revision, header.place, encode_whole(record, event), entry.what,
                  Buffer(entry.secret.begin(), entry.secret.end())});
}

Status Trimmer::give(size_t block_bytes, const std::function<Status(ByteView)>& each) const {
  Buffer block;
  for (const Kept* k : in_order()) {
    append_entry(&block, {k->revision, as_bytes(k->record), k->what, k->secret});
    if (block.size() < block_bytes) continue;
    if (Status s = each(block); !s) return s;
    block.clear();
  }
  return block.empty() ? Status() : each(block);
}

std::vector<const Trimmer::Kept*> Trimmer::in_order() const {
  std::vector<const Kept*> all;
  for (const auto& [oid, kept] : versions_) {
    for (const Kept& k : kept) all.push_back(&k);
  }
  std::sort(all.begin(), all.end(),
            [](const Kept* a, const Kept* b) { return a->revision < b->revision; });
  return all;
}

size_t Trimmer::count() const {
  size_t n = 0;
  for (const auto& [oid, kept] : versions_) n += kept.size();
  return n;
}

}  // namespace kubus::archive
