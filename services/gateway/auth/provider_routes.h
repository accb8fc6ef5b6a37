// What the API shows of the providers of OpenID Connect and their tokens. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "schemas/lib/object.h"
#include "services/gateway/auth/id_tokens.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

inline constexpr const char* kProvidersPath = "/kubus/providers";

// The scopes that a login requests: the setting, or else those that the provider offers and the
// mappings may need.
std::vector<std::string> login_scopes(const Provider& provider, const IdTokens& tokens);
// Answers /.well-known/kubus-login, which needs no credentials; returns false for other requests.
bool answer_login_discovery(Exchange& exchange, const IdTokens& tokens);
// Fetches the keys of all providers, and then answers with their state. The caller authorizes.
void answer_providers(std::shared_ptr<Exchange> exchange, const IdTokens& tokens);

// Calls `done`, now or later, with the store's answer to a TokenReview. If the review is about an
// ID token, which the store doesn't know, it gets another status.
void complete_review(IdTokens& tokens, const Object& review,
                     std::function<void(const Object&)> done);

}  // namespace kubus::gateway
