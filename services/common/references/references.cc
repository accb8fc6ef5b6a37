#include "services/common/references/references.h"

#include <span>

#include "schemas/lib/base/json_fields.h"

namespace kubus::references {
namespace {

namespace json = boost::json;

struct Row {
  std::string_view path;  // to the name; lists on the way stand for each of their items
  std::string_view group, resource;
  Use use;
};

constexpr Row kOfContainer[] = {
    {"env.valueFrom.configMapKeyRef.name", "", "configmaps", Use::kEnvironment},
    {"env.valueFrom.secretKeyRef.name", "", "secrets", Use::kEnvironment},
    {"envFrom.configMapRef.name", "", "configmaps", Use::kEnvironment},
    {"envFrom.secretRef.name", "", "secrets", Use::kEnvironment},
};
constexpr Row kOfPod[] = {
    {"volumes.configMap.name", "", "configmaps", Use::kFiles},
    {"volumes.secret.secretName", "", "secrets", Use::kFiles},
    {"volumes.projected.sources.configMap.name", "", "configmaps", Use::kFiles},
    {"volumes.projected.sources.secret.name", "", "secrets", Use::kFiles},
    {"volumes.persistentVolumeClaim.claimName", "", "persistentvolumeclaims", Use::kStorage},
    {"imagePullSecrets.name", "", "secrets", Use::kImages},
    {"serviceAccountName", "", "serviceaccounts", Use::kAdmission},
    {"priorityClassName", "scheduling.k8s.io", "priorityclasses", Use::kAdmission},
    {"runtimeClassName", "node.k8s.io", "runtimeclasses", Use::kAdmission},
};
constexpr Row kOfClaim[] = {
    {"storageClassName", "storage.k8s.io", "storageclasses", Use::kStorage},
    {"volumeName", "", "persistentvolumes", Use::kStorage},
};
constexpr Row kOfIngress[] = {
    {"rules.http.paths.backend.service.name", "", "services", Use::kRouting},
    {"defaultBackend.service.name", "", "services", Use::kRouting},
    {"tls.secretName", "", "secrets", Use::kRouting},
    {"ingressClassName", "networking.k8s.io", "ingressclasses", Use::kRouting},
};
constexpr Row kOfRoute[] = {
    {"rules.backendRefs.name", "", "services", Use::kRouting},
    {"parentRefs.name", "gateway.networking.k8s.io", "gateways", Use::kRouting},
};

struct Walk {
  std::string_view ns;
  std::vector<Reference> found;

  void rows(std::span<const Row> table, const json::object& from) {
    for (const Row& row : table) follow(row, row.path, from);
  }

  void follow(const Row& row, std::string_view path, const json::object& from) {
    size_t dot = path.find('.');
    if (dot == std::string_view::npos) return add(row, text_in(from, path), from);
    const json::value& next = value_in(from, path.substr(0, dot));
    if (next.is_object()) follow(row, path.substr(dot + 1), next.get_object());
    if (!next.is_array()) return;
    for (const json::value& item : next.get_array()) {
      if (item.is_object()) follow(row, path.substr(dot + 1), item.get_object());
    }
  }

  // `holder`: the JSON object that has the name.
  void add(const Row& row, std::string_view name, const json::object& holder) {
    if (name.empty()) return;
    const schema::KindInfo& kind = schema::builtin_kind(row.group, row.resource);
    // The references of a route may name another group, kind or namespace.
    if (holder.contains("group") && text_in(holder, "group") != kind.group) return;
    if (holder.contains("kind") && text_in(holder, "kind") != kind.kind) return;
    std::string_view where = holder.contains("namespace") ? text_in(holder, "namespace") : ns;
    Reference one{{&kind, std::string(kind.namespaced ? where : ""), std::string(name)},
                  row.use,
                  {},
                  flag_in(holder, "optional")};
    if (holder.contains("key")) one.keys.push_back(string_in(holder, "key"));
    for (const json::value& item : array_in(holder, "items"))
      one.keys.push_back(string_in(item, "key"));
    found.push_back(std::move(one));
  }
};

bool is_pod(const schema::KindInfo& kind) {
  return kind.group.empty() && kind.builtin_resource() == "pods";
}

}  // namespace

const json::object& pod_spec_of(const schema::KindInfo& kind, const json::object& object) {
  const json::object& spec = object_in(object, "spec");
  if (is_pod(kind)) return spec;
  const json::object& job = object_in(object_in(spec, "jobTemplate"), "spec");
  return object_in(object_in(job.empty() ? spec : job, "template"), "spec");
}

std::vector<Reference> references_of(const schema::KindInfo& kind, const json::object& object) {
  const json::object& meta = object_in(object, "metadata");
  Walk walk{text_in(meta, "namespace"), {}};
  if (kind.builtin_resource() == "persistentvolumeclaims")
    walk.rows(kOfClaim, object_in(object, "spec"));
  if (kind.builtin_resource() == "ingresses") walk.rows(kOfIngress, object_in(object, "spec"));
  if (kind.builtin_resource() == "httproutes") walk.rows(kOfRoute, object_in(object, "spec"));
  const json::object& spec = pod_spec_of(kind, object);
  walk.rows(kOfPod, spec);
  for (const char* list : {"initContainers", "containers", "ephemeralContainers"}) {
    for (const json::value& container : array_in(spec, list)) {
      if (container.is_object()) walk.rows(kOfContainer, container.get_object());
    }
  }
  // The claim of an ephemeral volume is named after the Pod.
  for (const json::value& volume : array_in(spec, "volumes")) {
    if (!is_pod(kind) || value_in(volume, "ephemeral").is_null()) continue;
    std::string name = string_in(meta, "name").append("-").append(text_in(volume, "name"));
    walk.add({"", "", "persistentvolumeclaims", Use::kStorage}, name, {});
  }
  return std::move(walk.found);
}

}  // namespace kubus::references
