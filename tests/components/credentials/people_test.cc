// Rights that end with time: the tokens of Users, and the groups of a provider.
#include <gmock/gmock.h>

#include "schemas/lib/codec/scalars.h"
#include "tests/components/credentials/world.h"

namespace kubus::store::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

struct People : ::testing::Test, CredentialWorld {
  Got create_user(const std::string& spec) {
    return create("users", "", R"({"metadata":{"name":"eve"},"spec":{)" + spec + "}}");
  }
  std::string expiring(int64_t seconds) {
    return fmt::format(R"("expires":"{}","expiringTokenDigest":"{}","groups":["team"])",
                       codec::format_time(now() + seconds), token::digest_of(eve.uid));
  }
  Got review() {
    return create("tokenreviews", "", fmt::format(R"({{"spec":{{"token":"{}"}}}})", eve.uid));
  }
  const gateway::Peer eve{"", {}, token::person_token("eve", "secret")};
};

TEST_F(People, AnExpiryEndsRequestsWatchesAndSubscriptions) {
  ASSERT_TRUE(create_user(expiring(60)));
  Reply open = watch(eve);
  ASSERT_EQ(open->status, 200);
  subscribe(eve, "s");
  EXPECT_EQ(review().at("status.user.groups").at(0), "team");
  run(55);
  EXPECT_FALSE(open->finished);
  EXPECT_EQ(refusal("s"), "");
  run(7);
  EXPECT_TRUE(open->finished);
  EXPECT_THAT(https(eve, "/api")->body, HasSubstr("the token expired at"));
  EXPECT_THAT(refusal("s"), HasSubstr("the user \"eve\" expired at"));
  EXPECT_NE(review().at("status.authenticated"), true);
  ASSERT_TRUE(patch("users", "", "eve", R"({"spec":{)" + expiring(60) + "}}"));
  EXPECT_EQ(refusal("s"), "");
  EXPECT_NE(get("subscriptions", "shop", "s").text("status.writer.uid"),
            get("users", "", "eve").text("metadata.uid"))
      << "a release without expiry must not run it";
}

TEST_F(People, AnExpiryEndsGuards) {
  ASSERT_TRUE(create_user(expiring(10)));
  create_guarded({"eve", {"team"}});
  run(30);
  EXPECT_EQ(guard().text("status.state"), "Failed");
}

TEST_F(People, ALostGroupEndsWatchesAndSubscriptions) {
  ASSERT_TRUE(create_user(expiring(600)));
  Reply open = watch(eve);
  subscribe(eve, "s");
  ASSERT_TRUE(patch("users", "", "eve", R"({"spec":{"groups":["other"]}})"));
  run(1);
  EXPECT_TRUE(open->finished);
  EXPECT_EQ(https(eve, kMaps)->status, 403);
  EXPECT_THAT(refusal("s"), HasSubstr("cannot watch"));
}

TEST_F(People, WithGroupsWriteNoSubscriptionThatAReleaseWithoutGroupsWouldRun) {
  ASSERT_TRUE(create_user(
      fmt::format(R"("tokenDigest":"{}","groups":["team"])", token::digest_of(eve.uid))));
  subscribe(eve, "s");
  EXPECT_EQ(refusal("s"), "");
  EXPECT_NE(get("subscriptions", "shop", "s").text("status.writer.uid"),
            get("users", "", "eve").text("metadata.uid"));
}

TEST_F(People, HaveNothingThatAReleaseWithoutExpiryWouldAccept) {
  std::string digest = token::digest_of(eve.uid);
  for (const std::string& spec :
       {expiring(60) + fmt::format(R"(,"tokenDigest":"{}")", digest),
        fmt::format(R"("expires":"2030-01-01T00:00:00Z","tokenDigest":"{}")", digest),
        fmt::format(R"("expiringTokenDigest":"{}")", digest),
        std::string(R"("groups":["system:masters"])")})
    EXPECT_EQ(create_user(spec).code(), Code::kInvalid) << spec;
}

