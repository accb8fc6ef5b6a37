#include "services/store/write/lost_fields.h"

#include <algorithm>

#include "schemas/lib/base/json_fields.h"
#include "services/common/host/node/pod_network/guest_network.h"
#include "services/store/allocator/each_object.h"
#include "services/store/write/new_kinds.h"

namespace kubus::store {
namespace {

bool names_file_owner(const json::value& v) {
  if (v.is_array()) return std::ranges::any_of(v.get_array(), names_file_owner);
  return v.is_object() && std::ranges::any_of(v.get_object(), [](const auto& field) {
           if (field.key() == "user" || field.key() == "defaultUser")
             return field.value().is_number();
           return names_file_owner(field.value());
         });
}

bool has_machines_of_0_3(Scope& s) {
  bool found = !members_know_late_gateway_kinds(s.env);  // they came with the same release
  each_object(s.view(), schema::builtin_kind("", "nodes"),
              [&](const Object& node) { found |= pod_network::predates_guests(node); });
  return found;
}

}  // namespace

Step warn_of_lost_fields(Scope& s, Draft* draft) {
  if (!s.subresource.empty() || draft->kind->custom) return {};
  const json::object* spec = &object_in(draft->now, "spec");
  if (draft->kind->builtin_resource() == "statefulsets") {
    const json::object& rolling = object_in(object_in(*spec, "updateStrategy"), "rollingUpdate");
    if (const json::value* most = rolling.if_contains("maxUnavailable"); most && *most != 1)
      s.out->warnings.emplace_back(
          "spec.updateStrategy.rollingUpdate.maxUnavailable: has no effect in Kubus");
  }
  for (const char* inner : {"jobTemplate", "template"}) {
    if (spec->contains(inner)) spec = &object_in(object_in(*spec, inner), "spec");
  }
  if (names_file_owner(value_in(*spec, "volumes")) && has_machines_of_0_3(s))
    s.out->warnings.emplace_back(
        "machines with Kubus 0.3.0 ignore or drop `user` and `defaultUser` of volumes; upgrade all "
        "machines, then apply this again");
  return {};
}

}  // namespace kubus::store
