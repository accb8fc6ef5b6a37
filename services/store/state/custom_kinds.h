// Keeps the registry of a state's process in step with the committed CustomKinds.
#pragma once

#include "bus/ports/ports.h"
#include "schemas/bus/event_generated.h"
#include "services/store/state/view.h"

namespace kubus::store {

// Makes the registry show exactly the custom kinds of the view. kInvalid: one is malformed.
Status learn_all_kinds(const View& view, schema::Registry& kinds);
// Call for each committed change, before it is published.
void learn_from_change(const bus::Ports& ports, uint16_t kind, ByteView event);

// Returns the kind of a record: a built-in one as `kinds` has it, a custom one as its event
// describes it, because an archive can have its CustomKind later. Null: there is no such kind.
const schema::KindInfo* kind_of_record(const schema::Registry& kinds, uint16_t number,
                                       const wire::Event& event);

}  // namespace kubus::store
