// Sums the calls that all nodes publish, and runs a CallDetector for each workload. As with
// RequestAlarms, a process that doesn't lead does so too. Loop thread only.
#pragma once

#include <memory>
#include <set>
#include <string>

#include "services/controllers/controller.h"
#include "services/controllers/index.h"
#include "services/controllers/problems/call_detector.h"

namespace kubus::controllers::problems {

// Of a Problem: what the next leader needs to continue its alarm.
inline constexpr const char* kCallAlarmAnnotation = "kubus.io/call-alarm";
std::string annotation_of(const CallAlarm& alarm);

class CallAlarms {
 public:
  CallAlarms(Shared& shared, std::function<void(const ObjectKey& workload)> on_change);
  CallAlarms(const CallAlarms&) = delete;

  // For a Deployment, StatefulSet or DaemonSet.
  CallDetector& of(const Object& workload);
  // Call it when this process begins to lead. The alarms in the Problems then replace its own.
  void take_over();

 private:
  struct State {
    std::string uid;
    CallDetector detector;
    bool knows_problem = false;
  };
  void on_message(const bus::Message& message);
  void await_interval();
  void on_interval();
  bool is_restarting(const std::string& ns, const calls::Peer& peer) const;
  bool is_reported(const std::string& ns, int64_t since) const;

  Shared& shared_;
  std::function<void(const ObjectKey&)> on_change_;
  kit::Informer &services_, &problems_;
  const ObjectIndex& pods_;
  std::map<std::string, kit::Informer*, std::less<>> workloads_;  // by the kind's singular
  std::map<ObjectKey, State> states_;
  std::map<ObjectKey, CallDetector::Interval> arrived_;  // also has each workload with an alarm
  std::unique_ptr<bus::Timer> timer_;
  std::unique_ptr<bus::Subscription> subscription_;
};

}  // namespace kubus::controllers::problems
