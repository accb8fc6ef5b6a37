#include "services/controllers/volumemoves/survey.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/lookup.h"
#include "services/common/kinds/guests/guests.h"
#include "services/common/kinds/nodes/control_plane.h"
#include "services/common/kinds/pods/eviction.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/storage/pool_room.h"
#include "services/common/kinds/storage/provisioning.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/common/kinds/storage/standbys.h"
#include "services/common/kinds/storage/storage.h"
#include "services/controllers/pods.h"
#include "services/controllers/values.h"
#include "services/controllers/volumemoves/placement_trial.h"

namespace kubus::controllers::volumemoves {
namespace {

namespace json = boost::json;

constexpr std::pair<const char*, const char*> kWorkloads[] = {
    {"apps", "statefulsets"}, {"apps", "deployments"}, {"batch", "cronjobs"}};
constexpr std::string_view kClassAnnotation = "volume.beta.kubernetes.io/storage-class";
constexpr size_t kMaxClaims = 64, kMaxPods = 256;  // a transaction has up to 512 operations

const json::object& pod_spec_in(const json::object& spec) {
  if (spec.contains("jobTemplate")) return pod_spec_in(object_in(spec.at("jobTemplate"), "spec"));
  return object_in(object_in(spec, "template"), "spec");
}

}  // namespace

json::object switched_volume(const Object& volume, const moves::Volume& plan,
                             const Object& target) {
  json::object out = storage::moved_volume(volume, target);
  json::object& spec = make_object(out, "spec");
  std::string path =
      fmt::format("{}/{}", target.annotation(storage::kVolumesDirectory).value_or(""), plan.name);
  if (plan.to_pool()) path = storage::pool_path(target, plan.name);
  make_object(spec, "local")["path"] = path;
  if (!plan.new_class.empty()) spec["storageClassName"] = plan.new_class;
  return out;
}

std::vector<kit::Informer*> Survey::caches(Informers& informers) {
  std::vector<kit::Informer*> out{
      &informers.of("kubus.io", "volumemoves"), &informers.of("kubus.io", "volumereverts"),
      &informers.of("kubus.io", "volumestandbys"), &informers.of("apps", "replicasets"),
      &informers.of("storage.k8s.io", "storageclasses")};
  for (const char* name :
       {"pods", "nodes", "namespaces", "persistentvolumeclaims", "persistentvolumes"})
    out.push_back(&informers.of("", name));
  for (auto [group, resource] : kWorkloads) out.push_back(&informers.of(group, resource));
  return out;
}

Object Survey::find(std::string_view resource, std::string_view name) const {
  const kit::Informer& cache = informers_.of("", resource);
  return cache.find(cache.options().kind->namespaced ? move_.ns() : "", name);
}

std::vector<Object> objects_in(const kit::Informer& cache, std::string_view ns) {
  std::vector<Object> out;
  auto at = cache.all().lower_bound(std::pair(std::string(ns), std::string()));
  for (; at != cache.all().end() && at->first.first == ns; ++at) out.push_back(at->second);
  return out;
}

std::vector<Object> Survey::in_namespace(std::string_view group, std::string_view resource) const {
  return objects_in(informers_.of(group, resource), move_.ns());
}

Object Survey::standby_of(std::string_view claim) const {
  for (const Object& object : in_namespace("kubus.io", "volumestandbys")) {
    const standbys::Standby standby(object);
    if (!standby.target.empty() && standby.has_claim(claim)) return object;
  }
  return {};
}

std::vector<Object> Survey::rivals_of(const moves::Move& move) const {
  auto is_moved = [&](const auto& volume) { return move.has_claim(volume.claim); };
  std::vector<Object> out;
  for (const Object& object : in_namespace("kubus.io", "volumemoves")) {
    const moves::Move other(object);
    if (other.is_active() && std::ranges::any_of(other.volumes, is_moved)) out.push_back(object);
  }
  for (const Object& object : in_namespace("kubus.io", "volumereverts")) {
    const snapshots::Revert revert(object);
    if (!revert.has_ended() && std::ranges::any_of(revert.volumes, is_moved)) out.push_back(object);
  }
  return out;
}

Object Survey::volume_of(std::string_view name) const {
  Object claim = find("persistentvolumeclaims", name);
  Object volume = claim ? find("persistentvolumes", storage::volume_of(claim)) : Object();
  return volume && storage::claim_uid_of(volume) == claim.uid() ? volume : Object();
}

bool Survey::is_ready(const std::string& name) const {
  Object node = find("nodes", name);
  if (!node) return false;
  // They outlast the condition for a moment, in which no Pod would fit.
  for (const json::value& taint : control_plane::taints_of(node)) {
    std::string_view key = text_in(taint, "key");
    if (key == "node.kubernetes.io/not-ready" || key == "node.kubernetes.io/unreachable")
      return false;
  }
  const auto* status = node.as<core::v1::Node>()->status();
  return status_of_condition(status, "Ready") == "True" &&
         status_of_condition(status, "MachineUnreachable") != "True";
}

std::vector<Object> Survey::pods_of(const moves::Move& move) const {
  std::vector<Object> out = in_namespace("", "pods");
  auto is_moved = [&](const storage::PodClaim& used) { return move.has_claim(used.name); };
  std::erase_if(out, [&](const Object& pod) {
    return pods::is_finished(pod) || std::ranges::none_of(storage::claims_of(pod), is_moved);
  });
  return out;
}

// Templates count too: a workload without Pods could never start with claims on two nodes.
std::vector<std::set<std::string>> Survey::claims_used_together() const {
  std::vector<std::set<std::string>> out;
  for (const Object& pod : in_namespace("", "pods")) {
    if (pods::is_finished(pod)) continue;
    out.emplace_back();
    for (const storage::PodClaim& used : storage::claims_of(pod)) out.back().insert(used.name);
  }
  for (const Object& object : in_namespace("kubus.io", "volumestandbys")) {
    const standbys::Standby standby(object);
    if (standby.target.empty()) continue;
    out.emplace_back();
    for (const moves::Volume& one : standby.volumes) out.back().insert(one.claim);
  }
  std::vector<Object> claims = in_namespace("", "persistentvolumeclaims");
  for (auto [group, resource] : kWorkloads) {
    for (const Object& workload : in_namespace(group, resource)) {
      json::object spec = part_of(workload, "spec");
      std::set<std::string> shared;
      for (const json::value& volume : array_in(pod_spec_in(spec), "volumes"))
        shared.insert(string_in(object_in(volume, "persistentVolumeClaim"), "claimName"));
      std::map<std::string_view, std::set<std::string>> by_ordinal{{"", shared}};
      for (const json::value& one : array_in(spec, "volumeClaimTemplates")) {
        auto stem =
            fmt::format("{}-{}", text_in(object_in(one, "metadata"), "name"), workload.name());
        for (const Object& claim : claims) {
          std::string_view name = claim.name();
          if (name.substr(0, name.rfind('-')) == stem)
            by_ordinal.try_emplace(name.substr(stem.size()), shared).first->second.emplace(name);
        }
      }
      for (auto& entry : by_ordinal) out.push_back(std::move(entry.second));
    }
  }
  return out;
}

void Survey::add_volumes(const std::string& claim, moves::Move* move) const {
  auto add = [&](const std::string& name) {
    Object volume = volume_of(name);
    if (move->has_claim(name) || moves::node_of_movable(volume) != move->source) return;
    const bool pooled = storage::is_pooled(volume);
    move->volumes.push_back({name, std::string(volume.name()), std::string(volume.uid()),
                             fmt::format("moved-{}-{}", move_.uid(), move->volumes.size()), pooled,
                             pooled ? storage::capacity_of(volume).units() : 0});
  };
  add(claim);
  std::vector<std::set<std::string>> groups = claims_used_together();
  for (size_t i = 0; i < std::min(move->volumes.size(), kMaxClaims); ++i) {
    for (const std::set<std::string>& group : groups) {
      if (group.contains(move->volumes[i].claim)) std::ranges::for_each(group, add);
    }
  }
}

// Sets the target, and the class of the first volume, which is that of spec.claim.
Status Survey::plan_conversion(const json::object& convert, moves::Move* move) const {
  const std::string name = string_in(convert, "storageClassName");
  const Object wanted = informers_.of("storage.k8s.io", "storageclasses").find("", name);
  if (!wanted || storage::provisioner_of(wanted) != storage::kLocalProvisioner)
    return Error(Code::kInvalid, "there is no StorageClass " + name + " of kubus.io/local");
  moves::Volume& first = move->volumes.front();
  if (find("persistentvolumeclaims", first.claim).annotation(kClassAnnotation))
    return Error(Code::kInvalid,
                 fmt::format("pvc/{} has the annotation {}; replace it with spec.storageClassName",
                             first.claim, kClassAnnotation));
  const Object volume = volume_of(first.claim);
  if (storage::class_of_volume(volume) != name) first.new_class = name;
  first.pool_bytes = storage::has_snapshots(wanted) ? storage::capacity_of(volume).units() : 0;
  move->target = text_in(convert, "node");
  if (!move->target.empty() && move->target != move->source) return {};
  if (first.from_pool == first.to_pool())
    return Error(Code::kInvalid, fmt::format("pvc/{} has a class {} snapshots already", first.claim,
                                             first.from_pool ? "with" : "without"));
  move->target = move->source;
  move->volumes.resize(1);
  return {};
}

// Returns the move's volumes, and the others that are on their way to the target's pool.
storage::PoolDemands Survey::pool_demands(const moves::Move& move) const {
  storage::PoolDemands wanted;
  for (const moves::Volume& one : move.volumes) {
    // The claim may have grown since the move began.
    if (const Object volume = volume_of(one.claim); volume && one.to_pool())
      wanted[one.name] = storage::capacity_of(volume).units();
  }
  if (wanted.empty()) return {};
  for (const auto& [key, object] : informers_.of("kubus.io", "volumemoves").all()) {
    const moves::Move other(object);
    if (!other.is_active() || other.target != move.target) continue;
    for (const moves::Volume& one : other.volumes) {
      if (one.to_pool()) wanted.emplace(one.name, one.pool_bytes);
    }
  }
  for (const auto& [key, object] : informers_.of("kubus.io", "volumestandbys").all()) {
    const standbys::Standby standby(object);
    if (standby.target != move.target) continue;
    for (const moves::Volume& one : standby.volumes) wanted.emplace(one.name, one.pool_bytes);
  }
  return wanted;
}

Status Survey::check_pool(const moves::Move& move) const {
  if (!move.standby.empty()) return {};  // the standby has their shares
  const storage::PoolDemands wanted = pool_demands(move);
  if (wanted.empty()) return {};
  return storage::check_pool_room(find("nodes", move.target),
                                  informers_.of("", "persistentvolumes").all(), wanted);
}

void Survey::sort_by_pool(moves::Move move, std::vector<std::string>* nodes) const {
  std::map<std::string, double> fits;
  for (const std::string& node : *nodes) {
    move.target = node;
    const storage::PoolDemands wanted = pool_demands(move);
    if (wanted.empty()) return;
    fits[node] = storage::pool_fit(find("nodes", node),
                                   informers_.of("", "persistentvolumes").all(), wanted);
  }
  std::ranges::stable_sort(*nodes, std::greater(), [&](const auto& node) { return fits[node]; });
}

std::string Survey::check_node(const std::string& name, const moves::Move& move) const {
  Object node = find("nodes", name);
  if (!node) return "there is no node " + name;
  if (guests::is_guest(node)) return "node " + name + " is a guest, which keeps no local volumes";
  const auto can_move = node.annotation(moves::kCanMove);
  if (!can_move || !node.annotation(storage::kVolumesDirectory) ||
      (move.involves_pools() && can_move != moves::kKnowsPools))
    return "node " + name + " has no disk, or runs an earlier release and needs `kubus upgrade`";
  return is_ready(name) ? "" : "node " + name + " isn't ready";
}

std::string Survey::check_evictions(const moves::Move& move) const {
  json::object spec = part_of(move_, "spec");
  pods::DrainRules rules{true, flag_in(spec, "force"), flag_in(spec, "deleteEmptyDirData")};
  std::vector<Object> all = pods_of(move);
  if (move.volumes.size() > kMaxClaims || all.size() > kMaxPods)
    return fmt::format("more than {} claims or {} Pods would move together", kMaxClaims, kMaxPods);
  for (const Object& pod : all) {
    if (pod.terminating() || node_of(pod) != move.source) continue;
    // The store binds none in this phase, so a new Pod has come with its nodeName.
    bool pinned =
        move.phase == moves::kStopping && pod.meta().creation_timestamp() > move.stop_time;
    OwnerRef ref = controller_of(pod);
    for (const char* resource : {"replicasets", "statefulsets"}) {
      Object owner = informers_.of("apps", resource).find(pod.ns(), ref.name);
      pinned |= owner && owner.uid() == ref.uid &&
                pod_spec_in(part_of(owner, "spec")).contains("nodeName");
    }
    auto [action, why] = pods::decide_drain(pod, rules);
    if (pinned || action == pods::DrainDecision::Action::kKeep)
      return fmt::format("the owner of pod/{} ties it to {}", pod.name(), move.source);
    if (!why.empty()) return fmt::format("pod/{} {}", pod.name(), why);
  }
  return "";
}

bool Survey::wants_automatic(const moves::Move& move) const {
  return std::ranges::any_of(move.volumes, [this](const moves::Volume& one) {
    const Object claim = find("persistentvolumeclaims", one.claim);
    return claim && claim.annotation(standbys::kWanted) == standbys::kAutomatic;
  });
}

// They fail over together. The older ones come first, so a new one can't take their room.
std::vector<Object> Survey::earlier_standbys(const moves::Move& move) const {
  if (!wants_automatic(move)) return {};
  std::vector<Object> out;
  for (const auto& [key, object] : informers_.of("kubus.io", "volumestandbys").all()) {
    const standbys::Standby other(object);
    if (other.is_automatic && other.source == move.source && other.target == move.target)
      out.push_back(object);
  }
  std::ranges::stable_sort(out, {},
                           [](const Object& one) { return one.meta().creation_timestamp(); });
  if (const Object own = standby_of(move.volumes.front().claim))
    out.erase(std::ranges::find(out, own.uid(), &Object::uid), out.end());
  return out;
}

std::string Survey::check_placement(const moves::Move& move, Room room) const {
  Object target = find("nodes", move.target);
  if (target.field("spec.unschedulable") == "true") return "node " + move.target + " is cordoned";
  if (Status s = check_pool(move); !s) return s.error().message;
  PlacementTrial trial(informers_, target, room);
  bool is_shared = false;
  for (const Object& object : earlier_standbys(move)) {
    moves::Move other;
    other.volumes = standbys::Standby(object).volumes;
    is_shared |= trial.add(Survey(informers_, object), other).empty();
  }
  const std::string why = trial.add(*this, move);
  return is_shared && !why.empty() ? why + " (counting the Pods of other standbys)" : why;
}

std::string Survey::check_placement(const moves::Move& move) const {
  const bool preempts = move.failover || (!move.standby.empty() && wants_automatic(move));
  return check_placement(move, preempts ? Room::kWithPreemption : Room::kFree);
}

std::string Survey::check(const moves::Move& move) const {
  std::string why = check_evictions(move);
  return why.empty() ? check_placement(move) : why;
}

std::string Survey::check_automatic(const standbys::Standby& standby,
                                    const moves::Move& move) const {
  if (!standby.is_automatic || standby.is_alone)
    return "node " + move.source + " runs without a lease";
  for (const Object& rival : rivals_of(move)) {
    if (rival.kind() != moves::kind())
      return fmt::format("the copy may lack volumerevert/{}", rival.name());
  }
  return check_placement(move);
}

std::string Survey::choose_failover(const std::string& claim, moves::Move* move) const {
  if (move->source != move->failover->node)
    return fmt::format("pvc/{} is on {}, not on {}", claim, move->source, move->failover->node);
  const Object object = standby_of(claim);
  if (!object) return "pvc/" + claim + " has no standby";
  const standbys::Standby standby(object);
  if (standby.source != move->source || !standby.state.has_copy())
    return "the standby of pvc/" + claim + " has no copy yet";
  std::erase_if(move->volumes, [&](const moves::Volume& one) {
    return std::ranges::count(standby.volumes, one.uid, &moves::Volume::uid) == 0;
  });
  if (!move->has_claim(claim)) return "the standby has the files of an earlier pvc/" + claim;
  move->target = standby.target;
  move->standby = object.uid();
  if (std::string why = check_node(move->target, *move); !why.empty()) return why;
  if (move->failover->is_automatic) return check_automatic(standby, *move);
  if (move->failover->force) return "";
  if (is_ready(move->source) && standby.state.phase != standbys::Phase::kAhead)
    return "node " + move->source + " is ready, so `kubus volume move` switches without a loss";
  const std::string why = check_placement(*move);
  return why.empty() ? "" : why + "; --force switches anyway";
}

std::string Survey::choose(moves::Move* move) const {
  json::object spec = part_of(move_, "spec");
  std::string claim = string_in(spec, "claim");
  if (!find("persistentvolumeclaims", claim)) return "there is no pvc/" + claim;
  move->source = moves::node_of_movable(volume_of(claim));
  if (move->source.empty())
    return "pvc/" + claim + " has no volume of kubus.io/local, or only an ephemeral one";
  add_volumes(claim, move);
  if (move->failover) return choose_failover(claim, move);
  const json::object& convert = object_in(spec, "convert");
  if (!convert.empty()) {
    if (Status s = plan_conversion(convert, move); !s) return s.error().message;
  }
  if (std::string why = check_node(move->source, *move); !why.empty()) return why;
  for (const Object& object : in_namespace("kubus.io", "volumemoves")) {
    moves::Move other(object);
    for (const moves::Volume& volume : other.volumes) {
      if (other.is_active() && move->has_claim(volume.claim))
        return fmt::format("volumemove/{} is moving pvc/{} already", object.name(), volume.claim);
    }
  }
  if (std::string why = check_evictions(*move); !why.empty()) return why;
  std::vector<std::string> nodes;
  if (!convert.empty()) nodes.push_back(move->target);
  for (const json::value& name : array_in(spec, "to")) nodes.emplace_back(name.as_string());
  return choose_target(std::move(nodes), !convert.empty(), move);
}

std::string Survey::choose_target(std::vector<std::string> nodes, bool converts,
                                  moves::Move* move) const {
  constexpr size_t kMaxReasons = 3;
  sort_by_pool(*move, &nodes);
  std::ranges::stable_partition(nodes, [&](const std::string& name) {
    Object node = find("nodes", name);
    return node && control_plane::effect_of_taint(node).empty();
  });
  std::string standby_node;
  const Object object = standby_of(move->volumes.front().claim);
  if (object && !converts) {
    const standbys::Standby standby(object);
    const auto uid = &moves::Volume::uid;
    if (std::ranges::is_permutation(standby.volumes, move->volumes, {}, uid, uid))
      standby_node = standby.target;
  }
  std::ranges::stable_partition(nodes, [&](const auto& name) { return name == standby_node; });
  std::vector<std::string> reasons;
  for (const std::string& node : nodes) {
    move->target = node;
    move->standby = node == standby_node ? object.uid() : "";
    std::string why = check_node(node, *move);
    if (node == move->source && !converts) why = "it is on " + node + " already";
    if (why.empty()) why = check_placement(*move);
    if (why.empty()) return "";
    if (reasons.size() < kMaxReasons) reasons.push_back(why);
  }
  return fmt::format("{}", fmt::join(reasons, "; "));
}

}  // namespace kubus::controllers::volumemoves
