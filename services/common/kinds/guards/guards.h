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

// The message of a Guard in any state that has not ended.
inline constexpr std::string_view kAwaitsLogin =
    "it can't revert until its writer logs in again: the provider's groups no longer count";

// The message of a Guard that has nothing else to tell.
inline constexpr std::string_view kWatches = "it watches the changes";
// The start of the message of a Guard that has reverted, but not everything.
inline constexpr std::string_view kRevertedInPart = "it reverted the changes in part";

inline const schema::KindInfo& kind() {
  static const schema::KindInfo& kKind = schema::builtin_kind("kubus.io", "guards");
  return kKind;
}

inline bool has_ended(std::string_view state) {
  return state == kKept || state == kReverted || state == kFailed;
}

// The store runs a request of kActor that has this source with the rights of the Guard's writer.
// Its events have that source too, and the writer as their user.
inline constexpr std::string_view kSourcePrefix = "guard ";
inline std::string source_of(const ObjectKey& guard) {
  return std::string(kSourcePrefix) + guard.ns + "/" + guard.name;
}

// Returns the Guard for which a request was sent, if any.
inline std::optional<ObjectKey> guard_behind(std::string_view actor, std::string_view source) {
  if (actor != kActor || !source.starts_with(kSourcePrefix)) return std::nullopt;
  source.remove_prefix(kSourcePrefix.size());
  size_t slash = source.find('/');
  return ObjectKey{&kind(), std::string(source.substr(0, slash)),
                   std::string(slash == std::string_view::npos ? "" : source.substr(slash + 1))};
}

}  // namespace kubus::guards
