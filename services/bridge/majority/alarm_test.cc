// The alarm with the real sinks, in the simulator. The store's tests cover rights.
#include "services/bridge/majority/alarm.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "bus/kit/testing/cluster.h"
#include "bus/machine_subjects.h"
#include "bus/member_subjects.h"
#include "schemas/bus/machines_generated.h"
#include "schemas/bus/members_generated.h"
#include "services/common/kinds/subscriptions/filter.h"

namespace kubus::bridge {
namespace {

using kit::testing::parse;
using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

struct MajorityAlarmTest : ::testing::Test {
  struct Http final : HttpClient {
    explicit Http(MajorityAlarmTest& test) : t(test) {}
    void post(HttpPost request, Done done) override {
      timers.push_back(t.ports.clock.after(std::chrono::milliseconds(5), [this, request, done] {
        if (t.answer == 200) t.bodies.push_back(request.message.body);
        done(ClientAnswer{t.answer, {}, ""});
      }));
    }
    MajorityAlarmTest& t;
    std::vector<std::unique_ptr<bus::Timer>> timers;
  };

  MajorityAlarmTest() { restart(); }
  void restart() {
    auto targets = [this](TargetContext context, const boost::json::value& target,
                          const SecretData& secret) {
      context.http = [this](const std::string&) -> Result<std::unique_ptr<HttpClient>> {
        return std::unique_ptr<HttpClient>(std::make_unique<Http>(*this));
      };
      return make_target(std::move(context), target, secret);
    };
    alarm.emplace(
        ports, client, network, targets,
        MajorityAlarmOptions{
            "a", {*ip::parse_address("203.0.113.2")}, "", saved, [this](std::string text) {
              saved = std::move(text);
            }});
  }
  void subscribe(const char* type) {
    c.store.put(subscriptions::kind(), "d",
                parse(fmt::format(
                    R"({{"metadata":{{"name":"s"}},"spec":{{"kinds":["problems"],"namespaces":["*"],
             "target":{{"type":"{}","url":"http://example.org/"}}}}}})",
                    type)));
  }
  void publish(const bus::Subject& subject, const flatbuffers::FlatBufferBuilder& b) {
    c.host("member").ports().bus.publish(subject, {b.GetBufferPointer(), b.GetSize()});
  }
  // For that time, only the member `name` reports.
  void run(int seconds, const char* leader, const char* name = "a") {
    flatbuffers::FlatBufferBuilder b;
    std::vector<flatbuffers::Offset<wire::ListedMember>> members;
    for (const char* each : {"a", "b", "c"})
      members.push_back(wire::CreateListedMemberDirect(b, 1, each));
    b.Finish(wire::CreateMemberStatusDirect(b, name, 1, 1, wire::MemberRole::Follower, 1, leader,
                                            &members));
    for (int i = 0; i < 2 * seconds; ++i) {
      publish(bus::member_status(client.subjects(), name), b);
      c.world.run_for(std::chrono::milliseconds(500));
    }
  }

  kit::testing::Cluster c;
  bus::Ports ports = c.host("a").ports();
  kit::Client client{ports, c.client_options("subscriptions")};
  ClusterNetwork network{ports, client, {}, true};
  std::string saved;
  int answer = 200;
  std::vector<std::string> bodies;
  std::optional<MajorityAlarm> alarm;
};

TEST_F(MajorityAlarmTest, IsSilentAtElectionsAndWithoutItsOwnMember) {
  subscribe("Slack");
  for (int i = 0; i < 5; ++i) {
    run(12, "");
    run(1, "b");
  }
  run(60, "", "b");
  run(60, "b");
  EXPECT_THAT(bodies, IsEmpty());
}

TEST_F(MajorityAlarmTest, OpensOnceAndClosesOnceAlsoAfterARestart) {
  subscribe("Slack");
  run(17, "");
  ASSERT_THAT(bodies, ElementsAre(HasSubstr("(NoMajority). It gets no answer from `b`, `c`.")));
  bodies.clear();
  run(2, "b");
  run(600, "");
  restart();
  run(60, "b");
  restart();
  run(60, "b");
  EXPECT_THAT(bodies, ElementsAre(AllOf(HasSubstr("majority again"), Not(HasSubstr("Resolved")))));
}

TEST_F(MajorityAlarmTest, RetriesBothMessages) {
  subscribe("Webhook");
  for (const char* leader : {"", "b"}) {
    answer = 400;
    run(100, leader);
    answer = 200;
    run(100, leader);
  }
  EXPECT_THAT(bodies, ElementsAre(HasSubstr("io.kubus.subscription.opened"),
                                  HasSubstr("io.kubus.subscription.resolved")));
}

TEST_F(MajorityAlarmTest, ClosesAnAlarmThatMayHaveArrivedDespiteAnError) {
  subscribe("Slack");
  answer = 503;
  run(60, "");
  run(10, "b");
  answer = 200;
  run(60, "b");
  EXPECT_THAT(bodies, ::testing::ElementsAre(::testing::HasSubstr("reaches a majority again")));
}

TEST_F(MajorityAlarmTest, KeepsItsAlertAndThoseOfOpenProblemsFiring) {
  subscribe("Alertmanager");
  c.store.put(kit::testing::kind("problems", "kubus.io"), "d", parse(R"({"metadata":{"name":"p"},
      "spec":{"reason":"Crashing","subject":{"kind":"Deployment","name":"web"}}})"));
  run(900, "");
  bodies.clear();
  run(35, "");
  EXPECT_THAT(bodies, ::testing::IsSupersetOf({HasSubstr("NoMajority"), HasSubstr("Crashing")}));
  run(10, "b");
  bodies.clear();
  run(100, "b");
  EXPECT_THAT(bodies, IsEmpty());
}

TEST_F(MajorityAlarmTest, RefusesTheLastKnownMachinesUntilTheLeaderListsThem) {
  c.put("nodes", "", R"({"metadata":{"name":"n"},
      "status":{"addresses":[{"type":"InternalIP","address":"203.0.113.4"}]}})");
  Object node = c.store.find(kit::testing::key("nodes", "", "n"));
  c.erase("nodes", "", "n");
  run(1, "");
  network.assume({node}, {});
  run(20, "");
  EXPECT_TRUE(network.network().permits("203.0.113.9"));
  for (const char* address : {"203.0.113.2", "203.0.113.4"})
    EXPECT_FALSE(network.network().permits(address));
  flatbuffers::FlatBufferBuilder b;
  b.Finish(wire::CreateMachineList(b));
  publish(bus::machine_list(client.subjects()), b);
  run(1, "b");
  for (const char* address : {"203.0.113.2", "203.0.113.4"})
    EXPECT_TRUE(network.network().permits(address));
}

TEST(ReportsClusterProblems, NeedsProblemsOfAllNamespacesOrOfTheCluster) {
  auto reports = [](const char* spec) {
    return subscriptions::reports_cluster_problems(parse(spec).as_object());
  };
  EXPECT_TRUE(
      reports(R"({"kinds":["widgets.example.org","problems.kubus.io"],"namespaces":["*"]})"));
  EXPECT_TRUE(reports(R"({"kinds":["clusterproblems"]})"));
  EXPECT_FALSE(reports(R"({"kinds":["problems"]})"));
  EXPECT_FALSE(reports(R"({"kinds":["*"],"namespaces":["*"]})"));
  EXPECT_FALSE(reports(R"({"kinds":["clusterproblems"],"target":{"type":"Heartbeat"}})"));
}

}  // namespace
}  // namespace kubus::bridge
