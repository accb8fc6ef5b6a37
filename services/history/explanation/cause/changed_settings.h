// Links a failure to a change of the ClusterSettings. Each function repeats the use of one setting
// with its earlier values. For a reader who may not read the settings, they find nothing.
#pragma once

#include "services/history/explanation/cause/cause.h"
#include "services/history/explanation/record/clues.h"

namespace kubus::explanation {

// Returns the last change of the DNS entries that the errors name.
std::optional<Suspect> suspect_dns_setting(Reader& reader, const Case& problem, const Clues& clues);
// If the cause is the taint of the control plane, blames the end of `schedulable` instead.
void blame_schedulable(Reader& reader, Explanation* out, Repair* repair);
// Blames the change that took addresses from a Service without one, unless the cause is newer.
void blame_balancer_range(Reader& reader, const Object& service, Explanation* out, Repair* repair);
// Reports a Subscription that doesn't deliver, and the change that has forbidden its address.
std::optional<Repair> describe_subscription(Reader& reader, const Object& subscription,
                                            Explanation* out);

}  // namespace kubus::explanation
