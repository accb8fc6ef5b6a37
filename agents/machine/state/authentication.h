// The settings of single sign-on and of the issuer of service account tokens: their checks, and the
// form in which the gateway gets them.
#pragma once

#include <cstdint>
#include <string>

#include "agents/machine/state/config.h"

namespace kubus::machine {

// For the table of settings: see Setting::accept.
Status accept_oidc_issuer(ClusterConfig* config);
Status accept_oidc_required_claims(ClusterConfig* config);
Status accept_oidc_algorithms(ClusterConfig* config);
Status accept_authentication_config(ClusterConfig* config);
Status accept_account_issuers(ClusterConfig* config);
Status accept_jwks_uri(ClusterConfig* config);
Status accept_client_secret(ClusterConfig* config);
// Reads the file of an option, which may be a pipe. An error continues "--OPTION".
Result<std::string> read_option_file(const std::string& path);

// kBadRequest names options that are missing or contradict each other.
Status check_authentication(const ClusterConfig& config);

// Returns the settings that spread among the machines of a control plane, as JSON without the
// defaults; "" if none was ever set.
std::string shared_settings(const ClusterConfig& config);
// Makes a change of these settings the latest one, also if another machine's clock is ahead.
void date_shared_settings(const ClusterConfig& before, uint64_t now_ms, ClusterConfig* after);
// Takes another machine's shared_settings() if they are later. Returns whether `config` changed.
bool adopt_shared_settings(const std::string& theirs, ClusterConfig* config);

// Returns the content of providers_file(): {"configuration": an AuthenticationConfiguration,
// "algorithms": […]}, and "scopes" and "secretName" if they are set. "": there is no single
// sign-on.
std::string providers_text(const ClusterConfig& config);
std::string providers_file(const Layout& layout);
// Where the gateway keeps the providers' keys.
std::string provider_keys_file(const Layout& layout);
// Has a Secret as JSON, from `kubus up` until the store has accepted it.
std::string pending_secret_file(const Layout& layout);
// Also writes that file for a new client secret. Without single sign-on, removes the other two.
Status write_providers(const ClusterConfig& config, const Layout& layout);

}  // namespace kubus::machine
