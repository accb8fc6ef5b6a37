#include "cli/import/plan.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/json.hpp>

#include "cli/import/control_plane.h"
#include "cli/import/failures.h"
#include "cli/import/holds.h"
#include "cli/import/nginx_settings.h"
#include "cli/import/traefik.h"
#include "services/common/kinds/storage/storage.h"
#include "services/history/undo/step.h"

namespace kubus::cli::moving {
namespace {

using portable::items_at;
using portable::Stage;

constexpr std::string_view kLastApplied = "kubectl.kubernetes.io/last-applied-configuration";
constexpr std::string_view kDefaultClass = "ingressclass.kubernetes.io/is-default-class";
constexpr std::string_view kIngressController = "kubus.io/ingress";
const std::string kIngressClasses = "ingressclasses.networking.k8s.io/";

// Operators must find their objects, with their status, when they start.
int rank_of(const Step& step) {
  Stage stage = portable::stage_of(step.item->kind());
  if (stage == Stage::kCustom) return static_cast<int>(Stage::kWorkloads);
  return static_cast<int>(stage == Stage::kWorkloads ? Stage::kCustom : stage);
}

bool has_owner(const Item& item, std::initializer_list<std::string_view> kinds) {
  return std::ranges::any_of(array_in(item.meta(), "ownerReferences"), [&](const json::value& o) {
    return among(text_in(o, "apiVersion"), {"v1", "batch/v1"}) && among(text_in(o, "kind"), kinds);
  });
}

bool can_mount(const Item& volume) {
  return !location_of(volume.spec()).empty() || !value_in(volume.spec(), "csi").is_null();
}

// Returns whether anything was renamed.
bool rename_nodes(json::value* in, const std::map<std::string, std::string>& nodes) {
  bool renamed = false;
  auto rename = [&](json::value& name) {
    auto found = name.is_string() ? nodes.find(std::string(name.get_string())) : nodes.end();
    if (found == nodes.end()) return;
    name = found->second;
    renamed = true;
  };
  if (json::array* list = in->if_array()) {
    for (json::value& element : *list) renamed |= rename_nodes(&element, nodes);
  } else if (json::object* object = in->if_object()) {
    if (among(text_in(*object, "key"), {storage::kHostname, "metadata.name"})) {
      for (json::value& name : items_at(in, "/values")) rename(name);
    }
    for (auto& field : *object) {
      if (among(field.key(), {storage::kHostname, "nodeName"})) rename(field.value());
      renamed |= rename_nodes(&field.value(), nodes);
    }
  }
  return renamed;
}

// A new object is in its first generation.
json::value first_status_of(const Item& item) {
  json::value status = item.status();
  auto renumber = [&](json::value* in) {
    if (value_in(*in, "observedGeneration").is_null()) return;
    bool is_current = number_in(*in, "observedGeneration") == item.object.generation();
    if (is_current) in->as_object()["observedGeneration"] = 1;
    if (!is_current) in->as_object().erase("observedGeneration");
  };
  renumber(&status);
  for (json::value& condition : items_at(&status, "/conditions")) renumber(&condition);
  return status;
}

class Planner {
 public:
  Planner(const Inventory& old, const Inventory& here, const PlanOptions& options)
      : old_(old), here_(here), options_(options), control_plane_(old), nodes_(options.nodes) {}

  ImportPlan plan() && {
    check_source();
    match_nodes();
    for (const auto& [name, item] : old_.items) {
      if (portable::describes_cluster(item.kind())) continue;
      Step step{&item};
      sort_out(&step);
      if (step.verdict == Verdict::kAsItIs) translate(&step);
      if (!step.manifest.is_null()) compare(&step);
      out_.steps.push_back(std::move(step));
    }
    check_claims();
    warn_of_stopped();
    warn_of_taints();
    warn_of_unserved();
    warn_of_failures(here_, &out_);
    std::ranges::stable_sort(out_.steps, {}, rank_of);
    return std::move(out_);
  }

 private:
  static bool is_named(const Item& item, const std::string& word) {
    const schema::KindInfo& kind = item.kind();
    return among(word, {item.name(), kind.qualified_resource(), kind.builtin_resource(),
                        fmt::format("namespaces/{}", item.object.ns())});
  }

