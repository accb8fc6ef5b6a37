// Metrics from aggregated APIs: metrics-server, and adapters for custom and external metrics. The
// gateways pass the queries on. Loop thread only.
#pragma once

#include <boost/json/value.hpp>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>

#include "bus/kit/client.h"

namespace kubus::controllers::autoscaler {

// The items that a server has returned, by the position of their metric in the spec.
using Readings = std::map<size_t, Result<boost::json::array>>;

struct MetricScope {
  std::string ns, pods;  // the autoscaler's namespace, and the selector of its target's Pods
  const schema::Registry& kinds;
  // Whether the APIService of that name has a server.
  std::function<bool(const std::string&)> is_aggregated;
};

// Returns the MetricsQuery of schemas/bus/reports.fbs for a metric of an autoscaler's spec; an
// empty object if no server is registered for it. Pure.
Result<boost::json::object> query_for(const boost::json::value& metric, const MetricScope& scope);

// Destroying it cancels its queries.
class AdapterReader {
 public:
  AdapterReader(bus::Ports ports, const kit::Client& client) : ports_(ports), client_(client) {}
  AdapterReader(const AdapterReader&) = delete;
  AdapterReader& operator=(const AdapterReader&) = delete;

  // Calls `done` once, within twelve seconds; at once if no metric has a server.
  void read(const boost::json::array& metrics, const MetricScope& scope,
            std::function<void(Readings)> done);

 private:
  struct Reading {
    Readings readings;
    std::map<size_t, std::unique_ptr<bus::Subscription>> awaited;
    std::function<void(Readings)> done;
    std::unique_ptr<bus::Timer> timer;
  };
  using At = std::list<Reading>::iterator;
  void on_answer(At reading, size_t metric, const bus::Message& message);
  void finish_after(At reading, bus::Duration delay);

  bus::Ports ports_;
  const kit::Client& client_;
  std::list<Reading> running_;
};

}  // namespace kubus::controllers::autoscaler
