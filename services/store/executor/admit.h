// Admission by subscribers, as a stage of writes.
#pragma once

#include "services/store/executor/write.h"
#include "services/store/state/batch.h"

namespace kubus::store {

// Returns what subscribers see of an object of a confidential kind.
Result<Buffer> metadata_of(const schema::KindInfo& kind, const json::value& value);
// Restores what subscribers can't change from the earlier `metadata`.
void keep_identity(const json::object& metadata, json::value* object);
// Returns the fields that a reviewer has changed, for the history.
std::vector<std::string> mutated_paths(const schema::TypeInfo& type, const json::value& before,
                                       const json::value& after);

// Called for each change before it is written: records it as a question, or applies the answer.
Status heed_admission(Scope& s, ChangeType type, const Draft& draft, ByteView bytes);

// Whether subscribers change the next object to write, and applies their patches to `draft->now`.
// Names, uid and resourceVersion can't be changed. kInternal names a subscriber with a bad patch.
bool wants_changes(const Scope& s);
Status apply_admission(Scope& s, Draft* draft);

}  // namespace kubus::store
