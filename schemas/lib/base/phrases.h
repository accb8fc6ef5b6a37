// The parts of messages that a reader searches for, where the format has no reason or earlier
// releases send none. Writer and reader use the same constant. Prefer a Code or a Cause's reason.
// Never change a value: stored records and the programs of earlier releases have these words.
#pragma once

#include <string_view>

namespace kubus {

inline bool has_phrase(std::string_view message, std::string_view words) {
  return message.find(words) != std::string_view::npos;
}

namespace phrase {

// The kubelet, in statuses and Events.
inline constexpr char kConfigMapNamed[] = "ConfigMap \"";
inline constexpr char kSecretNamed[] = "Secret \"";
inline constexpr char kHasNoKey[] = "has no key \"";
inline constexpr char kPostStart[] = "postStart";
inline constexpr char kNotAttached[] = "isn't attached yet";
inline constexpr char kCsiDriver[] = "the CSI driver";
inline constexpr char kStartup[] = "Startup";
inline constexpr char kLiveness[] = "Liveness";
inline constexpr char kReadiness[] = "Readiness";
inline constexpr char kProbeFailed[] = " probe failed:";
inline constexpr char kNoNetworkPlugin[] = "no CNI plugin has written a valid configuration to ";

// The scheduler, in the condition PodScheduled.
inline constexpr char kNodesAvailable[] = " nodes are available: ";
inline constexpr char kReasonSeparator[] = ", ";
inline constexpr char kPreemption[] = " preemption: ";
inline constexpr char kSelector[] = "selector";
inline constexpr char kUnboundClaims[] = "unbound immediate";

// Errors of the API, which controllers copy into conditions and Events.
inline constexpr char kIsForbidden[] = " is forbidden: ";
inline constexpr char kForbiddenUser[] = "forbidden: User ";
inline constexpr char kCannot[] = " cannot ";
inline constexpr char kNotFound[] = " not found";
inline constexpr char kExceededQuota[] = "exceeded quota: ";
inline constexpr char kFailedQuota[] = "failed quota: ";
inline constexpr char kWebhook[] = "webhook ";
inline constexpr char kDenied[] = " denied";
inline constexpr char kNoEndpoints[] = "no endpoints available";
inline constexpr char kUnsupportedValue[] = "Unsupported value: ";
inline constexpr char kDuplicateField[] = "duplicate field \"";
inline constexpr char kNoSuchOverload[] = "no such overload";
inline constexpr char kOperation[] = "operation ";
inline constexpr char kOperationFailed[] = " of this request failed: ";
inline constexpr char kMalformedLane[] = "the lane is malformed";
inline constexpr char kBeforeHistory[] = "the history doesn't go back that far";
inline constexpr char kPruned[] = "no longer kept";

// Problems, explanations, plans of an undo, and the sentences of events.
inline constexpr char kExitCode[] = "exit code ";
inline constexpr char kNoPodServes[] = "No Pod serves";
inline constexpr char kNoneServes[] = "None serves";
inline constexpr char kDeletedWithNamespace[] = "it is deleted with its namespace";
inline constexpr char kChanged[] = "changed";
inline constexpr char kUndoMark[] = " (an undo)";
inline constexpr char kCrashed[] = "crashed";
inline constexpr char kIsReady[] = "is ready";
inline constexpr char kFitsNowhere[] = "fits on no node";
inline constexpr char kOutOfMemory[] = "ran out of memory";

// The bridge, in the status of a Subscription.
inline constexpr char kTargetAnswers[] = "the target answers ";

}  // namespace phrase
}  // namespace kubus
