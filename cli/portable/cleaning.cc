#include "cli/portable/cleaning.h"

#include <fmt/format.h>

#include <boost/json.hpp>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/schema/custom_info.h"
#include "schemas/lib/token/account.h"
#include "services/common/kinds/storage/kept.h"
#include "services/common/kinds/storage/storage.h"
#include "services/history/undo/step.h"

namespace kubus::cli::portable {
namespace {

namespace json = boost::json;
using undo::erase_members;

bool is_kubus_name(std::string_view name) {
  return name.starts_with("kubus.io/") || name.find(".kubus.io") != std::string_view::npos;
}

// Removes what admission adds to a Pod.
void clean_pod(json::value* pod) {
  auto is_token = [](const json::value& v) {
    return text_in(v, "name").starts_with("kube-api-access-");
  };
  erase_members(pod, {"spec"}, {"priority", "preemptionPolicy", "overhead"});
  erase_items(items_at(pod, "/spec/volumes"), is_token);
  for (const char* path : {"/spec/containers", "/spec/initContainers"}) {
    for (json::value& container : items_at(pod, path))
      erase_items(items_at(&container, "/volumeMounts"), is_token);
  }
}

}  // namespace

bool among(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::find(words, word) != words.end();
}

bool describes_cluster(const schema::KindInfo& kind) {
  std::string_view resource = kind.builtin_resource();
  return undo::is_record(resource) || kind.group == "metrics.k8s.io" ||
         among(resource,
               {"nodes", "csinodes", "componentstatuses", "certificatesigningrequests",
                "ipaddresses", "servicecidrs", "volumeattachments", "resourceslices",
                "csistoragecapacities", "nodecredentials", "clustersettings", "pushedimages",
                "localsnapshots", "podcertificaterequests", "guestnodes"});
}

bool is_created_by_cluster(const Object& object, const json::value& value) {
  std::string_view resource = object.kind().builtin_resource();
  std::string path = fmt::format("{}/{}", object.ns(), object.name());
  // Settings that people added to these two must move.
  const json::value& meta = value_in(value, "metadata");
  size_t marks = object_in(meta, "labels").size() + object_in(meta, "annotations").size();
  if (resource == "namespaces") {
    return marks <= 1 &&
           among(object.name(), {"default", "kube-system", "kube-public", "kube-node-lease"});
  }
  if (resource == "serviceaccounts" && object.name() == "default") {
    return marks == 0 && array_in(value, "imagePullSecrets").empty() &&
           value_in(value, "automountServiceAccountToken").is_null();
  }
  if (among(resource, {"services", "endpoints", "endpointslices"}))
    return among(path, {"default/kubernetes", "kube-system/kube-dns", "kube-system/queues"});
  if (resource == "configmaps") {
    return undo::comes_with_namespace(object.key()) ||
           among(path, {"kube-public/cluster-info", "kube-system/kubus-purges",
                        "kube-system/extension-apiserver-authentication"});
  }
  if (resource == "secrets")
    return among(text_in(value, "type"), {token::kSecretType, "bootstrap.kubernetes.io/token"});
  if (resource == "priorityclasses") return object.name().starts_with("system-");
  return object.label("kubernetes.io/bootstrapping") ||
         object.label("kube-aggregator.kubernetes.io/automanaged");
}

bool needs_kubus(const Object& object, const json::value& value) {
  const json::value& spec = value_in(value, "spec");
  std::string_view resource = object.kind().builtin_resource();
  if (resource == "storageclasses") return is_kubus_name(text_in(value, "provisioner"));
  if (resource == "ingressclasses") return is_kubus_name(text_in(spec, "controller"));
  if (resource == "gatewayclasses") return is_kubus_name(text_in(spec, "controllerName"));
  if (resource == "persistentvolumes")
    return is_kubus_name(object.annotation(storage::kProvisionedBy).value_or(""));
  if (resource == "secrets") return object.label("kubus.io/control-plane").has_value();
  return object.kind().group == "kubus.io";
}

json::array& items_at(json::value* in, std::string_view path) {
  static json::array none;
  boost::system::error_code error;
  json::value* found = in->find_pointer(path, error);
  return found != nullptr && found->is_array() ? found->get_array() : none;
}

json::value manifest_of(const Object& object, const json::value& value) {
  const schema::KindInfo& kind = object.kind();
  std::string_view resource = kind.builtin_resource();
  json::value out = undo::recreated(value, kind);
  erase_members(&out, {"metadata"}, {"generateName"});
  erase_members(
      &out, {"metadata", "annotations"},
      {"kubectl.kubernetes.io/last-applied-configuration", "deployment.kubernetes.io/revision",
       "deprecated.daemonset.template.generation", "volume.kubernetes.io/storage-provisioner",
       "volume.beta.kubernetes.io/storage-provisioner", storage::kBindCompleted,
       storage::kBoundByController, storage::kSelectedNode, storage::kRestoresClaim, kImported});
  erase_items(items_at(&out, "/metadata/finalizers"), [](const json::value& finalizer) {
    std::string_view name = finalizer.as_string();
    return is_kubus_name(name) || name.find("kubernetes.io/") != std::string_view::npos;
  });
  const json::value& spec = value_in(value, "spec");
  if (resource == "pods") clean_pod(&out);
  if (resource == "namespaces") erase_members(&out, {}, {"spec"});
  if (resource == "services" && text_in(spec, "clusterIP") != "None")
    erase_members(&out, {"spec"}, {"clusterIP", "clusterIPs", "ipFamilies"});
  if (resource == "clusterroles" && !value_in(value, "aggregationRule").is_null())
    erase_members(&out, {}, {"rules"});
  if (resource == "statefulsets") {
    for (json::value& claim : items_at(&out, "/spec/volumeClaimTemplates"))
      erase_members(&claim, {}, {"status"});
  }
  // An exported volume stays reserved for its claim's name.
  if (resource == "persistentvolumeclaims" && object.annotation(storage::kBoundByController))
    erase_members(&out, {"spec"}, {"volumeName"});
  if (resource == "persistentvolumes") {
    erase_members(&out, {"spec", "claimRef"}, {"uid", "resourceVersion"});
    // The other cluster must not delete files that this one still uses.
    make_object(out.as_object(), "spec")["persistentVolumeReclaimPolicy"] = "Retain";
  }
  for (std::string_view field : {"annotations", "finalizers"}) {
    const json::value& meta = value_in(out, "metadata");
    if (object_in(meta, field).empty() && array_in(meta, field).empty())
      erase_members(&out, {"metadata"}, {field});
  }
  // Without its webhook, an object can only be shown in the version in which it was written.
  bool converts = kind.custom && kind.custom->conversion;
  json::object typed{{"apiVersion", converts ? object.api_version() : kind.api_version()},
                     {"kind", kind.kind}};
  for (auto& field : out.as_object()) typed.emplace(field.key(), std::move(field.value()));
  return typed;
}

Stage stage_of(const schema::KindInfo& kind) {
  std::string_view resource = kind.builtin_resource();
  if (resource == "customresourcedefinitions") return Stage::kDefinitions;
  if (resource == "namespaces") return Stage::kNamespaces;
  if (kind.number >= schema::kFirstCustomNumber) return Stage::kCustom;
  if (kind.group == "admissionregistration.k8s.io" ||
      among(resource, {"apiservices", "resourcequotas"}))
    return Stage::kAdmission;
  if (!kind.namespaced) return Stage::kCluster;
  bool runs =
      among(kind.group, {"apps", "batch"}) || among(resource, {"pods", "replicationcontrollers"});
  return runs ? Stage::kWorkloads : Stage::kConfiguration;
}

}  // namespace kubus::cli::portable
