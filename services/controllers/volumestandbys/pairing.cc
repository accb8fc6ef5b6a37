#include "services/controllers/volumestandbys/pairing.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "services/common/kinds/nodes/control_plane.h"
#include "services/common/kinds/storage/pool_room.h"
#include "services/common/net/bytestream/keys.h"
#include "services/controllers/values.h"
#include "services/controllers/volumemoves/survey.h"

namespace kubus::controllers::volumestandbys {
namespace {

namespace json = boost::json;
using volumemoves::Room;
using volumemoves::Survey;

// A planned switch to a manual standby needs free room, so its lack stays an obstacle.
std::string obstacle_to_pods(const Survey& survey, const moves::Move& move) {
  if (!survey.is_ready(move.target)) return "";  // the copy's age shows that
  if (survey.wants_automatic(move)) return survey.check_placement(move, Room::kWithPreemption);
  const std::string why = survey.check_placement(move, Room::kFree);
  if (why.empty() || !survey.check_placement(move, Room::kWithPreemption).empty()) return why;
  return why + "; a failover would preempt stateless Pods";
}

// The claims that go together, as the move that would switch them to their standby.
class Group {
 public:
  Group(Informers& informers, const Object& claim)
      : informers_(informers), claim_(claim), survey_(informers, claim) {
    const Object volume = survey_.volume_of(claim.name());
    move_.source = moves::node_of_movable(volume);
    if (volume) former_ = standbys::last_left(volume);
    if (!move_.source.empty()) survey_.add_volumes(std::string(claim.name()), &move_);
    // A Job with a plain claim beside the database's must not end the copies.
    std::erase_if(move_.volumes, [this](const moves::Volume& one) {
      if (!one.from_pool && plain_.empty()) plain_ = one.claim;
      return !one.from_pool;
    });
    for (moves::Volume& one : move_.volumes) one.kept_as.clear();
    std::ranges::sort(move_.volumes, {}, &moves::Volume::claim);
  }

  Pairing plan(int64_t now) {
    Pairing out{.existing = survey_.standby_of(claim_.name()), .name = std::string(claim_.name())};
    if (!out.existing) out.existing = standby_cache().find(claim_.ns(), claim_.name());
    if (!move_.has_claim(claim_.name())) {
      move_.volumes.clear();
      out.obstacle = needs_pool(out.name);
    } else if (!out.existing || !keep_target(standbys::Standby(out.existing), now)) {
      out.obstacle = choose_target();
    }
    if (!move_.target.empty()) out.obstacle = obstacle_on_target();
    out.target = move_.target;
    out.volumes = move_.volumes;
    out.spec = spec(out.existing);
    // A misspelled value must not make an automatic standby manual unnoticed.
    out.refusal = wants_automatic() ? refusal_of_automatic() : check_annotation();
    if (wants_automatic() && out.refusal->empty() && !out.target.empty())
      out.spec["automatic"] = true;
    if (out.existing && !matches(standbys::Standby(out.existing)))
      out.replaced = std::exchange(out.existing, {});
    if (out.existing) out.name = out.existing.name();
    return out;
  }

 private:
  const kit::Informer& standby_cache() const { return informers_.of("kubus.io", "volumestandbys"); }

  static std::string needs_pool(const std::string& claim) {
    return fmt::format(
        "pvc/{0} isn't in a pool; an administrator converts it with `kubus volume move {0} --class "
        "snapshots`",
        claim);
  }

  std::string check_annotation() const {
    const auto wanted = claim_.annotation(standbys::kWanted);
    if (wanted == "true" || wanted == standbys::kAutomatic) return "";
    return fmt::format(R"(the annotation {} must be "true" or "false", or "automatic")",
                       standbys::kWanted);
  }

  bool wants_automatic() const { return survey_.wants_automatic(move_); }

  // Without the store, the source's death can't be decided, and the standby's stops the Pods.
  bool is_vital_to_store(const std::string& name) const {
    constexpr int kMembersThatSurviveOne = 3;
    auto is_member = [](const auto& one) {
      return one.second.label(control_plane::kRole).has_value();
    };
    const Object node = survey_.find("nodes", name);
    return node && node.label(control_plane::kRole) &&
           std::ranges::count_if(informers_.of("", "nodes").all(), is_member) <
               kMembersThatSurviveOne;
  }

