// Sums the figures of all Ingress agents, and runs a Detector for each route. A process that
// doesn't lead does so too, so that it knows the routes' past when it takes over. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "services/common/kinds/requests/detector.h"
#include "services/controllers/controller.h"

namespace kubus::controllers::problems {

// Of a Problem: what a process that starts needs to continue its alarm.
inline constexpr const char* kAlarmAnnotation = "kubus.io/request-alarm";
std::string annotation_of(const requests::Alarm& alarm);
// Returns the time until the metrics of the present interval have arrived from all nodes.
bus::Duration rest_of_interval(bus::Clock& clock);

class RequestAlarms {
 public:
  RequestAlarms(Shared& shared, std::function<void(const ObjectKey& route)> on_change);
  RequestAlarms(const RequestAlarms&) = delete;

  std::optional<requests::Alarm> of(const Object& route) {
    return state_of(route).detector.alarm();
  }
  // Returns whether good requests have ended the route's last alarm.
  bool has_recovered(const Object& route) { return state_of(route).detector.has_recovered(); }
  // Returns whether most of the route's latest requests have failed, a few seconds ago.
  bool is_failing(const Object& route);
  // Call it when this process begins to lead. One that started during an outage has no alarm of its
  // own, and must continue the alarms in the Problems.
  void take_over();
  // As in the Detector.
  int64_t last_bad(const Object& route) { return state_of(route).detector.last_bad(); }

 private:
  struct State {
    std::string uid;
    requests::Detector detector;
    bool knows_problem = false;
    bus::Instant failing_until;
    std::unique_ptr<bus::Timer> silence, settling;  // set while there is an alarm
  };
  void await_requests(const ObjectKey& route, State* state);
  void settle_later(const ObjectKey& route, State* state);
  State& state_of(const Object& route);
  Object find(const requests::RouteName& route) const;
  void on_message(const bus::Message& message);
  void on_interval();

  Shared& shared_;
  std::function<void(const ObjectKey&)> on_change_;
  std::map<std::string_view, kit::Informer*> routes_;  // by resource
  kit::Informer& problems_;
  std::map<ObjectKey, State> states_;
  std::map<requests::RouteName, std::map<std::string, requests::Tally>> arrived_;  // by rule
  std::map<std::string, bus::Instant, std::less<>> changed_;                       // by namespace
  std::unique_ptr<bus::Timer> timer_;
  std::unique_ptr<bus::Subscription> subscription_;
};

}  // namespace kubus::controllers::problems
