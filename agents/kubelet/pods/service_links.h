// The Services of a Pod's namespace as environment variables, and the API's for every Pod.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "agents/kubelet/pods/environment.h"
#include "bus/kit/client.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kubelet {

// In a namespace with more Services, its Pods get no variables for them.
constexpr size_t kMaxLinkedServices = 2000;

// Returns NAME_SERVICE_HOST, NAME_SERVICE_PORT and the related variables for each Service with an
// address, ordered by name. Pure.
Environment service_links(const std::vector<Object>& services);

// The Services that this node's Pods need, read when they do. The list of a namespace is kept as
// variables, and only for ten seconds: a node of a large cluster has Pods of many namespaces. Loop
// thread only.
class ServiceCache {
 public:
  ServiceCache(bus::Ports ports, kit::Client& client) : ports_(ports), client_(client) {}

  // Calls back, at once or later, with the variables of default/kubernetes and, if `all`, of every
  // Service that the namespace had at `since` and ten seconds ago. If the store doesn't answer, the
  // result is `earlier` after a second. Without `earlier`, it is what is known after the request
  // has failed, and isn't `whole`.
  void links(const std::string& ns, bool all, bus::Instant since,
             std::optional<Environment> earlier, std::function<void(Environment, bool whole)> done);
  // Calls back, at once or later, with the Service as it was up to ten seconds ago, or with an
  // empty Object if it didn't exist at `since`. While the store doesn't answer, the result is the
  // last known version, or nullopt.
  void find(const std::string& ns, const std::string& name, bus::Instant since,
            std::function<void(std::optional<Object>)> done);

 private:
  using Key = std::pair<std::string, std::string>;  // namespace and name; "" : all its Services
  struct Known;
  using Done = std::function<void(const Known&)>;
  struct Waiting {
    bus::Instant since;
    Done done;
    bool patient = false;  // it has no fallback, so it waits until the request fails
  };
  struct Known {
    Object service;         // of a key with a name
    Environment variables;  // of the Service, or of all
    bool answered = false, reading = false;
    bus::Instant read_at;  // when the answered request was sent
    std::vector<Waiting> waiting;
    std::unique_ptr<bus::Timer> patience, expiry;
  };
  enum class Reason : uint8_t { kAnswer, kPatience, kFailure };

  void fetch(const Key& key, Waiting request);
  void read(const Key& key);
  void on_read(const Key& key, bus::Instant sent, const Result<std::vector<Object>>& services);
  void finish(const Key& key, Reason reason);

  bus::Ports ports_;
  kit::Client& client_;
  std::map<Key, Known> known_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
