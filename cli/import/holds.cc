#include "cli/import/holds.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/json.hpp>
#include <filesystem>

#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/placement/plugins/plugin.h"
#include "services/common/kinds/storage/storage.h"
#include "services/history/undo/step.h"

namespace kubus::cli::moving {
namespace {

constexpr std::string_view kClaims = "persistentvolumeclaims";

bool has_replicas(std::string_view resource) {
  return among(resource, {"deployments", "statefulsets", "replicasets", "replicationcontrollers"});
}

const json::value& pod_spec_of(const Item& item) {
  return pod_spec_in(item.resource(), item.spec());
}

// Returns whether the object is a Pod that may run, or creates such Pods.
bool is_active(const Item& item) {
  if (!is_workload(item.resource()) || has_finished(item.kind(), item.value)) return false;
  if (has_replicas(item.resource())) return number_in(item.spec(), "replicas", 1) > 0;
  if (item.resource() == "daemonsets")
    return number_in(item.status(), "desiredNumberScheduled") > 0;
  return !flag_in(item.spec(), "suspend");
}

// Agents of nodes mount these, and keep no data in them.
bool is_system_path(const std::string& path) {
  for (const char* folder :
       {"/boot", "/dev", "/etc/localtime", "/etc/machine-id", "/etc/ssl", "/etc/timezone", "/lib",
        "/proc", "/run", "/sys", "/usr/lib", "/usr/src", "/var/lib/docker/containers",
        "/var/lib/kubelet", "/var/log", "/var/run"}) {
    if ((path + "/").starts_with(fmt::format("{}/", folder))) return true;
  }
  return among(path, {"/", "/etc", "/tmp"});
}

// Returns a text that is the same for equal inline CSI volumes; "" for other and read-only ones.
std::string inline_location_of(const json::value& volume) {
  const json::value& csi = value_in(volume, "csi");
  if (csi.is_null() || flag_in(csi, "readOnly")) return "";
  std::set<std::string> attributes;
  for (const auto& attribute : object_in(csi, "volumeAttributes"))
    attributes.insert(std::string(attribute.key()) + json::serialize(attribute.value()));
  return fmt::format("csi:{}:{}", text_in(csi, "driver"), fmt::join(attributes, ","));
}

// Returns the locations that the Pods write to without a claim.
std::set<std::string> locations_used_by(const Item& item) {
  const json::value& pod = pod_spec_of(item);
  std::set<std::string_view> written;
  for (const char* list : {"containers", "initContainers"}) {
    for (const json::value& container : array_in(pod, list)) {
      for (const json::value& mount : array_in(container, "volumeMounts")) {
        if (!flag_in(mount, "readOnly")) written.insert(text_in(mount, "name"));
      }
    }
  }
  std::set<std::string> out;
  for (const json::value& volume : array_in(pod, "volumes")) {
    std::string location = location_of(volume);
    if (location.empty()) location = inline_location_of(volume);
    if (!location.empty() && written.contains(text_in(volume, "name")) && !is_system_path(location))
      out.insert(location);
  }
  return out;
}

// Returns the names of the claims and the locations that a workload or claim stands for.
std::set<std::string> files_of(const Item& item, const Inventory& cluster) {
  std::set<std::string> out = locations_used_by(item);
  std::set<std::string> claims = claims_used_by(item, cluster);
  if (item.resource() == kClaims) claims.emplace(item.object.name());
  for (const std::string& name : claims) {
    out.insert(fmt::format("{}/{}/{}", kClaims, item.object.ns(), name));
    const Item* claim = cluster.claim(item.object.ns(), name);
    const Item* volume = claim != nullptr ? cluster.volume_of(*claim) : nullptr;
    if (volume != nullptr) out.insert(location_of(volume->spec()));
  }
  out.erase("");
  return out;
}

std::string stop_workload(const Item& item, json::object* record, json::value* manifest) {
  if (has_replicas(item.resource())) {
    (*record)["replicas"] = number_in(item.spec(), "replicas", 1);
    make_path(manifest, {"spec"})["replicas"] = 0;
  } else if (item.resource() == "daemonsets") {
    make_path(manifest, {"spec", "template", "spec", "nodeSelector"})[kHeld] = "true";
  } else if (item.resource() == "pods") {
    make_array(make_path(manifest, {"spec"}), "schedulingGates")
        .push_back(json::object{{"name", kHeld}});
  } else {
    make_path(manifest, {"spec"})["suspend"] = true;
    return "suspended until `kubus import --finish`";
  }
  return "uses files, and is stopped until `kubus import --finish`";
}

std::string remedy_for(const Item& old) {
  if (has_replicas(old.resource())) return "scale it to 0";
  if (among(old.resource(), {"jobs", "cronjobs"})) return "suspend it";
  bool is_owned = !array_in(old.meta(), "ownerReferences").empty();
  return old.resource() == "pods" && is_owned ? "wait until it is gone" : "delete it";
}

// `key` and `list`: the only field of its spec. Lists from decoded objects can't fail.
Object object_with(std::string_view resource, std::string_view key, const json::array& list) {
  const schema::KindInfo& kind = schema::builtin_kind("", resource);
  json::value value;
  make_path(&value, {"metadata"})["name"] = "trial";
  make_path(&value, {"spec"})[key] = list;
  std::vector<codec::Problem> problems;
  return Object::from(kind, Payload(codec::from_value(kind, value, &problems).value())).value();
}

// Kubus sets and removes these itself, for a cordon or a fault.
bool shows_condition(const json::value& taint) {
  return text_in(taint, "key").starts_with("node.kubernetes.io/");
}

bool keeps_away(const json::value& taint, const Item& workload) {
  const json::value& pod = pod_spec_of(workload);
  if (workload.resource() == "daemonsets" && shows_condition(taint)) return false;
  if (!text_in(pod, "nodeName").empty() && text_in(taint, "effect") != "NoExecute") return false;
  scheduler::Snapshot nodes;
  scheduler::Row row = nodes.set_node(object_with("nodes", "taints", json::array(1, taint))).row;
  scheduler::Demands demands;
  auto demand = demands.of(object_with("pods", "tolerations", array_in(pod, "tolerations")),
                           nodes.names(), nodes.pod_groups());
  return !scheduler::tolerates_taints(*demand, {nodes, row});
}

class Releases {
 public:
  explicit Releases(const Handover& handover) : in_(handover) {
    for (const Item* node : in_.here.starting_with("nodes/"))
      hosts_.emplace(node->label(storage::kHostname));
    if (in_.old == nullptr) return;
    for (const auto& [name, why] : in_.old->refused) {
      if (!is_workload(name.substr(0, name.find_first_of("./")))) continue;
      unreadable_.insert(fmt::format(
          "the old cluster's {} can't be read ({}), and may use the files; delete it", name, why));
    }
    for (const auto& [name, item] : in_.old->items) {
      // The remedy is at its Deployment.
      if (!is_active(item) ||
          (item.resource() == "replicasets" && returns_with_owner(item.kind(), item.value)))
        continue;
      users_[name].push_back(&item);
      for (const std::string& file : files_of(item, *in_.old)) users_[file].push_back(&item);
      for (const json::value& owner : array_in(item.meta(), "ownerReferences"))
        users_[string_in(owner, "uid")].push_back(&item);
    }
  }

