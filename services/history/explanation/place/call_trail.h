// Follows the calls that got worse, from a symptom to their end.
#pragma once

#include "services/history/explanation/place/call_graph.h"
#include "services/history/explanation/place/traffic.h"

namespace kubus::explanation {

// Returns the calls that lead from one of the workloads to the last call that explains the rise in
// their traffic. Calls on the way that haven't got worse hide their errors.
Hops follow_calls(CallGraph& graph, const std::set<ObjectKey>& workloads, const Traffic& traffic);
// The same from a call that got worse, which is the first of the result.
Hops follow_calls(CallGraph& graph, const Hop& first);

// Whether the fault of a call lies with its caller, and not with its peer.
bool is_fault_of_caller(CallGraph& graph, const Hop& hop);

// Returns the call that has failed most since that time, of those that the object's Pods make or,
// with `incoming`, get. Slowness doesn't count, because long polls look the same. May be null.
const Hop* failing_call_of(CallGraph& graph, const Object& object, int64_t since, bool incoming);
// Returns the finding of an object whose calls fail, with or without a Problem.
std::optional<diagnosis::Finding> call_finding_of(Reader& reader, const Object& object);
// For an object without a finding: says whether its calls were measured, and which have got worse.
void describe_calls(Reader& reader, const Object& object, Explanation* out);

}  // namespace kubus::explanation