  bool is_skipped(const Item& item) const {
    return std::ranges::any_of(options_.skipped, [&](auto& word) { return is_named(item, word); });
  }

  void check_source() {
    if (!old_.identity().empty() && old_.identity() == here_.identity())
      out_.obstacles.emplace("the old cluster is this cluster");
    std::set<std::string> forbidden = old_.forbidden;
    forbidden.erase("nodes");  // they only suggest --node
    for (const std::string& word : options_.skipped) {
      bool matches = old_.forbidden.contains(word) || std::ranges::any_of(old_.items, [&](auto& e) {
                       return !word.empty() && is_named(e.second, word);
                     });
      if (!matches) out_.obstacles.insert(fmt::format("--skip {} matches no object", word));
      forbidden.erase(word);
    }
    if (forbidden.empty()) return;
    out_.obstacles.insert(
        fmt::format("you may not list {} in the old cluster; use an administrator's kubeconfig, or "
                    "--skip each of them",
                    fmt::join(forbidden, ", ")));
  }

  void match_nodes() {
    std::set<std::string> old_hosts;
    for (const Item* node : here_.starting_with("nodes/"))
      hosts_.emplace(node->label(storage::kHostname));
    for (const Item* node : old_.starting_with("nodes/"))
      old_hosts.emplace(node->object.label(storage::kHostname).value_or(node->object.name()));
    for (const Item* volume : old_.starting_with("persistentvolumes/"))
      old_hosts.merge(hosts_of(*volume));
    if (nodes_.empty() && old_hosts.size() == 1 && hosts_.size() == 1 && old_hosts != hosts_)
      nodes_[*old_hosts.begin()] = *hosts_.begin();
  }

  // Returns "" for an object that isn't left out.
  std::string_view reason_to_leave(const Item& item) const {
    std::string_view resource = item.resource();
    if (is_skipped(item)) return "skipped";
    if (control_plane_.includes(item)) return "part of the old control plane or network";
    bool is_token =
        resource == "secrets" && !item.annotation("kubernetes.io/service-account.name").empty();
    if (!is_token && portable::is_created_by_cluster(item.object, item.value))
      return "created by every cluster";
    if (resource != "persistentvolumes" && portable::needs_kubus(item.object, item.value))
      return "specific to the old Kubus cluster";
    const Item* ns = old_.find(fmt::format("namespaces/{}", item.object.ns()));
    if (item.object.terminating() || (ns != nullptr && ns->object.terminating()))
      return "terminating";
    if (resource == "persistentvolumes") return reason_to_leave_volume(item);
    if (resource == "pods" && has_finished(item.kind(), item.value)) return "finished";
    const Item* service =
        old_.find(fmt::format("services/{}/{}", item.object.ns(), item.object.name()));
    bool is_derived = resource == "endpoints" &&
                      (service == nullptr || !object_in(service->spec(), "selector").empty());
    // Operators would repeat their Jobs, and lose what their own objects record.
    bool stays = resource == "jobs" || item.kind().number >= schema::kFirstCustomNumber;
    if (is_derived || has_owner(item, {"Node", "Pod", "CronJob"}) ||
        (!stays && returns_with_owner(item.kind(), item.value)))
      return "owned by a controller";
    return "";
  }

  std::string_view reason_to_leave_volume(const Item& volume) const {
    if (among(text_in(volume.status(), "phase"), {"Released", "Failed"}))
      return "its claim was deleted";
    const json::value& reference = value_in(volume.spec(), "claimRef");
    const Item* claim = old_.claim(text_in(reference, "namespace"), text_in(reference, "name"));
    return claim != nullptr && !reason_to_leave(*claim).empty() ? "its claim is left out" : "";
  }

  void sort_out(Step* step) const {
    const Item& item = *step->item;
    std::string_view reason = reason_to_leave(item), loss;
    if (!is_skipped(item)) loss = control_plane_.loss(item);
    if (reason.empty() && item.resource() == "persistentvolumes" && !can_mount(item))
      loss = "Kubus mounts only volumes of the types csi, nfs, local and hostPath";
    if (reason.empty() && item.resource() == "pods" &&
        among(text_in(item.spec(), "restartPolicy"), {"Never", "OnFailure"}))
      loss = "it runs once, and has started in the old cluster";
    if (reason.empty() && loss.empty()) return;
    step->verdict = loss.empty() ? Verdict::kLeftOut : Verdict::kCannotCome;
    step->notes = {std::string(loss.empty() ? reason : loss)};
  }

