// The roles and bindings that every cluster has. Tools and manifests refer to
// them by name.
#pragma once

#include <boost/json/object.hpp>
#include <vector>

#include "schemas/lib/schema/registry.h"
#include "services/store/state/view.h"

namespace kubus::store {

struct DefaultObject {
  const schema::KindInfo* kind;
  boost::json::object object;
};

// All of them, in the order in which to create them.
std::vector<DefaultObject> default_roles();

// How to restore a default object.
struct RoleRepair {
  enum class Action : uint8_t { kCreate, kPatch, kReplace } action;
  const schema::KindInfo* kind;
  std::string ns, name;
  boost::json::object object;  // whole, or a merge patch
};

// Returns what is missing: objects, rules, subjects. Objects with the annotation
// rbac.authorization.kubernetes.io/autoupdate=false stay as they are.
std::vector<RoleRepair> missing_default_roles(const View& view);

}  // namespace kubus::store
