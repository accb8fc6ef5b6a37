#include "services/controllers/deployment/template.h"

#include "schemas/lib/codec/equality.h"
#include "services/controllers/deployment/tables.h"
#include "services/controllers/owners.h"
#include "services/controllers/template_hash.h"
#include "services/controllers/values.h"

namespace kubus::controllers::deployment {
namespace {

namespace json = boost::json;

constexpr size_t kMaxNameLength = 253 - kTemplateHashLength - 1;

json::object labelled(json::object object, const std::string& hash) {
  json::object& meta = object["metadata"].is_object() ? object["metadata"].get_object()
                                                      : object["metadata"].emplace_object();
  json::object& labels =
      meta["labels"].is_object() ? meta["labels"].get_object() : meta["labels"].emplace_object();
  labels[kHashLabel] = hash;
  return object;
}

json::object selector_with(const json::object& spec, const std::string& hash) {
  json::object selector = object_in(spec, "selector");
  json::object& labels = selector["matchLabels"].is_object()
                             ? selector["matchLabels"].get_object()
                             : selector["matchLabels"].emplace_object();
  labels[kHashLabel] = hash;
  return selector;
}

auto labels_without_hash(const meta::v1::ObjectMeta* metadata) {
  std::vector<std::pair<std::string_view, std::string_view>> out;
  for (const auto* label : Elements(get(metadata, &meta::v1::ObjectMeta::labels))) {
    std::string_view key = text_of(label->key());
    if (key != kHashLabel) out.emplace_back(key, text_of(label->value()));
  }
  return out;
}

}  // namespace

json::object template_of(const json::object& spec) {
  json::object t = object_in(spec, "template");
  json::object meta = object_in(t, "metadata");
  json::object labels = object_in(meta, "labels");
  labels.erase(kHashLabel);
  meta["labels"] = std::move(labels);
  meta.erase("creationTimestamp");
  t["metadata"] = std::move(meta);
  return t;
}

bool has_template_of(const Object& set, const Object& deployment) {
  using meta::v1::ObjectMeta;
  const schema::TypeInfo& type = *set.kind().type->find("spec")->type->find("template")->type;
  const auto& a = or_empty(spec_of_set(set).template_());
  const auto& b = or_empty(deployment_spec(deployment).template_());
  if (!codec::equal_fields(*type.find("spec"), &a, &b)) return false;
  for (const schema::FieldInfo& f : type.find("metadata")->type->fields) {
    if (f.voffset == ObjectMeta::VT_LABELS || f.voffset == ObjectMeta::VT_CREATION_TIMESTAMP)
      continue;
    if (!codec::equal_fields(f, a.metadata(), b.metadata())) return false;
  }
  return labels_without_hash(a.metadata()) == labels_without_hash(b.metadata());
}

std::string set_name(const Object& deployment, const std::string& hash) {
  return std::string(deployment.name()).substr(0, kMaxNameLength) + "-" + hash;
}

bool inherited(std::string_view annotation) {
  return annotation != "kubectl.kubernetes.io/last-applied-configuration" &&
         annotation != kRevision && annotation != kRevisionHistory && annotation != kDesired &&
         annotation != kMaxReplicas;
}

json::object new_set(const Object& deployment, const json::object& value, const std::string& hash,
                     int64_t replicas, int64_t max_pods, int64_t revision) {
  const json::object& spec = object_in(value, "spec");
  json::object pod_template = labelled(object_in(spec, "template"), hash);
  json::object annotations;
  for (const auto& a : object_in(object_in(value, "metadata"), "annotations")) {
    if (inherited(a.key())) annotations[a.key()] = a.value();
  }
  annotations[kRevision] = std::to_string(revision);
  annotations[kDesired] = std::to_string(int_in(spec, "replicas").value_or(1));
  annotations[kMaxReplicas] = std::to_string(max_pods);
  json::object set_spec = {{"replicas", replicas}, {"selector", selector_with(spec, hash)}};
  if (auto seconds = int_in(spec, "minReadySeconds")) set_spec["minReadySeconds"] = *seconds;
  json::object labels = object_in(object_in(pod_template, "metadata"), "labels");
  set_spec["template"] = std::move(pod_template);
  return {{"metadata", json::object{{"name", set_name(deployment, hash)},
                                    {"labels", std::move(labels)},
                                    {"annotations", std::move(annotations)},
                                    {"ownerReferences", json::array{controller_ref(deployment)}}}},
          {"spec", std::move(set_spec)}};
}

}  // namespace kubus::controllers::deployment