  std::string refusal_of_automatic() const {
    for (const auto& [key, node] : informers_.of("", "nodes").all()) {
      const std::string& name = key.second;
      const bool is_paired = name == move_.source || name == move_.target;
      // The store of an earlier release refuses waivers.
      if ((is_paired || node.label(control_plane::kRole)) &&
          !node.annotation(standbys::kHoldsLeases))
        return "node " + name + " runs an earlier release, and needs `kubus upgrade`";
      if (is_paired && is_vital_to_store(name))
        return fmt::format(
            "the control plane stops without node {}; give it three members, or keep the claim and "
            "its standby on other machines",
            name);
    }
    for (const Object& pod : survey_.pods_of(move_)) {
      if (std::string why = standbys::obstacle_to_fence(pod); !why.empty()) return why;
    }
    return "";
  }

  bool matches(const standbys::Standby& standby) const {
    const auto uid = &moves::Volume::uid;
    return standby.source == move_.source && standby.target == move_.target &&
           std::ranges::equal(standby.volumes, move_.volumes, {}, uid, uid);
  }

  // A reboot of the target must not cost a full copy.
  bool keep_target(const standbys::Standby& standby, int64_t now) {
    constexpr int64_t kPatienceSeconds = 600;
    const Object node = survey_.find("nodes", standby.target);
    if (!node || standby.target == move_.source) return false;
    int64_t down_since = standby.state.phase_time;
    const json::object status = part_of(node, "status");
    for (const json::value& condition : array_in(status, "conditions")) {
      const auto changed = parse_time_text(text_in(condition, "lastTransitionTime"));
      down_since = std::max(down_since, changed.value_or(0));
    }
    const bool works = survey_.is_ready(standby.target) && storage::pool_bytes(node) > 0;
    // Only a person gives up the newer copy.
    const bool may_go = !works && standby.state.phase != standbys::Phase::kAhead;
    if (may_go && now - down_since >= kPatienceSeconds && choose_target().empty()) return true;
    move_.target = standby.target;
    // A further claim that doesn't fit there must not end the copies of the others.
    if (room_ = survey_.check_pool(move_); !room_)
      std::erase_if(move_.volumes, [&](const auto& one) { return !standby.has_claim(one.claim); });
    return true;
  }

  // Returns the other nodes that are ready and have a pool, best first.
  std::vector<std::string> candidates() const {
    std::map<std::string, int> load;
    for (const auto& [key, object] : standby_cache().all())
      ++load[standbys::Standby(object).target];
    std::vector<std::string> out;
    for (const auto& [key, node] : informers_.of("", "nodes").all()) {
      if (key.second != move_.source && storage::pool_bytes(node) > 0 &&
          survey_.is_ready(key.second))
        out.push_back(key.second);
    }
    std::ranges::stable_sort(out, {}, [&](const std::string& name) { return load[name]; });
    survey_.sort_by_pool(move_, &out);
    std::ranges::stable_sort(out, {}, [&](const std::string& name) {
      const bool is_tainted = !control_plane::effect_of_taint(survey_.find("nodes", name)).empty();
      return std::tuple(wants_automatic() && is_vital_to_store(name), name != former_, is_tainted);
    });
    return out;
  }

  // Returns why no node suits; "" if one does.
  std::string choose_target() {
    constexpr size_t kMaxReasons = 3;
    if (std::string why = check_annotation(); !why.empty()) return why;
    if (!survey_.is_ready(move_.source)) return "node " + move_.source + " isn't ready";
    if (!plain_.empty()) return needs_pool(plain_);
    std::vector<std::string> reasons;
    std::string crowded;  // the best node that has room only by preemption
    for (const std::string& node : candidates()) {
      move_.target = node;
      // The former source has a common snapshot, and is often cordoned only for its reboot.
      if (node == former_ && survey_.check_pool(move_)) return "";
      std::string why = survey_.check_placement(move_);
      if (why.empty()) return "";
      if (reasons.size() < kMaxReasons) reasons.push_back(std::move(why));
      if (crowded.empty() && wants_automatic() &&
          survey_.check_placement(move_, Room::kWithPreemption).empty())
        crowded = node;
    }
    move_.target = crowded;
    if (!crowded.empty()) return "";
    if (reasons.empty())
      return fmt::format("no other node is ready and has a pool; start one that is down, or {}",
                         storage::kHowToGetPool);
    return fmt::format("{}", fmt::join(reasons, "; "));
  }

  std::string obstacle_on_target() const {
    if (!plain_.empty()) return needs_pool(plain_);
    if (!room_ && survey_.is_ready(move_.target)) return room_.error().message;
    return obstacle_to_pods(survey_, move_);
  }

