// Reads tickets from the store's answers.
#pragma once

#include "services/common/net/bytestream/ports.h"

namespace kubus::wire {
struct Outcome;
}

namespace kubus::stream {

// Returns kInternal if the answer has no ticket.
Result<Ticket> ticket_of(const wire::Outcome& outcome);

}  // namespace kubus::stream