  Release of(const Item& item) {
    Release out;
    out.item = &item;
    auto record = codec::parse_json(item.annotation(kHeld), nullptr);
    if (!record) {
      out.obstacles.insert(fmt::format("its annotation {} is damaged; remove that label", kHeld));
      return out;
    }
    std::string_view cluster = text_in(*record, "cluster");
    bool is_seen = in_.old != nullptr &&
                   (cluster.empty() ? has_original(item) : cluster == in_.old->identity());
    if (is_seen) {
      check_old_users(item, &out);
    } else if (!in_.old_is_stopped) {
      out.obstacles.emplace(
          "it may have come from another cluster; name that one with --kubeconfig, or add "
          "--stopped if it and its Pods are stopped");
    }
    if (is_seen || cluster.empty()) out.obstacles.insert(unreadable_.begin(), unreadable_.end());
    for (const auto& claim : object_in(*record, "claims")) {
      std::string volume = string_in(object_in(*record, "claims"), claim.key());
      const Item* old = is_seen ? in_.old->claim(item.object.ns(), claim.key()) : nullptr;
      if (old != nullptr) volume = text_in(old->spec(), "volumeName");
      check_claim(item.object.ns(), claim.key(), volume, &out);
    }
    for (const std::string& location : locations_used_by(item)) check_own_path(location, &out);
    make_path(&out.patch, {"metadata", "labels"})[kHeld] = nullptr;
    make_path(&out.patch, {"metadata", "annotations"})[kHeld] = nullptr;
    resume(item, *record, is_seen ? in_.old->find(item.name()) : nullptr, &out);
    if (out.outcome == "started") check_taints(item, &out);
    return out;
  }

