// The objects that may be on one page of a list. They are read on the loop thread; afterwards any
// thread can make the page. They pin a snapshot of the engine: don't keep them for long.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "services/store/state/continue_token.h"
#include "services/store/state/view.h"

namespace kubus::store {

class Candidates {
 public:
  // Reads a bounded number of the objects with these sorted keys, behind `at` and at its revision.
  // nullopt: one of them can't be read; View::list has the error.
  static std::optional<Candidates> read(const View& view, const ListQuery& query, ContinueToken at,
                                        std::span<const std::string_view> keys,
                                        std::string cluster);

  // Makes the page as View::list does. `query` is the one that was read, and must have a filter.
  ListPage page(const ListQuery& query) const;

 private:
  struct Candidate {
    std::string key;
    Stored stored;  // empty: the object didn't exist at the revision
  };

  ContinueToken at_;
  std::string cluster_;
  std::vector<Candidate> candidates_;
  bool more_ = false;  // keys behind the last candidate
};

}  // namespace kubus::store
