// VolumeMoves: the contract between store, controller, scheduler and two kubelets. Pure.
//
//   Pending → Copying ⇄ Stopping → Succeeded        Each of the first three can become Failed.
//
// The valid copy is the directory volumes/NAME on the node of the PersistentVolume NAME. Only the
// switch changes that. The source's kubelet writes status.copy, and the controller all the rest.
//
// Pending    The controller checks the move, and sets source, target and volumes for good.
// Copying    The Pods run. The source copies, and reports Copied. While the phase lasts, as it does
//            for a budget, the source copies the differences each minute and stays at Copied.
// Stopping   Begins in one transaction with the eviction of all Pods. No Pod of the claims is bound
//            to a node. The source, in this order:
//             1. fences the directories by a synced mark on its disk. Then no container, backup or
//                restore starts with them, also after a reboot without the control plane;
//             2. waits until it has no unfinished Pod with them, its runtime has no such container,
//                and no backup or restore uses them. A missing Pod object proves nothing;
//             3. copies the differences and verifies the copy, which the target syncs to its disk;
//             4. reports Verified. The copy must now be usable without another step of the source.
//            After Interrupted, or if the target isn't Ready, the move returns to Copying with the
//            next attempt, and the Pods start on the source. The third time it fails.
// Succeeded  The switch, one transaction that also sets this phase. Each volume is deleted
//            and created on the target, with its name, a new uid and kMovedBy. A kept volume
//            (kept.h) named `kept_as` is created on the source, with kOldFilesOf.
//
// The source follows its moves on its node's lane, with the field selector status.source=NODE. The
// target follows nothing: it serves the streams that the store orders (copy_stream_request()). Both
// can `get` the move, and get kNotFound once it is deleted, which can happen in any phase.
//
// So each node settles its marks by fresh reads, not caches, in this order: the move, its own
// volumes (a list by label), and restore_of() kube-system. A mark records the move's key, uid and
// `restore`, and the Volume.
//
//   The source, once the move is gone or isn't Stopping:
//    - The restore differs: the switch may have happened, so the fence stays until a person acts.
//    - It still has the volume with the old uid: it lifts the fence, and wakes waiting Pods.
//    - Otherwise it renames the directory to volumes/`kept_as`. The deletion of the kept volume
//      waits for that, and so does a move back.
//   The target marks its copy before the first byte. It never writes into or deletes a directory
//   without such a mark: that may have the newest files.
//    - A volume whose kMovedBy is the mark's uid makes the copy valid. The mark goes before the
//      first use, and a Pod's start doesn't wait for a timer.
//    - The move is gone or Failed, there is no such volume, and the restore is the same: it deletes
//      the copy.
//
// A move from before a restore can only fail: the store refuses its streams and other writes.
//
// Either directory can be a subvolume in its node's pool (pools.h), and snapshots never move. A
// conversion also changes the class of one claim and its volume, in the switch. Its source can be
// its target: that node then has both directories, each with its own mark. Release 0.3.0 takes no
// part: its store refuses a spec without `to`, and its kubelet the name of a pool's directory.
//
// standbys.h says what differs if the target has a standby of the volumes.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/object.h"

namespace kubus::wire {
struct RequestT;
}