 private:
  void check_taints(const Item& item, Release* out) const {
    for (const std::string& name : claims_used_by(item, in_.here)) {
      const Item* claim = in_.here.claim(item.object.ns(), name);
      const Item* volume = claim != nullptr ? in_.here.volume_of(*claim) : nullptr;
      if (volume == nullptr) continue;
      out->obstacles.merge(taints_against(item, hosts_of(*volume), in_.here));
    }
  }

  // Returns whether the old cluster has the very object that `item` or one of its claims was made
  // from. The claims count because a Pod or DaemonSet must be deleted there.
  bool has_original(const Item& item) const {
    auto is_there = [&](const Item* copy) {
      const Item* old = copy != nullptr ? in_.old->find(copy->name()) : nullptr;
      return old != nullptr && !old->object.uid().empty() &&
             old->object.uid() == copy->annotation(portable::kImported);
    };
    return is_there(&item) ||
           std::ranges::any_of(claims_used_by(item, in_.here), [&](const std::string& name) {
             const Item* claim = in_.here.claim(item.object.ns(), name);
             return is_there(claim);
           });
  }

  void check_old_users(const Item& item, Release* out) {
    std::set<std::string> keys = files_of(item, in_.here);
    keys.insert({item.name(), std::string(item.annotation(portable::kImported))});
    for (const std::string& key : keys) {
      for (const Item* user : users_[key]) {
        out->obstacles.insert(
            fmt::format("the old cluster still runs {}; {}", user->name(), remedy_for(*user)));
      }
    }
  }

  // `expected`: the volume that the old claim has.
  void check_claim(std::string_view ns, std::string_view name, const std::string& expected,
                   Release* out) {
    const Item* claim = in_.here.claim(ns, name);
    const Item* volume = claim != nullptr ? in_.here.volume_of(*claim) : nullptr;
    auto wait = [&](const std::string& why) {
      out->obstacles.insert(fmt::format("the claim {}/{} {}", ns, name, why));
    };
    if (claim == nullptr) return wait("doesn't exist here; import or create it");
    if (!expected.empty() && text_in(claim->spec(), "volumeName") != expected)
      return wait(
          fmt::format("needs the volume {}; delete the claim here, and import again", expected));
    if (volume == nullptr && !expected.empty())
      return wait(fmt::format("needs the volume {}; create it with the files", expected));
    std::string path = volume != nullptr ? location_of(volume->spec()) : "";
    if (!path.starts_with('/')) return;
    std::set<std::string> hosts = hosts_of(*volume);
    if (hosts.empty()) return check_own_path(path, out);
    std::set<std::string> present;
    std::ranges::set_intersection(hosts, hosts_, std::inserter(present, present.end()));
    if (present.empty())
      return wait(fmt::format("has its files on {}; add that node, or import with --node",
                              fmt::join(hosts, " or ")));
    check_path_on(present, path, out);
  }

  // For a path that isn't tied to a node.
  void check_own_path(const std::string& path, Release* out) {
    if (path.starts_with('/')) check_path_on(hosts_, path, out);
  }

  void check_path_on(const std::set<std::string>& hosts, const std::string& path, Release* out) {
    if (in_.accepted.contains(path)) return;
    if (hosts != std::set{in_.this_host}) {
      out->obstacles.insert(fmt::format(
          "{0} can't be checked from this machine; make sure that on {1} it has the old files and "
          "no old container uses it, then add --accept {0}",
          path,
          hosts == hosts_ && hosts.size() != 1 ? std::string("each node that may run the Pod")
                                               : fmt::format("{}", fmt::join(hosts, " and "))));
      return;
    }
    auto [at, is_new] = checked_.try_emplace(path);
    if (is_new) at->second = in_.check_path(path);
    if (!at->second.empty()) out->obstacles.insert(at->second);
  }

  // `old`: null if it is gone or can't be seen.
  void resume(const Item& item, const json::value& record, const Item* old, Release* out) const {
    out->outcome = item.resource() == kClaims ? "released" : "started";
    auto spec = [&]() -> json::object& { return make_path(&out->patch, {"spec"}); };
    if (has_replicas(item.resource())) {
      if (number_in(item.spec(), "replicas", 1) == 0)
        spec()["replicas"] = number_in(record, "replicas");
    } else if (item.resource() == "daemonsets") {
      make_path(&out->patch, {"spec", "template", "spec", "nodeSelector"})[kHeld] = nullptr;
    } else if (item.resource() == "pods") {
      json::array gates = array_in(item.spec(), "schedulingGates");
      portable::erase_items(gates,
                            [](const json::value& g) { return text_in(g, "name") == kHeld; });
      spec()["schedulingGates"] = gates;
    } else if (item.resource() == "cronjobs") {
      // Otherwise it would repeat the old cluster's last run.
      std::string last = old != nullptr ? string_in(old->status(), "lastScheduleTime") : "";
      out->status = json::object{{"lastScheduleTime", last.empty() ? in_.now : last}};
      spec()["suspend"] = false;
    } else if (item.resource() == "jobs" && old == nullptr) {
      out->outcome = "stays suspended, because it may have finished in the old cluster";
    } else if (item.resource() == "jobs" && has_finished(old->kind(), old->value)) {
      out->status = final_status_of(*old);
      out->outcome = "has finished in the old cluster";
    } else if (item.resource() == "jobs") {
      spec()["suspend"] = false;
    }
  }

