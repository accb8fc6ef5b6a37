// The words of a Guard, which the store, its controller and the CLI share. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "schemas/lib/object.h"

namespace kubus::guards {

inline constexpr std::string_view kActor = "controllers";  // runs Guards
inline constexpr std::string_view kConfirmedAnnotation = "kubus.io/confirmed";
// A guarded command patches this annotation, with the Guard's name and with this field manager,
// into the objects that are to be deleted once the Guard keeps the command.
inline constexpr std::string_view kPrunedAnnotation = "kubus.io/pruned-by",
                                  kPruneManager = "kubus-prune";
// A revert that restarts a Deployment gives it this annotation, with the pod-template-hash of the
// reverted release. The rollout replaces those Pods first.
inline constexpr std::string_view kRejectedAnnotation = "kubus.io/rejected-template";
inline constexpr int64_t kMaxSeconds = 3600;

// The values of status.state.
inline constexpr std::string_view kPending = "Pending", kWatching = "Watching",
                                  kReverting = "Reverting", kKept = "Kept", kReverted = "Reverted",
                                  kFailed = "Failed";

// The value of status.recovery while a Guard that has reverted still checks the requests.
inline constexpr std::string_view kChecking = "Checking";

// The message of a Guard that only waits for its time. Release 0.3.0 has no field for that.
inline constexpr std::string_view kWatches = "it watches the changes";

inline const schema::KindInfo& kind() {
  static const schema::KindInfo& kKind = schema::builtin_kind("kubus.io", "guards");
  return kKind;
}

inline bool has_ended(std::string_view state) {
  return state == kKept || state == kReverted || state == kFailed;
}

// Starts the source of a request that runs with the rights of a Guard's writer (delegation.h). Its
// events have that source too, and the writer as their user.
inline constexpr std::string_view kSourcePrefix = "guard ";

// Returns the Guard for which a request was sent, if any.
inline std::optional<ObjectKey> guard_behind(std::string_view actor, std::string_view source) {
  if (actor != kActor || !source.starts_with(kSourcePrefix)) return std::nullopt;
  source.remove_prefix(kSourcePrefix.size());
  size_t slash = source.find('/');
  return ObjectKey{&kind(), std::string(source.substr(0, slash)),
                   std::string(slash == std::string_view::npos ? "" : source.substr(slash + 1))};
}

}  // namespace kubus::guards
