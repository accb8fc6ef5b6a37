#include "services/store/write/guest_pods.h"

#include <fmt/format.h>

#include "schemas/lib/base/json_fields.h"
#include "services/common/kinds/guests/limits.h"
#include "services/store/kinds/kinds.h"
#include "services/store/operation/kind_context.h"

namespace kubus::store {
namespace {

std::optional<guests::Obstacle> obstacle_on_guest(Scope& s, const Object& pod) {
  auto find = [&](const ObjectKey& key) {
    const Stored found = s.find(*key.kind, key.ns, key.name);
    return found ? found.object(*key.kind) : Object();
  };
  auto list = [&](const schema::KindInfo& kind, const std::string& ns) {
    if (!kind.namespaced) return s.env.lookups.all(s.view(), kind);
    return s.env.lookups.in(s.view(), kind, ns);
  };
  return guests::obstacle_of(guests::Needs::of(pod), {find, list});
}

// Finished and terminating Pods count too, because their node can read their Secrets.
Step check_inherited_by_guest(Scope& s, std::string_view node) {
  for (const View::Name& one : s.view().on_node(node, SIZE_MAX)) {
    const schema::KindInfo& kind = *s.env.ports.kinds.by_number(one.kind);
    const Stored stored = s.find(kind, one.ns, one.name);
    if (!stored) continue;
    const Object object = stored.object(kind);
    std::string why;
    if (kind.builtin_resource() == "pods") {
      if (auto obstacle = obstacle_on_guest(s, object)) why = obstacle->text();
    } else if (object.annotation(storage::kProvisionedBy) == storage::kLocalProvisioner) {
      why = fmt::format("{}keep a local volume", guests::kCannot);
    }
    if (why.empty()) continue;
    return kinds::forbidden(
        guests::kind(), node,
        fmt::format("{} names this node, and {}; delete it, or choose another name",
                    object.key().str(), why));
  }
  return {};
}

}  // namespace

Step check_guest_pods(Scope& s, Draft* draft) {
  const std::string_view resource = draft->kind->builtin_resource();
  if (resource == "guestnodes" && !draft->before) return check_inherited_by_guest(s, draft->name);
  if (resource != "pods" || s.writes_status() || draft->type == ChangeType::kDeleted) return {};
  const std::string_view node = kubus::text_in(kubus::object_in(draft->now, "spec"), "nodeName");
  if (!s.find(guests::kind(), "", node)) return {};
  auto why = obstacle_on_guest(s, Object::trusted(*draft->kind, Payload::copy_of(draft->bytes)));
  if (!why) return {};
  if (draft->before && s.subresource != "binding") {
    if (why->type == guests::Obstacle::Type::kPolicy) return {};
    // The Pod must still be able to terminate, and to lose its finalizers.
    if (why == obstacle_on_guest(s, draft->before.object(*draft->kind))) return {};
  }
  return kinds::forbidden(*draft->kind, draft->name, fmt::format("node {}: {}", node, why->text()));
}

}  // namespace kubus::store
