// Explains VolumeMoves and VolumeReverts, their claims, and the Pods that wait for them.
#pragma once

#include "services/history/explanation/cause/cause.h"

namespace kubus::explanation {

// Reports the state of a move, or of the active move of a claim.
std::optional<Repair> describe_move(Reader& reader, const Object& object, Explanation* out);
// The same for a revert.
std::optional<Repair> describe_revert(Reader& reader, const Object& object, Explanation* out);
// As find_cause(), for a Pod that the scheduler holds back for either; else nullopt.
std::optional<Repair> find_move_cause(Reader& reader, const Case& problem, Explanation* out);

}  // namespace kubus::explanation
