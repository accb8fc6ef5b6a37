// Service accounts as clients and Pods use them.
#include <gmock/gmock.h>

#include <boost/json/serialize.hpp>

#include "services/common/host/pki/pki.h"
#include "tests/components/gateway/world.h"

namespace kubus::gateway::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

store::StoreOptions with_signing_key() {
  store::StoreOptions options;
  options.token_key = pki::make_signing_key()->key_pem;
  return options;
}

TEST(ServiceAccounts, ATokenCanBeReviewed) {
  World w(1, with_signing_key());
  const std::string accounts = "/api/v1/namespaces/default/serviceaccounts";
  ASSERT_EQ(w.call("POST", accounts, R"({"metadata":{"name":"robot"}})").status, 201);
  auto issued = w.call("POST", accounts + "/robot/token", R"({"spec":{}})");
  ASSERT_EQ(issued.status, 201) << issued.body;
  auto review = [&](const std::string& token) {
    auto answer = w.call("POST", "/apis/authentication.k8s.io/v1/tokenreviews",
                         json::serialize(json::object{{"spec", {{"token", token}}}}));
    EXPECT_EQ(answer.status, 201) << answer.body;
    return answer.body.at("status");
  };
  std::string token(issued.body.at("status").at("token").as_string());
  json::value status = review(token);
  ASSERT_EQ(status.at("authenticated"), true) << status;
  EXPECT_EQ(status.at("user").at("username"), "system:serviceaccount:default:robot");
  EXPECT_THAT(json::serialize(status), HasSubstr("system:serviceaccounts:default"));
  token[token.size() / 2] ^= 1;
  EXPECT_THAT(json::serialize(review(token)), Not(HasSubstr(R"("authenticated":true)")));
}

TEST(ServiceAccounts, PodsCanGoWithoutAToken) {
  World w;
  ASSERT_TRUE(
      w.api.create("serviceaccounts", "default",
                   R"({"metadata":{"name":"quiet"},"automountServiceAccountToken":false})"));
  auto mounts = [&](const std::string& spec) {
    auto pod = w.call("POST", "/api/v1/namespaces/default/pods",
                      R"({"metadata":{"generateName":"p-"},"spec":{)" + spec +
                          R"("containers":[{"name":"c","image":"i"}]}})");
    EXPECT_EQ(pod.status, 201) << pod.body;
    return json::serialize(pod.body).find("/var/run/secrets") != std::string::npos;
  };
  const std::string quiet = R"("serviceAccountName":"quiet",)";
  const std::string yes = R"("automountServiceAccountToken":true,)";
  const std::string no = R"("automountServiceAccountToken":false,)";
  EXPECT_TRUE(mounts(""));
  EXPECT_FALSE(mounts(no));
  EXPECT_FALSE(mounts(quiet));
  EXPECT_TRUE(mounts(quiet + yes));
  EXPECT_FALSE(mounts(quiet + no));
}

}  // namespace
}  // namespace kubus::gateway::testing
