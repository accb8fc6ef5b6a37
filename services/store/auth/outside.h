// What users from outside may: what their User object says at the revision at which the request
// runs. A user that was deleted, or is being deleted, may nothing from that revision on.
#pragma once

#include <functional>
#include <vector>

#include "services/store/auth/authorizer.h"

namespace kubus::store {

// The user's name if the actor is one from outside ("user:shipper"); "" : it is none.
std::string_view outside_user(std::string_view actor);
bool may_outside(const Access& access, std::string_view user, const View& view);

// Returns the rights of a User; none if the object is empty or terminating.
std::vector<std::string> listed_rights(const Object& user);

using RightsOfUser = std::function<std::vector<std::string>(std::string_view user)>;
// Decides by `rights` instead of the view's Users.
bool may_outside(const Access& access, const std::vector<std::string>& rights, const View& view);
// Like create_authorizer(), but outside users have the rights that `rights_of` returns.
std::unique_ptr<Authorizer> create_authorizer_with(const Roles& roles, RightsOfUser rights_of);

}  // namespace kubus::store
