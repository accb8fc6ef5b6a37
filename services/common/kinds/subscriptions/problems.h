// What the controller of Problems records for their subscribers. These are annotations, because a
// store of an earlier release would refuse new fields during an upgrade. Pure.
#pragma once

#include <array>
#include <string_view>

#include "schemas/lib/base/phrases.h"
#include "schemas/lib/object.h"

namespace kubus::subscriptions {

// "true" from the moment at which a Problem first is critical.
inline constexpr std::string_view kCriticalAnnotation = "kubus.io/critical";
// The name of an Ending, set right before the deletion. It is absent after a recovery.
inline constexpr std::string_view kEndingAnnotation = "kubus.io/ending";
// Set with the ending: the Problem's revision before that, at which the state showed the fault.
inline constexpr std::string_view kLastSeenAnnotation = "kubus.io/last-seen";
// The first two, as events list them among their changed fields.
inline constexpr std::string_view kCriticalPath = "metadata.annotations[kubus.io/critical]",
                                  kEndingPath = "metadata.annotations[kubus.io/ending]";

// The name of a Lull. It is absent while the subject simply fails.
inline constexpr std::string_view kLullAnnotation = "kubus.io/lull";

// Why an open Problem is no reason for an alarm at the moment.
enum class Lull : uint8_t {
  kNone,
  kExpected,    // a command or a planned shutdown explains it, for a limited time
  kRecovering,  // its subject works, but that is no proof yet
};
inline constexpr std::array<std::string_view, 3> kLullNames{"", "expected", "recovering"};
inline std::string_view name_of(Lull lull) {
  return kLullNames.at(static_cast<size_t>(lull));
}
inline Lull lull_of(const Object& problem) {
  for (const Lull lull : {Lull::kExpected, Lull::kRecovering}) {
    if (problem.annotation(kLullAnnotation) == name_of(lull)) return lull;
  }
  return Lull::kNone;
}

// Begins the impact of the reason Restarted, if it stands for more than one crash.
inline constexpr const char* kSeveralCrashes = "Several Pods have crashed";

// Why a Problem has ended.
enum class Ending : uint8_t {
  kRecovered,    // there is proof that its subject works
  kDeleted,      // its subject is gone
  kStopped,      // its workload is to have no Pods
  kUnconfirmed,  // nothing shows the fault any more, and nothing proves health
  kExpired,      // it reported a single occurrence, such as a revert
};
inline constexpr std::array<std::string_view, 5> kEndingNames{"recovered", "deleted", "stopped",
                                                              "unconfirmed", "expired"};
inline std::string_view name_of(Ending ending) {
  return kEndingNames.at(static_cast<size_t>(ending));
}

// `problem` is the last version, and `actor` has deleted it. A deletion by hand proves nothing.
inline Ending ending_of(const Object& problem, std::string_view actor) {
  if (!actor.starts_with("controllers")) return Ending::kUnconfirmed;
  for (size_t i = 0; i < kEndingNames.size(); ++i) {
    if (problem.annotation(kEndingAnnotation) == kEndingNames.at(i)) return static_cast<Ending>(i);
  }
  return Ending::kRecovered;
}

// Returns whether the subject, of that kind, doesn't work at all.
inline bool is_outage(std::string_view kind, std::string_view reason, std::string_view impact) {
  return has_phrase(impact, phrase::kNoneServes) || reason == "NoBackends" ||
         (reason == "NodeLost" && kind == "Node");
}

// Returns whether it is an outage, visitors get errors, or a failover is needed or has lost writes.
inline bool is_critical(std::string_view kind, std::string_view reason, std::string_view impact) {
  return is_outage(kind, reason, impact) || reason == "RequestsFailing" || reason == "NotServed" ||
         reason == "FailoverNeeded" || reason == "FailedOver" ||
         (reason == "PortConflict" && kind != "Node") || (reason == "Restarted" && kind == "Node");
}

// The Lease in kube-system that the leading sender holds.
inline constexpr const char* kSenderLease = "kubus-subscriptions";
// Leases in kube-system. The sender renews the first, and the controllers copy its renewTime to the
// second. Renewals are neither delivered nor kept as old changes.
inline constexpr const char *kPulseLease = "kubus-pulse", *kEchoLease = "kubus-pulse-echo";

}  // namespace kubus::subscriptions
