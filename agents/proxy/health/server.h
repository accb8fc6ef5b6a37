// Answers the health checks of load balancers on the healthCheckNodePort of Services: 200 if this
// node has ready endpoints, otherwise 503. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "agents/proxy/rules.h"
#include "schemas/lib/base/result.h"

namespace boost::asio {
class io_context;
}

namespace kubus::proxy {

class HealthServer {
 public:
  // `healthy`: whether the rules of this node are up to date.
  HealthServer(boost::asio::io_context& loop, std::function<bool()> healthy,
               bool dual_stack = false);
  ~HealthServer();
  HealthServer(const HealthServer&) = delete;

  // Replaces what is known of a Service ("NAMESPACE/NAME"); port 0: it has no health checks.
  // kUnavailable: another program has the port. The next call tries again.
  Status set(const std::string& service, const HealthCheck& check);

 private:
  class Listener;
  boost::asio::io_context& loop_;
  std::function<bool()> healthy_;
  bool dual_stack_;
  std::map<std::string, std::shared_ptr<Listener>> listeners_;
};

}  // namespace kubus::proxy
