#include "services/store/state/jumps.h"

#include <algorithm>

#include "bus/jumps.h"
#include "services/store/state/encoding.h"
#include "services/store/state/upgrade.h"

namespace kubus::store {

Status request_jump(Engine& engine, int64_t now_ns) {
  uint32_t present = 0;
  {
    auto tables = engine.snapshot();
    if (!tables) return tables.error();
    present = format_in(**tables);
    if (present == 0) return {};
  }
  std::string format = encode_format(std::max(present, kJumpFormat)),
              request = encode_revision(static_cast<uint64_t>(now_ns));
  std::vector<Put> puts = {{Keyspace::kMeta, false, as_bytes(kMetaFormat), as_bytes(format)},
                           {Keyspace::kMeta, false, as_bytes(kMetaJumpDue), as_bytes(request)}};
  return engine.write(puts);
}

// Steps of the smallest jump can't miss one.
void Jumps::load(const Snapshot& tables, uint64_t horizon, uint64_t applied) {
  last_ = applied;
  auto cursor = tables.cursor(Keyspace::kJournal);
  auto record_from = [&](uint64_t revision) {
    cursor->lower_bound(as_bytes(revision_key(Revision(revision))));
    return cursor->valid() ? read_u64(cursor->key(), 0) : 0;
  };
  for (uint64_t at = horizon; at < applied;) {
    uint64_t probe = std::min(at + bus::kMinJump, applied), next = record_from(probe);
    if (next == 0) return;
    if (next > probe) {
      while (probe - at > 1) {
        uint64_t middle = at + (probe - at) / 2;
        (record_from(middle) == next ? probe : at) = middle;
      }
      jumps_.push_back({at, next - 1});
    }
    at = next;
  }
}

void Jumps::add(uint64_t first, uint64_t last) {
  if (first != last_ + 1) jumps_.push_back({last_, first - 1});
  last_ = last;
}

const Jumps::Jump* Jumps::before(uint64_t revision) const {
  auto found = std::find_if(jumps_.rbegin(), jumps_.rend(),
                            [&](const Jump& jump) { return jump.last < revision; });
  return found == jumps_.rend() ? nullptr : &*found;
}

uint64_t Jumps::position_of(uint64_t revision) const {
  uint64_t skipped = 0;
  for (const Jump& jump : jumps_) skipped += std::clamp(revision, jump.last, jump.base) - jump.last;
  return revision - skipped;
}

uint64_t Jumps::revision_of(uint64_t position) const {
  uint64_t revision = position;
  for (const Jump& jump : jumps_) {
    if (revision > jump.last) revision += jump.base - jump.last;
  }
  return revision;
}

}  // namespace kubus::store
