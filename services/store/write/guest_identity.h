// The stages that tie a guest to its name and address, issue its certificates, and end them.
#pragma once

#include "services/store/operation/draft.h"

namespace kubus::store {

// ---- guest_identity.cc ----

// Whether a member has reported this name of its certificate for the API.
bool is_host_name_of_member(const Scope& s, std::string_view name);
// kForbidden: a guest chooses the Pod range of its Node. Runs before a range is allocated.
Step check_chosen_range(Scope& s, Draft* draft);
// Gives a guest's new Node its label and taint. kForbidden: the write would let a guest share a
// name or an address with something else, or only an administrator may make it.
Step check_guest_identity(Scope& s, Draft* draft);

// ---- guest_certificates.cc ----

// Approves and signs the CertificateSigningRequest of a guest or its token at once, so that none
// can wait for a later guest of that name. kForbidden: it requests more than its own certificates,
// or somebody else requests a guest's.
Step sign_for_guest(Scope& s, Draft* created);
// When the deletion of a GuestNode or its Node begins, removes the other one and the token, and
// revokes the guest's certificates. Also removes a token that another has replaced. A new
// GuestNode revokes the earlier certificates of its name.
Step end_guest(Scope& s, Draft* written);

}  // namespace kubus::store
