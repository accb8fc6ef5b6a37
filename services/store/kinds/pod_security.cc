// Which policy applies to an object, and what follows from it.
#include "services/store/kinds/pod_security.h"

#include <algorithm>
#include <array>
#include <optional>

#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/admission/confined.h"
#include "services/common/kinds/admission/values.h"

namespace kubus::store::kinds {
namespace {

constexpr std::array<std::string_view, 3> kModes = {"enforce", "audit", "warn"};

bool has_security_labels(const Object& ns) {
  const auto* labels = ns.meta().labels();
  for (size_t i = 0; labels != nullptr && i < labels->size(); ++i) {
    const auto* key = labels->Get(static_cast<flatbuffers::uoffset_t>(i))->key();
    if (key->string_view().starts_with(kSecurityPrefix)) return true;
  }
  return false;
}

// Returns the namespace if it has a policy.
std::optional<Object> guarded_namespace(const Context& ctx) {
  static const KindInfo& kNamespaces = schema::builtin_kind("", "namespaces");
  if (ctx.ns.empty()) return std::nullopt;
  std::optional<Object> ns = ctx.lookup.get({&kNamespaces, "", std::string(ctx.ns)});
  return ns && has_security_labels(*ns) ? ns : std::nullopt;
}

// Whether an update of a Pod changes what the policies are about. Of its fields that matter, only
// those of containers can change.
bool changes_containers(const json::object& before, const json::object& after) {
  const json::object &was = object_in(before, "spec"), &is = object_in(after, "spec");
  return !same(was, is, "containers") || !same(was, is, "initContainers") ||
         !same(was, is, "ephemeralContainers");
}

}  // namespace

void check_security_labels(const json::object& labels, FieldErrors* errors) {
  for (std::string_view mode : kModes) {
    std::string label = std::string(kSecurityPrefix) + std::string(mode);
    if (const json::value* level = find(labels, label);
        level && !security_level_of(text_of(*level))) {
      errors->invalid(keyed("metadata.labels", label), *level,
                      "must be one of privileged, baseline, restricted");
    }
    label.append(kVersionSuffix);
    if (const json::value* version = find(labels, label);
        version && !security_version_of(text_of(*version)))
      errors->invalid(keyed("metadata.labels", label), *version, "must be \"latest\" or \"v1.x\"");
  }
}

std::string described(const std::vector<SecurityFinding>& findings) {
  std::string out;
  for (const SecurityFinding& f : findings) {
    out += (out.empty() ? "" : ", ") + f.reason;
    if (!f.detail.empty()) out += " (" + f.detail + ")";
  }
  return out;
}

Status enforce_pod_security(const Context& ctx, const json::object* before,
                            const json::object& pod) {
  if (before != nullptr && !changes_containers(*before, pod)) return {};
  std::optional<Object> ns = guarded_namespace(ctx);
  if (!ns) return {};
  SecurityPolicy policy = security_policy(*ns, "enforce");
  auto found = find_violations(policy, object_in(pod, "metadata"), object_in(pod, "spec"));
  if (found.empty()) return {};
  return forbidden(ctx.kind, pod,
                   "violates PodSecurity \"" + policy.str() + "\": " + described(found));
}

SecurityNotes security_notes(const Context& ctx, const json::object* before,
                             const json::object& object) {
  const json::object* pod = confinement::template_in(ctx.kind, object);
  if (pod == nullptr) return {};
  std::optional<Object> ns = guarded_namespace(ctx);
  if (!ns) return {};
  const json::object* was =
      before == nullptr ? nullptr : confinement::template_in(ctx.kind, *before);
  if (was != nullptr &&
      (pod == &object ? !changes_containers(*was, *pod) : same(*was, *pod, "spec")))
    return {};
  auto note = [&](std::string_view mode) {
    SecurityPolicy policy = security_policy(*ns, mode);
    auto found = find_violations(policy, object_in(*pod, "metadata"), object_in(*pod, "spec"));
    if (found.empty()) return std::string();
    return "would violate PodSecurity \"" + policy.str() + "\": " + described(found);
  };
  return {note("warn"), note("audit")};
}

}  // namespace kubus::store::kinds