  void translate(Step* step) {
    const Item& item = *step->item;
    json::value& manifest = step->manifest = portable::manifest_of(item.object, item.value);
    portable::erase_items(items_at(&manifest, "/metadata/finalizers"), [](const json::value& f) {
      return std::string_view(f.as_string()).starts_with("wrangler.cattle.io/");
    });
    json::object& annotations = make_path(&manifest, {"metadata", "annotations"});
    annotations[portable::kImported] = item.object.uid();
    if (item.object.annotation(kLastApplied))
      annotations[kLastApplied] = item.annotation(kLastApplied);
    if (auto dropped = old_.dropped_fields.find(item.name());
        dropped != old_.dropped_fields.end()) {
      step->notes.push_back(fmt::format("loses fields that Kubus doesn't have: {}",
                                        fmt::join(dropped->second, ", ")));
    }
    if (json::value* spec = manifest.as_object().if_contains("spec");
        spec != nullptr && rename_nodes(spec, nodes_))
      step->notes.push_back(fmt::format("refers to renamed nodes ({})", renames()));
    translate_storage(step);
    translate_network(step);
    translate_work(step);
    if (std::string note = hold(item, old_, &manifest); !note.empty()) step->notes.push_back(note);
    keep_managers(step);
    if (!step->notes.empty()) step->verdict = Verdict::kTranslated;
  }

  std::string renames() const {
    std::vector<std::string> out;
    out.reserve(nodes_.size());
    for (const auto& [from, to] : nodes_) out.push_back(fmt::format("{}={}", from, to));
    return fmt::format("{}", fmt::join(out, ", "));
  }

  // Server-side applies, such as Helm's, conflict with any other manager of their fields.
  void keep_managers(Step* step) {
    json::array managers = array_in(step->item->meta(), "managedFields");
    if (managers.empty() && belongs_to_helm(*step->item) && step->item->label("owner") != "helm") {
      out_.warnings.emplace(
          "the objects have no managedFields, so Helm 4 needs --force-conflicts for the first "
          "upgrade; `kubectl get --show-managed-fields` includes them in a dump");
    }
    portable::erase_items(managers, manages_status);
    if (!managers.empty()) make_path(&step->manifest, {"metadata"})["managedFields"] = managers;
  }

  bool brings_local_path_provisioner() const {
    return std::ranges::any_of(old_.starting_with("deployments.apps/"), [&](const Item* item) {
      return item->object.name().ends_with("local-path-provisioner") &&
             reason_to_leave(*item).empty();
    });
  }

  void translate_storage(Step* step) {
    const Item& item = *step->item;
    json::value* manifest = &step->manifest;
    if (item.resource() == "persistentvolumes") return translate_volume(step);
    if (item.resource() == "storageclasses" &&
        text_in(item.value, "provisioner") == "rancher.io/local-path" &&
        !brings_local_path_provisioner()) {
      manifest->as_object()["provisioner"] = storage::kLocalProvisioner;
      manifest->as_object()["volumeBindingMode"] = "WaitForFirstConsumer";
      erase_members(manifest, {}, {"parameters"});
      erase_members(manifest, {"metadata", "annotations"},
                    {"storageclass.kubernetes.io/is-default-class", kLastApplied});
      step->notes.emplace_back("gets the provisioner kubus.io/local, and isn't the default class");
    }
    std::string_view name = text_in(item.spec(), "volumeName");
    if (item.resource() != "persistentvolumeclaims" || name.empty()) return;
    // With this name the claim never gets a new, empty volume.
    json::object& spec = make_path(manifest, {"spec"});
    spec["volumeName"] = name;
    if (!spec.contains("storageClassName")) spec["storageClassName"] = "";
    const Item* volume = old_.volume_of(item);
    if (volume == nullptr || !can_mount(*volume) || is_skipped(*volume))
      step->notes.emplace_back("its volume doesn't come; it waits for one of the same name");
  }

