// The tokens of logins, in private files in ~/.kube/kubus-logins. A kubeconfig has only a file's
// ID. Processes take turns to change a file, since a refresh token may work only once.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "services/common/net/login/protocol.h"

namespace kubus::cli {

struct SavedLogin {
  std::string server, ca_hash;  // of the cluster; the second is empty for the system's authorities
  std::string command;          // that logs in again
  login::Provider provider;     // without scopes
  login::Endpoints endpoints;   // only for tokens and their revocation
  login::Tokens tokens = {};    // empty after a logout
  int64_t renew_at = 0;

  // They are renewed after half of their time, so that a command doesn't get one that is about to
  // expire. The refresh token stays if there is no new one.
  void take(const login::Tokens& fresh, int64_t now);
};

std::string new_login_id();
// kNotFound: there is no such file; kBadRequest: the ID is malformed.
Result<SavedLogin> read_login(const std::string& id);
Status save_login(const std::string& id, const SavedLogin& saved);
std::vector<SavedLogin> all_logins();

// Returns the login with a valid ID token, which it refreshes if that is due. kUnauthorized: the
// person must log in again; kUnavailable: the provider doesn't answer.
Result<SavedLogin> current_login(const std::string& id);

struct Logout {
  bool had_tokens = false;
  Status revoked = {};  // the provider has confirmed that the refresh token is invalid
};
// Removes the tokens, also if the provider doesn't answer.
Result<Logout> end_login(const std::string& id);

}  // namespace kubus::cli
