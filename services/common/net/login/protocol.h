// The client's side of OpenID Connect, for `kubus login` and the dashboard: builds requests and
// reads answers, and sends nothing. The client is a public one with PKCE. Signatures are checked by
// the gateway, with each request. Messages of errors are printable.
#pragma once

#include <boost/json/value.hpp>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/result.h"
#include "services/common/net/messages/messages.h"

namespace kubus::login {

inline constexpr char kProvidersPath[] = "/.well-known/kubus-login";
inline constexpr size_t kMaxAnswerBytes = 1 << 20;

struct Provider {
  std::string issuer, client_id;
  std::vector<std::string> scopes = {};
  std::string authority_pem = {};  // "": the system's authorities
  std::string client_secret = {};  // some providers require one of a public client too
};
// Reads a cluster's answer for kProvidersPath. kInvalid names the field at fault.
Result<std::vector<Provider>> read_providers(std::string_view body);

// A GET, or a POST if there is a form.
struct Call {
  std::string url, form = {};
};
// Returns the request without Host. kInvalid: the URL isn't one of HTTPS.
Result<http::ClientRequest> request_of(const Call& call);

// URLs of HTTPS. The last two are empty if the provider lacks them.
struct Endpoints {
  std::string authorization, token, device = {}, revocation = {};
  bool names_issuer = false;  // in its redirects (RFC 9207)
};
Call discovery_call(const Provider& provider);
// kUnavailable: the document isn't this provider's, or is invalid.
Result<Endpoints> read_endpoints(const Provider& provider, const boost::json::value& document);

// The secrets of one login. The device flow uses only the verifier.
struct Attempt {
  std::string state, nonce, verifier, redirect_uri;
};
Attempt new_attempt(std::string redirect_uri);
std::string authorization_url(const Provider& provider, const Endpoints& endpoints,
                              const Attempt& attempt);

// The parameters with which the browser returns from the provider.
struct Redirect {
  std::string state, code, issuer = {}, error = {}, description = {};
};
bool belongs_to(const Redirect& redirect, const Attempt& attempt);
// Returns the request that redeems the code. kUnauthorized: the provider has refused the login, or
// the redirect belongs to another attempt or provider.
Result<Call> code_call(const Provider& provider, const Endpoints& endpoints, const Attempt& attempt,
                       const Redirect& redirect);

struct DeviceCode {
  std::string secret, user_code;
  std::string url, url_with_code;  // the second may be empty
  int64_t interval_seconds = 0, valid_seconds = 0;
};
Call device_call(const Provider& provider, const Endpoints& endpoints, const Attempt& attempt);
Result<DeviceCode> read_device_code(const http::ClientAnswer& answer);
Call poll_call(const Provider& provider, const Endpoints& endpoints, const Attempt& attempt,
               const DeviceCode& code);
// Returns the code of a refusal, such as "authorization_pending"; "" for other answers.
std::string refusal_of(const http::ClientAnswer& answer);

struct Tokens {
  std::string id, refresh;  // the second is empty if the provider gave none
  int64_t expires = 0;      // of the ID token, by the caller's clock
};
// `nonce`: "" after a refresh and in the device flow. kUnauthorized: the provider has refused, or
// its ID token isn't for this client and attempt. kUnavailable: a later request may succeed.
Result<Tokens> read_tokens(const Provider& provider, const http::ClientAnswer& answer,
                           std::string_view nonce, int64_t now_unix_seconds);
Call refresh_call(const Provider& provider, const Endpoints& endpoints, const std::string& token);
Call revocation_call(const Provider& provider, const Endpoints& endpoints,
                     const std::string& token);

// Whether the text is one word of visible ASCII characters, and short enough for a header.
bool is_token(std::string_view text);

}  // namespace kubus::login
