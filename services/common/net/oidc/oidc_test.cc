#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "schemas/lib/codec/yaml.h"
#include "services/common/net/oidc/claims.h"
#include "services/common/net/oidc/config.h"
#include "services/common/net/oidc/signatures.h"
#include "services/common/net/oidc/testing/key.h"

namespace kubus::oidc {
namespace {

namespace json = boost::json;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::StartsWith;

constexpr int64_t kNow = 1'800'000'000;
const std::string kIssuerField = "issuer: {url: 'https://id.test', audiences: [kubus]}";
const std::string kPlain =
    "claimMappings: {username: {claim: sub, prefix: ''}, groups: {claim: groups, prefix: ''}}";

Result<std::vector<ProviderConfig>> read_file_with(const std::string& fields) {
  auto documents = codec::parse_yaml(
      "{apiVersion: apiserver.config.k8s.io/v1, kind: AuthenticationConfiguration, " + fields +
      "}");
  return documents ? read_providers(documents->front().value) : documents.error();
}

std::string error_of(const std::string& provider) {
  auto read = read_file_with("jwt: [{" + provider + "}]");
  return read ? "" : read.error().message;
}

// Returns the person, or the refusal in place of the name. A claim that is null is left out.
Person log_in(const std::string& rules, const std::string& changes) {
  auto read = read_file_with("jwt: [{" + kIssuerField + ", " + rules + "}]");
  if (!read) return {"configuration: " + read.error().message};
  json::object all{{"iss", "https://id.test"}, {"aud", "kubus"}, {"sub", "ann"}, {"exp", kNow + 1}};
  const json::value given = json::parse(changes);
  for (const auto& [key, value] : given.as_object()) {
    all[key] = value;
    if (value.is_null()) all.erase(key);
  }
  const json::value claims = all;
  auto valid = check_validity(read->front(), claims, kNow);
  auto person = valid ? person_of(read->front(), claims, kNow) : valid.error();
  return person ? *person : Person{"refused: " + person.error().message};
}

TEST(Configuration, ErrorsNameTheirField) {
  EXPECT_EQ(error_of(kIssuerField + ", " + kPlain), "");
  const std::pair<const char*, const char*> kIssuers[] = {
      {"url: 'http://a', audiences: [k]", "url must be a URL with https"},
      {"url: 'https://u@a', audiences: [k]", "url must be"},
      {"url: 'https://a?b', audiences: [k]", "url must be"},
      {"url: 'https://kubernetes.default.svc.cluster.local', audiences: [k]", "url is the issuer"},
      {"url: 'https://a'", "audiences is required"},
      {"url: 'https://a', audiences: k", "audiences must be a list"},
      {"url: 'https://a', audiences: [k, l]", "audienceMatchPolicy must be MatchAny"},
      {"url: 'https://a', audiences: [k], discoveryURL: 'https://a/'", "discoveryURL must differ"},
      {"url: 'https://a', audiences: [k], certificateAuthority: x", "certificateAuthority must be"},
      {"url: 'https://a', audiences: [k], egressSelectorType: cluster", "egressSelectorType isn't"},
      {"url: 'https://a', audience: k", "audience is an unknown field"}};
  for (auto [issuer, error] : kIssuers) {
    EXPECT_THAT(error_of("issuer: {" + std::string(issuer) + "}, " + kPlain),
                StartsWith(std::string("jwt[0].issuer.") + error));
  }
  const std::pair<const char*, const char*> kMappings[] = {
      {"", "username needs claim or expression"},
      {"username: {claim: sub}", "username.prefix is required"},
      {"username: {claim: sub, prefix: 'system:'}", "username.prefix gives names"},
      {"username: {claim: sub, expression: claims.sub}", "username.claim can't be set"},
      {"username: {expression: 'user.uid'}", "username.expression doesn't compile"},
      {"username: {expression: claims.email}", "username.expression uses claims.email"},
      {"username: {expression: claims.sub}, groups: {claim: g, prefix: 'system:'}",
       "groups.prefix"},
      {"username: {expression: claims.sub}, extra: [{key: kubus.io/issuer}]",
       "extra[0].key is below"},
      {"username: {expression: claims.sub}, extra: [{key: a.k8s.io/x}]", "extra[0].key is below"},
      {"username: {expression: claims.sub}, extra: [{key: team}]", "extra[0].key must be"}};
  for (auto [mappings, error] : kMappings) {
    EXPECT_THAT(error_of(kIssuerField + ", claimMappings: {" + mappings + "}"),
                StartsWith(std::string("jwt[0].claimMappings.") + error));
  }
  std::string provider = kIssuerField + ", " + kPlain;
  EXPECT_EQ(error_of(provider + ", userValidationRules: [{expression: user.uid}]"),
            "jwt[0].userValidationRules[0].expression must evaluate to bool");
  EXPECT_EQ(error_of(provider + "}, {" + provider), "jwt[1].issuer.url is used twice");
  EXPECT_TRUE(read_file_with("anonymous: {enabled: false}"));
  EXPECT_THAT(read_file_with("anonymous: {enabled: true}").error().message,
              StartsWith("anonymous.enabled"));
}

TEST(Claims, TimesAndAudiencesCount) {
  for (const char* good :
       {"{}", R"({"aud":["x","kubus"]})", R"({"nbf":1800000060})", R"({"exp":1e300})"})
    EXPECT_EQ(log_in(kPlain, good).name, "ann") << good;
  for (const char* bad : {R"({"exp":1800000000})", R"({"exp":null})", R"({"exp":"1900000000"})",
                          R"({"exp":-1e300})", R"({"nbf":1800000061})", R"({"nbf":"0"})",
                          R"({"aud":"other"})", R"({"aud":null})", R"({"iss":"https://id.test/"})"})
    EXPECT_THAT(log_in(kPlain, bad).name, StartsWith("refused")) << bad;
  EXPECT_THAT(log_in(kPlain, R"({"iat":5})").extra[kLoginTimeExtra], ElementsAre("5"));
  EXPECT_THAT(log_in(kPlain, R"({"iat":1900000000})").extra[kLoginTimeExtra],
              ElementsAre("1800000000"));
}

TEST(Claims, NoneGivesAReservedOrHarmfulName) {
  for (std::string name : {"system:admin", "System:node:a", "kubus-admin", "admin", "controllers",
                           "kubelet:n1", "user:a", "serviceaccount:a:b", "", " system:admin",
                           "a\\nb", "a\\u001b[2J", "a\\u202eb", "\\u200badmin"})
    EXPECT_THAT(log_in(kPlain, R"({"sub":")" + name + "\"}").name, StartsWith("refused: the name"))
        << name;
  for (std::string groups : {R"("system:masters")", R"(["a","system:nodes"])",
                             R"(["system:masters "])", R"(["a\r\n"])", "[1]", "{}"})
    EXPECT_THAT(log_in(kPlain, R"({"groups":)" + groups + "}").name, StartsWith("refused"))
        << groups;
  EXPECT_THAT(
      log_in("claimMappings: {username: {claim: sub, prefix: sys}}", R"({"sub":"tem:x"})").name,
      HasSubstr("reserved"));
  EXPECT_THAT(
      log_in("claimMappings: {username: {expression: \"'system:' + claims.sub\"}}", "{}").name,
      HasSubstr("reserved"));
  EXPECT_EQ(log_in(kPlain, R"({"sub":"Zoë O'Neil"})").name, "Zoë O'Neil");
  EXPECT_THAT(log_in(kPlain, R"({"groups":"a"})").groups, ElementsAre("a"));
  EXPECT_THAT(log_in(kPlain, R"({"_claim_names":{"groups":"s"}})").name, HasSubstr("distributed"));
}

TEST(Claims, AnEmailMustNotBeUnverified) {
  const std::string email = "claimMappings: {username: {claim: email, prefix: ''}}";
  EXPECT_EQ(log_in(email, R"({"email":"a@b"})").name, "a@b");
  EXPECT_EQ(log_in(email, R"({"email":"a@b","email_verified":true})").name, "a@b");
  for (std::string value : {"false", "\"true\""}) {
    EXPECT_THAT(log_in(email, R"({"email":"a@b","email_verified":)" + value + "}").name,
                HasSubstr("email_verified"));
  }
  EXPECT_EQ(log_in(kPlain, R"({"email_verified":false})").name, "ann");
}

TEST(Claims, ExpressionsSelectOddNamesAsInKubernetes) {
  for (const char* name : {"claims.my__dash__org__dot__name", "claims['my-org.name']"}) {
    std::string mapping = "claimMappings: {username: {expression: \"" + std::string(name) + "\"}}";
    EXPECT_EQ(log_in(mapping, R"({"my-org.name":"bea"})").name, "bea") << name;
  }
}

TEST(Claims, RulesAndMappingsInCel) {
  const std::string rules = R"yaml(
    claimValidationRules: [{claim: hd, requiredValue: shop},
      {expression: "claims.?mfa.orValue(true) == true", message: needs MFA}],
    claimMappings: {username: {expression: "claims.sub + '@shop'"}, uid: {claim: sub},
      groups: {expression: "claims.roles.split(',')"},
      extra: [{key: shop.test/team, valueExpression: "claims.?team.orValue('')"}]},
    userValidationRules: [{expression: "!('banned' in user.groups)", message: banned},
      {expression: "user.extra[?'authentication.kubernetes.io/credential-id'][?0].orValue('') != 'JTI=x'"}])yaml";
  Person ann = log_in(rules, R"({"hd":"shop","roles":"a,,b","team":"t"})");
  EXPECT_EQ(ann.name, "ann@shop");
  EXPECT_EQ(ann.uid, "ann");
  EXPECT_THAT(ann.groups, ElementsAre("a", "b"));
  EXPECT_THAT(ann.extra["shop.test/team"], ElementsAre("t"));
  EXPECT_FALSE(log_in(rules, R"({"hd":"shop","roles":"a"})").extra.contains("shop.test/team"));
  EXPECT_EQ(log_in(rules, "{}").name, "refused: the claim hd is missing");
  EXPECT_THAT(log_in(rules, R"({"hd":"x"})").name, HasSubstr("required value"));
  EXPECT_EQ(log_in(rules, R"({"hd":"shop","mfa":false})").name,
            "refused: claimValidationRules[1] failed: needs MFA");
  EXPECT_THAT(log_in(rules, R"({"hd":"shop"})").name, HasSubstr("claimMappings.groups failed"));
  EXPECT_THAT(log_in(rules, R"({"hd":"shop","roles":"banned"})").name, HasSubstr("failed: banned"));
  EXPECT_THAT(log_in(rules, R"({"hd":"shop","roles":"","jti":"x"})").name,
              HasSubstr("userValidationRules[1] failed"));
}

TEST(Claims, ExpressionsHaveALimit) {
  std::string list = json::serialize(json::array(1000, 1));
  Person person = log_in(kPlain +
                             ", claimValidationRules: [{expression: "
                             "'claims.l.all(a, claims.l.all(b, claims.l.all(c, c == 1)))'}]",
                         R"({"l":)" + list + "}");
  EXPECT_THAT(person.name, StartsWith("refused: claimValidationRules[0] failed ("));
}

TEST(Signatures, OnlyAPublishedKeyWithItsAlgorithmVerifies) {
  TestKey key("a"), weak("a", 1024);
  auto set_of = [](json::object one, const json::object& changes) {
    for (const auto& [name, value] : changes) one[name] = value;
    return KeySet(json::object{{"keys", json::array{one, "malformed"}}});
  };
  const json::object claims{{"sub", "ann"}};
  KeySet keys = set_of(key.web_key(), {});
  SignedToken token = *parse_token(key.sign(claims));
  EXPECT_TRUE(keys.verifies(token));
  EXPECT_TRUE(keys.verifies(*parse_token(key.sign(claims, {{"kid", ""}}))));
  EXPECT_FALSE(keys.verifies(*parse_token(key.sign(claims, {{"kid", "b"}}))));
  for (const char* algorithm : {"none", "HS256", "PS256", "ES256", "RS384", ""})
    EXPECT_FALSE(keys.verifies(*parse_token(key.sign(claims, {{"alg", algorithm}})))) << algorithm;
  EXPECT_FALSE(keys.verifies(*parse_token(weak.sign(claims, {{"jwk", weak.web_key()}}))));
  EXPECT_FALSE(set_of(key.web_key(), {{"alg", "PS256"}}).verifies(token));
  EXPECT_EQ(set_of(key.web_key(), {{"use", "enc"}}).size(), 0U);
  EXPECT_EQ(set_of(key.web_key(), {{"e", "AQ"}}).size(), 0U);
  EXPECT_EQ(set_of(weak.web_key(), {}).size(), 0U);
  EXPECT_EQ(set_of({{"kty", "EC"}, {"crv", "P-256"}, {"x", "AQ"}, {"y", "AQ"}}, {}).size(), 0U);
  token.signature.clear();
  EXPECT_FALSE(keys.verifies(token));
}

}  // namespace
}  // namespace kubus::oidc
