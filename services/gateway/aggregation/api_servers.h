// The servers that APIServices name: checks them, keeps their discovery, and reports the condition
// Available. Loop thread only.
//
// Each gateway checks for itself. If their results differ, the condition must still come to rest:
// a gateway reports success whenever the condition lacks it, but a failure only when its own result
// changes.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "bus/kit/informer.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/net/reach/https.h"
#include "services/gateway/api/discovery.h"

namespace kubus::gateway {

// The certificate by which aggregated servers recognize the gateway.
struct FrontProxy {
  std::string certificate_pem, key_pem;
};

class ApiServers {
 public:
  // `front_proxy` is called before each check, because certificates are renewed.
  ApiServers(bus::Ports ports, kit::Client& client, reach::Https& https,
             std::function<FrontProxy()> front_proxy);
  ApiServers(const ApiServers&) = delete;
  ApiServers& operator=(const ApiServers&) = delete;

  kit::Informer& informer() { return informer_; }
  // Whether requests for that APIService go to another server.
  bool has(const std::string& name) const { return all_.contains(name); }
  // Returns kUnavailable with the cause unless the last check succeeded.
  Result<reach::Server> server(const std::string& name) const;
  // Checks the server soon, because a request has failed.
  void suspect(const std::string& name);
  const std::vector<ForeignVersion>& versions() const { return versions_; }

 private:
  struct Verdict {
    std::string reason, message;
  };
  struct Entry {
    ForeignVersion api;
    reach::Server server;
    std::optional<Verdict> verdict;     // of the last check
    std::string reported;               // the reason that this gateway last wrote or found
    int failures = 0;                   // in a row
    bus::Instant checked;               // when the last check began
    std::unique_ptr<bus::Timer> timer;  // null during a check
    std::vector<std::unique_ptr<reach::Call>> calls;
    size_t unanswered = 0;  // of the calls
  };
  using Weak = std::weak_ptr<Entry>;

  void on_change(const kit::Informer::Change& change);
  void check_after(const std::shared_ptr<Entry>& entry, bus::Duration delay);
  void check_service(const std::shared_ptr<Entry>& entry);
  void check_endpoints(const std::shared_ptr<Entry>& entry, const Object& service);
  // Sends that many requests at once. One success is enough.
  void check_discovery(const std::shared_ptr<Entry>& entry, size_t requests);
  void conclude(const std::shared_ptr<Entry>& entry, Verdict verdict);
  void report(const std::shared_ptr<Entry>& entry);
  void list_versions();

  bus::Ports ports_;
  kit::Client& client_;
  reach::Https& https_;
  std::function<FrontProxy()> front_proxy_;
  std::map<std::string, std::shared_ptr<Entry>> all_;  // a change of the server replaces its entry
  std::vector<ForeignVersion> versions_;
  kit::Informer informer_;
  Lifetime lifetime_;
};

}  // namespace kubus::gateway
