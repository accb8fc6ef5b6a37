// Statistics that components return on request, beside the store's API.
#pragma once

#include <boost/json/value.hpp>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "bus/kit/client.h"
#include "bus/kit/reports.h"
#include "bus/ports/ports.h"

namespace kubus::usage {

// The answers by instance.
using Stats = std::map<std::string, boost::json::value>;

// One request to several instances of a component. Loop thread only; destroying it cancels it.
class StatsRequest {
 public:
  struct To {
    std::string component;  // "kubelet" or "store"
    std::vector<std::string> instances;
    std::set<std::string> unreliable = {};  // not waited for if there are others
    // What a gateway authorizes and returns to a remote CLI: "nodes", "pods" or "pods/NAMESPACE".
    std::string scope = {};
  };
  // Calls `done` once, never from the constructor: when all instances have answered or are not
  // connected to the bus, or after `patience`. It may destroy this object.
  StatsRequest(bus::Ports ports, const kit::Client& client, To to, bus::Duration patience,
               std::function<void(Stats)> done);
  StatsRequest(const StatsRequest&) = delete;

 private:
  void on_answer(const std::string& instance, const bus::Message& message);
  void finish();

  bus::Ports ports_;
  std::function<void(Stats)> done_;
  kit::Report report_;
  Stats answers_;
  std::set<std::string> awaited_;
  std::vector<std::pair<bus::Subject, bus::Subject>> requests_;  // subjects and reply subjects
  std::vector<std::unique_ptr<bus::Subscription>> subscriptions_;
  std::unique_ptr<bus::Timer> timer_;
};

// Returns a number of a JSON object, or 0.
double number_in(const boost::json::value& v, std::string_view name);

}  // namespace kubus::usage
