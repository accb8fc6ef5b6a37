#include "agents/machine/commands/cluster/claim_places.h"

#include <fmt/format.h>

#include <algorithm>

#include "services/common/kinds/nodes/control_plane.h"
#include "services/common/kinds/placement/view.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/storage/storage.h"
#include "services/history/explanation/record/scene.h"

namespace kubus::machine::commands {
namespace {

class ClaimPlacer {
 public:
  ClaimPlacer(explanation::Reader& reader, const ClusterStorage& cluster,
              const std::set<ObjectKey>& lost)
      : reader_(reader), cluster_(cluster), lost_(lost) {
    for (const auto& [name, node] : cluster.nodes) {
      boost::json::object whole = explanation::json_of(node);
      // A restore weakens the taint that Kubus has added by itself.
      if (node.annotation(control_plane::kTainted) == "true" &&
          control_plane::effect_of_taint(node) == "NoSchedule")
        make_object(whole, "spec")["taints"] = control_plane::taints_with(node, "PreferNoSchedule");
      if (cluster.check_node(name))
        snapshot_.set_node(explanation::object_from(node.kind(), whole));
    }
    for (const scheduler::Profile::Entry& entry : profile_.plugins) {
      for (const schema::KindInfo* kind : entry.plugin->follows()) {
        for (const Object& object : reader.list(*kind, "", "", 0))
          entry.plugin->on_object({}, object);
      }
    }
    for (const Object& pod : cluster.pods) {
      std::string node = pod.field("spec.nodeName").value_or("");
      if (!pods::is_finished(pod) && cluster.nodes.contains(node)) place(pod, node);
    }
  }

  // Adds the claim, and those that its Pods tie to it.
  void choose(const ObjectKey& first, ClaimPlaces* out) {
    std::vector<ObjectKey> group{first};
    std::map<std::string, Object> users;
    std::map<ObjectKey, std::set<std::string>> companions;
    for (size_t i = 0; i < group.size(); ++i) {
      for (const Object& pod : users_of(group[i])) {
        for (const storage::PodClaim& used : storage::claims_of(pod)) {
          companions[group[i]].insert(used.name);
          ObjectKey key{first.kind, first.ns, used.name};
          if (lost_.contains(key) && std::ranges::count(group, key) == 0) group.push_back(key);
        }
        users.emplace(pod.name(), without_lost_volumes(pod, first));
      }
    }
    if (users.empty()) users[""] = pod_named({}, first.ns, first.name);
    Result<std::string> node = best_node(users, pool_demands(group));
    for (const ObjectKey& claim : group) out->emplace(claim, ClaimPlace{node, companions[claim]});
  }

 private:
  static Object pod_named(boost::json::object pod, std::string_view ns, std::string_view name) {
    make_object(pod, "metadata")["namespace"] = ns;
    make_object(pod, "metadata")["name"] = name;
    make_object(pod, "spec").erase("nodeName");
    make_array(make_object(pod, "spec"), "containers");
    return explanation::object_from(schema::builtin_kind("", "pods"), pod);
  }

  void place(const Object& pod, const std::string& node) {
    snapshot_.place(std::to_string(++placed_), node,
                    scheduler::placed_pod_of(pod, snapshot_.names(), snapshot_.pod_groups()));
  }

  std::vector<Object> users_of(const ObjectKey& claim) {
    std::vector<Object> out;
    auto add_if_user = [&](const Object& pod) {
      if (pod && pod.ns() == claim.ns && !pod.terminating() && !pods::is_finished(pod) &&
          std::ranges::count(storage::claims_of(pod), claim.name, &storage::PodClaim::name) > 0)
        out.push_back(pod);
    };
    std::ranges::for_each(cluster_.pods, add_if_user);
    if (!out.empty()) return out;
    std::string ordinal = claim.name.substr(claim.name.rfind('-') + 1);
    for (auto [group, resource] :
         {std::pair("apps", "statefulsets"), {"apps", "deployments"}, {"batch", "cronjobs"}}) {
      for (const Object& workload :
           reader_.list(schema::builtin_kind(group, resource), claim.ns, "", 0)) {
        boost::json::object pod = explanation::Scene(reader_).new_pod(workload.key());
        const boost::json::object spec = object_in(explanation::json_of(workload), "spec");
        std::string name(workload.name());
        for (const boost::json::value& model : array_in(spec, "volumeClaimTemplates")) {
          name = fmt::format("{}-{}", workload.name(), ordinal);
          boost::json::object volume;
          volume["name"] = text_in(object_in(model, "metadata"), "name");
          std::string claimed = fmt::format("{}-{}", text_in(volume, "name"), name);
          make_object(volume, "persistentVolumeClaim")["claimName"] = claimed;
          make_array(make_object(pod, "spec"), "volumes").push_back(std::move(volume));
        }
        add_if_user(pod_named(pod, claim.ns, name));
      }
    }
    return out;
  }

