// Reasons of an error's causes by which the store reports on admission to its clients.
#pragma once

#include <string_view>

namespace kubus::wire {

// With kUnavailable, in answer to a repetition: the request waits for a webhook. The client may
// repeat it with a later deadline.
inline constexpr std::string_view kAdmissionPending = "AdmissionPending";

// The cause's message is a JSON object with the code, reason and details of a webhook's refusal,
// for the Status of the Kubernetes API.
inline constexpr std::string_view kAdmissionStatus = "AdmissionStatus";

}  // namespace kubus::wire
