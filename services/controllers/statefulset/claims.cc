#include "services/controllers/statefulset/claims.h"

#include <algorithm>
#include <boost/json/array.hpp>

#include "schemas/lib/base/strings.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/controllers/owners.h"
#include "services/controllers/statefulset/members.h"
#include "services/controllers/values.h"

namespace kubus::controllers::statefulset {
namespace {

namespace json = boost::json;

bool is_owned_by(const Object& claim, const Object& owner) {
  const auto* refs = claim.meta().owner_references();
  return refs && std::any_of(refs->begin(), refs->end(),
                             [&](const auto* r) { return text_of(r->uid()) == owner.uid(); });
}

// Whether the claim is deleted soon, with the earlier Pod of that name.
bool is_expiring(const Object& claim, const std::string& pod_name) {
  const auto* refs = claim.meta().owner_references();
  return claim.terminating() ||
         (refs && std::any_of(refs->begin(), refs->end(), [&](const auto* r) {
            return text_of(r->kind()) == "Pod" && text_of(r->name()) == pod_name;
          }));
}

}  // namespace

std::vector<ClaimChange> undersized_claims(const Object& set, const json::object& value,
                                           const storage::Objects& claims) {
  const json::object& spec = object_in(value, "spec");
  int64_t first = int_in(object_in(spec, "ordinals"), "start").value_or(0);
  int64_t end = first + int_in(spec, "replicas").value_or(1);
  std::vector<ClaimChange> out;
  for (const json::value& v : array_in(spec, "volumeClaimTemplates")) {
    const json::object& resources = object_in(object_in(v.as_object(), "spec"), "resources");
    auto size = Quantity::parse(text_in(object_in(resources, "requests"), "storage"));
    if (!size) continue;
    std::string patch =
        R"({"spec":{"resources":{"requests":{"storage":")" + size->str() + R"("}}}})";
    std::string prefix = std::string(text_in(object_in(v.as_object(), "metadata"), "name")) + "-";
    std::pair from(std::string(set.ns()), prefix + std::string(set.name()) + "-");
    for (auto at = claims.lower_bound(from); at != claims.end(); ++at) {
      const Object& claim = at->second;
      if (claim.ns() != from.first || !claim.name().starts_with(from.second)) break;
      auto ordinal = ordinal_of(set, claim.name().substr(prefix.size()));
      bool member = ordinal && *ordinal >= first && *ordinal < end && !claim.terminating();
      if (member && storage::is_bound(claim) && storage::requested(claim) < *size)
        out.push_back({claim, patch});
    }
  }
  return out;
}

ClaimPlan::ClaimPlan(const Object& set, const json::object& value,
                     std::function<Object(const std::string&)> find)
    : set_(set), value_(value), find_(std::move(find)) {
  const json::object& policy =
      object_in(object_in(value, "spec"), "persistentVolumeClaimRetentionPolicy");
  deleted_with_set_ = text_in(policy, "whenDeleted") == "Delete";
  deleted_with_pod_ = text_in(policy, "whenScaled") == "Delete";
}

bool ClaimPlan::ready_for_pod(int64_t ordinal) {
  bool ready = true;
  std::vector<std::string> names = claim_names(set_, value_, ordinal);
  for (size_t i = 0; i < names.size(); ++i) {
    Object claim = find_(names[i]);
    if (claim && !is_expiring(claim, pod_name(set_, ordinal))) continue;
    ready = false;
    if (claim) continue;
    create_.push_back(claim_of(set_, value_, ordinal, i));
    if (deleted_with_set_)
      create_.back()["metadata"].as_object()["ownerReferences"] = json::array{controller_ref(set_)};
  }
  return ready;
}

bool ClaimPlan::keep_owners(int64_t ordinal, const Object& pod, bool excess) {
  const Object* wanted = excess && deleted_with_pod_ ? &pod : deleted_with_set_ ? &set_ : nullptr;
  size_t before = changes_.size();
  for (const std::string& name : claim_names(set_, value_, ordinal)) {
    Object claim = find_(name);
    if (!claim || claim.terminating()) continue;
    bool by_pod = is_owned_by(claim, pod), by_set = is_owned_by(claim, set_);
    bool foreign = controller_of(claim) && !by_pod && !by_set;
    if (foreign || (by_pod == (wanted == &pod) && by_set == (wanted == &set_))) continue;
    std::string pod_uid(pod.uid()), set_uid(set_.uid());
    changes_.push_back(
        {claim, wanted ? adoption_patch(claim, *wanted, wanted == &pod ? set_uid : pod_uid)
                       : release_patch(claim, {pod_uid, set_uid})});
  }
  return changes_.size() == before;
}

}  // namespace kubus::controllers::statefulset
