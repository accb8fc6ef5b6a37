#include "services/bridge/sinks/incidents.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>

namespace kubus::bridge {
namespace {

using ::testing::ElementsAre;

struct IncidentsTest : ::testing::Test {
  void add(bool opens, const std::string& name, const std::string& reason, bool critical = false) {
    Message m;
    m.type = opens ? Message::Type::kOpened : Message::Type::kResolved;
    m.revision = Revision(++revision);
    m.kind = name.starts_with("node") ? "Node" : "Deployment";
    m.api_version = name == "site" ? "networking.k8s.io/v1" : "apps/v1";
    m.name = name;
    m.reason = reason;
    m.critical = critical;
    m.cause["revision"] = cause;
    m.sentence.words(opens ? "Problem: " : "Resolved: ").words(name);
    is_open[name] = opens;
    incidents.add(m, now, {});
  }
  void pass(int seconds) {
    for (int i = 0; i < seconds; ++i, now = now + std::chrono::seconds(1)) {
      incidents.doubt_recoveries([&](const std::string&) { return visitors_fail; }, now);
      if (const auto due = incidents.next_due(); !due || *due > now) continue;
      std::string post;
      for (const Message& m : incidents.take_due(now)) {
        const std::string text = m.sentence.plain();
        post += (post.empty() ? "" : "; ") + text.substr(0, text.find('.'));
        seems_open[m.name] = m.type == Message::Type::kOpened;
        EXPECT_TRUE(seems_open[m.name] || !is_open[m.name]) << text;
      }
      EXPECT_NE(post, "") << "the sink would be woken again and again";
      posts.push_back(post);
    }
  }
  void flap(int times) {
    for (int i = 0; i < times; ++i) {
      add(true, "web", "ProbeFailing");
      pass(35);
      add(false, "web", "ProbeFailing");
      pass(25);
    }
  }

  Incidents incidents;
  bus::Instant now = bus::Instant() + std::chrono::hours(1);
  uint64_t revision = 0, cause = 0;
  bool visitors_fail = false;
  std::vector<std::string> posts;
  std::map<std::string, bool> is_open, seems_open;
};

TEST_F(IncidentsTest, FlappingIsReportedOnceAndEndsAfterTenCalmMinutes) {
  flap(60);
  pass(500);
  EXPECT_THAT(posts, ElementsAre("Problem: web", "Resolved: web", "Flapping: web"));
  pass(100);
  EXPECT_EQ(posts.at(3), "Resolved: web");
  flap(1);
  EXPECT_EQ(posts.at(4), "Problem: web");
}

TEST_F(IncidentsTest, FlappingHidesNoLongOutageNoWorseOneAndNoNewCause) {
  flap(3);
  add(true, "web", "ProbeFailing");
  pass(75);
  EXPECT_EQ(posts.size(), 4U);
  add(true, "web", "ProbeFailing", true);
  pass(1);
  EXPECT_EQ(posts.size(), 5U);
  add(false, "web", "ProbeFailing");
  cause = ++revision;
  add(true, "web", "Crashing");
  pass(1);
  EXPECT_EQ(posts.size(), 6U);
}

TEST_F(IncidentsTest, ARouteThatFailsWithItsWorkloadIsReportedOnlyIfItLasts) {
  for (const int seconds : {30, 30, 30, 55}) {
    add(true, "web", "ProbeFailing", true);
    add(true, "site", "RequestsFailing", true);
    pass(seconds);
    add(false, "web", "ProbeFailing");
    add(false, "site", "RequestsFailing");
    pass(20);
  }
  EXPECT_THAT(posts, ElementsAre("Problem: web", "Resolved: web", "Flapping: web", "Problem: site",
                                 "Resolved: site"));
}

TEST_F(IncidentsTest, ARecoveryWaitsForFiveMinutesWhileVisitorsGetErrors) {
  visitors_fail = true;
  flap(1);
  pass(250);
  EXPECT_THAT(posts, ElementsAre("Problem: web"));
  pass(60);
  EXPECT_EQ(posts.back(), "Resolved: web");
}

TEST_F(IncidentsTest, AHeldRecoveryWaitsUntilTheConsequencesOfANewLossAreKnown) {
  add(true, "node", "NodeLost");
  add(true, "hit", "NodeLost");
  add(true, "spared", "NodeLost");
  pass(60);
  for (const char* name : {"node", "hit", "spared"}) add(false, name, "NodeLost");
  pass(10);
  add(true, "node", "NodeLost");
  pass(45);
  EXPECT_TRUE(seems_open["hit"]);
  add(true, "hit", "NodeLost");
  pass(400);
  EXPECT_TRUE(seems_open["hit"]);
  EXPECT_FALSE(seems_open["spared"]);
}

TEST_F(IncidentsTest, ALostMachineIsOneConversationThatDelaysNothingElse) {
  add(true, "node", "NodeLost");
  for (int i = 0; i < 20; ++i) {
    add(true, fmt::format("moves-{}", i), "NodeLost");
    pass(2);
    add(false, fmt::format("moves-{}", i), "NodeLost");
  }
  add(true, "db", "NodeLost");
  add(true, "typo", "ImageUnavailable");
  pass(5);
  add(true, "api", "Crashing");
  pass(3600);
  add(false, "node", "NodeLost");
  pass(30);
  add(false, "db", "NodeLost");
  pass(100);
  add(false, "api", "Crashing");
  pass(30);
  EXPECT_THAT(posts, ElementsAre("Problem: node", "Problem: typo", "Problem: db; Problem: api",
                                 "Resolved: node; Resolved: db; Resolved: api"));
}

TEST_F(IncidentsTest, AfterAnyHistoryPeopleKnowWhatIsOpen) {
  const std::array names{"node", "node-2", "web", "db", "site"};
  const std::array reasons{"NodeLost", "Crashing", "ImageUnavailable", "RequestsFailing"};
  for (unsigned seed = 0; seed < 300 && !HasFailure(); ++seed) {
    std::mt19937 random(seed);
    for (int step = 0; step < 30; ++step) {
      const std::string name = names.at(random() % names.size());
      const bool opens = !is_open[name] || random() % 4 == 0, critical = random() % 2 == 0;
      add(opens, name, reasons.at(random() % reasons.size()), critical);
      pass(static_cast<int>(random() % (1 + seed % 90)));
    }
    pass(1000);
    for (const char* name : names) EXPECT_EQ(seems_open[name], is_open[name]) << seed << name;
    EXPECT_FALSE(incidents.first_held()) << seed;
  }
}

}  // namespace
}  // namespace kubus::bridge
