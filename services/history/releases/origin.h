// The tool and the commit that a change came from. Pure.
//
// The CLI records both in the group of its requests (bus/kit/request_group.h), as in
// "GROUP~RUN@COMMIT-dirty". So no object changes, and stores of all versions keep them.
#pragma once

#include <string>
#include <string_view>

#include "bus/kit/feed.h"

namespace kubus::releases {

// Starts the part that all groups of one `compose up` share.
inline constexpr char kRunMark = '~';

struct Commit {
  std::string hash;    // "": unknown
  bool dirty = false;  // the files differed from the commit

  // Returns "3f2a9c1" or "3f2a9c1-dirty".
  std::string short_text() const;
  // Returns the end of a group that records this commit.
  std::string mark() const;
};

// Returns whether the text has 7 to 64 hexadecimal digits in lower case.
bool is_commit_hash(std::string_view text);
Commit commit_in(std::string_view request_id);

enum class Tool : uint8_t { kApi, kKubus, kCompose, kKubectl, kUndo, kHelm, kFlux, kArgoCd };
Tool tool_of(const kit::EventView& change);
std::string_view name_of(Tool tool);
// Returns whether the tool keeps its own record of what it has applied, which an undo would miss.
inline bool keeps_own_record(Tool tool) {
  return tool == Tool::kHelm || tool == Tool::kFlux || tool == Tool::kArgoCd;
}

}  // namespace kubus::releases