  const Handover& in_;
  std::set<std::string> hosts_;
  std::set<std::string> unreadable_;  // an obstacle for each old workload that wasn't decoded
  // What runs in the old cluster, by its name, by the uids of its owners and by its files.
  std::map<std::string, std::vector<const Item*>> users_;
  std::map<std::string, std::string> checked_;
};

}  // namespace

std::string location_of(const json::value& volume_source) {
  for (const char* type : {"local", "hostPath", "nfs"}) {
    const json::value& source = value_in(volume_source, type);
    if (source.is_null()) continue;
    std::filesystem::path path = std::filesystem::path(text_in(source, "path")) / "";
    std::string server = string_in(source, "server");
    return (server.empty() ? "" : server + ":") + path.lexically_normal().parent_path().string();
  }
  return "";
}

std::set<std::string> hosts_of(const Item& volume) {
  std::set<std::string> out;
  for (const json::value& term :
       array_in(at_path(volume.spec(), "/nodeAffinity/required"), "nodeSelectorTerms")) {
    for (const char* list : {"matchExpressions", "matchFields"}) {
      for (const json::value& rule : array_in(term, list)) {
        if (!among(text_in(rule, "key"), {storage::kHostname, "metadata.name"}) ||
            text_in(rule, "operator") != "In")
          continue;
        for (const json::value& host : array_in(rule, "values")) out.emplace(host.as_string());
      }
    }
  }
  return out;
}

std::set<std::string> taints_against(const Item& workload, const std::set<std::string>& hosts,
                                     const Inventory& cluster) {
  std::set<std::string> out;
  for (const Item* node : cluster.starting_with("nodes/")) {
    if (!hosts.contains(std::string(node->label(storage::kHostname)))) continue;
    bool admits = true;
    for (const json::value& taint : array_in(node->spec(), "taints")) {
      if (!keeps_away(taint, workload)) continue;
      admits = false;
      std::string name = fmt::format("{}:{}", text_in(taint, "key"), text_in(taint, "effect"));
      out.insert(
          fmt::format("its volume is on the node {}, whose taint {} its Pods don't tolerate; {}",
                      node->object.name(), name,
                      shows_condition(taint)
                          ? std::string("uncordon or repair the node")
                          : fmt::format("add a toleration, or run `kubectl taint node {} {}-`",
                                        node->object.name(), name)));
    }
    if (admits) return {};
  }
  return out;
}

bool is_workload(std::string_view resource) {
  return has_replicas(resource) || among(resource, {"pods", "daemonsets", "jobs", "cronjobs"});
}

const json::value& pod_spec_in(std::string_view resource, const json::value& spec) {
  if (resource == "pods") return spec;
  return at_path(spec,
                 resource == "cronjobs" ? "/jobTemplate/spec/template/spec" : "/template/spec");
}

bool is_stopped(const Item& item) {
  if (has_replicas(item.resource())) return !is_active(item);
  return among(item.resource(), {"jobs", "cronjobs"}) && flag_in(item.spec(), "suspend") &&
         !has_finished(item.kind(), item.value);
}

std::set<std::string> claims_used_by(const Item& item, const Inventory& cluster) {
  std::set<std::string> out;
  if (!is_workload(item.resource())) return out;
  for (const json::value& volume : array_in(pod_spec_of(item), "volumes"))
    out.insert(string_in(value_in(volume, "persistentVolumeClaim"), "claimName"));
  out.erase("");
  // A set creates its claims one by one, so those of Pods that never existed aren't missing.
  constexpr int64_t kMaxOrdinals = 10'000;
  int64_t replicas = number_in(item.spec(), "replicas", 1);
  replicas = std::min(replicas, kMaxOrdinals);
  if (number_in(item.status(), "observedGeneration") > 0)
    replicas = std::min(replicas, number_in(item.status(), "replicas"));
  int64_t first = number_in(value_in(item.spec(), "ordinals"), "start");
  for (const json::value& claim : array_in(item.spec(), "volumeClaimTemplates")) {
    std::string stem =
        fmt::format("{}-{}-", text_in(value_in(claim, "metadata"), "name"), item.object.name());
    for (int64_t i = 0; i < replicas; ++i) out.insert(stem + std::to_string(first + i));
    for (const Item* found :
         cluster.starting_with(fmt::format("{}/{}/{}", kClaims, item.object.ns(), stem))) {
      std::string_view name = found->object.name();
      if (name.find_first_not_of("0123456789", stem.size()) == name.npos) out.emplace(name);
    }
  }
  return out;
}

json::value final_status_of(const Item& job) {
  json::value status = job.status();
  json::array& conditions = portable::items_at(&status, "/conditions");
  // Since Kubernetes 1.31, each final condition needs an interim one.
  for (auto [last, interim] :
       {std::pair{"Complete", "SuccessCriteriaMet"}, {"Failed", "FailureTarget"}}) {
    auto find = [&](std::string_view type) {
      return std::find_if(conditions.begin(), conditions.end(),
                          [&](const json::value& c) { return text_in(c, "type") == type; });
    };
    if (find(last) == conditions.end() || find(interim) != conditions.end()) continue;
    json::value added = *find(last);
    added.as_object()["type"] = interim;
    conditions.insert(conditions.begin(), added);
  }
  erase_members(&status, {}, {"active", "ready", "terminating", "uncountedTerminatedPods"});
  return status;
}

std::string hold(const Item& item, const Inventory& old, json::value* manifest) {
  std::set<std::string> claims = claims_used_by(item, old);
  json::object record{{"cluster", old.identity()}};
  std::string note = "no Pod can use it until `kubus import --finish`";
  if (item.resource() == kClaims) {
    claims.emplace(item.object.name());
  } else {
    bool uses_files = !claims.empty() || !locations_used_by(item).empty() ||
                      !array_in(item.spec(), "volumeClaimTemplates").empty();
    // A DaemonSet may have nodes here although it has none there.
    bool would_run = is_active(item) || item.resource() == "daemonsets";
    if (!would_run || !(uses_files || among(item.resource(), {"jobs", "cronjobs"}))) return "";
    note = stop_workload(item, &record, manifest);
  }
  for (const std::string& name : claims) {
    const Item* claim = old.claim(item.object.ns(), name);
    make_object(record, "claims")[name] =
        claim != nullptr ? text_in(claim->spec(), "volumeName") : "";
  }
  make_path(manifest, {"metadata", "labels"})[kHeld] = "true";
  make_path(manifest, {"metadata", "annotations"})[kHeld] = json::serialize(record);
  return note;
}

std::vector<json::value> guard_manifests() {
  return {json::parse(R"json({
    "apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingAdmissionPolicy",
    "metadata": {"name": "kubus-import"},
    "spec": {
      "paramKind": {"apiVersion": "v1", "kind": "PersistentVolumeClaim"},
      "matchConstraints": {"resourceRules": [
        {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}]},
      "matchConditions": [
        {"name": "has-claims", "expression":
          "has(object.spec.volumes) && object.spec.volumes.exists(v, has(v.persistentVolumeClaim))"},
        {"name": "is-not-held", "expression":
          "!has(object.spec.schedulingGates) || object.spec.schedulingGates.all(g, g.name != 'kubus.io/import-held')"}],
      "validations": [{
        "expression":
          "object.spec.volumes.all(v, !has(v.persistentVolumeClaim) || v.persistentVolumeClaim.claimName != params.metadata.name)",
        "messageExpression":
          "'the claim ' + params.metadata.name + ' waits for `kubus import --finish`'"}]}})json"),
          json::parse(R"json({
    "apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingAdmissionPolicyBinding",
    "metadata": {"name": "kubus-import"},
    "spec": {
      "policyName": "kubus-import", "validationActions": ["Deny"],
      "paramRef": {"selector": {"matchLabels": {"kubus.io/import-held": "true"}},
                   "parameterNotFoundAction": "Allow"}}})json")};
}

std::vector<Release> plan_releases(const Handover& handover) {
  Releases releases(handover);
  std::vector<Release> out;
  for (bool claims : {true, false}) {
    for (const auto& [name, item] : handover.here.items) {
      if (item.object.label(kHeld) && (item.resource() == kClaims) == claims)
        out.push_back(releases.of(item));
    }
  }
  return out;
}

}  // namespace kubus::cli::moving
