#include "services/store/write/confined.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/patch/rollback.h"
#include "services/common/kinds/admission/confined.h"
#include "services/common/kinds/admission/values.h"
#include "services/common/kinds/settings/cluster_settings.h"
#include "services/common/kinds/storage/storage.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store {
namespace {

using confinement::Violation;

bool changes_confined_namespace(const Draft& draft) {
  return draft.kind->builtin_resource() == "namespaces" && draft.before &&
         confinement::is_confined(draft.before.object(*draft.kind));
}

// A right in one namespace, or for certain names, doesn't count.
bool may_write_everywhere(const Scope& s, const Draft& draft, std::string_view subresource) {
  const Access access{s.caller.actor, s.caller.identity, s.op.verb(), draft.kind, "", "",
                      subresource};
  return s.env.authorizer.authorize(access, s.view()).ok();
}

// `kubectl apply` sends a patch, in which it also records the manifest.
bool sends_whole_manifest(const Scope& s, const Draft& draft) {
  if (text_of(s.op.field_manager()) == patch::kUndoManager) return false;
  return s.op.verb() != wire::Verb::Patch ||
         !kinds::same(object_in(object_in(draft.old, "metadata"), "annotations"),
                      object_in(object_in(draft.now, "metadata"), "annotations"),
                      "kubectl.kubernetes.io/last-applied-configuration");
}

// Whether the workload would create Pods that it doesn't create as it is stored. A ReplicaSet
// follows its Deployment, whose own change was judged.
bool asks_for_new_pods(const Draft& draft) {
  const json::object& now = draft.now.get_object();
  const json::object* wanted = confinement::template_in(*draft.kind, now);
  if (wanted == nullptr || wanted == &now) return false;
  json::object old = draft.old.get_object();
  kinds::fill_defaults(*draft.kind, old);  // an earlier release may have had fewer
  const json::object* stored = confinement::template_in(*draft.kind, old);
  const bool grows =
      number_in(object_in(now, "spec"), "replicas") > number_in(object_in(old, "spec"), "replicas");
  return stored == nullptr || *stored != *wanted ||
         (grows && draft.kind->builtin_resource() != "replicasets");
}

std::vector<Violation> new_violations(const Scope& s, const Draft& draft, const Object& ns) {
  json::object cluster;
  if (draft.kind->builtin_resource() == "services") {
    if (auto found = s.env.lookups.get(s.view(), settings::key()))
      cluster = settings::spec_of(*found);
  }
  auto out = confinement::violations_of(ns, *draft.kind, draft.now.get_object(), cluster);
  if (out.empty() || !draft.before || asks_for_new_pods(draft)) return out;
  const auto old = confinement::violations_of(ns, *draft.kind, draft.old.get_object(), cluster);
  const std::set<Violation> known(old.begin(), old.end());
  std::erase_if(out, [&](const Violation& one) { return known.contains(one); });
  return out;
}

// Nodes translate the addresses in this status just as they do externalIPs.
std::vector<Violation> violations_in_status(const Scope& s, const Draft& draft, const Object& ns) {
  const json::object& now = object_in(object_in(draft.now, "status"), "loadBalancer");
  if (array_in(now, "ingress").empty() ||
      now == object_in(object_in(draft.old, "status"), "loadBalancer") ||
      !confinement::binds(ns, confinement::Rule::kAddresses) ||
      may_write_everywhere(s, draft, "status"))
    return {};
  return {{confinement::Rule::kAddresses, "status.loadBalancer", "only a controller writes it"}};
}

Status check_named_volume(const Scope& s, const Draft& draft) {
  static const schema::KindInfo& kVolumes = schema::builtin_kind("", "persistentvolumes");
  const std::string_view name = text_in(object_in(draft.now, "spec"), "volumeName");
  if (name == text_in(object_in(draft.old, "spec"), "volumeName")) return {};
  const Stored volume = s.find(kVolumes, "", name);
  const std::string owner = volume ? storage::claim_key_of(volume.object(kVolumes)) : "";
  if (owner.empty() || owner.starts_with(std::string(draft.ns) + "/")) return {};
  return kinds::forbidden(*draft.kind, draft.name,
                          "spec.volumeName names a volume of another namespace");
}

}  // namespace

Step keep_confinement(Scope& s, Draft* draft) {
  if (!changes_confined_namespace(*draft)) return {};
  json::object& metadata = make_object(draft->now.get_object(), "metadata");
  if (object_in(metadata, "labels").contains(confinement::kLabel) ||
      !sends_whole_manifest(s, *draft))
    return {};
  const json::object& stored = object_in(draft->old, "metadata");
  make_object(metadata, "labels")[confinement::kLabel] = "true";
  if (const json::value* lifted =
          kinds::find(object_in(stored, "annotations"), confinement::kExcept))
    make_object(metadata, "annotations").emplace(confinement::kExcept, *lifted);
  s.out->warnings.push_back(
      fmt::format("the namespace {0} stays confined without the label {1} in its manifest; `kubus "
                  "confine {0} --lift` ends that",
                  draft->name, confinement::kLabel));
  return {};
}

Step check_lifting(Scope& s, Draft* draft) {
  if (!draft->proposed || !changes_confined_namespace(*draft)) return {};
  const Object before = draft->before.object(*draft->kind);
  const Object now = Object::trusted(*draft->kind, Payload(draft->bytes, nullptr));
  auto is_lifted = [&](confinement::Rule rule) {
    return confinement::binds(before, rule) && !confinement::binds(now, rule);
  };
  const bool stays_confined = confinement::is_confined(now);
  if (stays_confined && std::ranges::none_of(confinement::kRules, is_lifted)) return {};
  if (!may_write_everywhere(s, *draft, "")) {
    return kinds::forbidden(*draft->kind, draft->name,
                            "only somebody who may change all namespaces can lift its confinement");
  }
  if (!stays_confined)
    s.out->warnings.push_back(fmt::format("the namespace {} is no longer confined", draft->name));
  return {};
}

Step check_confined(Scope& s, Draft* draft) {
  static const schema::KindInfo& kNamespaces = schema::builtin_kind("", "namespaces");
  const std::string_view resource = draft->kind->builtin_resource();
  if (!draft->proposed || draft->ns.empty() || draft->type == ChangeType::kDeleted ||
      (s.writes_status() && resource != "services"))
    return {};
  const auto ns = s.env.lookups.get(s.view(), {&kNamespaces, "", std::string(draft->ns)});
  if (!ns || !confinement::is_confined(*ns)) return {};
  if (resource == "persistentvolumeclaims") return check_named_volume(s, *draft);
  const std::vector<Violation> found =
      s.writes_status() ? violations_in_status(s, *draft, *ns) : new_violations(s, *draft, *ns);
  if (found.empty()) return {};
  return kinds::forbidden(*draft->kind, draft->name, confinement::refusal_text(draft->ns, found));
}

}  // namespace kubus::store