struct Logins : ::testing::Test, CredentialWorld {
  void limit(int seconds) {
    options().login_groups_time = std::chrono::seconds(seconds);
    restart();
  }
  void use(const gateway::Peer& peer) {
    https(peer, "/api");
    run(6);
  }
  Got subscription() { return get("subscriptions", "shop", "s"); }
  Got recorded() { return get("logins", "", logins::name_of("https://id.example.com", "eve")); }
};

TEST_F(Logins, ASubscriptionWaitsForTheNextOneAndLosesNothing) {
  limit(100);
  start_subscriptions();
  gateway::Peer first = login("eve", {"team"});
  subscribe(first, "s");
  put({config("a", "1")});
  run(80);
  use(login("eve", {"team"}));
  run(80);
  EXPECT_EQ(subscription().text("status.state"), "Active") << "the second login counts";
  run(30);
  put({config("b", "1")});
  use(first);
  EXPECT_EQ(subscription().text("status.state"), "Forbidden");
  EXPECT_THAT(subscription().text("status.error"),
              ::testing::AllOf(HasSubstr("after the last login"), HasSubstr(logins::kResumes)));
  std::string waiting = subscription().text("metadata.resourceVersion");
  run(60);
  EXPECT_EQ(subscription().text("metadata.resourceVersion"), waiting);
  EXPECT_THAT(delivered, ElementsAre("a"));
  use(login("eve", {"team"}));
  EXPECT_EQ(subscription().text("status.state"), "Active");
  EXPECT_THAT(delivered, ElementsAre("a", "b"));
}

TEST_F(Logins, ALaterOneNarrowsTheGroupsAndNeverWidensThem) {
  gateway::Peer first = login("eve", {"team"});
  subscribe(first, "s");
  run(2);
  use(login("eve", {"system:masters"}));
  EXPECT_THAT(refusal("s"), HasSubstr("had fewer groups"));
  start_gateway();
  use(first);
  EXPECT_THAT(refusal("s"), HasSubstr("had fewer groups")) << "an older token changes nothing";
  use(login("eve", {"team"}));
  EXPECT_EQ(refusal("s"), "");
  gateway::Peer with = login("eve", {"team"}), without = login("eve", {});
  use(without);
  start_gateway();
  use(with);
  EXPECT_NE(refusal("s"), "") << "of two logins in one second, the common groups count";
}

TEST_F(Logins, DontLimitWhatIsBoundToTheName) {
  limit(10);
  subscribe(login("ann", {"team"}), "s");
  run(20);
  EXPECT_EQ(refusal("s"), "");
}

TEST_F(Logins, AreWrittenOnceAndOnlyByGateways) {
  gateway::Peer eve = login("eve", {"team"});
  use(eve);
  Got first = recorded();
  ASSERT_TRUE(first);
  uint64_t writes = store().stats().writes;
  for (int i = 0; i < 20; ++i) https(eve, kMaps);
  EXPECT_EQ(store().stats().writes, writes);
  start_gateway();
  use(eve);
  EXPECT_EQ(recorded().text("metadata.resourceVersion"), first.text("metadata.resourceVersion"));
  EXPECT_THAT(patch("logins", "", first.text("metadata.name"),
                    R"({"spec":{"time":"2100-01-01T00:00:00Z"}})")
                  .message(),
              HasSubstr("only gateways"));
}

TEST_F(Logins, AGuardWaitsForTheNextOne) {
  limit(15);
  create_guarded(login("eve", {"team"}));
  run(60);
  EXPECT_EQ(guard().text("status.state"), "Watching");
  EXPECT_THAT(guard().text("status.message"), HasSubstr("logs in again"));
  EXPECT_TRUE(get("configmaps", "shop", "guarded"));
  use(login("eve", {"team"}));
  EXPECT_EQ(guard().text("status.state"), "Reverted");
  EXPECT_FALSE(get("configmaps", "shop", "guarded"));
}

}  // namespace
}  // namespace kubus::store::testing