  void translate_volume(Step* step) {
    const Item& volume = *step->item;
    std::string location = location_of(volume.spec());
    if (text_in(volume.spec(), "persistentVolumeReclaimPolicy") != "Retain")
      step->notes.emplace_back("keeps its files, and gets the reclaim policy Retain");
    if (text_in(volume.spec(), "persistentVolumeReclaimPolicy") == "Delete") {
      out_.warnings.emplace(
          "the old cluster deletes a volume's files with its claim: don't delete claims, "
          "namespaces or releases there, and don't run k3s-uninstall.sh");
    }
    if (!location.starts_with('/')) return;
    erase_members(&step->manifest, {"metadata", "annotations"}, {storage::kProvisionedBy});
    const json::value& host_path = value_in(volume.spec(), "hostPath");
    if (!host_path.is_null() && among(text_in(host_path, "type"), {"", "DirectoryOrCreate"})) {
      make_path(&step->manifest, {"spec", "hostPath"})["type"] = "Directory";
      step->notes.emplace_back("gets the type Directory, so that no node creates it empty");
    }
    for (const std::string& name : hosts_here(volume)) {
      if (hosts_.contains(name)) continue;
      std::set<std::string> old_hosts = hosts_of(volume);
      out_.warnings.insert(fmt::format(
          "volumes need the node {}; add it before --finish, or import with --node {}=NAME", name,
          old_hosts.size() == 1      ? *old_hosts.begin()
          : old_hosts.contains(name) ? name
                                     : "OLD"));
    }
  }

  // Returns the hosts that a volume of the old cluster has after the import.
  std::set<std::string> hosts_here(const Item& volume) const {
    if (const Item* there = here_.find(volume.name())) return hosts_of(*there);
    std::set<std::string> out;
    for (const std::string& host : hosts_of(volume))
      out.insert(nodes_.contains(host) ? nodes_.at(host) : host);
    return out;
  }

  // A volume's nodes are immutable, and the import changes no object that exists.
  void check_late_renames(const Item& item, const Item& there) {
    if (item.resource() != "persistentvolumes") {
      std::map<std::string, std::string> gone = options_.nodes;
      for (const auto& [from, to] : options_.nodes) gone.erase(to);
      if (json::value spec = there.spec(); rename_nodes(&spec, gone)) {
        out_.warnings.insert(fmt::format(
            "{} was imported before, so --node doesn't change it; edit its node names yourself",
            item.name()));
      }
      return;
    }
    std::set<std::string> hosts = hosts_of(there);
    for (const std::string& host : hosts_of(item)) {
      auto wanted = options_.nodes.find(host);
      if (wanted == options_.nodes.end() || hosts.contains(wanted->second)) continue;
      const json::value& claim = value_in(there.spec(), "claimRef");
      bool has_claim = here_.claim(text_in(claim, "namespace"), text_in(claim, "name")) != nullptr;
      bool retains = text_in(there.spec(), "persistentVolumeReclaimPolicy") == "Retain";
      out_.obstacles.insert(fmt::format(
          "{} was imported for the node {}, and --node can't change that. If no Pod has used it "
          "here, {}run `kubus delete {}pv/{}`, which keeps the files, and repeat this import",
          item.name(), fmt::join(hosts, " or "),
          retains ? "" : "set its reclaim policy to Retain, ",
          has_claim
              ? fmt::format("-n {} pvc/{} ", text_in(claim, "namespace"), text_in(claim, "name"))
              : "",
          item.object.name()));
    }
  }

  void translate_ingress_class(Step* step) {
    const Item& item = *step->item;
    bool is_adopted = control_plane_.is_of_traefik(item);
    if (is_adopted) {
      step->manifest.as_object()["spec"] = json::object{{"controller", kIngressController}};
      step->notes.emplace_back("is served by Kubus in place of Traefik");
    }
    if (item.annotation(kDefaultClass) != "true") return;
    bool is_taken = std::ranges::any_of(here_.starting_with(kIngressClasses), [](const Item* c) {
      return c->annotation(kDefaultClass) == "true";
    });
    if (!is_adopted && !is_taken && !std::exchange(brings_default_class_, true)) return;
    erase_members(&step->manifest, {"metadata", "annotations"}, {kDefaultClass});
    step->notes.emplace_back("isn't the default class here");
  }

