// Users, impersonation and reviews over HTTPS, decided by a store with roles.
#include <gmock/gmock.h>

#include "services/gateway/testing/exchange.h"
#include "tests/components/gateway/world.h"

namespace kubus::gateway::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

constexpr const char* kReviews = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews";
constexpr const char* kWhoAmI = "/apis/authentication.k8s.io/v1/selfsubjectreviews";

struct Permissions : ::testing::Test {
  World w;

  std::shared_ptr<FakeExchange> request(const std::string& method, const std::string& target) {
    auto out = std::make_shared<FakeExchange>(method, target);
    out->r.headers.emplace("content-type", "application/json");
    return out;
  }
  json::value send(const std::shared_ptr<FakeExchange>& exchange) {
    w.program->gateway().handle(exchange);
    EXPECT_TRUE(w.api.world.run_until([&] { return exchange->finished; }));
    boost::system::error_code malformed;
    return json::parse(exchange->body, malformed);
  }
  void let_jane_read_pods() {
    ASSERT_TRUE(w.api.create("clusterrolebindings", "",
                             R"({"metadata":{"name":"jane"},"subjects":[{"kind":"User",
                                 "name":"jane"}],"roleRef":{"kind":"ClusterRole","name":"view"}})"));
  }
};

TEST_F(Permissions, AreThoseOfTheImpersonatedUser) {
  let_jane_read_pods();
  auto as_jane = [&](const char* method, const char* target) {
    auto exchange = request(method, target);
    exchange->r.headers.emplace("impersonate-user", "jane");
    send(exchange);
    return exchange;
  };
  EXPECT_EQ(as_jane("GET", "/api/v1/pods")->status, 200);
  auto refused = as_jane("GET", "/api/v1/secrets");
  EXPECT_EQ(refused->status, 403);
  EXPECT_THAT(refused->body, HasSubstr(R"(User \"jane\" cannot list resource \"secrets\")"));
}

TEST_F(Permissions, ImpersonationNeedsPermissionAndAUser) {
  let_jane_read_pods();
  auto exchange = request("GET", "/api/v1/pods");
  exchange->r.peer = {"jane", {}};
  exchange->r.headers.emplace("impersonate-user", "admin");
  send(exchange);
  EXPECT_EQ(exchange->status, 403);
  EXPECT_THAT(exchange->body, HasSubstr("cannot impersonate resource"));
  auto group_only = request("GET", "/api/v1/pods");
  group_only->r.headers.emplace("impersonate-group", "dev");
  send(group_only);
  EXPECT_EQ(group_only->status, 400);
}

TEST_F(Permissions, OfAnybodyCanBeReviewed) {
  auto who = request("POST", kWhoAmI);
  who->r.headers.emplace("impersonate-user", "system:serviceaccount:shop:cart");
  who->r.headers.emplace("impersonate-extra-example.com%2fteam", "blue");
  who->r.body = "{}";
  json::value user = send(who).at("status").at("userInfo");
  EXPECT_EQ(who->status, 201);
  EXPECT_EQ(user.at("username"), "system:serviceaccount:shop:cart");
  EXPECT_EQ(user.at("extra").at("example.com/team"), json::array{"blue"});
  EXPECT_THAT(who->body, HasSubstr("system:serviceaccounts:shop"));
  auto may = request("POST", kReviews);
  may->r.peer = {"jane", {}};
  may->r.body = R"({"spec":{"resourceAttributes":{"verb":"list","resource":"pods"}}})";
  EXPECT_EQ(send(may).at("status").at("allowed"), false);
  let_jane_read_pods();
  may->finished = false;
  may->body.clear();
  EXPECT_EQ(send(may).at("status").at("allowed"), true);
}

TEST_F(Permissions, AreNeededForMetrics) {
  auto get_metrics = [&] {
    auto exchange = request("GET", "/metrics");
    exchange->r.peer = {"jane", {}};
    send(exchange);
    return exchange;
  };
  EXPECT_EQ(get_metrics()->status, 200) << "by default, every user may read them";
  ASSERT_TRUE(w.api.remove("clusterrolebindings", "", "system:monitoring"));
  auto refused = get_metrics();
  EXPECT_EQ(refused->status, 403);
  EXPECT_THAT(refused->body, HasSubstr(R"(User \"jane\" cannot get path \"/metrics\")"));
}

TEST_F(Permissions, RefusedRequestsAreTimedByTheirScope) {
  const std::string limits = "/api/v1/namespaces/default/limitranges";
  auto as_jane = [&](const char* method, const std::string& path) {
    auto exchange = request(method, path);
    exchange->r.peer = {"jane", {}};
    send(exchange);
    return exchange->body;
  };
  as_jane("GET", "/api/v1/limitranges");
  as_jane("GET", limits);
  as_jane("GET", limits + "/a");
  as_jane("POST", limits);
  std::string text = as_jane("GET", "/metrics");
  for (const char* labels : {R"(scope="cluster",subresource="",verb="LIST")",
                             R"(scope="namespace",subresource="",verb="LIST")",
                             R"(scope="resource",subresource="",verb="GET")",
                             R"(scope="resource",subresource="",verb="POST")"}) {
    EXPECT_THAT(text, HasSubstr(R"(_sli_duration_seconds_count{group="",resource="limitranges",)" +
                                std::string(labels)));
  }
}

// Rules can be limited to certain objects.
TEST_F(Permissions, OfOneObjectAreEnoughToWatchIt) {
  ASSERT_TRUE(w.api.create("roles", "default",
                           R"({"metadata":{"name":"one"},"rules":[{"verbs":["list","watch"],
                               "apiGroups":[""],"resources":["configmaps"],"resourceNames":["a"]}]})"));
  ASSERT_TRUE(w.api.create("rolebindings", "default",
                           R"({"metadata":{"name":"one"},"subjects":[{"kind":"User","name":"jane"}],
                               "roleRef":{"kind":"Role","name":"one"}})"));
  std::string maps = "/api/v1/namespaces/default/configmaps?watch=true";
  auto all = request("GET", maps), one = request("GET", maps + "&fieldSelector=metadata.name%3Da");
  all->r.peer = one->r.peer = {"jane", {}};
  for (const auto& exchange : {all, one}) w.program->gateway().handle(exchange);
  w.api.create("configmaps", "default", R"({"metadata":{"name":"a"}})");
  w.api.create("configmaps", "default", R"({"metadata":{"name":"b"}})");
  w.api.world.run_for(std::chrono::seconds(2));
  EXPECT_EQ(all->status, 403);
  EXPECT_THAT(one->body, HasSubstr(R"("name":"a")"));
  EXPECT_THAT(one->body, Not(HasSubstr(R"("name":"b")")));
}

}  // namespace
}  // namespace kubus::gateway::testing
