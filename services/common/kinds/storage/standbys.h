// VolumeStandbys: the contract between store, controllers and two kubelets. Pure.
//
// A VolumeStandby is one pair of a source and a target (spec.nodeName), with fixed volumes. Only
// the controllers write it. The target follows it on its lane. The source finds it by
// kNameOnVolume.
//
// Rounds     Each kRoundSeconds, the source takes a snapshot if a file has changed, and sends the
//            difference with a ticket that only the volumes' present node gets. The target syncs
//            it, then marks it, then answers. Both put the copy's time into their heartbeats, so a
//            round writes nothing to the store.
// Snapshots  After a round, the source also sends its new snapshots, except hourly ones. Each copy
//            is an automatic LocalSnapshot of the target with the same id, which a revert can use.
// Order      A round replaces the copy only if the source's pool has gone through the copy's round.
//            Otherwise the source has gone back in time: it stops its Pods, and the phase is Ahead.
//            A person then fails over, or deletes this object. Either sets the other files aside.
// Switch     A VolumeMove (moves.h) whose status.standby is this object's uid. In place of a copy
//            by rsync, the target clones a marked round under the mark `incoming`. The switch
//            deletes this object, and creates no kept volume: the source turns its directories
//            into a LocalSnapshot whose id is that uid.
// Planned    The source fences its files, and names a round that began after their last write.
// Failover   The move goes from Pending to Stopping, and status.failover names it. Its source takes
//            no part. The target checks the move's conditions, and reports Verified. The switch
//            also deletes the source's Pods.
//
// Confirmation. The source records the pair durably before its first round. After a boot, it lets
// nothing use the volumes until the store or the target has confirmed them. The target stops
// confirming with its first mark `incoming`, and remembers a switch. The store's word isn't enough
// after a restore of the cluster. A confirmation lasts until the next boot.
//
// Automatic failover (spec.automatic). The source's Pods communicate only under a lease or a
// waiver, and a failover needs both the target and the store. So any two of the three decide.
// Rounds     Come each kLeasedRoundSeconds. The target issues their tickets itself, to the holder
//            of the key in status.lease, so they need no store.
// Lease      After a round, the target grants one until kLeaseSeconds after that round's start.
//            The source's kernel enforces it. The target keeps it only in memory.
// Waiver     Before its lease ends, a source whose pool works asks the target to drop the lease, or
//            sets status.lease.alone. Either rules a failover out, so it lifts the fence. It clears
//            `alone` once it has a lease again.
// Failover   The target reports the end of the lease, and the controller creates a move. The store
//            refuses to begin it while `alone` is set, and to set `alone` while it is active. The
//            target promotes only if the lease has ended, and is from the cluster's last restore.
#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "services/common/kinds/storage/moves.h"

namespace kubus::standbys {

// Of a claim: "true" gives it a standby, and kAutomatic also an automatic failover.
inline constexpr std::string_view kWanted = "kubus.io/standby", kAutomatic = "automatic";
// Of a Node whose kubelet can hold and grant leases.
inline constexpr std::string_view kHoldsLeases = "kubus.io/holds-leases";
// Of a volume: its VolumeStandby, and the node in whose pool it has a second share.
inline constexpr std::string_view kNameOnVolume = "kubus.io/standby-name",
                                  kNodeOnVolume = "kubus.io/standby-node";
// Of a volume: "NODE/UID" for each of its last switches to a standby, separated by commas.
inline constexpr std::string_view kLeft = "kubus.io/left-nodes";
// Of a LocalSnapshot on another node than its claim: the name of the volume, which proves that the
// files are this claim's.
inline constexpr std::string_view kFilesOf = "kubus.io/files-of";
// The subresource of its byte streams, and the operation of their StreamCommands.
inline constexpr std::string_view kStream = "standby";
// In the status of a Pod whose files aren't confirmed, before the node's name.
inline constexpr std::string_view kHowToOverrule = "To use the files on ";
// In the message of a VolumeRevert that has succeeded before its standby got the files.
inline constexpr std::string_view kLacksRevert = "a failover would now bring the later writes back";
inline constexpr int64_t kRoundSeconds = 10, kCurrentSeconds = 30;
// A failover loses no more writes than a lease lasts.
inline constexpr int64_t kLeasedRoundSeconds = 5, kLeaseSeconds = 15;

enum class Phase : uint8_t { kUnplaced, kCopying, kCurrent, kBehind, kAhead };
std::string_view name_of(Phase phase);

// status.automatic
enum class Automatic : uint8_t { kOff, kRefused, kSuspended, kArmed, kDue };
std::string_view name_of(Automatic state);

struct AutomaticState {
  Automatic state = Automatic::kOff;
  std::string message = {};
  int64_t time = 0;
  bool operator==(const AutomaticState&) const = default;
};

// The controller's part of the status of a VolumeStandby. Times are Unix seconds; 0: there is none.
struct State {
  Phase phase = Phase::kUnplaced;
  std::string message = {}, obstacle = {}, failover = {};
  int64_t phase_time = 0, copy_time = 0, compared_time = 0, differed_time = 0;
  AutomaticState automatic = {};

  bool has_copy() const { return phase != Phase::kUnplaced && phase != Phase::kCopying; }
  bool operator==(const State&) const = default;
};

struct Standby {
  explicit Standby(const Object& standby);
  bool has_claim(std::string_view name) const;

  std::string source, target, source_endpoint, target_endpoint;
  std::vector<moves::Volume> volumes;  // `pool_bytes` is the capacity
  std::vector<std::string> images, never_pulled, pull_secrets;
  bool is_automatic = false;
  State state;
  bool is_alone = false;  // status.lease
  std::string key_digest;
};

// As the target sees it.
enum class Lease : uint8_t { kNone, kHeld, kEnded };

// What the heartbeat of either node says about a VolumeStandby.
struct Report {
  std::string uid = {}, error = {};
  int64_t copy_time = 0, compared_time = 0, differed_time = 0;
  std::string obstacle = {};  // to the start of the Pods, such as a missing image
  bool is_outdated = false;   // the source's files are older than the copy, or missing
  Lease lease = Lease::kNone;
  bool has_pool_failed = false;  // of the source, as is the next
  std::string fence_error = {};
};
Buffer encode_heartbeat(bool starting, const std::vector<Report>& reports);
std::vector<Report> reports_in_heartbeat(ByteView bytes);

const schema::KindInfo& kind();

// Returns the source's request for a ticket to the target; see moves::copy_stream_request().
wire::RequestT stream_request(const ObjectKey& standby, const std::string& uid,
                              std::vector<std::string> words);

// Returns why no fence can hold the Pod; "" if one can.
std::string obstacle_to_fence(const Object& pod);

// Returns the two commands that end the phase Ahead.
std::string choice_of_copies(const ObjectKey& standby, std::string_view source);

// Returns kLeft for the volume after its switch from `node`.
std::string left_after_switch(const Object& volume, std::string_view node, std::string_view uid);
bool has_left(const Object& volume, std::string_view node, std::string_view uid);
// Returns the node before the volume's last switch to a standby; "" if it had none.
std::string_view last_left(const Object& volume);

}  // namespace kubus::standbys
