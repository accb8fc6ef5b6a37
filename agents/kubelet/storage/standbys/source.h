// The node of the valid files in one pair: finds out whether they still are, sends them, and sets
// them aside after a switch. Loop thread only.
#pragma once

#include "agents/kubelet/storage/standbys/rounds.h"
#include "agents/kubelet/storage/standbys/snapshot_sender.h"
#include "agents/kubelet/storage/standbys/source_lease.h"
#include "agents/kubelet/storage/standbys/validity.h"

namespace kubus::kubelet {

class StandbySource {
 public:
  // `is_new`: the store has just confirmed the files, and the record isn't on the disk yet.
  StandbySource(const StandbyEdges& edges, StandbyDisk& disk, StandbyRecord record, bool is_new);

  const StandbyRecord& record() const { return record_; }
  bool has_ended() const { return has_ended_; }
  // Whether the store has this pair, and the source has compared its files with the standby's copy
  // or has found the standby silent.
  bool has_checked_files() const { return is_in_store_ && has_asked_; }
  RoundSender& rounds() { return rounds_; }
  SourceLease& lease() { return lease_; }
  standbys::Report report() const;
  // Returns why nothing may use the volumes now.
  Status check_valid() const;
  // Must be called each second.
  void watch();
  enum class Flush : uint8_t { kRound, kRoundAndSnapshots };
  // See VolumeMover::Standbys. The next step may be repeating a failure, so `attempts` can help.
  void flush(Flush what, VolumeMover::RoundDone done, int attempts = 1);

 private:
  struct Reading {
    Object standby;  // empty: the pair has ended
    std::vector<moves::Volume> left;
    std::string restore;
  };

  bool is_outdated() const { return !record_.newer_round.empty(); }
  std::string why_unusable() const;
  void confirm();
  void overrule();
  void ask_standby();
  void on_answer(const Result<PeerAnswer>& answer);
  Result<bool> compare_with(const PeerAnswer& answer);
  void kill_containers();
  void supersede();
  void expose_dead_disk();
  bool has_news() const;
  bus::Duration round_period() const;
  bool sends_without_store() const;

  // ---- the steps, of which one runs at a time ----
  void continue_after(bus::Duration delay);
  void retry(const Error& error, bus::Duration delay = std::chrono::seconds(1));
  void read_standby();
  void end_reading(const Error& error);
  void read_volume(Reading reading, size_t index);
  void act_on(const Reading& reading);
  void follow_spec(const Object& standby);
  void prepare_round(bool has_read);
  void send_round();
  void set_aside(const std::vector<moves::Volume>& left);
  void discard(std::vector<snapshots::Volume> volumes);
  void end();

  const StandbyEdges& edges_;
  StandbyDisk& disk_;
  StandbyRecord record_;
  RoundSender rounds_;
  SnapshotSender snapshots_;
  SourceLease lease_;
  bool is_confirmed_, is_saved_, is_in_store_;
  bool is_superseded_ = false, is_idle_ = false, has_ended_ = false, asks_ = false;
  bool has_asked_ = false;
  std::optional<Confirmation> answer_;  // since the last acknowledged round
  bus::Instant ask_at_, read_at_, probe_at_;
  std::string error_;
  std::vector<std::pair<Flush, VolumeMover::RoundDone>> flushes_;  // that wait for the next round
  std::unique_ptr<bus::Timer> timer_;
  Lifetime of_reading_, lifetime_;
};

}  // namespace kubus::kubelet
