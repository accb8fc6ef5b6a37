// Follows the metrics of requests, which show an outage some seconds before its Problem opens.
// Loop thread only.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "bus/kit/client.h"

namespace kubus::bridge {

class FailingSites {
 public:
  FailingSites(bus::Ports ports, const bus::Subjects& subjects);
  FailingSites(const FailingSites&) = delete;

  // Returns whether most requests of a route in that namespace have failed a few seconds ago.
  bool include(const std::string& ns) const;

 private:
  void on_metrics(const bus::Message& message);

  bus::Clock& clock_;
  std::map<std::string, bus::Instant> failing_until_;  // by namespace
  std::unique_ptr<bus::Subscription> metrics_;
};

}  // namespace kubus::bridge
