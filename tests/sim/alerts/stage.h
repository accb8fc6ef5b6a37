// A simulated cluster with a chat and a monitor, which records the truth once a second. The store,
// the scheduler, the controllers, the kubelets and the sender are those that ship.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "services/common/kinds/requests/figures.h"
#include "tests/sim/alerts/programs.h"
#include "tests/sim/plan/site.h"

namespace kubus::sim::alerts {

class Stage {
 public:
  // With one node, the control plane is on that machine. With three, it runs elsewhere.
  Stage(uint64_t seed, int nodes);

  int nodes() const { return static_cast<int>(cluster_.machines().size()); }
  int now() const { return static_cast<int>(record.seconds.size()); }
  void at(int time, std::function<void()> action) { agenda_.emplace(time, std::move(action)); }
  void note(const std::string& text);
  // Runs until the agenda is empty, and then until nothing has changed for that long.
  void run(int steady_seconds);
  // Sets all clocks forward, in place of hours in which nothing happens.
  void skip(bus::Duration time);

  // Throws later if the store refuses it.
  void write(const Operations& operations);
  // A fault that nobody has ordered begins or ends.
  void begin_harm(Application application) { ++faults_.at(application); }
  void end_harm(Application application) { --faults_.at(application); }
  void crash(Subject subject);

  // Moves and stops the Pods as `kubus down` does, and then turns the machine off.
  void shut_down(int node, const std::function<void()>& done);
  void power_off(int node);
  void power_on(int node);
  // Kills a process of the control plane, which starts again after that time.
  void interrupt(const std::string& process, int seconds);

  Programs programs;
  Record record;
  bool chat_fails = false, has_visitors = false;
  int run_limit_seconds = 0;  // a scheduled run that takes longer has failed

 private:
  class Client;
  Machine& machine(int node) { return *cluster_.machines().at(node); }
  Containers& containers(int node) { return static_cast<Containers&>(*machine(node).runtime); }
  void add_sender(const std::string& name);
  void set_control_plane(bool on);
  void stop_pods(int node, const std::function<void()>& done);
  void run_second();
  void send_visitors();
  Condition condition_of(Subject subject);

  Cluster cluster_;
  bus::Ports ports_;
  kit::Client admin_;
  std::multimap<int, std::function<void()>> agenda_;
  std::array<int, kApplications> faults_{};
  requests::Figures visits_{
      {"shop", "ingresses", "front"}, "n1", 0, requests::kIntervalSeconds, {}};
  bool has_heartbeat_ = false;
  std::string refusal_;
};

}  // namespace kubus::sim::alerts
