// The standby's end of one pair. Loop thread only.
#pragma once

#include "agents/kubelet/storage/standbys/leases/lease_grant.h"
#include "agents/kubelet/storage/standbys/standby_edges.h"

namespace kubus::kubelet {

class StandbyReplica {
 public:
  using SenderPtr = std::shared_ptr<MoveFiles::Sender>;

  StandbyReplica(const StandbyEdges& edges, StandbyDisk& disk, StandbyRecord record);

  const StandbyRecord& record() const { return record_; }
  standbys::Report report() const;
  // Answers the source's question whether its files are still the valid ones.
  Confirmation confirmation() const;

  // Returns the round of the copy that this source has sent; "" if there is none.
  std::string copy_round() const { return has_copy() ? record_.rounds.front() : ""; }

  // Must be called after each change of the VolumeStandby, and each second. Empty: it is gone.
  void follow(const Object& standby);
  // Returns why the volume of a round is refused. Otherwise it answers the sender by itself.
  Status admit(const RoundOffer& offer, const SenderPtr& sender);
  // The same for a snapshot, whose copy becomes an automatic LocalSnapshot of this node.
  Status admit(const SnapshotOffer& offer, const SenderPtr& sender);
  // Refuses a call without the key of the pair.
  PairReply answer(const PairCall& call);
  // See VolumeMover::Standbys.
  void clone(const std::vector<moves::Volume>& volumes, const std::string& round,
             StandbyDisk::Done done);

 private:
  bool has_copy() const;
  Status check_role() const;
  Status check_open() const;
  Status check_order(const RoundOffer& offer);
  void change(const StandbyRecord& next, StandbyDisk::Done done);
  void on_arrived(const RoundOffer& offer, const SenderPtr& sender);
  void on_arrived(const SnapshotOffer& offer, const SnapshotRecord& copy, const SenderPtr& sender);
  void drop_broken_arrivals();
  void compare(const RoundOffer& offer);
  void end();
  void set_copy_aside(const StandbyRecord& next);

  // ---- failover.cc ----
  Result<stream::Ticket> issue_ticket(const std::vector<std::string>& words) const;
  void read_failover();
  std::string obstacle_to_automatic(const moves::Move& move) const;
  void promote(const Object& move);
  void report_failover(const Object& move, const moves::Report& report);

  const StandbyEdges& edges_;
  StandbyDisk& disk_;
  StandbyRecord record_;  // as on the disk, but rounds without changes advance `copy_time`
  Object standby_;
  bool has_followed_ = false;
  LeaseGrant lease_{edges_.ports.random.uuid(), edges_.ports.clock.now()};
  bool saves_ = false, fails_over_ = false, compares_ = false, ends_ = false;
  bool is_damaged_ = record_.is_damaged;  // it is no parent, and only force promotes it
  std::string error_;
  std::string round_set_aside_;
  int64_t compared_time_ = 0, differed_time_ = 0;

  // ---- the round that arrives ----
  StandbyDisk::Pin round_, compared_;
  std::map<std::string, std::string> parents_;  // of its volumes so far
  StandbyDisk::Pin snapshot_;
  std::vector<std::string> snapshot_volumes_;  // that have arrived
  SenderPtr sender_;
  bus::Instant arrived_at_;  // the last volume
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
