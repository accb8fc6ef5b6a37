// Which events are parts of releases, when a release is complete, and what its Guard may revert.
// Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <ratio>
#include <set>
#include <string>
#include <vector>

#include "bus/kit/feed.h"
#include "services/common/kinds/guards/standing.h"

namespace kubus::controllers::standingguard {

// Tools don't mark the end of a release, but they send its objects without a pause.
inline constexpr int64_t kQuietNs = 2 * std::nano::den;

struct Change {
  enum class Effect : uint8_t {
    kCreates,
    kEdits,
    kRestarts,  // it changes only the labels and annotations of a Pod template
    kDeletes
  };
  ObjectKey key;
  Revision revision;
  Effect effect = Effect::kEdits;
  int64_t time_ns = 0;
  std::string author = {};
  std::string unit = {};  // its Compose project, Helm release, Kustomization or Argo CD application
  std::set<std::string> applications = {};  // the names by which a StandingGuard can mean it
  std::string command = {};                 // the group of its request
  std::string run_by = {};                  // the Release that has sent it
};
using Changes = std::vector<Change>;  // oldest first

// Whether change_of() may return something. The event needs no object for this.
bool may_be_released(const kit::EventView& event);
// Returns nullopt for scaling, undos, hooks, and what operators do. The event needs its object.
std::optional<Change> change_of(const kit::EventView& event);

// Removes the complete releases from `pending`, and returns them.
std::vector<Changes> take_complete(Changes* pending, int64_t now_ns,
                                   const std::function<bool(const std::string&)>& is_at_work);

// Returns the name of the StandingGuard that is to guard the release; "" if there is none.
std::string guardian_of(const Changes& release, const std::vector<Object>& standing_guards);

// `read`: the ConfigMaps and Secrets that workloads read, or did before the release. Returns
// nullopt if the release needs no Guard.
std::optional<guards::GuardedRelease> scope_of(Changes release, const std::set<ObjectKey>& read);

bool is_configuration(const ObjectKey& key);

}  // namespace kubus::controllers::standingguard
