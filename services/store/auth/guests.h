// Which users are guests, and what they and their tokens may do.
#pragma once

#include <string>
#include <string_view>

#include "services/store/auth/authorizer.h"

namespace kubus::store {

// Returns NAME if the user has the certificate of the guest NAME, else "". `user` may be null.
std::string_view guest_of(const wire::Identity* user);
// Returns the GuestNode; empty if there is none, or it is terminating.
Object find_guest(std::string_view name, const View& view);
// Returns its address, or "".
std::string guest_address(std::string_view name, const View& view);
// Whether the user has the token of an invitation. No role applies to such a user.
bool is_guest_token(const Subject& user);

// Whether the user is a guest or has the token of one, and that permits the access.
bool may_guest(const Subject& user, const Access& access, const View& view);
// The same for the question of an access review. Also permits a gateway's call of a guest.
bool may_guest(const Subject& user, const Attributes& asked, const View& view);

}  // namespace kubus::store
