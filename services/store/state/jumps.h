// The jumps (bus/jumps.h) of a state's history. The records are their only source: a jump is the
// gap between two of them. Private to this folder, except for request_jump().
#pragma once

#include <cstdint>
#include <vector>

#include "schemas/lib/base/result.h"
#include "services/store/engine/engine.h"

namespace kubus::store {

// Makes the next change of these tables jump, whichever member of a store writes it. No store may
// be using them. Empty tables stay empty. `now_ns` tells this request from earlier ones.
Status request_jump(Engine& engine, int64_t now_ns);

class Jumps {
 public:
  // The numbers after `last` up to `base` are no revisions of this history. Reading at `base` is
  // reading at `last`, and followers can start there.
  struct Jump {
    uint64_t last = 0, base = 0;
  };

  // Finds the jumps between the horizon and the last applied revision.
  void load(const Snapshot& tables, uint64_t horizon, uint64_t applied);
  // Call for each durable batch, in order.
  void add(uint64_t first, uint64_t last);

  // The latest jump that began before that number; null: there is none.
  const Jump* before(uint64_t revision) const;
  // Numbers the records without gaps. A skipped number has the position of the record before it.
  uint64_t position_of(uint64_t revision) const;
  uint64_t revision_of(uint64_t position) const;
  // The number of records after `after` up to `to`.
  uint64_t count(uint64_t after, uint64_t to) const { return position_of(to) - position_of(after); }

 private:
  std::vector<Jump> jumps_;  // in order
  uint64_t last_ = 0;
};

}  // namespace kubus::store
