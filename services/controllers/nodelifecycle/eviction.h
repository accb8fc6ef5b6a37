// When taints with the effect NoExecute evict a Pod. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "bus/ports/clock.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/object.h"
#include "services/controllers/nodelifecycle/heartbeats.h"

namespace kubus::controllers::nodelifecycle {

// A taint NoExecute. `since` is on the monotonic clock, so changes of the wall clock evict no Pod.
struct EvictingTaint {
  std::string key, value;
  bus::Instant since;
};

// Remembers when each such taint was first seen, and its age at that time by its timeAdded.
class TaintAges {
 public:
  void update(const Object& node, bus::Instant now, int64_t wall_seconds);
  void forget(std::string_view node);
  std::vector<EvictingTaint> of(std::string_view node) const;

 private:
  struct Seen {
    std::optional<int64_t> added;
    EvictingTaint taint;
  };
  std::map<std::string, std::vector<Seen>, std::less<>> nodes_;
};

// Whether the taint evicts Pods now. Taints for silence don't until this process observed it
// itself.
bool applies(const EvictingTaint& taint, Presence presence);

// nullopt: the Pod tolerates all taints forever.
std::optional<bus::Instant> eviction_time(const Object& pod,
                                          const std::vector<EvictingTaint>& taints);

// Returns a merge patch of the Pod's status that sets the conditions and keeps the others.
std::string condition_patch(const Object& pod, std::vector<boost::json::object> conditions,
                            int64_t now);
// Returns the request that sets the conditions and deletes the Pod.
wire::RequestT eviction_request(const Object& pod, std::vector<boost::json::object> conditions,
                                int64_t now);
// Conditions for condition_patch().
boost::json::object not_ready_condition();
boost::json::object disruption_condition(std::string_view reason, std::string_view message);

}  // namespace kubus::controllers::nodelifecycle
