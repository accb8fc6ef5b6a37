#include "services/controllers/shutdowns/switches.h"

#include <algorithm>
#include <set>

#include "services/common/kinds/storage/standbys.h"
#include "services/controllers/shutdowns/plan.h"
#include "services/controllers/values.h"
#include "services/controllers/volumemoves/survey.h"

namespace kubus::controllers::shutdowns {
namespace {

// A failover would also lose the files of emptyDir volumes.
boost::json::object new_switch(const standbys::Standby& standby) {
  boost::json::object out = moves::new_move(standby.volumes.front().claim, {standby.target});
  make_object(make_object(out, "metadata"), "annotations")[nodes::kShutdownOf] = standby.source;
  make_object(out, "spec")["deleteEmptyDirData"] = true;
  return out;
}

bool is_worth_trying(const standbys::Standby& standby) {
  return standby.is_automatic && !standby.volumes.empty() && standby.state.obstacle.empty() &&
         standby.state.phase != standbys::Phase::kAhead;
}

}  // namespace

Switches::Switches(Shared& shared, kit::Reconciler& reconciler)
    : informers_(shared.informers),
      moves_(shared.informers.of("kubus.io", "volumemoves")),
      standbys_(shared.informers.of("kubus.io", "volumestandbys")) {
  reconciler.follow(moves_);
  reconciler.follow(standbys_);
  moves_.on_change([&reconciler](const kit::Informer::Change& c) {
    if (const auto node = c.now ? c.now.annotation(nodes::kShutdownOf) : std::nullopt)
      reconciler.add(std::string(*node), revision_of(c));
  });
}

bool Switches::is_in_service(std::string_view name) const {
  const Object node = informers_.of("", "nodes").find("", name);
  return node && nodes::announced_shutdown(node) == nodes::Shutdown::kNone &&
         volumemoves::Survey(informers_, node).is_ready(std::string(name));
}

// Returns whether the kubelet should wait for the move.
bool Switches::follow(kit::Pass& pass, const Object& object, const Object& node) const {
  const moves::Move move(object);
  // A failed move stays until the machine works again, so it isn't repeated and shows its reason.
  if (move.has_ended()) {
    if (is_in_service(node.name())) pass.remove(object.key(), object.uid());
    return false;
  }
  // If all machines shut down together, the claims stay where they are.
  if (is_waiting(node) && (move.target.empty() || is_in_service(move.target))) return true;
  // After that report, the switch needs nothing more of the source.
  if (move.copy.state != moves::kVerified) pass.remove(object.key(), object.uid());
  return false;
}

bool Switches::advance(kit::Pass& pass, const Object& node) const {
  bool is_busy = false;
  std::set<std::pair<std::string, std::string>> taken;  // namespace and claim
  std::set<std::string, std::less<>> switched;  // uids of standbys, which the cache may still have
  for (const auto& [key, object] : moves_.all()) {
    if (object.annotation(nodes::kShutdownOf) != node.name() || object.terminating()) continue;
    if (const moves::Move move(object); move.phase == moves::kSucceeded) {
      switched.insert(move.standby);
      continue;
    }
    taken.emplace(key.first, string_in(part_of(object, "spec"), "claim"));
    is_busy |= follow(pass, object, node);
  }
  if (!is_waiting(node)) return false;
  for (const auto& [key, object] : standbys_.all()) {
    const standbys::Standby standby(object);
    if (standby.source != node.name() || !is_worth_trying(standby) ||
        switched.contains(object.uid()) ||
        taken.contains({key.first, standby.volumes.front().claim}) ||
        !is_in_service(standby.target))
      continue;
    pass.create(moves::kind(), object.ns(), new_switch(standby));
    is_busy = true;
  }
  return is_busy;
}

}  // namespace kubus::controllers::shutdowns
