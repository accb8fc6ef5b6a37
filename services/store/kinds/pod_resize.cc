// Subresource resize of a Pod: CPU and memory of the Pod and its containers.
#include "services/common/kinds/admission/pod_resources.h"
#include "services/store/kinds/pod_rules.h"
#include "services/store/kinds/pod_update.h"

namespace kubus::store::kinds {
namespace {

constexpr const char* kLists[] = {"containers", "initContainers"};
constexpr const char* kAmounts[] = {"limits", "requests"};

bool same_names(const json::array& a, const json::array& b) {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(), [](const auto& x, const auto& y) {
    return text_in(object_of(x), "name") == text_in(object_of(y), "name");
  });
}

// Everything in `resources` but the amounts of CPU and memory.
json::object fixed_part(const json::object& resources) {
  json::object out = resources;
  for (const char* list : kAmounts) {
    json::object* amounts = object_at(out, list);
    if (amounts == nullptr) continue;
    amounts->erase("cpu");
    amounts->erase("memory");
    if (amounts->empty()) out.erase(list);
  }
  return out;
}

void check_container(const json::object& before, const Checked& container) {
  const json::object& old = object_in(before, "resources");
  const Checked now = container.at("resources");
  if (old == now.value()) return;
  for (const char* list : kAmounts) {
    for (const auto& [name, v] : object_in(old, list)) {
      if (!object_in(now.value(), list).contains(name))
        now.forbidden(list, "can be changed, not removed");
    }
  }
  if (fixed_part(old) != fixed_part(now.value()))
    container.forbidden("resources", "only cpu and memory can change");
}

}  // namespace

void keep_resizes(const json::object& before, json::object& after) {
  json::object whole(before, after.storage());
  json::object& spec = make_object(whole, "spec");
  carry(object_in(after, "spec"), spec, "resources");
  for (const char* list : kLists) {
    json::array* containers = array_at(spec, list);
    const json::array& given = array_in(object_in(after, "spec"), list);
    if (containers == nullptr) continue;
    // check_resize() reports other names.
    if (!same_names(*containers, given)) {
      spec[list] = given;
      continue;
    }
    for (size_t i = 0; i < given.size(); ++i)
      carry(object_of(given[i]), (*containers)[i].as_object(), "resources");
  }
  after = std::move(whole);
}

void check_resize(const json::object& before, const json::object& after, FieldErrors* errors) {
  const json::object& old = object_in(before, "spec");
  const Checked spec(object_in(after, "spec"), "spec", errors);
  if (text_in(object_in(old, "os"), "name") == "windows")
    return spec.forbidden("", "Windows Pods cannot be resized");
  // Its containers have no common cgroup.
  if (object_in(old, "resources").empty() && !object_in(spec.value(), "resources").empty())
    return spec.forbidden("resources", "can't be added to a Pod that has none; replace the Pod");
  check_container(old, spec);
  for (const char* list : kLists) {
    const json::array& containers = array_in(old, list);
    if (!same_names(containers, array_in(spec.value(), list)))
      return spec.forbidden(list,
                            "containers can be neither added, removed, renamed nor reordered");
    spec.each(list, [&](const Checked& container, size_t i) {
      check_container(object_of(containers[i]), container);
    });
  }
  std::string_view quality = qos_class(spec.value());
  if (quality != qos_class(old))
    errors->invalid(
        "spec", json::value(quality),
        "the Pod's quality of service class can't change: it is " + std::string(qos_class(old)));
}

}  // namespace kubus::store::kinds