  // Only the bound claims that stay where they are restrict the choice.
  Object without_lost_volumes(const Object& pod, ObjectKey key) {
    boost::json::object whole = explanation::json_of(pod);
    boost::json::array kept;
    for (const boost::json::value& volume : array_in(object_in(whole, "spec"), "volumes")) {
      key.name = text_in(object_in(volume, "persistentVolumeClaim"), "claimName");
      Object claim = key.name.empty() || lost_.contains(key) ? Object() : reader_.get(key);
      if (claim && storage::is_bound(claim)) kept.push_back(volume);
    }
    make_object(whole, "spec")["volumes"] = std::move(kept);
    return pod_named(std::move(whole), pod.ns(), pod.name());
  }

  storage::PoolDemands pool_demands(const std::vector<ObjectKey>& group) const {
    storage::PoolDemands out;
    for (const Object& claim : cluster_.claims) {
      Object volume = cluster_.volume_of(claim);
      if (std::ranges::count(group, claim.key()) > 0 && storage::is_pooled(volume))
        out.emplace(volume.name(), storage::capacity_of(volume).units());
    }
    return out;
  }

  // Drops the nodes whose pools lack the room. If none is left, returns the reason of the last.
  Status keep_nodes_with_room(const storage::PoolDemands& pooled,
                              std::map<scheduler::Row, int64_t>* scores) {
    if (pooled.empty()) return {};
    Status last;
    std::erase_if(*scores, [&](const auto& one) {
      const std::string node(snapshot_.name(one.first));
      storage::PoolDemands all = promised_[node];
      all.insert(pooled.begin(), pooled.end());
      last = cluster_.check_pool(node, all);
      return !last;
    });
    return scores->empty() ? last : Status();
  }

  // Counts the Pods and the volumes on the node that it returns.
  Result<std::string> best_node(const std::map<std::string, Object>& users,
                                const storage::PoolDemands& pooled) {
    std::map<scheduler::Row, int64_t> scores;
    for (scheduler::Row row = 0; row < snapshot_.rows(); ++row) scores[row] = 0;
    for (const auto& [name, pod] : users) {
      scheduler::Demands demands(profile_.part_compilers());
      scheduler::PodGroupPtr group = snapshot_.pod_groups().find_group(pod);
      scheduler::View view(snapshot_, profile_,
                           demands.of(pod, *group, snapshot_.names(), snapshot_.pod_groups()));
      std::erase_if(scores, [&](const auto& one) {
        return view.score(one.first) == scheduler::Tournament::kExcluded;
      });
      for (auto& [row, score] : scores) score += view.score(row);
      if (!scores.empty()) continue;
      return Error(Code::kConflict,
                   fmt::format("no node fits its Pods ({}); add one, or name one with --node NEW",
                               view.fits_somewhere() ? "they need different nodes"
                                                     : view.refusal().message));
    }
    if (Status s = keep_nodes_with_room(pooled, &scores); !s) return s.error();
    auto best = std::ranges::max_element(scores, {}, [](const auto& one) { return one.second; });
    std::string node(snapshot_.name(best->first));
    for (const auto& [name, pod] : users) place(pod, node);
    promised_[node].insert(pooled.begin(), pooled.end());
    return node;
  }

  explanation::Reader& reader_;
  const ClusterStorage& cluster_;
  const std::set<ObjectKey>& lost_;
  scheduler::Snapshot snapshot_;
  scheduler::Profile profile_ = scheduler::default_profile();
  size_t placed_ = 0;
  std::map<std::string, storage::PoolDemands> promised_;  // by node
};

}  // namespace

Result<ClaimPlaces> choose_claim_places(inquiry::Source& source, const ClusterStorage& cluster,
                                        const std::set<ObjectKey>& claims) {
  explanation::Reader reader(source, {});
  ClaimPlacer placer(reader, cluster, claims);
  ClaimPlaces out;
  for (const ObjectKey& claim : claims) {
    if (!out.contains(claim)) placer.choose(claim, &out);
  }
  if (!reader.status()) return reader.status().error();
  return out;
}

}  // namespace kubus::machine::commands