namespace kubus::moves {

// Of a Node whose kubelet can be source and target: kKnowsPools, or "yes" in release 0.3.0. It also
// needs kVolumesDirectory.
inline constexpr std::string_view kCanMove = "kubus.io/moves-volumes", kKnowsPools = "yes,pools";
// Of a claim whose class a switch has changed: the uid of the move.
inline constexpr std::string_view kConvertedBy = "kubus.io/converted-by";
// Of a volume that a switch has created: the uid of the move.
inline constexpr std::string_view kMovedBy = "kubus.io/moved-by";
// Of the kept volume with the old files: the name of the moved volume. Its claimRef has the claim's
// name with the move's uid, so it is no claim's volume.
inline constexpr std::string_view kOldFilesOf = "kubus.io/old-files-of";
// The subresource of a move's byte streams, and the operation of their StreamCommands.
inline constexpr std::string_view kStream = "move";
// No undo reverts a switch. It recognizes one by the field manager, and the deleted volume by this
// annotation.
inline constexpr std::string_view kSwitchManager = "volume-move", kMovedTo = "kubus.io/moved-to";
// In the scheduler's message, before the name of the move.
inline constexpr const char* kWaitsForMove = " is being moved by volumemove \"";
// As the container in a question for a node's kept::kUsage: it returns `room`, or also `volumes`.
inline constexpr const char *kAskRoom = "volume-room", *kAskSizes = "volume-sizes";
inline constexpr size_t kMaxTargets = 100;

// ---- status.phase ----
inline constexpr std::string_view kPending = "Pending", kCopying = "Copying",
                                  kStopping = "Stopping", kSucceeded = "Succeeded",
                                  kFailed = "Failed";

// ---- status.copy.state ----
// Also kFailed, for what no retry helps: no room on the target, which is checked before the first
// byte; a directory that is missing, stale or in the way; no rsync. It ends the move.
inline constexpr std::string_view kRunning = "Running";
// Few differences are left, the target has just answered, and no backup or restore uses the files.
inline constexpr std::string_view kCopied = "Copied";
inline constexpr std::string_view kVerified = "Verified";
// An error that may pass. In Copying, the source tries again by itself.
inline constexpr std::string_view kInterrupted = "Interrupted";

struct Volume {
  std::string claim, name, uid, kept_as;
  bool from_pool = false;
  int64_t pool_bytes = 0;      // its capacity in the target's pool; 0: it gets a plain directory
  std::string new_class = {};  // "": it keeps its class
  bool to_pool() const { return pool_bytes > 0; }
};

struct Report {
  std::string state = {}, message = {};
  int64_t bytes = 0, copied_bytes = 0;  // each report is a write: one in five seconds is enough
  int64_t time = 0;                     // of the copy in a failover
  bool operator==(const Report&) const = default;
};

struct Failover {
  std::string node;
  int64_t not_before = 0;
  bool force = false, is_automatic = false;
};

// The status of a VolumeMove, and its spec.failover.
struct Move {
  Move() = default;
  explicit Move(const Object& move);
  bool is_active() const { return phase == kCopying || phase == kStopping; }
  bool has_ended() const { return phase == kSucceeded || phase == kFailed; }
  bool has_claim(std::string_view name) const;
  bool involves_pools() const;
  const std::string& reporter() const { return failover ? target : source; }

  std::string phase, reason, message, source, target, restore, standby;
  std::optional<Failover> failover;
  std::vector<std::string> old_addresses;
  std::vector<Volume> volumes;
  int attempt = 0;
  int64_t stop_time = 0, phase_time = 0;
  Report copy;  // empty if it is about an earlier attempt
};

const schema::KindInfo& kind();

// Returns it as an item of status.volumes.
boost::json::object value_of(const Volume& volume);

// Returns the node of a bound volume that can be moved; "" for any other or an empty one.
std::string_view node_of_movable(const Object& volume);

// Returns a text that changes with each restore or recovery. `system`: kube-system, or empty.
std::string restore_of(const Object& system);

// Returns the source's write of status.copy. `move` is the version for which the work began. The
// store answers kConflict if the move has ended or has another attempt, and to Verified outside of
// Stopping.
wire::RequestT report_request(const Object& move, const Report& report);

// Returns the request for a ticket to the target, which only the source of an active move gets. The
// target's StreamCommand has the move's namespace, name and uid, and `words` in connect.command.
// The source chooses those, so the target takes the names of directories only from the move.
wire::RequestT copy_stream_request(const Object& move, std::vector<std::string> words);

// Returns a new move of the claim to the first of the nodes that suits.
boost::json::object new_move(std::string_view claim, const std::vector<std::string>& nodes);
// Returns a new conversion. `node` "": the claim stays on its node.
boost::json::object new_conversion(std::string_view claim, std::string_view storage_class,
                                   std::string_view node);
boost::json::object new_failover(std::string_view claim, const Failover& failover);

}  // namespace kubus::moves
