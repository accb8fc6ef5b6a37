#include "services/common/net/login/protocol.h"

#include <fmt/format.h>
#include <openssl/crypto.h>
#include <openssl/rand.h>

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <cctype>
#include <initializer_list>
#include <utility>

#include "schemas/lib/base/check.h"
#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/secrets/sha256.h"
#include "services/common/net/url/url.h"

namespace kubus::login {
namespace {

namespace json = boost::json;

constexpr int kOk = 200;
constexpr size_t kMaxUrlBytes = 2048, kMaxNameBytes = 256;

json::value parsed(std::string_view text) {
  boost::system::error_code ignored;
  return json::parse(text, ignored);
}

// Returns another party's text for a message.
std::string shown(std::string_view text) {
  constexpr size_t kMaxShownBytes = 300;
  return printable(text.substr(0, kMaxShownBytes));
}

bool is_word(std::string_view text, size_t max_bytes) {
  return !text.empty() && text.size() <= max_bytes &&
         std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

// Browsers end the host at a backslash, and our parser doesn't.
bool is_https(std::string_view text) {
  auto url = targets::parse_url(text);
  return url && url->tls && text.size() <= kMaxUrlBytes && text.find('\\') == text.npos;
}

// A page for the browser may have a fragment.
bool is_https_page(std::string_view text) {
  return is_word(text, kMaxUrlBytes) && is_https(text.substr(0, text.find('#')));
}

// Leaves out empty values.
std::string form_of(std::initializer_list<std::pair<std::string_view, std::string_view>> fields) {
  std::string out;
  for (const auto& [name, value] : fields) {
    if (value.empty()) continue;
    out.append(out.empty() ? "" : "&").append(name).append("=");
    for (char c : value) {
      auto byte = static_cast<uint8_t>(c);
      if (std::isalnum(byte) != 0 || c == '-' || c == '.' || c == '_' || c == '~') {
        out += c;
      } else {
        append_hex("%", byte, &out, HexCase::kUpper);
      }
    }
  }
  return out;
}

std::vector<std::string> words_in(const json::value& document, std::string_view field) {
  std::vector<std::string> out;
  for (const json::value& word : array_in(document, field))
    out.emplace_back(word.is_string() ? std::string(word.get_string()) : "");
  return out;
}

bool contains(const std::vector<std::string>& words, std::string_view word) {
  return std::ranges::find(words, word) != words.end();
}

std::string scope_of(const Provider& provider) {
  std::string out = "openid";
  for (const std::string& scope : provider.scopes) {
    if (scope != "openid") out.append(" ").append(scope);
  }
  return out;
}

std::string random_word() {
  std::array<uint8_t, 32> bytes{};
  KUBUS_CHECK(RAND_bytes(bytes.data(), static_cast<int>(bytes.size())) == 1);
  return codec::base64url(bytes);
}

std::string challenge_of(const Attempt& attempt) {
  return codec::base64url(secrets::sha256(as_bytes(attempt.verifier)));
}

Error provider_refusal(std::string_view code, std::string_view description) {
  return {Code::kUnauthorized, fmt::format("the provider answers {}{}{}", shown(code),
                                           description.empty() ? "" : ": ", shown(description))};
}

Error failure_of(const http::ClientAnswer& answer) {
  std::string code = refusal_of(answer);
  if (code.empty())
    return {Code::kUnavailable, fmt::format("the provider answers with status {}", answer.status)};
  return provider_refusal(code, text_in(parsed(answer.body), "error_description"));
}

// Returns 0 for what isn't a plausible number of seconds.
int64_t seconds_in(const json::value& document, std::string_view field) {
  constexpr double kMax = 1e12;
  const json::value& value = value_in(document, field);
  double seconds = value.is_number() ? value.to_number<double>() : 0;
  return seconds > 0 && seconds < kMax ? static_cast<int64_t>(seconds) : 0;
}

json::value claims_of(std::string_view token) {
  std::vector<std::string_view> parts = split_text(token, '.');
  if (parts.size() != 3) return nullptr;
  auto bytes = codec::from_base64url(parts[1]);
  return bytes ? parsed(as_text(*bytes)) : json::value();
}

// The provider's clock can differ from ours, and some providers date their tokens back.
int64_t expiry_of(const json::value& claims, int64_t now) {
  int64_t end = seconds_in(claims, "exp"), start = seconds_in(claims, "iat");
  if (start == 0 || start >= end) return end;
  return end <= now ? now + (end - start) : std::min(end, now + (end - start));
}

}  // namespace

bool is_token(std::string_view text) {
  constexpr size_t kMaxTokenBytes = 32 << 10;
  return is_word(text, kMaxTokenBytes);
}

Result<std::vector<Provider>> read_providers(std::string_view body) {
  constexpr size_t kMaxProviders = 64, kMaxScopes = 32;
  auto invalid = [](std::string_view what) {
    return Error(Code::kInvalid, fmt::format("its list of providers has {}", what));
  };
  json::value document = parsed(body);
  if (!value_in(document, "providers").is_array()) return invalid("no field \"providers\"");
  if (array_in(document, "providers").size() > kMaxProviders) return invalid("too many entries");
  std::vector<Provider> out;
  for (const json::value& entry : array_in(document, "providers")) {
    Provider p{string_in(entry, "issuer"), string_in(entry, "clientID"), words_in(entry, "scopes"),
               string_in(entry, "certificateAuthority"), string_in(entry, "clientSecret")};
    if (!is_https(p.issuer) || p.issuer.find('?') != std::string::npos)
      return invalid(fmt::format("the issuer \"{}\", which isn't https://HOST…", shown(p.issuer)));
    if (!is_word(p.client_id, kMaxNameBytes)) return invalid("an invalid clientID");
    if (p.scopes.size() > kMaxScopes ||
        !std::ranges::all_of(p.scopes, [](const auto& s) { return is_word(s, kMaxNameBytes); }))
      return invalid("invalid scopes");
    out.push_back(std::move(p));
  }
  return out;
}

Result<http::ClientRequest> request_of(const Call& call) {
  if (!is_https(call.url))
    return Error(Code::kInvalid, fmt::format("\"{}\" isn't https://HOST…", shown(call.url)));
  targets::Url url = *targets::parse_url(call.url);
  http::RequestMessage message{
      call.form.empty() ? "GET" : "POST", url.target, {{"Accept", "application/json"}}, call.form};
  if (!call.form.empty())
    message.headers.emplace_back("Content-Type", "application/x-www-form-urlencoded");
  return http::ClientRequest{true, url.host, url.port, std::move(message)};
}

Call discovery_call(const Provider& provider) {
  std::string_view base = provider.issuer;
  if (base.ends_with('/')) base.remove_suffix(1);
  return {fmt::format("{}/.well-known/openid-configuration", base)};
}

Result<Endpoints> read_endpoints(const Provider& provider, const json::value& document) {
  auto invalid = [&](std::string_view what) {
    return Error(Code::kUnavailable, fmt::format("{} {}", discovery_call(provider).url, what));
  };
  if (!document.is_object()) return invalid("returns no discovery document");
  if (text_in(document, "issuer") != provider.issuer)
    return invalid(fmt::format("names the issuer \"{}\"", shown(text_in(document, "issuer"))));
  Endpoints out;
  for (auto [field, to] : {std::pair{"authorization_endpoint", &out.authorization},
                           {"token_endpoint", &out.token},
                           {"device_authorization_endpoint", &out.device},
                           {"revocation_endpoint", &out.revocation}}) {
    *to = string_in(document, field);
    bool absent = to->empty() && (to == &out.device || to == &out.revocation);
    if (!absent && !is_https(*to)) return invalid(fmt::format("has no {} with https://", field));
  }
  out.names_issuer = flag_in(document, "authorization_response_iss_parameter_supported");
  return out;
}

Attempt new_attempt(std::string redirect_uri) {
  return {random_word(), random_word(), random_word(), std::move(redirect_uri)};
}

std::string authorization_url(const Provider& provider, const Endpoints& endpoints,
                              const Attempt& attempt) {
  // The standard requires the prompt for a refresh token. Entra ID doesn't, and with the prompt it
  // refuses people who may not consent.
  bool consent = contains(provider.scopes, "offline_access") &&
                 !provider.issuer.starts_with("https://login.microsoftonline.com/");
  return fmt::format("{}{}{}", endpoints.authorization,
                     endpoints.authorization.find('?') == std::string::npos ? '?' : '&',
                     form_of({{"response_type", "code"},
                              {"client_id", provider.client_id},
                              {"redirect_uri", attempt.redirect_uri},
                              {"scope", scope_of(provider)},
                              {"state", attempt.state},
                              {"nonce", attempt.nonce},
                              {"code_challenge", challenge_of(attempt)},
                              {"code_challenge_method", "S256"},
                              {"prompt", consent ? "consent" : ""}}));
}

bool belongs_to(const Redirect& redirect, const Attempt& attempt) {
  return !attempt.state.empty() && redirect.state.size() == attempt.state.size() &&
         CRYPTO_memcmp(redirect.state.data(), attempt.state.data(), attempt.state.size()) == 0;
}

Result<Call> code_call(const Provider& provider, const Endpoints& endpoints, const Attempt& attempt,
                       const Redirect& redirect) {
  if (!belongs_to(redirect, attempt))
    return Error(Code::kUnauthorized, "the provider's answer belongs to another login");
  if (!redirect.error.empty()) return provider_refusal(redirect.error, redirect.description);
  // A provider that has passed the browser on to another one must not get that one's code.
  if ((endpoints.names_issuer || !redirect.issuer.empty()) && redirect.issuer != provider.issuer) {
    return Error(Code::kUnauthorized, fmt::format("the answer comes from \"{}\" instead of {}",
                                                  shown(redirect.issuer), provider.issuer));
  }
  if (redirect.code.empty()) return Error(Code::kUnauthorized, "the provider has sent no code");
  return Call{endpoints.token, form_of({{"grant_type", "authorization_code"},
                                        {"client_id", provider.client_id},
                                        {"client_secret", provider.client_secret},
                                        {"code", redirect.code},
                                        {"redirect_uri", attempt.redirect_uri},
                                        {"code_verifier", attempt.verifier}})};
}

// Providers that require PKCE of a client do so in this flow too. The others ignore it.
Call device_call(const Provider& provider, const Endpoints& endpoints, const Attempt& attempt) {
  return {endpoints.device, form_of({{"client_id", provider.client_id},
                                     {"client_secret", provider.client_secret},
                                     {"scope", scope_of(provider)},
                                     {"code_challenge", challenge_of(attempt)},
                                     {"code_challenge_method", "S256"}})};
}

Result<DeviceCode> read_device_code(const http::ClientAnswer& answer) {
  constexpr int64_t kUsualInterval = 5, kMaxInterval = 60, kMaxValid = 1800;
  if (answer.status != kOk) return failure_of(answer);
  json::value document = parsed(answer.body);
  int64_t interval = seconds_in(document, "interval"), valid = seconds_in(document, "expires_in");
  // The second is the name in the drafts of the standard, which Google still uses.
  const char* page =
      value_in(document, "verification_uri").is_null() ? "verification_url" : "verification_uri";
  DeviceCode out{string_in(document, "device_code"),
                 shown(text_in(document, "user_code")),
                 string_in(document, page),
                 string_in(document, "verification_uri_complete"),
                 interval == 0 ? kUsualInterval : std::min(interval, kMaxInterval),
                 valid == 0 ? kMaxValid : std::min(valid, kMaxValid)};
  if (!is_token(out.secret) || out.user_code.empty() || !is_https_page(out.url) ||
      (!out.url_with_code.empty() && !is_https_page(out.url_with_code)))
    return Error(Code::kUnavailable, "the provider's device code or its address is invalid");
  return out;
}

Call poll_call(const Provider& provider, const Endpoints& endpoints, const Attempt& attempt,
               const DeviceCode& code) {
  return {endpoints.token, form_of({{"grant_type", "urn:ietf:params:oauth:grant-type:device_code"},
                                    {"client_id", provider.client_id},
                                    {"client_secret", provider.client_secret},
                                    {"device_code", code.secret},
                                    {"code_verifier", attempt.verifier}})};
}

std::string refusal_of(const http::ClientAnswer& answer) {
  constexpr int kTooManyRequests = 429;
  std::string code = string_in(parsed(answer.body), "error");
  bool refused = answer.status / 100 == 4 && answer.status != kTooManyRequests &&
                 code != "temporarily_unavailable";
  return refused ? code : "";
}

Result<Tokens> read_tokens(const Provider& provider, const http::ClientAnswer& answer,
                           std::string_view nonce, int64_t now_unix_seconds) {
  if (answer.status != kOk) return failure_of(answer);
  json::value document = parsed(answer.body);
  if (!document.is_object()) return Error(Code::kUnavailable, "the provider's answer isn't JSON");
  auto invalid = [](std::string_view what) {
    return Error(Code::kUnauthorized, fmt::format("the provider has sent {}", what));
  };
  Tokens out{string_in(document, "id_token"), string_in(document, "refresh_token")};
  if (out.id.empty()) return invalid("no ID token");
  json::value claims = is_token(out.id) ? claims_of(out.id) : json::value();
  if (!claims.is_object()) return invalid("an ID token that is malformed or longer than 32 KiB");
  if (text_in(claims, "iss") != provider.issuer) return invalid("an ID token of another issuer");
  if (text_in(claims, "aud") != provider.client_id &&
      !contains(words_in(claims, "aud"), provider.client_id))
    return invalid("an ID token for another client");
  if (!nonce.empty() && text_in(claims, "nonce") != nonce)
    return invalid("an ID token of another login");
  out.expires = expiry_of(claims, now_unix_seconds);
  if (out.expires == 0) return invalid("an ID token without an expiry");
  return out;
}

Call refresh_call(const Provider& provider, const Endpoints& endpoints, const std::string& token) {
  return {endpoints.token, form_of({{"grant_type", "refresh_token"},
                                    {"client_id", provider.client_id},
                                    {"client_secret", provider.client_secret},
                                    {"refresh_token", token}})};
}

Call revocation_call(const Provider& provider, const Endpoints& endpoints,
                     const std::string& token) {
  return {endpoints.revocation, form_of({{"client_id", provider.client_id},
                                         {"client_secret", provider.client_secret},
                                         {"token", token},
                                         {"token_type_hint", "refresh_token"}})};
}

}  // namespace kubus::login
