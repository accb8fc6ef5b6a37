#include <fmt/format.h>
#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "bus/kit/testing/cluster.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/test_requests/exchange.h"

namespace kubus::test_requests {
namespace {

using enum Reply::Kind;

Object object_with(const schema::KindInfo& kind, const std::string& spec, const char* choice = "") {
  std::string json =
      fmt::format(R"({{"metadata":{{"name":"a","annotations":{{"{}":"{}"}}}},"spec":{}}})",
                  kAnnotation, choice, spec);
  return *Object::from(kind, Payload(*codec::from_json(kind, json, nullptr)));
}

std::string listed(const Object& object, const std::vector<Path>& paths = {}) {
  std::string out;
  for (const Target& t : targets_of(object, paths))
    out += (t.is_service() ? std::to_string(t.port) : t.host + t.path + t.text) + " ";
  return out;
}

TEST(Targets, OfARouteAreItsShortestPathsAndTheNamedOnes) {
  const auto& kind = schema::builtin_kind("networking.k8s.io", "ingresses");
  const char* spec = R"-({"rules":[{"host":"a","http":{"paths":[{"path":"/x"},{"path":"/"}]}},
      {"host":"b","http":{"paths":[{"path":"/api(/|$)(.*)"}]}},
      {"host":"c","http":{"paths":[{"path":"/two words"}]}}]})-";
  EXPECT_EQ(listed(object_with(kind, spec)), "a/ b/api ");
  EXPECT_EQ(listed(object_with(kind, spec), {{"", "/y", "!"}, {"b", "/api/z", ""}, {"", "/", ""}}),
            "a/ a/y! b/api b/api/z ");
  EXPECT_EQ(listed(object_with(kind, spec, "off")), "");
  EXPECT_EQ(listed(object_with(kind, R"({"defaultBackend":{"service":{"name":"s"}}})")), "/ ");
}

TEST(Targets, OfAServiceAreItsTcpPortsExceptThoseOfMysql) {
  const auto& kind = schema::builtin_kind("", "services");
  const char* spec = R"({"selector":{"a":"b"},"ports":[{"port":80},{"port":53,"protocol":"UDP"},
      {"port":1,"targetPort":3306}]})";
  EXPECT_EQ(listed(object_with(kind, spec)), "80 ");
  EXPECT_EQ(listed(object_with(kind, spec, "on")), "80 1 ");
  EXPECT_EQ(listed(object_with(kind, R"({"ports":[{"port":80}]})")), "");
  EXPECT_EQ(listed(object_with(
                kind, R"({"type":"ExternalName","selector":{"a":"b"},"ports":[{"port":80}]})")),
            "");
}

TEST(Baselines, SpareATargetThatFailsAndSurviveInAGuard) {
  const Target good{"ingresses", "good"}, dead{"ingresses", "dead"}, gone{"ingresses", "gone"},
      port{"services", "good"};
  auto send = [](const Order& order) {
    std::map<std::string, Reply> replies{{"good", {kAnswered, 200}}, {"dead", {kAnswered, 503}}};
    std::vector<Reply> out;
    for (const Target& target : order.targets) out.push_back(replies[target.name]);
    return out;
  };
  auto plan =
      measure({"shop", {good, dead, gone, port}, {{"h", "/p", "t"}}}, send, [] { return true; });
  EXPECT_EQ(plan->baselines,
            (std::vector<Baseline>{{good, 10, 10, 10}, {dead, 2}, {port, 3, 3, 3}}));
  const auto& guards = schema::builtin_kind("kubus.io", "guards");
  for (const Plan& one : {*plan, Plan()})
    EXPECT_EQ(plan_of(object_with(guards, R"({"testRequests":)" + serialize(to_json(one)) + "}")),
              one);
  EXPECT_EQ(plan_of(object_with(guards, "{}")), std::nullopt);
}

TEST(Exchange, OneAgentExecutesAnOrder) {
  kit::testing::Cluster cluster;
  const bus::Subjects subjects{ClusterName("c")};
  const Order order{"shop", {{"ingresses", "a", "h", "/p", "t"}}, {{"", "/p", "t"}}};
  const std::vector<Reply> replies{{kAnswered, 200, false, "web-0"}};
  bus::Ports ports = cluster.host("controllers").ports();
  auto ask = [&] {
    std::optional<Result<std::vector<Reply>>> out;
    Handle handle = send(ports, subjects, Actor("controllers"), order, [&](auto result) {
      out.emplace(std::move(result));
      handle.reset();
    });
    cluster.world.run_for(std::chrono::seconds(10));
    return out.value();
  };
  EXPECT_EQ(ask().error().code, Code::kUnavailable);
  std::vector<Order> executed;
  auto execute = [&](const Order& got, const Respond& respond) {
    executed.push_back(got);
    if (executed.size() == 1) respond(replies);
  };
  Handle first = serve_orders(cluster.host("a").ports().bus, subjects, "a", execute);
  Handle second = serve_orders(cluster.host("b").ports().bus, subjects, "b", execute);
  cluster.world.run_for(std::chrono::seconds(1));
  EXPECT_EQ(*ask(), replies);
  EXPECT_EQ(executed, std::vector{order});
  EXPECT_EQ(ask().error().code, Code::kTimeout);
}

}  // namespace
}  // namespace kubus::test_requests
