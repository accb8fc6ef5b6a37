// Sends the rounds of one source, one at a time. Loop thread only.
#pragma once

#include "agents/kubelet/storage/standbys/standby_edges.h"

namespace kubus::kubelet {

class RoundSender {
 public:
  // It changes and saves `record`, which outlives it.
  RoundSender(const StandbyEdges& edges, StandbyDisk& disk, StandbyRecord& record)
      : edges_(edges), disk_(disk), record_(record) {}

  // Whether send() may be called. After a start or a failed round, the standby must be asked first.
  bool knows_copy() const { return knows_copy_; }
  // `is_seen`: the files have gone through the answer's round, or the standby has none.
  void set_copy(const PeerAnswer& answer, bool is_seen);
  // After a success, the record's newest round has all writes from before this call, and the
  // standby has marked it.
  void send(StandbyDisk::Done done);
  // Ends a slow stream and gives up its snapshots, if the pool is almost full.
  void give_way();
  // Returns nothing while a round is under way, or the next one needs what is there.
  std::optional<SpareRounds::Reason> why_spare() const;
  void drop_spare();

 private:
  void take();
  void offer(size_t index);
  std::string parent_of(const std::string& volume) const;
  void on_sent(size_t index, const std::string& parent, const Status& status);
  void on_acknowledged();
  void compare();
  bool is_stalled() const;
  void give_up_rounds();
  void finish(const Status& status);

  const StandbyEdges& edges_;
  StandbyDisk& disk_;
  StandbyRecord& record_;

  static constexpr size_t kRandomLetters = 10;
  std::string series_ = edges_.ports.random.suffix(kRandomLetters);
  bool knows_copy_ = false;
  bool checks_order_ = false;           // the standby does, unless it runs release 0.4.0
  std::optional<std::string> follows_;  // see RoundOffer

  // ---- the round ----
  StandbyDisk::Done done_;
  StandbyDisk::Pin round_;
  int64_t time_ = 0;
  bool sends_digest_ = false;
  MoveFiles::Work work_;
  Lifetime of_round_;

  std::set<std::pair<std::string, std::string>> missing_;  // on the standby: volumes and rounds
  int failed_streams_ = 0;
  // When the snapshots last held no space, and the pool's use then.
  bus::Instant free_at_ = edges_.ports.clock.now();
  int64_t used_percent_ = disk_.used_percent();
  StandbyDisk::Pin compared_;
  std::string digest_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
