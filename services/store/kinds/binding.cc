// Subresource binding of a Pod, and the objects that the node of a Pod must follow.
#include <algorithm>

#include "bus/selections.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/admission/values.h"
#include "services/history/references/references.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {
namespace {

void set_condition(json::object& pod, std::string_view type, int64_t now) {
  json::array& conditions = make_array(make_object(pod, "status"), "conditions");
  json::object condition{
      {"type", type}, {"status", "True"}, {"lastTransitionTime", codec::format_time(now)}};
  auto it = std::find_if(conditions.begin(), conditions.end(), [&](const json::value& c) {
    return text_in(object_of(c), "type") == type;
  });
  if (it == conditions.end()) {
    conditions.push_back(std::move(condition));
  } else if (text_in(object_of(*it), "status") != "True") {
    *it = std::move(condition);
  }
}

void merge_texts(const json::object& from, json::object& meta, std::string_view key) {
  const json::object& texts = object_in(from, key);
  if (texts.empty()) return;
  json::object& into = make_object(meta, key);
  for (const auto& [name, v] : texts) into[name] = v;
}

}  // namespace

Status bind(Context& ctx, const json::object& binding, json::object& pod) {
  std::string_view node = text_in(object_in(binding, "target"), "name");
  std::string_view kind = text_in(object_in(binding, "target"), "kind");
  json::object& meta = make_object(pod, "metadata");
  std::string name(text_in(meta, "name"));
  if (node.empty() || (!kind.empty() && kind != "Node")) {
    FieldErrors errors;
    if (node.empty()) errors.required("target.name");
    if (!node.empty()) errors.not_supported("target.kind", json::value(kind), {"Node"});
    return errors.error("Binding", name);
  }
  if (bus::is_selection(node)) {
    FieldErrors errors;
    errors.invalid("target.name", json::value(node), "must be the name of a node");
    return errors.error("Binding", name);
  }
  std::string_view uid = text_in(object_in(binding, "metadata"), "uid");
  if (!uid.empty() && uid != text_in(meta, "uid")) {
    return Error(Code::kConflict, "pod " + name + " has another uid than the binding");
  }
  std::string_view bound = text_in(object_in(pod, "spec"), "nodeName");
  if (has(meta, "deletionTimestamp"))
    return Error(Code::kConflict, "pod " + name + " is being deleted and cannot be bound");
  if (!bound.empty()) {
    return Error(Code::kConflict,
                 "pod " + name + " is already bound to node " + std::string(bound));
  }
  if (!array_in(object_in(pod, "spec"), "schedulingGates").empty()) {
    return Error(Code::kConflict, "pod " + name + " has scheduling gates and cannot be bound");
  }
  make_object(pod, "spec")["nodeName"] = node;
  make_object(pod, "status").erase("nominatedNodeName");
  merge_texts(object_in(binding, "metadata"), meta, "annotations");
  merge_texts(object_in(binding, "metadata"), meta, "labels");
  set_condition(pod, "PodScheduled", ctx.now_unix_seconds);
  return {};
}

std::vector<ObjectKey> references(const KindInfo& kind, const json::object& object) {
  if (!kind.group.empty() || kind.builtin_name() != "Pod") return {};
  std::vector<ObjectKey> keys;
  for (kubus::references::Reference& one : kubus::references::references_of(kind, object)) {
    if (one.target.kind->namespaced) keys.push_back(std::move(one.target));  // no classes
  }
  std::sort(keys.begin(), keys.end());
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return keys;
}

}  // namespace kubus::store::kinds
