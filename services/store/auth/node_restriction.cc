#include "services/store/auth/node_restriction.h"

#include <set>

#include "bus/actors.h"
#include "schemas/core/v1/persistentvolume_generated.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/core/v1/volume_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/storage/v1/storage_generated.h"
#include "services/common/kinds/admission/values.h"
#include "services/common/kinds/guests/guests.h"
#include "services/common/kinds/nodes/node_settings.h"
#include "services/common/kinds/pods/last_output.h"
#include "services/common/kinds/storage/storage.h"
#include "services/store/auth/authorizer.h"
#include "services/store/auth/roles.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store {
namespace {

namespace json = boost::json;
using kinds::array_in;
using kinds::object_in;

// Records that the control plane's taint was added once. A node that set it would get no taint.
constexpr std::string_view kTaintedAnnotation = "kubus.io/control-plane-tainted";

// Returns the reserved labels that are added, changed or removed: "a, b".
std::string changed_reserved_labels(const json::object& before, const json::object& after) {
  std::set<std::string_view> keys;
  for (const json::object* labels : {&before, &after}) {
    for (const auto& label : *labels) {
      if (nodes::is_reserved_label(label.key()) && !kinds::same(before, after, label.key()))
        keys.insert(label.key());
    }
  }
  std::string out;
  for (std::string_view key : keys) out.append(out.empty() ? "" : ", ").append(key);
  return out;
}

// Each of these functions returns the forbidden action; "" if there is none.

std::string forbidden_on_node(const NodeWrite& w) {
  static const json::object kNothing;
  if (w.name != w.node) return "modify another node";
  const json::object& before = w.before == nullptr ? kNothing : *w.before;
  const json::object &was = object_in(before, "metadata"), &is = object_in(w.after, "metadata");
  std::string labels = changed_reserved_labels(object_in(was, "labels"), object_in(is, "labels"));
  if (!labels.empty()) return "set or remove these labels: " + labels;
  if (!kinds::same(object_in(was, "annotations"), object_in(is, "annotations"), kTaintedAnnotation))
    return "modify the annotation " + std::string(kTaintedAnnotation);
  if (w.before != nullptr && array_in(was, "ownerReferences") != array_in(is, "ownerReferences"))
    return "modify ownerReferences";
  if (w.of_status) return "";
  const json::object &old_spec = object_in(before, "spec"), &spec = object_in(w.after, "spec");
  if (kinds::has(spec, "configSource") && !kinds::same(old_spec, spec, "configSource"))
    return "set configSource";
  bool taints = w.before != nullptr && array_in(old_spec, "taints") != array_in(spec, "taints");
  return taints ? "modify taints" : "";
}

std::string forbidden_on_pod(const NodeWrite& w) {
  if (w.before == nullptr) return "create Pods";
  if (kinds::text_in(object_in(w.after, "spec"), "nodeName") != w.node)
    return "modify Pods of other nodes";
  if (object_in(object_in(*w.before, "metadata"), "labels") !=
      object_in(object_in(w.after, "metadata"), "labels"))
    return "modify the labels of Pods";
  for (const char* key : {"resourceClaimStatuses", "extendedResourceClaimStatus"}) {
    if (!kinds::same(object_in(*w.before, "status"), object_in(w.after, "status"), key))
      return std::string("modify status.") + key;
  }
  return "";
}

// A kubelet only writes metadata. With these fields it could bind a volume on its disk to any
// claim, whose Pods would follow.
std::string forbidden_on_volume(const NodeWrite& w) {
  if (w.before == nullptr) return "create volumes";
  if (object_in(object_in(*w.before, "metadata"), "labels") !=
      object_in(object_in(w.after, "metadata"), "labels"))
    return "modify the labels of volumes";
  if (w.of_status) return "";
  for (const char* key : {"accessModes", "capacity", "claimRef", "csi", "nodeAffinity",
                          "persistentVolumeReclaimPolicy", "storageClassName"}) {
    if (!kinds::same(object_in(*w.before, "spec"), object_in(w.after, "spec"), key))
      return std::string("modify spec.") + key;
  }
  return "";
}

// A kubelet only reports the end of an expansion.
std::string forbidden_on_claim(const NodeWrite& w) {
  if (w.before == nullptr || !w.of_status) return "modify claims, except for their status";
  for (const char* key : {"labels", "annotations", "finalizers", "ownerReferences"}) {
    if (!kinds::same(object_in(*w.before, "metadata"), object_in(w.after, "metadata"), key))
      return std::string("modify metadata.") + key;
  }
  for (const char* key :
       {"accessModes", "currentVolumeAttributesClassName", "modifyVolumeStatus", "phase"}) {
    if (!kinds::same(object_in(*w.before, "status"), object_in(w.after, "status"), key))
      return std::string("modify status.") + key;
  }
  return "";
}

// Our components take these keys for the reports of our agents, or for users' orders.
std::string forbidden_to_guest(const NodeWrite& w) {
  static const json::object kNothing;
  const json::object& was = w.before == nullptr ? kNothing : object_in(*w.before, "metadata");
  const json::object& is = object_in(w.after, "metadata");
  if (!kinds::same(was, is, "finalizers")) return "modify finalizers";
  // A drain skips a Pod that poses as a mirror Pod, or as a DaemonSet's.
  for (const char* field : {"annotations", "ownerReferences"}) {
    if (w.kind.builtin_resource() == "pods" && !kinds::same(was, is, field))
      return std::string("modify metadata.") + field;
  }
  for (const char* field : {"labels", "annotations"}) {
    const json::object &before = object_in(was, field), &after = object_in(is, field);
    for (const json::object* side : {&before, &after}) {
      for (const auto& entry : *side) {
        const std::string_view key = entry.key();
        const bool is_ours = key.find("kubus.io/") != key.npos && key != guests::kMark;
        if (is_ours && !kinds::same(before, after, key)) return "modify " + std::string(key);
      }
    }
  }
  return "";
}

std::string forbidden_action(const NodeWrite& w) {
  std::string_view resource = w.kind.builtin_resource();
  if (resource == "nodes") return forbidden_on_node(w);
  if (resource == "pods") return forbidden_on_pod(w);
  if (resource == "persistentvolumes") return forbidden_on_volume(w);
  if (resource == "persistentvolumeclaims") return forbidden_on_claim(w);
  if (resource == "leases" &&
      kinds::text_in(object_in(w.after, "metadata"), "namespace") != "kube-node-lease")
    return "modify leases outside of kube-node-lease";
  bool named_as_node = resource == "leases" || resource == "csinodes";
  return named_as_node && w.name != w.node ? "modify the objects of another node" : "";
}

// ---- CSI volumes ----

Object core_object(const View& view, std::string_view resource, std::string_view ns,
                   std::string_view name) {
  const schema::KindInfo& kind = schema::builtin_kind("", resource);
  Stored stored = name.empty() ? Stored() : view.find(kind, ns, name);
  return stored ? stored.object(kind) : Object();
}

// A claim can name any volume; it counts only if the volume names the claim, too.
bool volume_names_secret(const Object& claim, const Access& a, const View& view) {
  Object volume = core_object(view, "persistentvolumes", "", storage::volume_of(claim));
  if (!volume || !storage::is_reserved_for(volume, claim)) return false;
  const auto* csi = volume.as<core::v1::PersistentVolume>()->spec()->csi();
  if (!csi) return false;
  for (const auto* ref : {csi->node_stage_secret_ref(), csi->node_publish_secret_ref(),
                          csi->node_expand_secret_ref()}) {
    if (ref && text_of(ref->namespace_()) == a.ns && text_of(ref->name()) == a.name) return true;
  }
  return false;
}

bool pod_needs_secret(const Object& pod, const Access& a, const View& view) {
  for (const auto* volume : Elements(pod.as<core::v1::Pod>()->spec()->volumes())) {
    const auto* ref = volume->csi() ? volume->csi()->node_publish_secret_ref() : nullptr;
    if (ref && pod.ns() == a.ns && text_of(ref->name()) == a.name) return true;
  }
  for (const storage::PodClaim& used : storage::claims_of(pod)) {
    Object claim = core_object(view, "persistentvolumeclaims", pod.ns(), used.name);
    if (claim && volume_names_secret(claim, a, view)) return true;
  }
  return false;
}

bool node_needs_secret(const Access& a, std::string_view node, const View& view) {
  static const uint16_t kPods = schema::builtin_kind("", "pods").number;
  for (const View::Name& each : view.on_node(node, SIZE_MAX)) {
    Object pod = each.kind == kPods ? core_object(view, "pods", each.ns, each.name) : Object();
    if (pod && pod_needs_secret(pod, a, view)) return true;
  }
  return false;
}

}  // namespace

