// Batches that come from the journal: at recovery, or from another member.
#pragma once

#include <memory>

#include "services/store/state/context.h"

namespace kubus::store {

// Puts the batch on top of the overlay and moves `latest`. kInvalid: it is malformed, or
// doesn't continue the revisions.
Result<std::shared_ptr<Batch>> add_journaled(Overlay* overlay, Position* latest,
                                             const JournalEntry& entry);
// The parts of a batch that the hash chain covers.
std::vector<ByteView> chained_records(const Batch& batch);

// Writes all that only the journal has into the tables, which must be of the present format. The
// journal must not have been recovered yet. Blocks.
Status drain_journal(Journal& journal, Engine& engine);

}  // namespace kubus::store
