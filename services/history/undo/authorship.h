// Finds what one person or program changed in a range of the history.
#pragma once

#include <string>

#include "services/history/inquiry/events.h"
#include "services/history/inquiry/spans.h"

namespace kubus::undo {

struct Authorship {
  std::string author;  // as has_author() accepts it
  std::string ns;      // "": the entire cluster
  inquiry::NamedPoint since, until;
};

// Returns the author's changes (see is_authored) that the reader may watch: oldest first, without
// objects. kNotFound: there is none; the message names the authors of that range. kBadRequest:
// there are too many for one undo, or a point is invalid.
Result<inquiry::Events> changes_by(inquiry::Source& source, const Authorship& asked,
                                   inquiry::Notes* notes);

}  // namespace kubus::undo
