// Injects the faults of a scenario, at times and into targets that the seed chooses. Each fault
// ends after a while, at the latest with heal().
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/cluster/cluster.h"
#include "tests/sim/scenario/scenario.h"
#include "tests/sim/story.h"

namespace kubus::sim {

struct MemberMachine;

class Injector {
 public:
  Injector(Cluster& cluster, Story& story) : cluster_(cluster), story_(story) {}

  void begin(const std::vector<Step>& steps);
  // Ends all faults and injects no more.
  void heal();
  // Returns how often each fault was injected.
  const std::map<std::string, size_t>& counts() const { return counts_; }

 private:
  void arm(const Step& step);
  void strike(const Step& step);
  void repair_later(const Step& step, std::function<void()> repair);
  void count(const Step& step, const std::string& target);
  std::vector<Process*> processes(const std::string& which, bool running);

  void kill(const Step& step);
  void on_host(const Step& step);
  void power_off(const Step& step);
  void unplug(const Step& step);
  void filter_probes(const Step& step);
  void isolate(const Step& step);
  void end_container(const Step& step);
  void runtime(const Step& step);
  void disk_full(const Step& step);
  void restart_bus(const Step& step);
  void target(const Step& step);
  void slow_down(const Step& step, unsigned permille);
  void jump(const Step& step, const std::function<void(bus::Duration)>& move);
  void jump_all(const Step& step);
  void afflict(const Step& step, bus::sim::Host& host, std::function<bool()> lives);

  MemberMachine* pick_member();
  void partition(const Step& step);
  void power_cut(const Step& step);
  void restart_member(const Step& step);
  void replace_member(const Step& step);

  bus::Ports ports() { return cluster_.outside("faults").ports(); }
  template <class T>
  T* pick(const std::vector<T*>& from) {
    return from.empty() ? nullptr : from[ports().random.below(from.size())];
  }

  Cluster& cluster_;
  Story& story_;
  std::map<std::string, size_t> counts_;
  std::map<size_t, std::unique_ptr<bus::Timer>> timers_;  // the next fault of each step
  std::map<size_t, std::pair<std::unique_ptr<bus::Timer>, std::function<void()>>> repairs_;
  size_t next_ = 0;
  bool replacing_ = false;
};

}  // namespace kubus::sim