  std::string endpoint_of(const std::string& name) const {
    const Object node = survey_.find("nodes", name);
    return std::string(node ? node.annotation(stream::kEndpointAnnotation).value_or("") : "");
  }

  // The images stay while the claims have no Pod.
  json::object spec(const Object& before) const {
    std::set<std::string> images, never_pulled, secrets;
    auto add_image = [&](std::string_view image, std::string_view policy) {
      if (!image.empty()) images.emplace(image);
      if (policy == "Never") never_pulled.emplace(image);
    };
    for (const Object& pod : survey_.pods_of(move_)) {
      const json::object of_pod = part_of(pod, "spec");
      for (const char* list : {"initContainers", "containers"}) {
        for (const json::value& one : array_in(of_pod, list))
          add_image(text_in(one, "image"), text_in(one, "imagePullPolicy"));
      }
      for (const json::value& volume : array_in(of_pod, "volumes")) {
        const json::value* image = JsonFields(volume).find("image");
        add_image(text_in(image, "reference"), text_in(image, "pullPolicy"));
      }
      for (const json::value& one : array_in(of_pod, "imagePullSecrets"))
        secrets.emplace(text_in(one, "name"));
    }
    if (images.empty() && before) {
      const standbys::Standby standby(before);
      images.insert(standby.images.begin(), standby.images.end());
      never_pulled.insert(standby.never_pulled.begin(), standby.never_pulled.end());
      secrets.insert(standby.pull_secrets.begin(), standby.pull_secrets.end());
    }
    json::array volumes;
    for (const moves::Volume& one : move_.volumes) volumes.push_back(moves::value_of(one));
    return {{"source", move_.source},
            {"nodeName", move_.target},
            {"volumes", std::move(volumes)},
            {"images", json::array(images.begin(), images.end())},
            {"neverPulled", json::array(never_pulled.begin(), never_pulled.end())},
            {"imagePullSecrets", json::array(secrets.begin(), secrets.end())},
            {"sourceEndpoint", endpoint_of(move_.source)},
            {"endpoint", endpoint_of(move_.target)}};
  }

  Informers& informers_;
  Object claim_;
  Survey survey_;
  moves::Move move_;
  Status room_;
  std::string former_, plain_;  // a node, and a claim outside the pool
};

bool must_stay(const Survey& survey, const standbys::Standby& standby) {
  if (standby.target.empty() || !survey.find("nodes", standby.target)) return false;
  if (survey.is_ready(standby.source) && standby.state.failover.empty()) return false;
  return std::ranges::any_of(standby.volumes, [&](const moves::Volume& one) {
    const Object volume = survey.find("persistentvolumes", one.name);
    return volume && volume.uid() == one.uid && !volume.terminating();
  });
}

}  // namespace

bool wants_standby(const Object& claim) {
  return claim && claim.annotation(standbys::kWanted).value_or("false") != "false";
}

std::vector<Pairing> plan_pairings(Informers& informers, const std::string& ns, int64_t now) {
  std::vector<Pairing> out;
  std::set<std::string, std::less<>> covered;
  auto add = [&](Pairing pairing) {
    covered.insert(pairing.name);
    for (const moves::Volume& one : pairing.volumes) covered.insert(one.claim);
    out.push_back(std::move(pairing));
  };
  for (const Object& object :
       volumemoves::objects_in(informers.of("kubus.io", "volumestandbys"), ns)) {
    const standbys::Standby standby(object);
    const Survey survey(informers, object);
    if (!must_stay(survey, standby)) continue;
    moves::Move move;
    move.source = standby.source;
    move.target = standby.target;
    move.volumes = standby.volumes;
    add({.existing = object,
         .name = std::string(object.name()),
         .target = standby.target,
         .spec = part_of(object, "spec"),
         .volumes = standby.volumes,
         .obstacle = obstacle_to_pods(survey, move)});
  }
  for (const Object& claim :
       volumemoves::objects_in(informers.of("", "persistentvolumeclaims"), ns)) {
    if (!wants_standby(claim) || !storage::is_bound(claim) || covered.contains(claim.name()))
      continue;
    Pairing pairing = Group(informers, claim).plan(now);
    auto is_covered = [&](const moves::Volume& one) { return covered.contains(one.claim); };
    if (std::ranges::none_of(pairing.volumes, is_covered)) add(std::move(pairing));
  }
  return out;
}

}  // namespace kubus::controllers::volumestandbys