  void translate_network(Step* step) {
    const Item& item = *step->item;
    if (item.resource() == "ingressclasses") translate_ingress_class(step);
    if (control_plane_.has_traefik())
      translate_for_traefik(old_, step);
    else
      warn_of_absent_traefik(old_, step);
    add_global_protections(old_, step);
    if (control_plane_.is_for_traefik(item))
      step->notes.emplace_back("is only stored: Traefik doesn't come, so write an Ingress for it");
    if (item.resource() == "services" && !among(text_in(item.spec(), "clusterIP"), {"", "None"}))
      step->notes.emplace_back("gets a new cluster IP, unless its old one is available here");
    if (item.resource() == "services" && text_in(item.spec(), "type") == "LoadBalancer")
      step->notes.emplace_back("gets its external address from this cluster");
    if (item.resource() == "secrets" &&
        text_in(item.value, "type") == "kubernetes.io/service-account-token") {
      erase_members(&step->manifest, {"data"}, {"token", "ca.crt", "namespace"});
      erase_members(&step->manifest, {"metadata", "annotations"}, {kLastApplied});
      step->notes.emplace_back("gets a token of this cluster");
    }
  }

  void translate_work(Step* step) {
    const Item& item = *step->item;
    // Without it, operators would repeat finished backups and pipelines.
    if (item.kind().number >= schema::kFirstCustomNumber &&
        !object_in(item.value, "status").empty())
      step->manifest.as_object()["status"] = step->status = first_status_of(item);
    // If it were missing, Helm or its operator would create it again.
    if (item.resource() == "jobs" && has_finished(item.kind(), item.value)) {
      make_path(&step->manifest, {"spec"})["suspend"] = true;
      step->status = final_status_of(item);
      step->notes.emplace_back("arrives finished, and doesn't run again");
    }
    if (text_in(value_in(item.spec(), "persistentVolumeClaimRetentionPolicy"), "whenScaled") ==
        "Delete") {
      out_.warnings.insert(fmt::format(
          "scaling down {} deletes its claims in the old cluster; first set whenScaled to Retain",
          item.name()));
    }
    bool has_no_claims = old_.starting_with("persistentvolumeclaims/").empty();
    if (has_no_claims && !claims_used_by(item, old_).empty()) {
      out_.obstacles.insert(
          fmt::format("{} needs claims, and the old cluster's objects include none", item.name()));
    }
    if (item.resource() == "mutatingwebhookconfigurations") {
      out_.warnings.emplace(
          "webhooks come last, because their servers don't run yet; restart Pods that need a "
          "webhook's changes, such as a sidecar");
    }
  }

  void compare(Step* step) {
    const Item& item = *step->item;
    const Item* there = here_.find(item.name());
    if (there == nullptr) return;
    bool is_ours = there->object.annotation(portable::kImported) == item.object.uid();
    if (!is_ours && is_always_there(item)) return;
    step->verdict = is_ours ? Verdict::kImported : Verdict::kExists;
    step->notes.clear();
    if (is_ours) return check_late_renames(item, *there);
    step->manifest = nullptr;
    auto differs = [&](const char* path) {
      return at_path(item.spec(), path) != at_path(there->spec(), path);
    };
    bool has_other_files =
        (item.resource() == "persistentvolumeclaims" && differs("/volumeName")) ||
        (item.resource() == "persistentvolumes" &&
         (differs("/csi/volumeHandle") || location_of(item.spec()) != location_of(there->spec())));
    if (!has_other_files) return;
    out_.obstacles.insert(fmt::format(
        "{} exists here with other files; delete it, or --skip the namespace that uses it",
        item.name()));
  }

