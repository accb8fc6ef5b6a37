// Reads objects as they are or as they were.
#pragma once

#include <string>
#include <vector>

#include "cli/command/session.h"
#include "cli/objects/resources.h"
#include "schemas/bus/envelope_generated.h"

namespace kubus::cli {

// Returns the selected objects at `revision`; 0: now. kNotFound names the first missing object.
Result<std::vector<Object>> read_objects(Session& session, const Selection& selection,
                                         const std::string& labels, const std::string& fields,
                                         Revision revision);

// The object in an answer. kInternal if it is malformed.
Result<Object> object_in(const kit::Answer& answer, const schema::KindInfo& kind,
                         const flatbuffers::Vector<uint8_t>* bytes);

}  // namespace kubus::cli
