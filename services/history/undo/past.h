// Reads the versions that an undo compares. They come from the store's past states and not from
// events, which lack the content of Secrets.
#pragma once

#include <boost/json/value.hpp>
#include <vector>

#include "services/history/inquiry/source.h"
#include "services/history/undo/step.h"

namespace kubus::undo {

// Returns whether `at` is before the horizon, where only old changes exist and nothing is listed.
bool is_compacted(inquiry::Source& source, Revision at);

// Returns the object at a revision; null if it didn't exist.
Result<boost::json::value> past_value(inquiry::Source& source, const ObjectKey& key, Revision at);
// The same, but returns kExpired if values of that version were purged.
Result<boost::json::value> restorable_value(inquiry::Source& source, const ObjectKey& key,
                                            Revision at);

// Returns the last revision before the object became terminating. `deletion`: a revision at which
// it was terminating or was deleted.
Result<Revision> before_deletion(inquiry::Source& source, const ObjectKey& key, Revision deletion);

// Returns a lost step if the error says that a version is gone or that a right is lacking.
Result<UndoStep> lost_or_error(const ObjectKey& key, const Error& error);

// Fills in `now` and `restored`, and returns the object's step.
Result<UndoStep> plan_against_present(inquiry::Source& source, ChangedObject object);

// Returns the steps that create these past objects again, unless they exist.
Result<std::vector<UndoStep>> plan_return(inquiry::Source& source,
                                          const std::vector<Object>& objects);

}  // namespace kubus::undo
