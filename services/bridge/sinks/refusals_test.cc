// What targets do with answers that aren't deliveries, on a route in the simulator.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json.hpp>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "bus/kit/testing/cluster.h"
#include "services/bridge/route.h"
#include "services/bridge/sinks/targets.h"
#include "services/bridge/testing/target.h"

namespace kubus::bridge {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;
using ::testing::ContainsRegex;
using ::testing::HasSubstr;
using ::testing::Not;

class ScriptedClient final : public HttpClient {
 public:
  using Script = std::function<ClientAnswer(const HttpPost&)>;

  ScriptedClient(bus::Clock& clock, const Script& script) : clock_(clock), script_(script) {}
  void post(HttpPost request, Done done) override {
    timers_.push_back(clock_.after({}, [answer = script_(request), done] { done(answer); }));
  }

 private:
  bus::Clock& clock_;
  const Script& script_;
  std::vector<std::unique_ptr<bus::Timer>> timers_;
};

struct RefusalsTest : ::testing::Test {
  void start(const char* type, const char* url) {
    route.reset();
    TargetContext context{ports, client, "shop", "s", "uid", {}};
    auto make_client = [this](const auto&) -> Result<std::unique_ptr<HttpClient>> {
      return std::unique_ptr<HttpClient>(std::make_unique<ScriptedClient>(ports.clock, script));
    };
    context.http = make_client;
    context.mail = make_client;
    context.on_trouble = [] {};
    context.wake = [this] { route->wake(); };
    context.vouch = [](const std::function<void(Status)>& done) { done({}); };
    auto made =
        make_target(std::move(context), {{"type", type}, {"secretName", "s"}}, {{"url", url}});
    ASSERT_TRUE(made.ok()) << made.error().message;
    sink = made->get();
    route.emplace(ports, client, positions, RouteOptions{.name = "s"}, *std::move(made));
    ASSERT_TRUE(route->start().ok());
    c.world.run_for(seconds(10));
  }
  Revision create(const std::string& name, bus::Duration wait = seconds(10)) {
    const Revision revision =
        c.put("configmaps", "shop", fmt::format(R"({{"metadata":{{"name":"{}"}}}})", name));
    c.world.run_for(wait);
    return revision;
  }
  std::string sample_error() {
    std::string error = "no result";
    sink->test([&](const Status& status) { error = status ? "" : status.error().message; });
    c.world.run_for(seconds(1));
    return error;
  }
  // `refusal` returns the status for a body, or 0 to accept it.
  void refuse(std::function<int(const std::string&)> refusal) {
    script = [this, refusal = std::move(refusal)](const HttpPost& post) {
      if (const int status = refusal(post.message.body)) return ClientAnswer{status, {}, ""};
      accepted += post.message.body;
      return ClientAnswer{200, {}, ""};
    };
  }

  kit::testing::Cluster c;
  bus::Ports ports = c.host("bridge").ports();
  kit::Client client{ports, c.client_options("bridge")};
  testing::Disk disk;
  testing::MemoryPositions positions{ports.workers, disk};
  ScriptedClient::Script script;
  std::string accepted;
  TargetSink* sink = nullptr;
  std::optional<Route> route;
};

TEST_F(RefusalsTest, AMessageWaitsWhileAPageAnswersInPlaceOfTheChat) {
  script = [](const HttpPost&) { return ClientAnswer{200, {}, "<!DOCTYPE html><p>Log in"}; };
  start("Slack", "https://chat.example/x");
  EXPECT_THAT(sample_error(), HasSubstr("web page"));
  create("first");
  refuse([](const std::string&) { return 0; });
  c.world.run_for(minutes(1));
  EXPECT_THAT(accepted, HasSubstr("first"));
}

TEST_F(RefusalsTest, AHeartbeatFailsIfTheMonitorLacksTheCheck) {
  script = [](const HttpPost&) { return ClientAnswer{200, {}, "OK (not found)"}; };
  start("Heartbeat", "https://monitor.example/x");
  EXPECT_THAT(sink->trouble(), HasSubstr("no such check"));
  EXPECT_THAT(sample_error(), HasSubstr("no such check"));
}

TEST_F(RefusalsTest, AChatGetsSmallerMessagesAfter413) {
  refuse([](const std::string& body) { return body.size() > 300 ? 413 : 0; });
  start("Slack", "https://chat.example/x");
  for (int i = 0; i < 9; ++i) create(fmt::format("m{}", i), {});
  c.world.run_for(minutes(1));
  EXPECT_THAT(accepted, ContainsRegex("m0.*m1.*m2.*m3.*m4.*m5.*m6.*m7.*m8"));
}

TEST_F(RefusalsTest, ContentThatAFirewallForbidsBlocksNoLaterMessage) {
  refuse([](const std::string& body) { return body.contains("passwd") ? 403 : 0; });
  start("Webhook", "https://hook.example/x");
  create("passwd");
  create("later");
  EXPECT_THAT(accepted, ContainsRegex("can't be reported.*later"));
}

TEST_F(RefusalsTest, ARefusalThatEndsJustBeforeTheReportOfTheGapLosesNothing) {
  int requests = 0;
  refuse([&](const std::string&) { return ++requests == 1 ? 400 : 0; });
  start("Slack", "https://chat.example/x");
  create("first");
  EXPECT_THAT(accepted, HasSubstr("first"));
}

TEST_F(RefusalsTest, ARateLimitDoesNotRepeatTheReportOfAGap) {
  bus::Instant free_from;
  refuse([&](const std::string& body) {
    if (ports.clock.now() < free_from) return 429;
    if (body.contains("odd")) return 400;
    free_from = ports.clock.now() + seconds(1);
    return 0;
  });
  start("Slack", "https://chat.example/x");
  create("odd");
  create("later");
  EXPECT_THAT(accepted, ContainsRegex("can't be reported.*later"));
  EXPECT_THAT(accepted, Not(ContainsRegex("reported.*reported")));
}

}  // namespace
}  // namespace kubus::bridge
