#include "services/history/references/references.h"

#include <algorithm>
#include <cctype>
#include <optional>
#include <span>

#include "schemas/lib/base/field_path.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/schema/late_kinds.h"
#include "services/common/kinds/requests/names.h"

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
    std::string_view name = field_path::take_name(&path);
    if (!field_path::take_dot(&path)) return add(row, text_in(from, name), from);
    const json::value& next = value_in(from, name);
    if (next.is_object()) follow(row, path, next.get_object());
    if (!next.is_array()) return;
    for (const json::value& item : next.get_array()) {
      if (item.is_object()) follow(row, path, item.get_object());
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

// The built-in kinds that the name of a custom object's field can stand for.
constexpr std::string_view kNamedByFields[] = {"Secret", "ConfigMap", "Service", "ServiceAccount",
                                               "PersistentVolumeClaim"};

// Finds the references of a custom object.
class ConventionWalk {
 public:
  ConventionWalk(const schema::KindInfo& own, const schema::Registry& kinds, Walk* out)
      : own_(own), out_(*out), kinds_(kinds.kinds()) {
    std::erase_if(kinds_, [](const schema::KindInfo* kind) { return !kind->stored; });
  }

  void visit(std::string_view field, const json::value& value) {
    if (value.is_array()) {
      for (const json::value& item : value.get_array()) visit(field, item);
      return;
    }
    add(field, value);
    if (!value.is_object()) return;
    for (const auto& member : value.get_object()) visit(member.key(), member.value());
  }

 private:
  static bool drop_suffix(std::string_view* field, std::initializer_list<std::string_view> any) {
    const auto* found =
        std::ranges::find_if(any, [&](std::string_view end) { return field->ends_with(end); });
    if (found != any.end()) field->remove_suffix(found->size());
    return found != any.end();
  }

  void add(std::string_view field, const json::value& value) {
    std::string_view name = value.is_string() ? value.get_string() : text_in(value, "name");
    bool is_ref = drop_suffix(&field, {"KeyRef", "Refs", "Ref", "Reference"}) || field == "ref";
    if (name.empty() || (value.is_string() && !is_ref && !drop_suffix(&field, {"Name", "Names"})))
      return;
    std::optional<std::string_view> group;
    if (std::string_view version = text_in(value, "apiVersion"); !version.empty())
      group = version.substr(0, version.find('/') == version.npos ? 0 : version.find('/'));
    for (const char* key : {"group", "apiGroup"}) {
      if (!text_in(value, key).empty()) group = text_in(value, key);
    }
    std::string_view stated = text_in(value, "kind");
    const schema::KindInfo* kind = stated.empty() ? kind_in_field(field, group)
                                   : is_ref       ? kind_called(stated, group)
                                                  : nullptr;
    if (kind == nullptr) return;
    std::string_view ns =
        text_in(value, "namespace").empty() ? out_.ns : text_in(value, "namespace");
    // For an object without a namespace, a setting of the operator chooses one.
    if (kind->namespaced && ns.empty()) return;
    out_.found.push_back({{kind, std::string(kind->namespaced ? ns : ""), std::string(name)},
                          Use::kOperator,
                          {},
                          flag_in(value, "optional")});
  }

  // Without a group: the object's own, else a built-in kind, else the only kind of that name.
  const schema::KindInfo* kind_called(std::string_view name,
                                      std::optional<std::string_view> group) const {
    std::vector<const schema::KindInfo*> others;
    for (const schema::KindInfo* kind : kinds_) {
      if (kind->kind != name) continue;
      if (kind->group == group.value_or(own_.group)) return kind;
      others.push_back(kind);
    }
    if (group || others.empty()) return nullptr;
    return others.size() == 1 || others.front()->owns_name() ? others.front() : nullptr;
  }

  // Returns the kind with the longest name that the field ends in: Secret for "privateKeySecret".
  const schema::KindInfo* kind_in_field(std::string_view field,
                                        std::optional<std::string_view> group) const {
    std::string words(field);
    if (!words.empty())
      words[0] = static_cast<char>(std::toupper(static_cast<unsigned char>(words[0])));
    const schema::KindInfo* out = nullptr;
    for (const schema::KindInfo* kind : kinds_) {
      if (!words.ends_with(kind->kind)) continue;
      bool usual = !group && std::ranges::count(kNamedByFields, kind->builtin_name()) > 0;
      if (!usual && kind->group != group.value_or(own_.group)) continue;
      if (out == nullptr || kind->kind.size() > out->kind.size()) out = kind;
    }
    return out;
  }

  const schema::KindInfo& own_;
  Walk& out_;
  std::vector<const schema::KindInfo*> kinds_;  // the built-in ones first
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

std::vector<Reference> references_of(const schema::KindInfo& kind, const json::object& object,
                                     const schema::Registry& kinds) {
  const json::object& meta = object_in(object, "metadata");
  Walk walk{text_in(meta, "namespace"), {}};
  if (kind.builtin_resource() == "persistentvolumeclaims")
    walk.rows(kOfClaim, object_in(object, "spec"));
  if (kind.builtin_resource() == "ingresses")
    walk.rows(kOfIngress, object_in(object, "spec"));
  else if (requests::is_route(schema::as_builtin(kind).builtin_resource()))
    walk.rows(kOfRoute, object_in(object, "spec"));
  const json::object& spec = pod_spec_of(kind, object);
  walk.rows(kOfPod, spec);
  for (const char* list : {"initContainers", "containers", "ephemeralContainers"}) {
    for (const json::value& container : array_in(spec, list)) {
      if (container.is_object()) walk.rows(kOfContainer, container.get_object());
    }
  }
  if (kind.number >= schema::kFirstCustomNumber)
    ConventionWalk(kind, kinds, &walk).visit("spec", value_in(object, "spec"));
  // The claim of an ephemeral volume is named after the Pod.
  for (const json::value& volume : array_in(spec, "volumes")) {
    if (!is_pod(kind) || value_in(volume, "ephemeral").is_null()) continue;
    std::string name = string_in(meta, "name").append("-").append(text_in(volume, "name"));
    walk.add({"", "", "persistentvolumeclaims", Use::kStorage}, name, {});
  }
  return std::move(walk.found);
}

}  // namespace kubus::references
