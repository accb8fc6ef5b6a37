#include "services/store/auth/default_roles.h"

#include <algorithm>
#include <sstream>

#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/admission/values.h"

namespace kubus::store {
namespace {

namespace json = boost::json;
using kinds::array_in;
using kinds::object_in;
using kinds::text_in;

constexpr const char* kGroup = "rbac.authorization.k8s.io";
constexpr const char* kAutoUpdate = "rbac.authorization.kubernetes.io/autoupdate";
constexpr const char* kAggregate = "rbac.authorization.k8s.io/aggregate-to-";

constexpr const char* kRead = "get list watch";
constexpr const char* kWrite = "create delete deletecollection patch update";
constexpr const char* kReport = "create patch update";
constexpr const char* kReadWrite = "create delete deletecollection get list patch update watch";

// Aggregated servers of metrics authorize the autoscalers' queries by this role.
constexpr const char* kAutoscaler = "system:controller:horizontal-pod-autoscaler";

// One rule of a role. Words are separated by spaces.
struct Rule {
  std::string_view role;
  const char* verbs;
  const char* group;      // "-" : the rule is about URLs
  const char* resources;  // or URLs
  const char* names = "";
};

// clang-format off
constexpr Rule kRules[] = {
    {"cluster-admin", "*", "*", "*"},
    {"cluster-admin", "*", "-", "*"},
    {"system:discovery", "get", "-",
     "/api /api/* /apis /apis/* /healthz /livez /openapi /openapi/* /readyz /version /version/"},
    {"system:public-info-viewer", "get", "-", "/healthz /livez /readyz /version /version/"},
    {"system:monitoring", "get", "-", "/healthz /healthz/* /livez /livez/* /metrics /metrics/* /readyz /readyz/*"},
    {"system:service-account-issuer-discovery", "get", "-",
     "/.well-known/openid-configuration /.well-known/openid-configuration/ /openid/v1/jwks /openid/v1/jwks/"},
    {"system:basic-user", "create", "authorization.k8s.io", "selfsubjectaccessreviews selfsubjectrulesreviews"},
    {"system:basic-user", "create", "authentication.k8s.io", "selfsubjectreviews"},
    {"system:auth-delegator", "create", "authentication.k8s.io", "tokenreviews"},
    {"system:auth-delegator", "create", "authorization.k8s.io", "subjectaccessreviews"},
    {"system:cluster-trust-bundle-discovery", kRead, "certificates.k8s.io", "clustertrustbundles"},
    {"system:node-bootstrapper", "create get list watch", "certificates.k8s.io", "certificatesigningrequests"},
    {"system:node-bootstrapper", "create", "kubus.io", "nodecredentials"},
    {"system:certificates.k8s.io:kube-apiserver-client-approver", "approve", "certificates.k8s.io", "signers",
     "kubernetes.io/kube-apiserver-client"},
    {"system:certificates.k8s.io:kube-apiserver-client-kubelet-approver", "approve", "certificates.k8s.io", "signers",
     "kubernetes.io/kube-apiserver-client-kubelet"},
    {"system:certificates.k8s.io:certificatesigningrequests:nodeclient", "create", "certificates.k8s.io",
     "certificatesigningrequests/nodeclient"},
    {"system:certificates.k8s.io:certificatesigningrequests:selfnodeclient", "create", "certificates.k8s.io",
     "certificatesigningrequests/selfnodeclient"},
    {"system:certificates.k8s.io:kubelet-serving-approver", "approve", "certificates.k8s.io", "signers",
     "kubernetes.io/kubelet-serving"},
    {"system:certificates.k8s.io:legacy-unknown-approver", "approve", "certificates.k8s.io", "signers",
     "kubernetes.io/legacy-unknown"},

    // Kubus' own components have fixed roles. Add-ons bind these to their service accounts.
    {kAutoscaler, "list", "metrics.k8s.io", "pods"},
    {kAutoscaler, "get list", "custom.metrics.k8s.io", "*"},
    {kAutoscaler, "get list", "external.metrics.k8s.io", "*"},
    {"system:heapster", kRead, "", "events namespaces nodes pods"},
    {"system:heapster", kRead, "extensions", "deployments"},
    {"system:kube-aggregator", kRead, "", "endpoints services"},
    {"system:kube-dns", "list watch", "", "endpoints services"},
    {"system:kubelet-api-admin", "get list proxy watch", "", "nodes"},
    {"system:kubelet-api-admin", "*", "",
     "nodes/configz nodes/healthz nodes/log nodes/metrics nodes/pods nodes/proxy nodes/stats"},
    {"system:node-problem-detector", "get", "", "nodes"},
    {"system:node-problem-detector", "patch", "", "nodes/status"},
    {"system:node-problem-detector", kReport, "", "events"},
    {"system:node-proxier", "list watch", "", "endpoints services"},
    {"system:node-proxier", kRead, "", "nodes"},
    {"system:node-proxier", kReport, "", "events"},
    {"system:node-proxier", "list watch", "discovery.k8s.io", "endpointslices"},
    {"system:node-proxier", "list watch", "networking.k8s.io", "servicecidrs"},
    {"system:persistent-volume-provisioner", "create delete get list watch", "", "persistentvolumes"},
    {"system:persistent-volume-provisioner", "get list update watch", "", "persistentvolumeclaims"},
    {"system:persistent-volume-provisioner", "create patch update watch", "", "events"},
    {"system:persistent-volume-provisioner", kRead, "storage.k8s.io", "storageclasses"},
    {"system:volume-scheduler", "get list patch update watch", "", "persistentvolumeclaims persistentvolumes"},
    {"system:volume-scheduler", kRead, "storage.k8s.io", "storageclasses"},

    {"system:kube-scheduler", kRead, "",
     "namespaces nodes persistentvolumeclaims persistentvolumes pods replicationcontrollers services"},
    {"system:kube-scheduler", "delete", "", "pods"},
    {"system:kube-scheduler", "create", "", "bindings pods/binding"},
    {"system:kube-scheduler", "patch update", "", "pods/status"},
    {"system:kube-scheduler", "update", "", "pods/finalizers"},
    {"system:kube-scheduler", kReport, "", "events"},
    {"system:kube-scheduler", kRead, "apps", "replicasets statefulsets"},
    {"system:kube-scheduler", "create", "authentication.k8s.io", "tokenreviews"},
    {"system:kube-scheduler", "create", "authorization.k8s.io", "subjectaccessreviews"},
    {"system:kube-scheduler", "create", "coordination.k8s.io", "leases"},
    {"system:kube-scheduler", "get list update watch", "coordination.k8s.io", "leases", "kube-scheduler"},
    {"system:kube-scheduler", kReadWrite, "coordination.k8s.io", "leasecandidates"},
    {"system:kube-scheduler", kRead, "policy", "poddisruptionbudgets"},
    {"system:kube-scheduler", kRead, "resource.k8s.io", "deviceclasses devicetaintrules resourceclaims resourceclaims/status resourceslices"},
    {"system:kube-scheduler", "create delete", "resource.k8s.io", "resourceclaims"},
    {"system:kube-scheduler", "patch update", "resource.k8s.io", "resourceclaims resourceclaims/binding resourceclaims/status"},
    {"system:kube-scheduler", kRead, "storage.k8s.io", "csidrivers csinodes csistoragecapacities volumeattachments"},

    {"system:kube-controller-manager", "list watch", "*", "*"},
    {"system:kube-controller-manager", "get", "", "configmaps namespaces"},
    {"system:kube-controller-manager", "create get update", "", "secrets serviceaccounts"},
    {"system:kube-controller-manager", "delete", "", "secrets"},
    {"system:kube-controller-manager", "create", "", "serviceaccounts/token"},
    {"system:kube-controller-manager", kReport, "", "events"},
    {"system:kube-controller-manager", "create", "authentication.k8s.io", "tokenreviews"},
    {"system:kube-controller-manager", "create", "authorization.k8s.io", "subjectaccessreviews"},
    {"system:kube-controller-manager", "create", "coordination.k8s.io", "leases"},
    {"system:kube-controller-manager", "get update", "coordination.k8s.io", "leases", "kube-controller-manager"},

    {"system:node", kRead, "", "configmaps nodes pods secrets services"},
    {"system:node", "get", "", "endpoints persistentvolumeclaims persistentvolumeclaims/status persistentvolumes serviceaccounts"},
    {"system:node", "create", "", "nodes pods pods/eviction serviceaccounts/token"},
    {"system:node", "patch update", "", "nodes nodes/status persistentvolumeclaims/status pods/status"},
    {"system:node", "delete", "", "pods"},
    {"system:node", kReport, "", "events"},
    {"system:node", "create", "authentication.k8s.io", "tokenreviews"},
    {"system:node", "create", "authorization.k8s.io", "localsubjectaccessreviews subjectaccessreviews"},
    {"system:node", "create get list watch", "certificates.k8s.io", "certificatesigningrequests"},
    {"system:node", "create delete get patch update", "coordination.k8s.io", "leases"},
    {"system:node", kRead, "node.k8s.io", "runtimeclasses"},
    {"system:node", "get", "resource.k8s.io", "resourceclaims"},
    {"system:node", "deletecollection", "resource.k8s.io", "resourceslices"},
    {"system:node", kRead, "storage.k8s.io", "csidrivers"},
    {"system:node", "create delete get patch update", "storage.k8s.io", "csinodes"},
    {"system:node", "get", "storage.k8s.io", "volumeattachments"},

    {"system:aggregate-to-view", kRead, "",
     "bindings configmaps endpoints events limitranges namespaces namespaces/status persistentvolumeclaims"
     " persistentvolumeclaims/status pods pods/log pods/status replicationcontrollers replicationcontrollers/scale"
     " replicationcontrollers/status resourcequotas resourcequotas/status serviceaccounts services services/status"},
    {"system:aggregate-to-view", kRead, "apps",
     "controllerrevisions daemonsets daemonsets/status deployments deployments/scale deployments/status replicasets"
     " replicasets/scale replicasets/status statefulsets statefulsets/scale statefulsets/status"},
    {"system:aggregate-to-view", kRead, "autoscaling", "horizontalpodautoscalers horizontalpodautoscalers/status"},
    {"system:aggregate-to-view", kRead, "batch", "cronjobs cronjobs/status jobs jobs/status"},
    {"system:aggregate-to-view", kRead, "discovery.k8s.io", "endpointslices"},
    {"system:aggregate-to-view", kRead, "gateway.networking.k8s.io",
     "gateways gateways/status httproutes httproutes/status referencegrants "
     "grpcroutes grpcroutes/status backendtlspolicies backendtlspolicies/status"},
    {"system:aggregate-to-view", kRead, "kubus.io", "guards problems queues queues/status subscriptions subscriptions/status"},
    {"system:aggregate-to-view", kRead, "kubus.io", "releases standingguards"},
    {"system:aggregate-to-view", kRead, "kubus.io", "pushedimages pushedimages/status"},
    {"system:aggregate-to-view", kRead, "kubus.io", "volumemoves volumemoves/status volumestandbys volumestandbys/status"},
    {"system:aggregate-to-view", kRead, "kubus.io", "localsnapshots localsnapshots/status volumereverts volumereverts/status"},
    {"system:aggregate-to-view", kRead, "metrics.k8s.io", "pods"},
    {"system:aggregate-to-view", kRead, "networking.k8s.io", "ingresses ingresses/status networkpolicies"},
    {"system:aggregate-to-view", kRead, "policy", "poddisruptionbudgets poddisruptionbudgets/status"},
    {"system:aggregate-to-view", kRead, "resource.k8s.io", "resourceclaims resourceclaims/status resourceclaimtemplates"},
    {"system:aggregate-to-view", kRead, "snapshot.storage.k8s.io", "volumesnapshots volumesnapshots/status"},

    {"system:aggregate-to-edit", kRead, "", "pods/attach pods/exec pods/portforward pods/proxy secrets services/proxy"},
    {"system:aggregate-to-edit", "impersonate", "", "serviceaccounts"},
    {"system:aggregate-to-edit", "create", "", "pods/eviction serviceaccounts/token"},
    {"system:aggregate-to-edit", "create", "", "persistentvolumeclaims/backups"},
    {"system:aggregate-to-edit", "create", "", "persistentvolumeclaims/restore"},
    {"system:aggregate-to-edit", kWrite, "",
     "configmaps events persistentvolumeclaims pods pods/attach pods/exec pods/portforward pods/proxy replicationcontrollers"
     " replicationcontrollers/scale secrets serviceaccounts services services/proxy"},
    {"system:aggregate-to-edit", kWrite, "apps",
     "daemonsets deployments deployments/rollback deployments/scale replicasets replicasets/scale statefulsets"
     " statefulsets/scale"},
    {"system:aggregate-to-edit", kWrite, "autoscaling", "horizontalpodautoscalers"},
    {"system:aggregate-to-edit", kWrite, "batch", "cronjobs jobs"},
    {"system:aggregate-to-edit", kReadWrite, "coordination.k8s.io", "leases"},
    {"system:aggregate-to-edit", kWrite, "gateway.networking.k8s.io",
     "httproutes referencegrants grpcroutes backendtlspolicies"},
    {"system:aggregate-to-edit", kWrite, "kubus.io", "guards queues subscriptions"},
    {"system:aggregate-to-edit", kWrite, "kubus.io", "localsnapshots volumereverts"},
    {"system:aggregate-to-edit", kWrite, "kubus.io", "pushedimages"},
    {"system:aggregate-to-edit", kWrite, "kubus.io", "releases standingguards"},
    {"system:aggregate-to-edit", "create", "kubus.io", "stagedmanifests"},
    {"system:aggregate-to-edit", "get", "kubus.io", "pushedimages/content"},
    {"system:aggregate-to-edit", kWrite, "networking.k8s.io", "ingresses networkpolicies"},
    {"system:aggregate-to-edit", kWrite, "policy", "poddisruptionbudgets"},
    {"system:aggregate-to-edit", kWrite, "resource.k8s.io", "resourceclaims resourceclaimtemplates"},
    {"system:aggregate-to-edit", kWrite, "snapshot.storage.k8s.io", "volumesnapshots"},

    {"system:aggregate-to-admin", "create", "authorization.k8s.io", "localsubjectaccessreviews"},
    // A Gateway opens ports on the nodes, and can admit the routes of other namespaces.
    {"system:aggregate-to-admin", kWrite, "gateway.networking.k8s.io", "gateways"},
    {"system:aggregate-to-admin", kReadWrite, kGroup, "rolebindings roles"},
};
// clang-format on

// A role with the rules of all roles labelled for it. It is itself part of the next one.
struct Aggregated {
  const char *name, *part_of;
};
constexpr Aggregated kAggregated[] = {{"view", "edit"}, {"edit", "admin"}, {"admin", ""}};

// Bindings have the names of their roles.
struct Binding {
  const char *role, *subjects;
  const char* subject_kind = "Group";
};
constexpr Binding kBindings[] = {
    {"cluster-admin", "system:masters"},
    {"system:basic-user", "system:authenticated"},
    {kAutoscaler, "system:serviceaccount:kube-system:horizontal-pod-autoscaler", "User"},
    {"system:discovery", "system:authenticated"},
    // Programs that scrape /metrics without a role worked before there were roles.
    {"system:monitoring", "system:authenticated system:monitoring"},
    {"system:kube-controller-manager", "system:kube-controller-manager", "User"},
    {"system:kube-scheduler", "system:kube-scheduler", "User"},
    {"system:node-bootstrapper", "system:bootstrappers"},
    {"system:node-proxier", "system:kube-proxy", "User"},
    {"system:volume-scheduler", "system:kube-scheduler", "User"},
    {"system:public-info-viewer", "system:authenticated system:unauthenticated"},
    {"system:service-account-issuer-discovery", "system:serviceaccounts"},
    {"system:cluster-trust-bundle-discovery", "system:serviceaccounts"},
};

json::array words(const char* text) {
  json::array out;
  std::istringstream in(text);
  for (std::string word; in >> word;) out.emplace_back(word);
  return out;
}

json::object rule_of(const Rule& r) {
  json::object out{{"verbs", words(r.verbs)}};
  if (std::string_view(r.group) == "-") {
    out["nonResourceURLs"] = words(r.resources);
    return out;
  }
  out["apiGroups"] = json::array{r.group};
  // Reviews name the group of the request, and Events are served in two.
  if (std::string_view(r.resources) == "events")
    out["apiGroups"] = json::array{"", "events.k8s.io"};
  out["resources"] = words(r.resources);
  if (*r.names != 0) out["resourceNames"] = words(r.names);
  return out;
}

json::object meta_of(std::string_view name, std::string_view aggregate_to) {
  json::object labels{{"kubernetes.io/bootstrapping", "rbac-defaults"}};
  if (!aggregate_to.empty()) labels[kAggregate + std::string(aggregate_to)] = "true";
  return {{"name", name}, {"labels", std::move(labels)}, {"annotations", {{kAutoUpdate, "true"}}}};
}

void add_roles(const schema::KindInfo& kind, std::vector<DefaultObject>* out) {
  constexpr std::string_view kPart = "system:aggregate-to-";
  for (const Rule& r : kRules) {
    bool known =
        !out->empty() && text_in(object_in(out->back().object, "metadata"), "name") == r.role;
    if (!known) {
      std::string_view to = r.role.starts_with(kPart) ? r.role.substr(kPart.size()) : "";
      out->push_back({&kind, {{"metadata", meta_of(r.role, to)}}});
    }
    kinds::make_array(out->back().object, "rules").push_back(rule_of(r));
  }
  for (const Aggregated& a : kAggregated) {
    json::object selector{{"matchLabels", {{kAggregate + std::string(a.name), "true"}}}};
    out->push_back(
        {&kind,
         {{"metadata", meta_of(a.name, a.part_of)},
          {"aggregationRule", {{"clusterRoleSelectors", json::array{std::move(selector)}}}}}});
  }
}

void add_bindings(const schema::KindInfo& kind, std::vector<DefaultObject>* out) {
  for (const Binding& b : kBindings) {
    json::array subjects;
    for (const json::value& name : words(b.subjects))
      subjects.push_back(
          json::object{{"kind", b.subject_kind}, {"apiGroup", kGroup}, {"name", name}});
    out->push_back(
        {&kind,
         {{"metadata", meta_of(b.role, "")},
          {"subjects", std::move(subjects)},
          {"roleRef", {{"kind", "ClusterRole"}, {"apiGroup", kGroup}, {"name", b.role}}}}});
  }
}

// Charts of API extensions bind this Role to their service accounts.
DefaultObject authentication_reader() {
  json::object meta = meta_of("extension-apiserver-authentication-reader", "");
  meta["namespace"] = "kube-system";
  json::object rule = rule_of({"", kRead, "", "configmaps", "extension-apiserver-authentication"});
  return {&schema::builtin_kind(kGroup, "roles"),
          {{"metadata", std::move(meta)}, {"rules", json::array{std::move(rule)}}}};
}

// Returns the elements of both lists, those of `now` first; nullopt if `now` has all.
std::optional<json::array> completed(const json::array& now, const json::array& wanted) {
  json::array out = now;
  for (const json::value& v : wanted) {
    if (std::find(now.begin(), now.end(), v) == now.end()) out.push_back(v);
  }
  return out.size() == now.size() ? std::nullopt : std::optional(std::move(out));
}

// Returns a merge patch that restores what `now` lacks; empty if it lacks nothing.
json::object repair_of(const json::object& now, const json::object& wanted) {
  json::object out;
  for (const char* list : {"rules", "subjects"}) {
    if (auto all = completed(array_in(now, list), array_in(wanted, list)))
      out[list] = *std::move(all);
  }
  if (wanted.contains("aggregationRule") && !now.contains("aggregationRule"))
    out["aggregationRule"] = wanted.at("aggregationRule");
  for (const char* map : {"labels", "annotations"}) {
    const json::object& have = object_in(object_in(now, "metadata"), map);
    for (const auto& [key, value] : object_in(object_in(wanted, "metadata"), map)) {
      if (!have.contains(key))
        kinds::make_object(kinds::make_object(out, "metadata"), map)[key] = value;
    }
  }
  return out;
}

}  // namespace

std::vector<DefaultObject> default_roles() {
  std::vector<DefaultObject> out;
  add_roles(schema::builtin_kind(kGroup, "clusterroles"), &out);
  add_bindings(schema::builtin_kind(kGroup, "clusterrolebindings"), &out);
  out.push_back(authentication_reader());
  return out;
}

std::vector<RoleRepair> missing_default_roles(const View& view) {
  std::vector<RoleRepair> out;
  for (DefaultObject& d : default_roles()) {
    std::string name(text_in(object_in(d.object, "metadata"), "name"));
    std::string ns(text_in(object_in(d.object, "metadata"), "namespace"));
    Stored known = view.find(*d.kind, ns, name);
    if (!known) {
      out.push_back({RoleRepair::Action::kCreate, d.kind, ns, name, std::move(d.object)});
      continue;
    }
    Object object = known.object(*d.kind);
    if (object.annotation(kAutoUpdate) == "false" || object.terminating()) continue;
    json::value value = codec::to_value(*d.kind, known.bytes.view());
    const json::object& now = value.get_object();
    if (object_in(now, "roleRef") != object_in(d.object, "roleRef")) {
      out.push_back({RoleRepair::Action::kReplace, d.kind, ns, name, std::move(d.object)});
    } else if (json::object patch = repair_of(now, d.object); !patch.empty()) {
      out.push_back({RoleRepair::Action::kPatch, d.kind, ns, name, std::move(patch)});
    }
  }
  return out;
}

}  // namespace kubus::store
