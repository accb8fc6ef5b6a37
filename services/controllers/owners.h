// Controller references: the one owner that manages an object, and how a controller adopts and
// releases objects by its selector.
#pragma once

#include <boost/json/object.hpp>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "bus/kit/informer.h"
#include "bus/kit/reconciler.h"
#include "schemas/lib/object.h"
#include "schemas/lib/selectors/selectors.h"

namespace kubus::controllers {

struct OwnerRef {
  std::string_view api_version, kind, name, uid;
  explicit operator bool() const { return !uid.empty(); }
};
// The owner that manages the object; empty if there is none. Valid as long as the object.
OwnerRef controller_of(const Object& object);
// The key of that owner, "namespace/name", if it is of this kind; else "".
std::string controller_key(const Object& object, const schema::KindInfo& kind);
// Whether two versions are of one object, and agree in its controller, finalizers and deletion.
bool same_lifecycle(const Object& before, const Object& now);
// The same, and in their generation. False if one is empty.
bool same_spec(const Object& before, const Object& now);
// The reference that a new dependent needs.
boost::json::object controller_ref(const Object& owner);

// Merge patches of metadata.ownerReferences, to be sent with the object's uid and revision as
// preconditions: adds `owner` as the controller, in place of the owner `replaced_uid` if there is
// one, or removes references.
std::string adoption_patch(const Object& object, const Object& owner,
                           const std::string& replaced_uid = "");
std::string release_patch(const Object& object, const std::vector<std::string>& owner_uids);

// The objects of a controller after its selector was applied.
struct Claims {
  std::vector<Object> owned;  // including those to adopt
  std::vector<Object> adopt, release;
};
// `owned`: objects whose controller is `owner`; `orphans`: those of its namespace without any.
// Adopts matching orphans that `adoptable` accepts. A terminating owner neither adopts nor
// releases.
Claims claim(const Object& owner, const selectors::LabelSelector& selector,
             const std::vector<Object>& owned, const std::vector<Object>& orphans,
             const std::function<bool(const Object&)>& adoptable);
// Sends the patches for what is adopted and released.
void send_claims(kit::Pass& pass, const Object& owner, const Claims& claims);

}  // namespace kubus::controllers
