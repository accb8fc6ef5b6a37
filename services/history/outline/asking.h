// Sends a question about the outline to the store. Blocks.
#pragma once

#include <boost/json/object.hpp>

#include "services/history/inquiry/source.h"
#include "services/history/outline/question.h"

namespace kubus::outline {

// Without `waits`, returns kUnavailable if the outline is thousands of revisions behind.
Result<boost::json::object> ask_store(inquiry::Source& source, const Question& question,
                                      bool waits = true);

}  // namespace kubus::outline
