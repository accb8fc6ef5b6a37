// A node's part in VolumeStandbys (kinds/storage/standbys.h), as their source and as their target.
// Loop thread only.
#pragma once

#include "agents/kubelet/storage/standbys/replica.h"
#include "agents/kubelet/storage/standbys/source.h"

namespace kubus::kubelet {

class StandbyAgent final : public VolumeMover::Standbys {
 public:
  // It follows the store only once the pool is mounted.
  StandbyAgent(StandbyEdges edges, std::shared_ptr<Subvolumes> subvolumes, std::string state_dir);
  ~StandbyAgent() override;

  // Call it when the pool has become usable.
  void wake(bus::Duration delay = {});
  // Returns why nothing may begin to use, move or delete the volume's directory now.
  Status check_free(const std::string& volume) const;
  std::vector<standbys::Report> reports() const;
  std::vector<Holder> holders_of(const Subvolume& round) const { return disk_.holders_of(round); }
  // Returns the volumes whose standby this node is.
  std::vector<snapshots::Volume> copied_volumes() const;
  std::vector<SpareRounds> spare_rounds() const;
  void drop_rounds(const std::string& uid);  // those that spare_rounds() has just returned
  // Calls back once the standbys of these volumes have all writes from before this call, or with
  // the reason why one hasn't within `limit`. No volumes: all of the node, with their new
  // snapshots. It may call back at once.
  void catch_up(const std::vector<std::string>& volumes, bus::Duration limit, MoveFiles::Done done);
  // The steps of a shutdown, which can be repeated. Once no container runs, send_last_rounds()
  // returns whether they are still under way. They end soon after the Pods' grace period.
  void begin_shutdown(bus::Duration grace);
  bool send_last_rounds();
  void cancel_shutdown() { shutdown_.reset(); }
  // Calls back, perhaps at once, when all leases are waived and their fences lifted.
  void prepare_exit(const std::function<void()>& done);
  // Returns whether the leases of the Pod's claims let a container start in the sandbox.
  bool admits(const Object& pod, const std::string& sandbox);
  // Returns why no fence can hold the Pod; "" if one can.
  std::string obstacle_to_fence(const Object& pod) const;
  // Returns whether a fence may be why the Pod doesn't answer.
  bool was_fenced_lately(const Object& pod) const;
  // Those whose copies this node keeps.
  const kit::Informer& informer() const { return standbys_; }

  bool is_source_of(const std::string& volume) const override;
  void flush(const std::string& uid, VolumeMover::RoundDone done) override;
  void clone(const moves::Move& move, const std::string& round, MoveFiles::Done done) override;
  Status admit(const CopyRequest& request, const StandbyReplica::SenderPtr& sender) override;

 private:
  struct CatchUp {
    MoveFiles::Done done;
    std::vector<std::string> volumes = {};
    size_t missing = 0;  // results of sources
    Status status = {};
    std::unique_ptr<bus::Timer> deadline = {};
  };

  struct Shutdown {
    bus::Instant deadline;
    bool has_begun = false, has_ended = false;  // the last rounds
    Lifetime lifetime;
  };

  void watch();
  void export_ages();
  void hold_paired_volumes();
  void drop_ended_sources();
  void end_catch_up(uint64_t id, const Status& status);
  bool is_taken(const std::string& volume) const;
  Status check_new_replica(const StandbyRecord& record) const;
  void follow_standbys();
  void find_sources();
  void begin_source(const Object& standby, const std::string& restore);
  Confirmation confirmation_of(const std::string& uid) const;
  PeerAnswer answer(const std::string& subject);
  std::vector<StandbySource*> sources_of(const Object& pod) const;

  StandbyEdges edges_;
  StandbyDisk disk_;
  kit::Informer standbys_;
  bool follows_ = false;
  // By the uid of the VolumeStandby.
  std::map<std::string, std::unique_ptr<StandbySource>> sources_;
  std::map<std::string, std::unique_ptr<StandbyReplica>> replicas_;
  std::map<std::string, std::string> refusals_;
  std::set<ObjectKey> reading_;
  std::map<ObjectKey, std::string> without_files_;  // uids of those whose source this node would be
  // Until when all volumes wait for the store to name their standbys; nothing: it has.
  std::optional<bus::Instant> await_store_until_;
  // Volumes whose present pair hasn't checked them, and how long they wait for its standby.
  std::map<std::string, bus::Instant> held_;
  std::map<uint64_t, CatchUp> catch_ups_;
  uint64_t last_catch_up_ = 0;
  std::unique_ptr<Shutdown> shutdown_;
  std::set<std::map<std::string, std::string>> exported_;  // the labels of the gauges
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
