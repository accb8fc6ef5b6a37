#include "services/store/kinds/unimplemented.h"

namespace kubus::store::kinds {
namespace {

// A field is named by its struct and its own name, wherever in an object the struct is.
struct Unimplemented {
  std::string_view parent;  // "": any
  std::string_view name;
  std::string_view except = "";  // the value that means the same as an absent field
};

constexpr Unimplemented kRefusedFields[] = {
    {"PodSpec", "evictionResponders"}, {"PodSpec", "podNetwork", "Default"},
    {"", "hostCgroupNamespace"},       {"SecurityContext", "cgroupOptions"},
    {"SeccompProfile", "oci"},         {"VolumeMount", "bindMountOptions"},
    {"EmptyDirVolumeSource", "mode"},
};

constexpr Unimplemented kIgnoredFields[] = {
    {"HTTPGetAction", "protocol", "HTTP1"},
    {"GRPCAction", "mode", "Plaintext"},
    {"NodeSpec", "podPreemptionPolicy"},
    {"DeploymentSpec", "scheduling"},
    {"JobSpec", "scheduling"},
    {"PodFailurePolicyRule", "name"},
    {"CSINodeSpec", "driverRegistrations"},
    {"DeviceTaintRuleSpec", "taint"},
    {"DeviceClassSpec", "extendedResourceRequest"},
    {"Device", "nodeAllocatableResources"},
    {"DeviceCounterConsumption", "compatibilityGroups"},
    {"ResourceSliceSpec", "partitionTypeAttribute"},
    {"ResourceSliceSpec", "skipNodeOperations"},
    {"", "derivedAttributes"},
};

// Calls found(struct, name) for each listed field in or below `c`, except in templates of Pods.
template <size_t kCount, class F>
void find_listed(const Checked& c, const schema::TypeInfo& type,
                 const Unimplemented (&listed)[kCount], const F& found) {
  for (const auto& member : c.value()) {
    const std::string_view name = member.key();
    for (const Unimplemented& u : listed) {
      if (u.name != name || (!u.parent.empty() && u.parent != type.name)) continue;
      if (u.except.empty() || c.text(name) != u.except) found(c, name);
    }
    if (!member.value().is_structured() || name == "template") continue;
    const schema::FieldInfo* field = type.find(name);
    if (field == nullptr || field->type == nullptr || field->is_map) continue;
    if (!field->is_list) find_listed(c.at(name), *field->type, listed, found);
    c.each(name,
           [&](const Checked& item, size_t) { find_listed(item, *field->type, listed, found); });
  }
}

void warn_about_ignored(const Checked& c, const schema::TypeInfo& type,
                        std::vector<std::string>* warnings) {
  find_listed(c, type, kIgnoredFields, [&](const Checked& parent, std::string_view name) {
    warnings->push_back(parent.path(name) + ": has no effect in Kubus");
  });
}

const schema::TypeInfo& pod_spec_type() {
  static const schema::TypeInfo& kType = *schema::builtin_registry().type("kubus.core.v1.PodSpec");
  return kType;
}

}  // namespace

void refuse_unimplemented(const Checked& spec) {
  find_listed(spec, pod_spec_type(), kRefusedFields,
              [](const Checked& parent, std::string_view name) {
                parent.forbidden(name, "Kubus doesn't implement this; remove the field");
              });
}

void warn_about_unimplemented(const schema::KindInfo& kind, const json::object& object,
                              std::vector<std::string>* warnings) {
  const schema::FieldInfo* field = kind.type->find("spec");
  // In the core group, only Nodes and PodSpecs have such fields.
  if (kind.group.empty() && kind.builtin_resource() != "nodes") return;
  if (kind.custom || field == nullptr || field->type == nullptr) return;
  const Checked spec(object_in(object, "spec"), "spec", nullptr);
  warn_about_ignored(spec, *field->type, warnings);
}

void warn_about_unimplemented(const Checked& spec, std::vector<std::string>* warnings) {
  warn_about_ignored(spec, pod_spec_type(), warnings);
}

}  // namespace kubus::store::kinds