bool may_mount_csi(const Access& a, std::string_view node, const View& view) {
  using wire::Verb;
  std::string_view resource = a.kind->builtin_resource();
  if (a.name.empty()) return false;
  if (resource == "persistentvolumeclaims")
    return a.verb == Verb::Patch && a.subresource == "status" &&
           view.refers(node, *a.kind, a.ns, a.name);
  if (!a.subresource.empty()) return false;
  if (resource == "csinodes")
    return a.name == node &&
           (a.verb == Verb::Get || a.verb == Verb::Create || a.verb == Verb::Patch);
  if (a.verb != Verb::Get) return false;
  if (resource == "secrets") return node_needs_secret(a, node, view);
  if (resource != "volumeattachments") return resource == "csidrivers";
  Stored stored = view.find(*a.kind, "", a.name);
  if (!stored) return true;
  Object attachment = stored.object(*a.kind);
  return text_of(attachment.as<storage::v1::VolumeAttachment>()->spec()->node_name()) == node;
}

std::string_view node_of_user(const wire::Identity& user) {
  return node_of_user(subject_of(user));
}

std::string_view node_of_user(const Subject& user) {
  bool node = user.user.starts_with(kNodeUserPrefix) && user.in_group("system:nodes");
  return node ? user.user.substr(kNodeUserPrefix.size()) : std::string_view();
}

bool is_hidden_from(std::string_view actor, const schema::KindInfo& kind) {
  return &kind == &pods::last_output_kind() && !bus::node_of_agent(actor).empty();
}

Status check_node_write(const NodeWrite& write) {
  std::string action = forbidden_action(write);
  if (action.empty() && write.by_guest) action = forbidden_to_guest(write);
  if (action.empty()) return {};
  return kinds::forbidden(write.kind, write.name,
                          "node \"" + std::string(write.node) + "\" is not allowed to " + action);
}

}  // namespace kubus::store
