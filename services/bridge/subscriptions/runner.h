// Runs one Subscription: a route to its target, for as long as the store confirms the writer's
// rights, and its status. Loop thread only.
#pragma once

#include <boost/json/object.hpp>
#include <functional>
#include <memory>
#include <string>

#include "schemas/lib/base/lifetime.h"
#include "services/bridge/route.h"
#include "services/bridge/sinks/targets.h"
#include "services/bridge/subscriptions/failing_sites.h"
#include "services/bridge/subscriptions/pulse.h"
#include "services/bridge/subscriptions/shared_memory.h"
#include "services/common/kinds/subscriptions/filter.h"

namespace kubus::bridge {

class Runner : private Positions {
 public:
  struct Shared {
    bus::Ports ports;
    kit::Client& client;
    TargetFactory make_target;
    std::string source;  // of CloudEvents
    kit::Fence fence = {};
    size_t count = 0;  // of Subscriptions, which share the memory for queues
    SharedItems items = {};
    // Targets that fail have turns of their own, so their retries delay nobody else.
    Turns first_attempts{ports.clock}, retries{ports.clock};
    std::optional<Pulse> pulse = {};                 // from the first heartbeat on
    std::optional<FailingSites> failing_sites = {};  // from the first grouped Subscription on
    // False if the cluster has Subscriptions to all its Problems, and none of them delivers.
    std::function<bool()> can_alert = {};
  };

  // Continues at the position in the status. `shared` outlives the runner.
  Runner(Shared& shared, Object subscription);
  Runner(const Runner&) = delete;

  // Starts again if the words in spec.kinds name other kinds now.
  void on_kinds_changed();
  void on_rights_changed() { check({}); }
  // Takes a newer version of the same object.
  void update(Object subscription);
  std::string_view uid() const { return object_.uid(); }

 private:
  class Gate;

  Result<std::optional<Revision>> read(const std::string& route) override;
  void keep(const std::string& route, Revision position, std::function<void(Status)> done) override;

  // Reads the Subscription and its Secret with the writer's rights, and starts or stops the route
  // accordingly. `done` may be empty; it isn't called if the runner is destroyed.
  void check(std::function<void(Status)> done);
  Status on_checked(const kit::Answer& answer);
  void check_later(const Status& result);
  void vouch(std::function<void(Status)> done);
  void add_alerting(const boost::json::object& spec, const subscriptions::Filter& filter,
                    TargetContext* context);
  Status start_route(SecretData secret);
  void stop_route();
  void drop_earlier_failure_later();
  Status block(std::string state, const Error& why);
  std::string_view pending_test() const;
  void run_test();
  void catch_up_later();

  boost::json::object next_status() const;
  void report_within(bus::Duration delay);
  void report();

  Shared& shared_;
  Object object_;
  Revision position_;            // while there is no route
  std::vector<uint16_t> kinds_;  // the numbers of those in spec.kinds
  SecretData secret_;            // that the sink was created with
  // Why there is no route: the state and its error. Empty before the first check.
  std::string blocked_, blocked_by_;
  std::string failure_;              // of a delivery since the last report
  std::string sample_failure_;       // until the target accepts something
  std::string earlier_failure_;      // of the route before, until this one has tried the target
  boost::json::object status_;       // as last written
  boost::json::object test_;         // the latest result
  boost::json::object memory_;       // of the sink, while there is no route
  bool store_lacks_memory_ = false;  // it has just refused that field, as one of 0.4.0 does
  int64_t delivered_at_ = 0;         // unix seconds; 0: not by this runner
  bool testing_ = false, writing_ = false;
  bool position_due_ = false;  // write the position even if nothing else changed
  bus::Instant report_at_;
  bus::Instant progress_from_;  // until then, progress alone isn't written
  std::unique_ptr<bus::Timer> check_timer_, report_timer_, catch_up_timer_, failure_timer_;
  TargetSink* sink_ = nullptr;  // owned by the route
  std::unique_ptr<Route> route_;
  Lifetime lifetime_;
};

}  // namespace kubus::bridge
