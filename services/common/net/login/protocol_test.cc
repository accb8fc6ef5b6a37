#include "services/common/net/login/protocol.h"

#include <gmock/gmock.h>

#include <boost/json.hpp>

#include "schemas/lib/codec/scalars.h"

namespace kubus::login {
namespace {

namespace json = boost::json;
using ::testing::HasSubstr;
using ::testing::Not;

const Provider kProvider{
    "https://id.example", "kubus", {"openid", "groups", "offline_access", "x"}};
const Endpoints kEndpoints{"https://id.example/auth?tenant=a", "https://id.example/token"};

http::ClientAnswer answer_with(const json::object& body, int status = 200) {
  return {status, {}, json::serialize(body)};
}

Result<Tokens> tokens_with(const json::object& changes, int64_t now = 1000) {
  json::object claims{
      {"iss", kProvider.issuer}, {"aud", "kubus"}, {"nonce", "n"}, {"iat", 1000}, {"exp", 1300}};
  for (const auto& [name, value] : changes) claims[name] = value;
  std::string token = codec::base64url(as_bytes(json::serialize(claims)));
  return read_tokens(kProvider, answer_with({{"id_token", "h." + token + ".s"}}), "n", now);
}

TEST(LoginProtocol, TheClientSecretIsInEachPostButNotInTheBrowsersAddress) {
  Provider p = kProvider;
  Attempt attempt = new_attempt("http://127.0.0.1/callback");
  EXPECT_THAT(refresh_call(p, kEndpoints, "t").form, Not(HasSubstr("client_secret")));
  p.client_secret = "a&b";
  for (const Call& call :
       {*code_call(p, kEndpoints, attempt, {attempt.state, "c"}),
        device_call(p, kEndpoints, attempt), poll_call(p, kEndpoints, attempt, {}),
        refresh_call(p, kEndpoints, "t"), revocation_call(p, kEndpoints, "t")})
    EXPECT_THAT(call.form, HasSubstr("&client_secret=a%26b&"));
  EXPECT_THAT(authorization_url(p, kEndpoints, attempt), Not(HasSubstr("client_secret")));
}

TEST(LoginProtocol, AClusterCanNameOnlyProvidersWithHttps) {
  auto read = [](const std::string& issuer, const char* client = "c") {
    json::array list(1, json::object{{"issuer", issuer}, {"clientID", client}});
    return read_providers(json::serialize(json::object{{"providers", list}}));
  };
  EXPECT_EQ(read("https://a/b")->front().issuer, "https://a/b");
  for (const char* issuer : {"http://a", "file:///etc", "https://a@b", "https://a\\.b",
                             "https://a?", "https://a#", "https://a\n  b", ""}) {
    ASSERT_FALSE(read(issuer)) << issuer;
    EXPECT_THAT(read(issuer).error().message, Not(HasSubstr("\n")));
  }
  EXPECT_FALSE(read("https://a", "\x1b[2J"));
  EXPECT_FALSE(read_providers("<html>"));
}

TEST(LoginProtocol, EndpointsNeedTheSameIssuerAndHttps) {
  json::object good{{"issuer", kProvider.issuer},
                    {"authorization_endpoint", "https://a"},
                    {"token_endpoint", "https://t"}};
  EXPECT_EQ(read_endpoints(kProvider, good)->device, "");
  for (const char* field : {"issuer", "authorization_endpoint", "token_endpoint",
                            "device_authorization_endpoint", "revocation_endpoint"}) {
    json::object bad = good;
    bad[field] = "javascript:alert(1)";
    EXPECT_THAT(read_endpoints(kProvider, bad).error().message, HasSubstr(field));
  }
}

TEST(LoginProtocol, TheAddressHasTheChallengeAndTheScopes) {
  // The example of RFC 7636.
  Attempt attempt{"s", "n", "dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk", "http://127.0.0.1:1/"};
  EXPECT_EQ(authorization_url(kProvider, kEndpoints, attempt),
            "https://id.example/auth?tenant=a&response_type=code&client_id=kubus&redirect_uri="
            "http%3A%2F%2F127.0.0.1%3A1%2F&scope=openid%20groups%20offline_access%20x&state=s&"
            "nonce=n&code_challenge=E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM&"
            "code_challenge_method=S256&prompt=consent");
  EXPECT_THAT(authorization_url({"https://a", "c"}, kEndpoints, attempt), Not(HasSubstr("prompt")));
}

TEST(LoginProtocol, ACodeIsRedeemedOnlyForItsAttemptAndProvider) {
  Attempt attempt = new_attempt("http://127.0.0.1/");
  Endpoints naming = kEndpoints;
  naming.names_issuer = true;
  EXPECT_THAT(code_call(kProvider, kEndpoints, attempt, {attempt.state, "a&b"})->form,
              HasSubstr("&code=a%26b&"));
  EXPECT_FALSE(code_call(kProvider, kEndpoints, attempt, {new_attempt("").state, "c"}));
  EXPECT_FALSE(code_call(kProvider, kEndpoints, {}, {"", "c"}));
  EXPECT_FALSE(code_call(kProvider, kEndpoints, attempt, {attempt.state, "c", "https://other"}));
  EXPECT_FALSE(code_call(kProvider, naming, attempt, {attempt.state, "c"}));
  EXPECT_EQ(code_call(kProvider, naming, attempt, {attempt.state, "", "", "no", "a\n  b"})
                .error()
                .message,
            "the provider answers no: a\\n  b");
}

TEST(LoginProtocol, AnIdTokenMustBeForThisClientAndAttempt) {
  EXPECT_TRUE(tokens_with({{"aud", json::array{"other", "kubus"}}}));
  for (const char* claim : {"iss", "aud", "nonce", "exp"})
    EXPECT_EQ(tokens_with({{claim, "other"}}).error().code, Code::kUnauthorized) << claim;
}

TEST(LoginProtocol, TheExpiryAllowsForWrongClocks) {
  EXPECT_EQ(tokens_with({}, 1200)->expires, 1300);
  EXPECT_EQ(tokens_with({}, 100)->expires, 400);
  EXPECT_EQ(tokens_with({}, 5000)->expires, 5300);
}

TEST(LoginProtocol, OnlyARefusalEndsALogin) {
  auto code = [](int status) {
    return read_tokens(kProvider, answer_with({{"error", "invalid_grant"}}, status), "", 0)
        .error()
        .code;
  };
  EXPECT_EQ(code(400), Code::kUnauthorized);
  for (int status : {302, 429, 500}) EXPECT_EQ(code(status), Code::kUnavailable) << status;
}

TEST(LoginProtocol, ADeviceCodeHasBoundedTimes) {
  json::object body{{"device_code", "d"},
                    {"user_code", "U"},
                    {"verification_uri", "https://a#b"},
                    {"interval", -1},
                    {"expires_in", 1e9}};
  EXPECT_EQ(read_device_code(answer_with(body))->interval_seconds, 5);
  EXPECT_EQ(read_device_code(answer_with(body))->valid_seconds, 1800);
  body.erase("verification_uri");
  body["verification_url"] = "https://device";
  EXPECT_EQ(read_device_code(answer_with(body))->url, "https://device");
  body["verification_uri_complete"] = "http://a";
  EXPECT_FALSE(read_device_code(answer_with(body)));
}

}  // namespace
}  // namespace kubus::login
