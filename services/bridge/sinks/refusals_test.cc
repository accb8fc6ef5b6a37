// What targets do with answers that aren't deliveries, on a route in the simulator.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <boost/json.hpp>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "bus/kit/testing/cluster.h"
#include "services/bridge/route.h"
#include "services/bridge/sinks/mail_backlog.h"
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
    context.groups = groups;
    context.memory = memory;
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
  bool groups = false;
  boost::json::object memory;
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

TEST_F(RefusalsTest, OnlyTheSampleOfAHeartbeatFailsAtAMonitorThatAnswersWithAPage) {
  script = [](const HttpPost&) { return ClientAnswer{200, {}, "<html>Thanks</html>"}; };
  start("Heartbeat", "https://monitor.example/x");
  EXPECT_EQ(sink->trouble(), "");
  EXPECT_THAT(sample_error(), HasSubstr("web page"));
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

// Ann is recipient 0, and Bob recipient 1.
struct MailTest : RefusalsTest {
  void SetUp() override {
    script = [this](const HttpPost& post) { return answer_to(post); };
    restart();
  }
  void restart() { start("Email", "smtp://mail.example?from=k@a.org&to=ann@a.org,bob@a.org"); }

  ClientAnswer answer_to(const HttpPost& post) {
    ++sessions;
    // Only the text, without the line breaks of its encoding.
    std::string text = post.message.body.substr(post.message.body.find("\r\n\r\n"));
    for (size_t at = 0; (at = text.find("=\r\n", at)) != text.npos;) text.erase(at, 3);
    ClientAnswer out;
    for (const size_t recipient : post.recipients) {
      out.recipient_replies[recipient] = replies[recipient];
      if (replies[recipient] != 250) continue;
      out.status = text.contains(refused_word) ? 554 : 250;
      if (out.status == 250) inboxes[recipient] += text;
    }
    return out;
  }
  // Returns the names of the ConfigMaps in the recipient's e-mails.
  std::string names(size_t recipient) const {
    constexpr std::string_view kKind = "configmap/";
    const std::string& text = inboxes[recipient];
    std::string out;
    for (size_t at = 0; (at = text.find(kKind, at)) != text.npos;) {
      at += kKind.size();
      out += text.substr(at, text.find(' ', at) + 1 - at);
    }
    return out;
  }

  std::array<int, 2> replies{250, 250};
  std::array<std::string, 2> inboxes;
  std::string refused_word = "casino";
  int sessions = 0;
};

TEST_F(MailTest, ADeferredRecipientCatchesUpInOrderAndDelaysNobody) {
  for (const bool grouping : {false, true}) {
    groups = grouping;
    restart();
    inboxes = {};
    replies[1] = 450;
    const std::string a = fmt::format("a{}", grouping), b = fmt::format("b{}", grouping);
    create(a, seconds(2));
    create(b, seconds(2));
    EXPECT_EQ(names(0), fmt::format("{} {} ", a, b));
    c.world.run_for(minutes(5));
    EXPECT_EQ(sink->trouble(), "") << "greylisting is no failure";
    replies[1] = 250;
    create(a + "-later", minutes(1));
    EXPECT_EQ(names(0), fmt::format("{0} {1} {0}-later ", a, b));
    EXPECT_EQ(names(1), names(0));
    EXPECT_EQ(route->position(), c.store.revision());
  }
}

TEST_F(MailTest, ARestartLosesNothingForAFullMailbox) {
  create("before");
  replies[1] = 552;
  const Revision first = create("a");
  create("b", minutes(120));
  EXPECT_EQ(sink->trouble(), "the mail server defers recipient number 2 (552)");
  EXPECT_LT(sessions, 100);
  EXPECT_LT(route->position(), first);
  replies[1] = 250;
  restart();
  EXPECT_EQ(names(1), "before a b ");
}

TEST_F(MailTest, ARestartLosesNothingForAFullMailboxWithGrouping) {
  groups = true;
  restart();
  create("before");
  replies[1] = 552;
  create("a");
  create("b", minutes(20));
  replies[1] = 250;
  memory = sink->memory();
  restart();
  EXPECT_EQ(names(1), "before a b ");
}

TEST_F(MailTest, AGapReplacesTheOldestMessagesOfALongBacklog) {
  replies[1] = 452;
  const Revision first = create("oldest");
  for (size_t i = 0; i < MailBacklog::kMaxWaiting; ++i) create(fmt::format("m{}", i), {});
  c.world.run_for(minutes(11));
  EXPECT_LT(route->position(), first);
  replies[1] = 250;
  EXPECT_EQ(sample_error(), "");
  c.world.run_for(seconds(30));
  EXPECT_THAT(inboxes[1], HasSubstr(fmt::format("from revision {} on", first.value())));
  EXPECT_THAT(names(1), ::testing::StartsWith("m1 m2 "));
  EXPECT_THAT(names(1), ::testing::EndsWith("m999 "));
  EXPECT_EQ(sink->trouble(), "");
}

TEST_F(MailTest, ARefusedRecipientShowsInTheStatusAndHoldsNothingBack) {
  replies[1] = 450;
  create("a");
  replies[1] = 550;
  const Revision last = create("b");
  EXPECT_EQ(names(0), "a b ");
  EXPECT_EQ(sink->trouble(), "the mail server refuses recipient number 2 (550)");
  EXPECT_EQ(sample_error(), sink->trouble());
  EXPECT_EQ(route->position(), last);
  replies[1] = 250;
  create("c");
  EXPECT_EQ(sink->trouble(), "");
}

TEST_F(MailTest, RefusedContentBlocksNeitherNewNorWaitingMessages) {
  replies[1] = 450;
  create("casino");
  create("a");
  create("b");
  EXPECT_EQ(names(0), "a b ");
  refused_word = "configmap/a";
  replies[1] = 250;
  c.world.run_for(minutes(1));
  EXPECT_EQ(names(1), "b ");
  EXPECT_THAT(inboxes[1], ContainsRegex("be reported.*be reported"));
}

TEST_F(MailTest, AServerThatRefusesEverythingLosesNothing) {
  refused_word = "";
  create("a");
  EXPECT_EQ(route->trouble(), "the mail server refuses the e-mail (554)");
  refused_word = "casino";
  replies = {554, 554};
  create("b", minutes(1));
  EXPECT_THAT(route->trouble(), HasSubstr("the recipients"));
  replies = {250, 250};
  c.world.run_for(minutes(1));
  EXPECT_EQ(names(0) + names(1), "a b a b ");
}

}  // namespace
}  // namespace kubus::bridge
