// Checks the places of records in the groups of their object's versions
// (services/history/records/record.h).
#pragma once

#include <unordered_map>
#include <utility>
#include <vector>

#include "services/history/records/record.h"

namespace kubus::store {

class Places {
 public:
  // Up to `horizon` versions may be missing.
  explicit Places(uint64_t horizon) : horizon_(horizon) {}
  // Call in order of revision. Returns false if the place is wrong.
  bool add(uint64_t revision, const archive::Record& record);

 private:
  struct Group {
    uint16_t last = 0;                                     // place
    std::vector<std::pair<uint64_t, uint16_t>> ancestors;  // revision and place, oldest first
  };
  bool follows(uint64_t revision, const archive::Record& record, Group* group) const;

  uint64_t horizon_;
  std::unordered_map<uint64_t, Group> groups_;  // by oid
};

}  // namespace kubus::store
