// The administrator of the databases with standbys. See make_switcher().
#pragma once

#include "services/common/kinds/storage/standbys.h"
#include "tests/sim/cluster/delays.h"
#include "tests/sim/workload/user.h"

namespace kubus::sim {

class Switcher : public User {
 public:
  Switcher(Stage& stage, const Step& step);
  ~Switcher() override { stage_.cluster.on_chance = nullptr; }
  void stop() override;

 protected:
  void act() override;
  // Returns "" if nothing is left to wait for after the faults.
  virtual std::string unfinished() const;

  bool one_in(uint64_t n) { return ports_.random.below(n) == 0; }
  void order(const char* resource, boost::json::object object);
  void fail_over(const std::string& claim, const standbys::Standby& standby, bool force);
  void snapshot_or_revert(const std::string& claim, const standbys::Standby& standby);

  Delays delays_{ports_};  // stop() cancels them
  uint64_t rarity_ = 1;    // divides the chances of Cluster::strikes()

 private:
  void on_move(const kit::EventView& event, const moves::Move& before);
  void plug(const std::string& node, bool is_plugged);
  void unplug(const std::string& node);
  void reboot(const std::string& node, uint64_t max_ms);
  void finish(int seconds);

  int count_ = 0;
};

}  // namespace kubus::sim
