// Secrets that hold tokens of service accounts, with a complete store.
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/pki/pki.h"
#include "tests/components/controllers/world.h"

namespace kubus::controllers::testing {
namespace {

struct TokenWorld : World {
  TokenWorld() : World(1, {"tokens"}, with_key()) { run(); }

  static store::StoreOptions with_key() {
    store::StoreOptions out;
    out.cluster_ca = "the authority";
    out.token_key = pki::make_signing_key()->key_pem;
    return out;
  }
  // Its name contains a value of the Secret, so events omit the annotation that names it.
  void create_account() {
    ASSERT_TRUE(
        api.create("serviceaccounts", "default", R"({"metadata":{"name":"default-robot"}})"));
  }
  store::testing::Got create_secret(const std::string& name, const std::string& type) {
    return api.create("secrets", "default",
                      R"({"metadata":{"name":")" + name +
                          R"(","annotations":{"kubernetes.io/service-account.name":)"
                          R"("default-robot"}},"type":")" +
                          type + R"("})");
  }
  std::string value(const std::string& key, const std::string& name = "t") {
    run();
    boost::json::value data = api.get("secrets", "default", name).at("data");
    if (!data.is_object() || !data.get_object().contains(key)) return "";
    return std::string(as_text(*codec::from_base64(data.at(key).as_string())));
  }
  std::string user_of(const std::string& token) {
    return api.create("tokenreviews", "", R"({"spec":{"token":")" + token + R"("}})")
        .text("status.user.username");
  }
};

constexpr const char* kTokenType = "kubernetes.io/service-account-token";
constexpr const char* kRobot = "system:serviceaccount:default:default-robot";

TEST(TokenSecrets, AreFilledOnceTheirAccountExists) {
  TokenWorld w;
  ASSERT_TRUE(w.create_secret("t", kTokenType));
  ASSERT_TRUE(w.create_secret("other", "Opaque"));
  EXPECT_EQ(w.value("token"), "");
  w.create_account();
  EXPECT_EQ(w.user_of(w.value("token")), kRobot);
  EXPECT_EQ(w.value("ca.crt"), "the authority");
  EXPECT_EQ(w.value("namespace"), "default");
  EXPECT_EQ(w.value("token", "other"), "");
  uint64_t revision = w.revision();
  w.crash();
  w.start();
  w.run();
  EXPECT_EQ(w.revision(), revision);
}

// OpenTofu reports any other annotation in each plan.
TEST(TokenSecrets, HaveOnlyAnnotationsOfKubernetes) {
  TokenWorld w;
  w.create_account();
  ASSERT_TRUE(w.create_secret("t", kTokenType));
  ASSERT_NE(w.value("token"), "");
  ASSERT_TRUE(w.api.patch("secrets", "default", "t",
                          R"({"metadata":{"annotations":{"kubus.io/filled-for":""}}})"));
  boost::json::value annotations = w.api.get("secrets", "default", "t").at("metadata.annotations");
  for (const auto& annotation : annotations.as_object())
    EXPECT_TRUE(annotation.key().contains("kubernetes.io/")) << annotation.key();
}

TEST(TokenSecrets, EndWithTheAccountThatAnEarlierReleaseHasRecorded) {
  TokenWorld w;
  ASSERT_TRUE(w.create_secret("t", kTokenType));
  w.run();
  ASSERT_TRUE(w.api.patch("secrets", "default", "t",
                          R"({"metadata":{"annotations":{"kubus.io/filled-for":"deleted"}}})"));
  w.run();
  EXPECT_EQ(w.names("secrets", "default"), Names{});
}

TEST(TokenSecrets, ShowNoTokenToTheirCreator) {
  TokenWorld w;
  w.create_account();
  auto created = w.create_secret("t", kTokenType);
  ASSERT_TRUE(created);
  EXPECT_TRUE(created.at("data").is_null());
  EXPECT_NE(w.value("token"), "");
}

TEST(TokenSecrets, EndATokenThatTheyLose) {
  TokenWorld w;
  w.create_account();
  ASSERT_TRUE(w.create_secret("t", kTokenType));
  std::string first = w.value("token");
  ASSERT_TRUE(w.api.patch("secrets", "default", "t", R"({"data":{"token":null}})"));
  std::string second = w.value("token");
  EXPECT_EQ(w.user_of(first), "");
  EXPECT_EQ(w.user_of(second), kRobot);

  boost::json::value saved = w.api.get("secrets", "default", "t").object;
  ASSERT_TRUE(w.api.remove("secrets", "default", "t"));
  EXPECT_EQ(w.user_of(second), "");
  for (const char* key : {"uid", "resourceVersion", "managedFields"})
    saved.at("metadata").as_object().erase(key);
  ASSERT_TRUE(w.api.create("secrets", "default", boost::json::serialize(saved)));
  EXPECT_EQ(w.user_of(w.value("token")), kRobot) << "a restored Secret gets a new token";
  EXPECT_EQ(w.user_of(second), "");
}

TEST(TokenSecrets, EndWithTheirAccount) {
  TokenWorld w;
  w.create_account();
  ASSERT_TRUE(w.create_secret("t", kTokenType));
  ASSERT_TRUE(w.create_secret("other", "Opaque"));
  std::string token = w.value("token");
  ASSERT_TRUE(w.api.remove("serviceaccounts", "default", "default-robot"));
  w.create_account();
  EXPECT_EQ(w.user_of(token), "");
  w.run();
  EXPECT_EQ(w.names("secrets", "default"), Names{"other"});
}

}  // namespace
}  // namespace kubus::controllers::testing
