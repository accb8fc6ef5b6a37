#include "services/controllers/owners.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/serialize.hpp>

#include "bus/kit/requests.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/object_meta.h"
#include "schemas/meta/v1/meta_generated.h"

namespace kubus::controllers {
namespace {

namespace json = boost::json;

json::object json_of(const meta::v1::OwnerReference& r) {
  json::object out = {{"apiVersion", text_of(r.api_version())},
                      {"kind", text_of(r.kind())},
                      {"name", text_of(r.name())},
                      {"uid", text_of(r.uid())}};
  if (r.controller()) out["controller"] = *r.controller();
  if (r.block_owner_deletion()) out["blockOwnerDeletion"] = *r.block_owner_deletion();
  return out;
}

json::array owners_without(const Object& object, const std::vector<std::string>& uids) {
  json::array out;
  const auto* refs = object.meta().owner_references();
  if (!refs) return out;
  for (const auto* r : *refs) {
    bool removed = std::find(uids.begin(), uids.end(), text_of(r->uid())) != uids.end();
    if (!removed) out.push_back(json_of(*r));
  }
  return out;
}

std::string patch_of(json::array owners) {
  return json::serialize(
      json::object{{"metadata", json::object{{"ownerReferences", std::move(owners)}}}});
}

}  // namespace

OwnerRef controller_of(const Object& object) {
  const auto* r = controller_reference(object);
  if (!r) return {};
  return {text_of(r->api_version()), text_of(r->kind()), text_of(r->name()), text_of(r->uid())};
}

std::string controller_key(const Object& object, const schema::KindInfo& kind) {
  OwnerRef owner = controller_of(object);
  if (!owner || owner.kind != kind.kind) return "";
  std::string_view group = owner.api_version.substr(0, owner.api_version.find('/'));
  if (group == owner.api_version) group = "";  // "v1"
  if (group != kind.group) return "";
  return (kind.namespaced ? std::string(object.ns()) : "") + "/" + std::string(owner.name);
}

bool same_lifecycle(const Object& before, const Object& now) {
  const meta::v1::ObjectMeta &a = before.meta(), &b = now.meta();
  return before.uid() == now.uid() && controller_of(before).uid == controller_of(now).uid &&
         before.terminating() == now.terminating() &&
         a.deletion_grace_period_seconds() == b.deletion_grace_period_seconds() &&
         strings_of(a.finalizers()) == strings_of(b.finalizers());
}

bool same_spec(const Object& before, const Object& now) {
  return before && now && before.generation() == now.generation() && same_lifecycle(before, now);
}

json::object controller_ref(const Object& owner) {
  return {{"apiVersion", owner.kind().api_version()},
          {"kind", owner.kind().kind},
          {"name", owner.name()},
          {"uid", owner.uid()},
          {"controller", true},
          {"blockOwnerDeletion", true}};
}

std::string adoption_patch(const Object& object, const Object& owner,
                           const std::string& replaced_uid) {
  json::array owners = owners_without(object, {std::string(owner.uid()), replaced_uid});
  owners.push_back(controller_ref(owner));
  return patch_of(std::move(owners));
}

std::string release_patch(const Object& object, const std::vector<std::string>& owner_uids) {
  return patch_of(owners_without(object, owner_uids));
}

Claims claim(const Object& owner, const selectors::LabelSelector& selector,
             const std::vector<Object>& owned, const std::vector<Object>& orphans,
             const std::function<bool(const Object&)>& adoptable) {
  auto matches = [&](const Object& o) {
    return selector.matches([&](std::string_view key) { return o.label(key); });
  };
  Claims out;
  out.owned.reserve(owned.size());
  for (const Object& o : owned) {
    // Most Pods of an owner have the same labels, and comparing them is quicker than matching.
    if ((!out.owned.empty() && o.has_labels_of(out.owned.back())) || matches(o)) {
      out.owned.push_back(o);
    } else if (!owner.terminating()) {
      out.release.push_back(o);
    }
  }
  if (owner.terminating()) return out;
  for (const Object& o : orphans) {
    if (!adoptable(o) || !matches(o)) continue;
    out.owned.push_back(o);
    out.adopt.push_back(o);
  }
  return out;
}

void send_claims(kit::Pass& pass, const Object& owner, const Claims& claims) {
  for (const Object& o : claims.adopt) {
    // The cache may still have an owner whose deletion has orphaned the object. Its adoption would
    // hand the object to the garbage collector, so an empty patch checks the owner.
    wire::RequestT check = kit::merge_patch_request(
        owner.key(), "{}",
        {.subresource = "status", .uid = std::string(owner.uid()), .revision = owner.revision()});
    wire::RequestT request = kit::merge_patch_request(
        o.key(), adoption_patch(o, owner), {.uid = std::string(o.uid()), .revision = o.revision()});
    request.operations.push_back(std::move(check.operations.front()));
    request.atomic = true;
    pass.send(std::move(request));
  }
  for (const Object& o : claims.release) {
    pass.merge_patch(o.key(), release_patch(o, {std::string(owner.uid())}), "", o.uid(),
                     o.revision());
  }
}

}  // namespace kubus::controllers