  // A StatefulSet or an operator would create an empty claim in place of one that stays behind.
  void check_claims() {
    std::set<const Item*> coming;
    std::map<std::string_view, const Item*> by_uid;
    for (const Step& step : out_.steps) {
      if (step.is_new()) coming.insert(step.item);
      if (!step.item->object.uid().empty()) by_uid[step.item->object.uid()] = step.item;
    }
    for (const auto& [name, item] : old_.items) {
      std::set<std::string> claims = claims_used_by(item, old_);
      if (claims.empty() || has_finished(item.kind(), item.value)) continue;
      // An owner that comes creates the workload again.
      std::set<const Item*> visited;
      const Item* user = &item;
      while (user != nullptr && !coming.contains(user) && visited.insert(user).second) {
        const json::array& owners = array_in(user->meta(), "ownerReferences");
        auto owner = owners.empty() ? by_uid.end() : by_uid.find(text_in(owners.front(), "uid"));
        user = owner != by_uid.end() ? owner->second : nullptr;
      }
      if (!coming.contains(user)) continue;
      for (const std::string& claim : claims) {
        std::string key = fmt::format("persistentvolumeclaims/{}/{}", item.object.ns(), claim);
        const Item* old = old_.find(key);
        bool may_have_files = old != nullptr ? !text_in(old->spec(), "volumeName").empty()
                                             : old_.refused.contains(key);
        if (!may_have_files || coming.contains(old) || here_.find(key) != nullptr) continue;
        out_.obstacles.insert(fmt::format(
            "{0} needs {1}, which doesn't come; import or create the claim, or --skip {0}",
            user->name(), key));
      }
    }
  }

  // They may have been stopped for the move, after an import that didn't bring them.
  void warn_of_stopped() {
    std::vector<std::string> names;
    for (const Step& step : out_.steps) {
      if (step.is_new() && is_stopped(*step.item)) names.push_back(step.item->name());
    }
    if (names.empty()) return;
    out_.warnings.insert(fmt::format(
        "these are scaled to 0 or suspended in the old cluster, so --finish won't start them; "
        "start them yourself afterwards: {}",
        fmt::join(names, ", ")));
  }

  void warn_of_taints() {
    for (const Step& step : out_.steps) {
      const Item& item = *step.item;
      const Item* there = here_.find(item.name());
      bool is_held = there != nullptr
                         ? there->object.label(kHeld).has_value()
                         : object_in(at_path(step.manifest, "/metadata"), "labels").contains(kHeld);
      if (!is_held) continue;
      for (const std::string& name : claims_used_by(item, old_)) {
        const Item* claim = old_.claim(item.object.ns(), name);
        const Item* volume = claim != nullptr ? old_.volume_of(*claim) : nullptr;
        if (volume == nullptr) continue;
        for (const std::string& why :
             taints_against(there != nullptr ? *there : item, hosts_here(*volume), here_))
          out_.warnings.insert(fmt::format("--finish won't start {}: {}", item.name(), why));
      }
    }
  }

  void warn_of_unserved() {
    std::set<std::string> served;
    for (const Item* item : here_.starting_with(kIngressClasses)) {
      if (text_in(item->spec(), "controller") == kIngressController)
        served.emplace(item->object.name());
    }
    std::map<std::string, size_t> users;
    for (const Step& step : out_.steps) {
      const Item& item = *step.item;
      if (step.is_new() && item.resource() == "ingressclasses" &&
          text_in(value_in(step.manifest, "spec"), "controller") == kIngressController)
        served.emplace(item.object.name());
      if (step.manifest.is_null() || item.resource() != "ingresses") continue;
      const Item& ingress = step.is_new() ? item : *here_.find(item.name());
      std::string name = string_in(ingress.spec(), "ingressClassName");
      if (name.empty()) name = ingress.annotation("kubernetes.io/ingress.class");
      if (!name.empty()) ++users[name];
    }
    for (const auto& [name, count] : users) {
      if (served.contains(name)) continue;
      out_.warnings.insert(fmt::format(
          "Kubus doesn't serve the class {0} of {1} {2}; unless its own controller runs here, "
          "create or replace the IngressClass {0} with the controller {3}",
          name, count, count == 1 ? "Ingress" : "Ingresses", kIngressController));
    }
  }

  const Inventory &old_, &here_;
  const PlanOptions& options_;
  OldControlPlane control_plane_;
  std::map<std::string, std::string> nodes_;
  std::set<std::string> hosts_;  // of this cluster
  bool brings_default_class_ = false;
  ImportPlan out_;
};

}  // namespace

bool manages_status(const json::value& manager) {
  return text_in(manager, "subresource") == "status";
}

bool is_always_there(const Item& item) {
  return comes_with_namespace(item.object.key()) ||
         (item.resource() == "namespaces" &&
          among(item.object.name(), {"default", "kube-system", "kube-public", "kube-node-lease"}));
}

ImportPlan plan_import(const Inventory& old, const Inventory& here, const PlanOptions& options) {
  return Planner(old, here, options).plan();
}

}  // namespace kubus::cli::moving
