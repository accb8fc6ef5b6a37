#include "services/store/kinds/pod_update.h"

#include <algorithm>

#include "schemas/lib/codec/value_set.h"
#include "services/store/kinds/pod_rules.h"

namespace kubus::store::kinds {
namespace {

// Returns false if the lists differ in length; the other checks need equal lengths.
bool check_container_count(const json::object& before, const Checked& spec) {
  for (const char* list : {"containers", "initContainers"}) {
    if (array_in(before, list).size() == spec.size(list)) continue;
    spec.forbidden(list, "containers of a Pod can be neither added nor removed");
    return false;
  }
  return true;
}

void check_deadline(const json::object& before, const Checked& spec) {
  if (!has(before, "activeDeadlineSeconds")) return;
  if (!spec.has("activeDeadlineSeconds")) {
    spec.invalid("activeDeadlineSeconds", "cannot be removed");
  } else if (spec.number("activeDeadlineSeconds") > number_in(before, "activeDeadlineSeconds")) {
    spec.invalid("activeDeadlineSeconds", "can only be reduced");
  }
}

void check_tolerations_kept(const json::object& before, const Checked& spec) {
  auto without_time = [](const json::value& v) {
    json::object out = object_of(v);
    out.erase("tolerationSeconds");
    return out;
  };
  codec::ValueSet now;
  for (const json::value& t : array_in(spec.value(), "tolerations")) now.insert(without_time(t));
  for (const json::value& old : array_in(before, "tolerations")) {
    if (!now.contains(without_time(old)))
      return spec.forbidden("tolerations", "tolerations can be added, not removed");
  }
}

void check_gates_removed(const json::object& before, const Checked& spec) {
  const codec::ValueSet old(array_in(before, "schedulingGates"));
  spec.each("schedulingGates", [&](const Checked& gate, size_t) {
    if (!old.contains(gate.value()))
      gate.forbidden("name", "scheduling gates can be removed, not added");
  });
}

// Whether `now` begins with the elements of `old`.
bool extends(const json::array& old, const json::array& now) {
  return now.size() >= old.size() && std::equal(old.begin(), old.end(), now.begin());
}

// A gated Pod's choice of nodes can only become narrower.
void check_nodes_narrowed(const json::object& before, const Checked& spec) {
  const json::object& selector = object_in(spec.value(), "nodeSelector");
  for (const auto& [key, v] : object_in(before, "nodeSelector")) {
    const json::value* now = selector.if_contains(key);
    if (now == nullptr || *now != v)
      return spec.invalid("nodeSelector", "labels can be added, not changed or removed");
  }
  auto terms_of = [](const json::object& s) -> const json::array& {
    const json::object& affinity = object_in(object_in(s, "affinity"), "nodeAffinity");
    return array_in(object_in(affinity, kRequiredTerms), "nodeSelectorTerms");
  };
  const json::array &old = terms_of(before), &now = terms_of(spec.value());
  if (old.empty()) return;
  std::string path = spec.path("affinity.nodeAffinity." + std::string(kRequiredTerms));
  path += ".nodeSelectorTerms";
  if (old.size() != now.size())
    return spec.errors()->invalid(path, now, "terms can be neither added nor removed");
  for (size_t i = 0; i < old.size(); ++i) {
    const json::object &was = object_of(old[i]), &is = object_of(now[i]);
    bool narrower = !was.empty() || is.empty();
    for (const char* list : {"matchExpressions", "matchFields"})
      narrower = narrower && extends(array_in(was, list), array_in(is, list));
    if (!narrower) spec.errors()->invalid(indexed(path, i), is, "requirements can only be added");
  }
}

void carry_node_affinity(const json::object& old, json::object* now) {
  const json::value* was = find(object_in(old, "affinity"), "nodeAffinity");
  json::object affinity = object_in(*now, "affinity");
  affinity.erase("nodeAffinity");
  if (was != nullptr) affinity["nodeAffinity"] = *was;
  if (affinity.empty() && !has(old, "affinity")) {
    now->erase("affinity");
  } else {
    (*now)["affinity"] = std::move(affinity);
  }
}

// The new spec with the allowed changes undone.
json::object with_allowed_changes_undone(const json::object& old, json::object now) {
  for (const char* list : {"containers", "initContainers"}) {
    json::array* containers = array_at(now, list);
    const json::array& before = array_in(old, list);
    for (size_t i = 0; containers != nullptr && i < containers->size() && i < before.size(); ++i) {
      if (json::object* c = (*containers)[i].if_object()) carry(object_of(before[i]), *c, "image");
    }
  }
  for (const char* key : {"activeDeadlineSeconds", "tolerations", "schedulingGates"})
    carry(old, now, key);
  if (!array_in(old, "schedulingGates").empty()) {
    carry(old, now, "nodeSelector");
    carry_node_affinity(old, &now);
  }
  return now;
}

}  // namespace

void check_pod_changes(const json::object& before, const json::object& after, FieldErrors* errors) {
  const Checked spec(after, "spec", errors);
  if (!check_container_count(before, spec)) return;
  check_deadline(before, spec);
  check_tolerations_kept(before, spec);
  check_gates_removed(before, spec);
  if (!array_in(before, "schedulingGates").empty()) check_nodes_narrowed(before, spec);
  if (with_allowed_changes_undone(before, after) != before) {
    errors->forbidden(
        "spec",
        "only images, activeDeadlineSeconds and tolerations of a Pod can be changed; delete it and "
        "create it again for anything else");
  }
}

void check_fixed_annotations(const json::object& before, const json::object& after,
                             FieldErrors* errors) {
  auto fixed = [&](std::string_view key) {
    return key == "kubernetes.io/config.mirror" || key.starts_with(kAppArmorPrefix);
  };
  const json::object& old = object_in(object_in(before, "metadata"), "annotations");
  const json::object& now = object_in(object_in(after, "metadata"), "annotations");
  auto report = [&](std::string_view key) {
    errors->forbidden(keyed("metadata.annotations", key), "cannot be changed");
  };
  for (const auto& [key, v] : old) {
    if (fixed(key) && !same(old, now, key)) report(key);
  }
  for (const auto& [key, v] : now) {
    if (fixed(key) && !old.contains(key)) report(key);
  }
}

void check_ephemeral_kept(const json::object& before, const json::object& after,
                          FieldErrors* errors) {
  const codec::ValueSet now(array_in(object_in(after, "spec"), "ephemeralContainers"));
  for (const json::value& old : array_in(object_in(before, "spec"), "ephemeralContainers")) {
    if (!now.contains(old)) {
      errors->forbidden("spec.ephemeralContainers",
                        "ephemeral containers can be added, not changed or removed: " +
                            std::string(text_in(object_of(old), "name")));
    }
  }
}

}  // namespace kubus::store::kinds
