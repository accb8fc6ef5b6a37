// The list of a replicated store's members, as entries of the log have it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "schemas/lib/base/bytes.h"

namespace kubus::store {

struct ListedMember {
  uint64_t id = 0;
  std::string name;
  bool votes = false;
  friend bool operator==(const ListedMember&, const ListedMember&) = default;
};
using Members = std::vector<ListedMember>;

// In libraft's format. Ids and names must be unique.
Payload encode_members(const Members& members);

// nullptr: it isn't listed.
inline const ListedMember* find_member(const Members& members, uint64_t id) {
  for (const ListedMember& member : members) {
    if (member.id == id) return &member;
  }
  return nullptr;
}

}  // namespace kubus::store
