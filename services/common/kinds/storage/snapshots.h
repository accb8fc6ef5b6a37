// LocalSnapshots and VolumeReverts: the contract between store, controller and kubelet. Pure.
//
// A LocalSnapshot is Pending until its node has taken it. The node's disk is the truth: the node
// creates the objects of snapshots that it takes by itself, or that a restored cluster lacks, and
// deletes those of snapshots that it prunes. If a person deletes one that isn't automatic, its
// files stay for kKeptSeconds, unless the pool is tight. An object with the same namespace, name
// and spec gets them again.
//
//   Stopping → Stopped → Reverting → Succeeded        Each of the first three can become Failed.
//
// Stopping   The store creates a VolumeRevert in this phase, or refuses it. Until it has ended, no
//            Pod of its claims is bound to a node, and no move of them begins. The controller
//            deletes their Pods, and ends the outdated Pods of spec.workloads.
// Stopped    The controller has seen none of those Pods. The kubelet starts no container with the
//            volumes, and waits until no container, backup or restore uses them.
// Reverting  The kubelet's write of this phase is its permission, which a revert from before a
//            restore of the cluster doesn't get. It takes the snapshot status.setAside, whose
//            record names the revert. From then on it finishes the revert, also after a power cut
//            and without the control plane, before any container gets the volumes.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/object.h"

namespace kubus::snapshots {

inline constexpr int64_t kKeptSeconds = 86'400;
// Of a claim whose dataSourceRef is a LocalSnapshot: which of its claims. By default, spec.claim.
inline constexpr std::string_view kSourceClaim = "kubus.io/source-claim";
// In the scheduler's message, before the name and a closing quote.
inline constexpr const char* kWaitsForRevert = " is being reverted by volumerevert \"";
// In the store's refusal of a snapshot, if the claim isn't in a pool.
inline constexpr std::string_view kHasNoSnapshots = "has no snapshots";
// Of a Release snapshot and of the Guard that follows it: a part of their command's request ids.
inline constexpr std::string_view kBeforeCommand = "kubus.io/snapshot-for";
// Of such a snapshot, if the tries before its command have failed: that mark of the first one.
inline constexpr std::string_view kFirstTry = "kubus.io/first-try";
// The field manager that creates those snapshots.
inline constexpr const char* kReleaseManager = "kubus-snapshot";
// For each claim.
inline constexpr size_t kMaxManual = 16, kMaxSetAside = 8;

enum class Reason : uint8_t { kManual, kSetAside, kHourly, kRelease };
enum class Phase : uint8_t { kPending, kReady, kFailed };
enum class RevertPhase : uint8_t { kStopping, kStopped, kReverting, kSucceeded, kFailed };

// Return the words of the API.
std::string_view name_of(Reason reason);
std::string_view name_of(Phase phase);
std::string_view name_of(RevertPhase phase);
std::optional<Reason> reason_named(std::string_view name);

// Whether the node may prune such a snapshot.
inline bool is_automatic(Reason reason) {
  return reason == Reason::kHourly || reason == Reason::kRelease;
}

struct Volume {
  std::string claim, name;
  int64_t bytes = 0;
  bool operator==(const Volume&) const = default;
};

// Returns null if the claim isn't among them.
const Volume* find_claim(const std::vector<Volume>& volumes, std::string_view claim);
// Returns them as status.volumes.
boost::json::array value_of(const std::vector<Volume>& volumes);

// The fields of a LocalSnapshot. Times are Unix seconds.
struct Snapshot {
  explicit Snapshot(const Object& snapshot);

  std::string claim, note, node, id, message;
  Reason reason = Reason::kManual;
  Phase phase = Phase::kPending;
  int64_t held_until = 0, time = 0;
  std::vector<Volume> volumes;
};

// The fields of a VolumeRevert.
struct Revert {
  explicit Revert(const Object& revert);
  bool has_ended() const { return phase >= RevertPhase::kSucceeded; }

  std::string snapshot, node, message, snapshot_id, set_aside, restore;
  RevertPhase phase = RevertPhase::kFailed;
  std::vector<std::string> workloads;
  std::vector<Volume> volumes;
};

const schema::KindInfo& kind();
const schema::KindInfo& revert_kind();

// The object may have any kind.
inline bool is_automatic_snapshot(const Object& object) {
  return object.kind() == kind() && is_automatic(Snapshot(object).reason);
}

// Returns what the snapshots of a command and of its failed earlier tries have in common.
inline std::string_view first_try_of(const Object& snapshot) {
  return snapshot.annotation(kFirstTry).value_or(snapshot.annotation(kBeforeCommand).value_or(""));
}

// Returns the start of a generated name for an object about the claim, such as "data-".
std::string name_prefix(std::string_view claim);
// Returns a new LocalSnapshot with a generated name.
boost::json::object new_snapshot(std::string_view claim, Reason reason);

}  // namespace kubus::snapshots
