#include "cli/import/control_plane.h"

#include <algorithm>

#include "cli/import/holds.h"

namespace kubus::cli::moving {
namespace {

constexpr std::string_view kSystem = "kube-system";

bool has_prefix(std::string_view name, std::initializer_list<std::string_view> prefixes) {
  return std::ranges::any_of(prefixes, [&](std::string_view p) { return name.starts_with(p); });
}

// Returns the name of the Helm release, or "".
std::string_view release_of(const Item& item) {
  if (item.label("owner") == "helm") return item.label("name");
  return item.annotation("meta.helm.sh/release-name");
}

std::string_view namespace_of(const Item& item) {
  return item.resource() == "namespaces" ? item.object.name() : item.object.ns();
}

// Returns the API group that the object belongs to or defines.
std::string_view group_of(const Item& item) {
  bool defines = among(item.resource(), {"customresourcedefinitions", "apiservices"});
  return defines ? text_in(item.spec(), "group") : std::string_view(item.kind().group);
}

// k3s also applies the manifests that users put in its folder, so the names matter.
bool is_packaged_with_k3s(const Item& item) {
  std::string_view owner = item.annotation("objectset.rio.cattle.io/owner-gvk");
  if (owner.starts_with("helm.cattle.io/")) return true;
  return owner.starts_with("k3s.cattle.io/") &&
         among(
             item.annotation("objectset.rio.cattle.io/owner-name"),
             {"aggregated-metrics-reader", "auth-delegator", "auth-reader", "ccm", "coredns",
              "local-storage", "metrics-apiservice", "metrics-server-deployment",
              "metrics-server-service", "resource-reader", "rolebindings", "runtimes", "traefik"});
}

bool is_of_network_plugin(const Item& item) {
  std::string_view group = group_of(item), ns = namespace_of(item);
  auto is_named = [](std::string_view name) {
    return has_prefix(name, {"calico", "canal", "cilium", "flannel", "kindnet", "kube-flannel",
                             "kube-router", "tigera", "weave-net"});
  };
  if (group.ends_with("projectcalico.org") || among(group, {"cilium.io", "operator.tigera.io"}) ||
      among(ns, {"calico-apiserver", "calico-system", "cilium-secrets", "kube-flannel",
                 "tigera-operator"}))
    return true;
  bool is_role = among(item.resource(), {"clusterroles", "clusterrolebindings"});
  return (ns == kSystem || is_role) && (is_named(item.object.name()) || is_named(release_of(item)));
}

bool has_system_name(const Item& item) {
  std::string_view name = item.object.name(), ns = item.object.ns();
  if (item.kind().group == "rbac.authorization.k8s.io" && among(ns, {"", kSystem, "kube-public"}) &&
      has_prefix(name, {"system:", "kubeadm:", "k3s-cloud-controller-manager"}))
    return true;
  return ns == kSystem &&
         (name.ends_with(".node-password.k3s") || name.starts_with("kube-apiserver-") ||
          among(name,
                {"cluster-dns", "coredns", "k3s-etcd-snapshots", "k3s-serving",
                 "konnectivity-agent", "kube-dns", "kube-proxy", "kubeadm-certs", "kubeadm-config",
                 "kubelet-config", "metrics-server", "metrics-server-auth-reader", "svclb"}));
}

}  // namespace

bool belongs_to_helm(const Item& item) {
  return !release_of(item).empty();
}

OldControlPlane::OldControlPlane(const Inventory& old) {
  for (const auto& [name, item] : old.items) {
    if (item.kind().group.starts_with("traefik.") || item.kind().group == "hub.traefik.io")
      traefik_kinds_.insert(item.kind().qualified_resource());
    if (is_workload(item.resource()))
      used_runtime_classes_.emplace(
          text_in(pod_spec_in(item.resource(), item.spec()), "runtimeClassName"));
    if (!item.object.label("kubernetes.io/bootstrapping")) continue;
    for (const json::value& subject : array_in(item.value, "subjects")) {
      if (text_in(subject, "namespace") == kSystem) accounts_.insert(string_in(subject, "name"));
    }
  }
  const Item* chart = old.find("helmcharts.helm.cattle.io/kube-system/traefik");
  const Item* server = old.find("deployments.apps/kube-system/traefik");
  has_traefik_ =
      (chart != nullptr && is_packaged_with_k3s(*chart)) ||
      (server != nullptr && text_in(at_path(server->spec(), "/template/spec/containers/0"), "image")
                                    .find("rancher/mirrored-") != std::string_view::npos);
}

bool OldControlPlane::is_of_traefik(const Item& item) const {
  std::string_view ns = item.annotation("meta.helm.sh/release-namespace");
  return has_traefik_ && among(release_of(item), {"traefik", "traefik-crd"}) &&
         (ns.empty() ? item.object.ns() : ns) == kSystem;
}

bool OldControlPlane::is_for_traefik(const Item& item) const {
  return has_traefik_ && traefik_kinds_.contains(item.kind().qualified_resource());
}

bool OldControlPlane::includes(const Item& item) const {
  // Releases that have objects of Traefik's kinds can't be upgraded without the definitions.
  if (is_of_traefik(item))
    return item.resource() != "ingressclasses" && !traefik_kinds_.contains(item.object.name());
  if (is_of_network_plugin(item)) return true;
  if (belongs_to_helm(item)) return false;
  if (item.resource() == "storageclasses") return false;
  if (item.resource() == "runtimeclasses" && used_runtime_classes_.contains(item.object.name()))
    return false;
  if (item.resource() == "serviceaccounts" && item.object.ns() == kSystem &&
      accounts_.contains(item.object.name()))
    return true;
  if (item.resource() == "apiservices" && group_of(item) == "metrics.k8s.io") return true;
  return is_packaged_with_k3s(item) || has_system_name(item) ||
         among(group_of(item), {"k3s.cattle.io", "helm.cattle.io"}) ||
         item.object.label("svccontroller.k3s.cattle.io/svcname") ||
         item.annotation("apf.kubernetes.io/autoupdate-spec") == "true";
}

std::string_view OldControlPlane::loss(const Item& item) const {
  const schema::KindInfo& kind = item.kind();
  if (kind.group == "helm.cattle.io" && !is_packaged_with_k3s(item)) {
    return "Kubus has no Helm controller; upgrade the imported releases with helm (the Traefik of "
           "k3s isn't imported)";
  }
  if (item.name() == "configmaps/kube-system/coredns-custom") return "Kubus doesn't run CoreDNS";
  if (kind.number >= schema::kFirstCustomNumber && kind.kind.ends_with("Policy") &&
      is_of_network_plugin(item))
    return "the old network plugin enforced it; write a NetworkPolicy, or install the plugin";
  return "";
}

}  // namespace kubus::cli::moving
