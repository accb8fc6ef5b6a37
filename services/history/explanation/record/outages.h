// The recent Problems of a subject, so that an answer shows a fault that comes and goes.
#pragma once

#include "services/history/explanation/record/reader.h"

namespace kubus::explanation {

// Returns those of the last hour, newest first.
std::vector<Outage> outages_of(Reader& reader, const ObjectKey& subject);

// Sets out->outages if the subject has had other Problems in the last hour than the present one.
void add_outages(Reader& reader, Explanation* out);

// Returns "3 Problems in the last hour: 10:02:11 to 10:02:46 (Crashing), …"; "" if there are none.
std::string outages_text(const Explanation& explanation);

}  // namespace kubus::explanation
