// Makes a history start later: drops earlier versions, except those of objects that exist at that
// point and the bases that later deltas may need. Any one thread.
#pragma once

#include <functional>
#include <string>
#include <unordered_map>
#include <vector>

#include "schemas/lib/base/result.h"
#include "services/history/records/file/entries.h"
#include "services/history/records/record.h"

namespace kubus::archive {

class Trimmer {
 public:
  // Adds an entry, in order of revision. `event`: its decoded event.
  void take(const Entry& entry, const Record& record, ByteView event);
  // Passes the remaining entries to `each`, in order and in blocks of about that size. Stops at the
  // first error.
  Status give(size_t block_bytes, const std::function<Status(ByteView)>& each) const;
  size_t count() const;

 private:
  struct Kept {
    uint64_t revision = 0;
    uint16_t place = 0;  // in its group
    std::string record;  // in full
    Entry::Secret what = Entry::Secret::kNone;
    Buffer secret;
  };
  std::vector<const Kept*> in_order() const;

  // By object: the last version, preceded by possible bases of later ones.
  std::unordered_map<uint64_t, std::vector<Kept>> versions_;
};

}  // namespace kubus::archive
