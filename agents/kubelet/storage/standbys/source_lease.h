// A source's lease and its waivers (kinds/storage/standbys.h). It does nothing unless the record
// has a key. Loop thread only.
//
// At most one exchange counts at a time: a renewal, or the search for a waiver. Beginning either
// drops the answers of the other, because its request may undo them.
#pragma once

#include "agents/kubelet/storage/standbys/leases/pair_call.h"
#include "agents/kubelet/storage/standbys/pod_fences.h"

namespace kubus::kubelet {

// Sends the call with the record's uid and key.
void call_standby(const StandbyEdges& edges, const StandbyRecord& record, PairCall call,
                  std::function<void(const Result<PairReply>&)> done);

class SourceLease {
 public:
  // `record` outlives it.
  SourceLease(const StandbyEdges& edges, const StandbyRecord& record, std::string overrule_file);

  // Returns the end of the lease that a round earns if it begins now.
  pool::LeaseEnd end_for_new_round() const;
  // Call it when the standby has acknowledged that round.
  void renew(const pool::LeaseEnd& end);
  // Call it with each fresh read of the VolumeStandby, once the record's key is on the disk.
  void publish(const Object& standby);

  // Calls back, perhaps at once, when no automatic failover can use the present copy.
  void waive(std::function<void()> done);
  // The same before the kubelet ends. It renews no lease afterwards.
  void waive_for_good(std::function<void()> done);
  // For files that are no longer the valid ones: the fences close when the lease ends.
  void abandon();
  // Lifts the fences without a waiver, on root's order.
  void overrule();
  // Lifts the fences of a pair that has ended. Returns whether that is complete.
  bool lift();

  // Returns whether a container may start in the sandbox. Pods are woken when that changes.
  bool admits(const std::string& sandbox);
  bool is_closed() const;
  // Returns whether the fences are closed, or were so a moment ago.
  bool was_closed_lately() const;
  void add_to(standbys::Report* report) const;

 private:
  enum class State : uint8_t {
    kUnsure,  // the standby may count on the fences
    kRenewing,
    kGranted,
    kWaiving,
    kWaived,
    kAbandoned
  };

  // The requests for one waiver.
  struct Search {
    bool has_probed = false, probes = false, asks_standby = false, asks_store = false;
    bool has_warned = false;
    std::optional<std::string> other_restore = {};  // that the store has
  };

  void enter(State state);
  void watch();
  bool wants_lease() const;
  bool needs_waiver() const;
  void send_renewal(const pool::LeaseEnd& end, int attempts);
  void on_fence_failed(const Error& error);
  void seek_waiver();
  void ask_store();
  void on_waived();
  void set_free();
  void write_status(boost::json::object lease, Revision revision,
                    kit::Client::Done<Object> done) const;

  const StandbyEdges& edges_;
  const StandbyRecord& record_;
  std::string overrule_file_;
  PodFences fences_;
  State state_ = State::kUnsure;
  bus::Instant entered_at_;
  Search search_;
  std::string nonce_;
  bool is_free_ = false;  // containers may start while there is no fence
  bool holds_pods_ = false, is_ending_ = false, has_pool_failed_ = false;
  std::string fence_error_;
  bus::Instant fence_again_at_;
  std::optional<bus::Instant> closed_at_;       // when the fences were last seen closed
  std::vector<std::function<void()>> waiting_;  // for a waiver
  std::unique_ptr<bus::Timer> timer_;
  Lifetime of_state_;
};

}  // namespace kubus::kubelet
