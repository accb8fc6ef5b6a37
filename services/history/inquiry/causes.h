// The recorded causes and effects of an object's changes.
#pragma once

#include <string>

#include "services/history/inquiry/cause_tree.h"
#include "services/history/inquiry/events.h"
#include "services/history/inquiry/spans.h"

namespace kubus::inquiry {

struct CauseQuery {
  Revision after, to;  // only changes in this range; to 0: up to now
  std::string field;   // only those that set the value of this field; "" : all
};

// Returns the revisions of the newest changes of the current or the last object of that name.
// kNotFound: there are none.
Result<std::vector<uint64_t>> changes_of(Source& source, const ObjectKey& key,
                                         const CauseQuery& query, Notes* notes);

// Returns the tree of `events`, which trace() found for the revisions `about`.
Result<CauseTree> cause_tree_of(Source& source, const Events& events,
                                const std::vector<uint64_t>& about);

// Returns the tree of the causes and effects of changes_of().
Result<CauseTree> cause_tree_of(Source& source, const ObjectKey& key, const CauseQuery& query,
                                Notes* notes);

}  // namespace kubus::inquiry
