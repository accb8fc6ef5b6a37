#include "agents/machine/state/authentication.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "agents/machine/state/settings.h"

namespace kubus::machine {
namespace {

using testing::StartsWith;

// Applies the options as `up` does, and returns the error; "": none.
std::string change(ClusterConfig* config, const std::vector<std::string>& arguments,
                   uint64_t now = 1) {
  Options declared;
  declare_settings(&declared);
  ClusterConfig next = *config;
  auto changed = apply_options(*declared.parse(arguments), &next);
  Status s = changed ? check_settings(next) : changed.error();
  if (!s) return s.error().message;
  date_shared_settings(*config, now, &next);
  *config = next;
  return "";
}

ClusterConfig with_provider() {
  ClusterConfig c;
  EXPECT_EQ(change(&c, {"--oidc-issuer-url", "https://id.test", "--oidc-client-id", "k"}, 100), "");
  return c;
}

TEST(Authentication, PrefixesHaveKubernetesDefaults) {
  auto prefix_with = [](const std::vector<std::string>& arguments) {
    ClusterConfig c = with_provider();
    EXPECT_EQ(change(&c, arguments), "");
    boost::json::value all = boost::json::parse(providers_text(c));
    EXPECT_EQ(boost::json::serialize(all.at("algorithms")), "[\"RS256\"]");
    return std::string(
        all.at_pointer("/configuration/jwt/0/claimMappings/username/prefix").as_string());
  };
  EXPECT_EQ(prefix_with({}), "https://id.test#");
  EXPECT_EQ(prefix_with({"--oidc-username-claim", "email"}), "");
  EXPECT_EQ(prefix_with({"--oidc-username-prefix", "-"}), "");
  EXPECT_EQ(prefix_with({"--oidc-username-claim=email", "--oidc-username-prefix=id:"}), "id:");
}

TEST(Authentication, AWrongOptionIsNamed) {
  const std::pair<std::string, std::string> kWrong[] = {
      {"--oidc-issuer-url", "http://id.test"}, {"--oidc-ca-file", "/dev/zero"},
      {"--oidc-signing-algs", "RS256,HS256"},  {"--oidc-required-claim", "team"},
      {"--oidc-username-prefix", "system:"},   {"--oidc-groups-prefix", "system:"},
      {"--authentication-config", "/"},        {"--service-account-issuer", "api"},
      {"--service-account-jwks-uri", "keys"}};
  for (const auto& [option, value] : kWrong) {
    ClusterConfig c = with_provider();
    EXPECT_THAT(change(&c, {option, value}), StartsWith(option));
  }
  ClusterConfig c;
  EXPECT_EQ(change(&c, {"--oidc-client-id", "k"}),
            "--oidc-issuer-url is needed for --oidc-client-id");
  EXPECT_EQ(change(&c, {"--oidc-issuer-url", "https://a"}),
            "--oidc-issuer-url needs --oidc-client-id");
}

TEST(Authentication, TheLatestChangeWinsAlsoIfItTurnsEverythingOff) {
  ClusterConfig a = with_provider(), b;
  EXPECT_EQ(comparable_settings(a), comparable_settings(b));
  EXPECT_FALSE(adopt_shared_settings(shared_settings(b), &a));
  EXPECT_TRUE(adopt_shared_settings(shared_settings(a), &b));
  EXPECT_EQ(a, b);
  ASSERT_EQ(change(&b, {"--oidc-issuer-url", "off"}, 50), "") << "its clock is behind";
  EXPECT_FALSE(adopt_shared_settings(shared_settings(a), &b));
  EXPECT_TRUE(adopt_shared_settings(shared_settings(b), &a));
  EXPECT_EQ(providers_text(a), "");
  EXPECT_EQ(a.oidc_client_id, "");
  EXPECT_FALSE(adopt_shared_settings(R"({"authenticationChanged":101,"ofALaterRelease":1})", &a));
}

}  // namespace
}  // namespace kubus::machine
