#include "services/controllers/volumemoves/placement_trial.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "services/common/kinds/confinement/confinement.h"
#include "services/common/kinds/nodes/control_plane.h"
#include "services/common/kinds/placement/standby_room.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/storage/storage.h"
#include "services/controllers/pods.h"
#include "services/controllers/values.h"

namespace kubus::controllers::volumemoves {
namespace {

namespace json = boost::json;

Object encoded_like(const Object& original, const json::value& value) {
  auto bytes = codec::from_value(original.kind(), value, nullptr);
  return bytes ? Object::trusted(original.kind(), Payload(*std::move(bytes))) : original;
}

Object after_switch(const Object& node) {
  if (!control_plane::has_own_taint(node)) return node;
  json::object value = codec::to_value(node.kind(), node.bytes()).as_object();
  make_object(value, "spec")["taints"] = control_plane::taints_with(node, "");
  return encoded_like(node, value);
}

}  // namespace

PlacementTrial::PlacementTrial(Informers& informers, const Object& target, Room room)
    : namespaces_(informers.of("", "namespaces")), target_(target), room_(room) {
  for (const auto& one : informers.of("storage.k8s.io", "storageclasses").all()) show(one.second);
  for (const auto& one : informers.of("", "nodes").all()) snapshot_.set_node(one.second);
  for (const auto& one : namespaces_.all()) snapshot_.pod_groups().set_namespace(one.second);
  row_ = snapshot_.set_node(after_switch(target)).row;
  for (const auto& [key, pod] : informers.of("", "pods").all()) {
    // A terminating Pod may keep its room for an hour, and only a planned move can wait for that.
    const bool keeps_room = room == Room::kWithPreemption && node_of(pod) == target.name();
    if (keeps_room ? pods::is_finished(pod) : !active(pod)) continue;
    if (!node_of(pod).empty()) {
      place(pod, node_of(pod));
    } else if (pod.field("status.nominatedNodeName") == target.name()) {
      place(pod, target.name());
    }
  }
}

void PlacementTrial::show(const Object& object) {
  for (const scheduler::Profile::Entry& entry : profile_.plugins) {
    if (object && std::ranges::count(entry.plugin->follows(), &object.kind()) > 0)
      entry.plugin->on_object({}, object);
  }
}

void PlacementTrial::place(const Object& pod, std::string_view node) {
  snapshot_.place(key_of(pod), node,
                  scheduler::placed_pod_of(pod, snapshot_.names(), snapshot_.pod_groups()));
}

// Disruption budgets only influence the choice of victims, so the result doesn't depend on them.
bool PlacementTrial::preempt(scheduler::View& view, std::string_view ns) {
  if (room_ == Room::kFree || !view.demand()->preempts) return false;
  auto is_confined = [this](std::string_view name) {
    return confinement::binds(namespaces_.find("", name), confinement::Rule::kResources);
  };
  const auto yielding =
      scheduler::yielding_to_standby(snapshot_, row_, scheduler::Yielding::kAlsoConfined, ns,
                                     view.demand()->priority, is_confined);
  const auto victims = view.victims_on(row_, scheduler::Budgets(), yielding);
  if (!victims) return false;
  for (const auto* victim : victims->pods) snapshot_.remove_pod(std::string(victim->first));
  return true;
}

std::string PlacementTrial::add(const Survey& survey, const moves::Move& move) {
  const std::vector<Object> moving = survey.pods_of(move);
  for (const Object& pod : moving) snapshot_.remove_pod(key_of(pod));
  for (const Object& pod : moving) {
    if (pod.terminating()) continue;
    json::object next = codec::to_value(pod.kind(), pod.bytes()).as_object();
    // The next Pod gets new ephemeral volumes.
    for (json::value& v : make_array(make_object(next, "spec"), "volumes"))
      v.as_object().erase("ephemeral");
    for (const storage::PodClaim& used : storage::claims_of(pod)) {
      Object volume = survey.volume_of(used.name);
      show(survey.find("persistentvolumeclaims", used.name));
      const auto plan = std::ranges::find(move.volumes, used.name, &moves::Volume::claim);
      if (volume && plan != move.volumes.end())
        volume = encoded_like(volume, switched_volume(volume, *plan, target_));
      show(volume);
    }
    scheduler::PodGroupPtr group = snapshot_.pod_groups().find_group(pod);
    scheduler::View view(
        snapshot_, profile_,
        demands_.of(encoded_like(pod, next), *group, snapshot_.names(), snapshot_.pod_groups()));
    view.catch_up();
    if (!view.fits_somewhere() && !preempt(view, pod.ns())) {
      scheduler::ChangeSet ignored = scheduler::kNoChange;
      scheduler::Reasons why = view.reasons_of(row_, &ignored);
      if (why.empty()) why.push_back(view.refusal().message);
      return fmt::format("pod/{} can't run on {}: {}", pod.name(), target_.name(),
                         fmt::join(why, ", "));
    }
    place(pod, target_.name());
  }
  return "";
}

}  // namespace kubus::controllers::volumemoves
