// Single conversations. tests/sim/alerts checks generated ones against the truth.
#include "services/bridge/sinks/incidents.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>
#include <ratio>

namespace kubus::bridge {
namespace {

using subscriptions::Lull;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

struct IncidentsTest : ::testing::Test {
  void add(bool opens, const std::string& name, const std::string& reason, bool critical = false,
           Lull lull = Lull::kNone) {
    Message m;
    m.type = opens ? Message::Type::kOpened : Message::Type::kResolved;
    m.revision = Revision(++revision);
    m.time_ns = now * std::nano::den;
    m.opens = opens && !is_open[name];
    if (m.opens) starts[name] = m.time_ns;
    m.start_ns = starts[name];
    m.kind = name.starts_with("node") ? "Node" : "Deployment";
    m.api_version = name == "site" ? "networking.k8s.io/v1" : "apps/v1";
    m.name = name;
    m.reason = reason;
    m.critical = critical;
    m.impact = critical ? phrase::kNoneServes : "";
    m.lull = lull;
    m.cause["revision"] = cause;
    m.sentence.words(opens ? "Problem: " : "Resolved: ").words(name);
    is_open[name] = opens;
    history.push_back(m);
    incidents.add(m, now);
  }
  void pass(int seconds) {
    for (const int64_t end = now + seconds; now < end; ++now) {
      if (const auto due = incidents.next_due(now); !due || *due > now || target_fails) continue;
      std::string post;
      for (const Incidents::Report& report : incidents.due(now)) {
        const Message& m = report.message;
        const std::string text = m.sentence.plain();
        post += (post.empty() ? "" : "; ") + text.substr(0, text.find(' ') + 1) + m.name;
        seems_open[m.name] = m.type == Message::Type::kOpened;
        EXPECT_TRUE(!seems_open[m.name] || is_open[m.name]) << text;
        incidents.note_sent(report, now);
      }
      incidents.prune(now);
      EXPECT_NE(post, "") << "the sink would be woken again and again";
      posts.push_back(post);
    }
  }
  void flap(int times, int down = 20, int up = 40) {
    for (int i = 0; i < times; ++i) {
      add(true, "web", "ProbeFailing");
      pass(down);
      add(false, "web", "ProbeFailing");
      pass(up);
    }
  }
  void crash_briefly() {
    add(true, "web", "Restarted", false, Lull::kRecovering);
    pass(50);
    add(false, "web", "Restarted", false, Lull::kRecovering);
  }
  Incidents successor(const boost::json::object& saved) {
    return {memory_in(saved, now), "uid", [this](const std::string&) { return visitors_fail; },
            now};
  }
  void change_sender() {
    const auto held = incidents.first_held();
    incidents = successor(json_of(incidents.memory()));
    for (const Message& m : history) {
      if (held && m.revision >= *held) incidents.add(m, now);
    }
  }

  int64_t now = 1'800'000'000;
  uint64_t revision = 0, cause = 0;
  bool visitors_fail = false, target_fails = false;
  Incidents incidents = successor({});
  std::vector<Message> history;
  std::vector<std::string> posts;
  std::map<std::string, bool> is_open, seems_open;
  std::map<std::string, int64_t> starts;
};

TEST_F(IncidentsTest, FlappingIsReportedOnceAndEndsAfterFourCalmMinutes) {
  flap(60);
  pass(190);
  EXPECT_THAT(posts, ElementsAre("Problem: web", "Resolved: web", "Flapping: web"));
  pass(20);
  EXPECT_EQ(posts.at(3), "Resolved: web");
  pass(3600);
  flap(1);
  EXPECT_EQ(posts.at(4), "Problem: web");
}

TEST_F(IncidentsTest, FlappingHidesNoLongOutageAndNoWorseOne) {
  flap(1);
  add(true, "web", "ProbeFailing");
  pass(35);
  EXPECT_THAT(posts, ElementsAre("Problem: web", "Resolved: web", "Flapping: web", "Problem: web"));
  add(true, "web", "ProbeFailing", true);
  pass(1);
  EXPECT_EQ(posts.size(), 5U);
}

TEST_F(IncidentsTest, AFailoverDoesNotWaitForItsGroup) {
  add(true, "web", "ProbeFailing");
  pass(5);
  add(true, "move", "FailedOver", true);
  pass(1);
  add(true, "data", "FailoverNeeded", true);
  pass(1);
  EXPECT_THAT(posts, ElementsAre("Problem: web", "Problem: move", "Problem: data"));
}

TEST_F(IncidentsTest, AFailureWithANewCauseIsNoRelapse) {
  flap(1);
  cause = ++revision;
  flap(1);
  EXPECT_THAT(posts, ElementsAre("Problem: web", "Resolved: web", "Problem: web", "Resolved: web"));
}

TEST_F(IncidentsTest, ShortFailuresAtLongIntervalsAreSummedUp) {
  flap(7, 20, 680);
  EXPECT_THAT(posts, ElementsAre("Problem: web", "Resolved: web", "Problem: web", "Resolved: web",
                                 "Recurring: web"));
  flap(1, 35, 5);
  EXPECT_EQ(posts.size(), 7U);
}

TEST_F(IncidentsTest, TheSecondCrashOfADayIsReportedAlsoByAnotherSender) {
  crash_briefly();
  pass(25 * 3600);
  crash_briefly();
  pass(20 * 3600);
  EXPECT_THAT(posts, IsEmpty());
  change_sender();
  crash_briefly();
  EXPECT_THAT(posts, ElementsAre("Recurring: web"));
}

TEST_F(IncidentsTest, AnExpectedProblemIsReportedOnlyIfItOutlastsItsCommand) {
  add(true, "web", "NoBackends", true, Lull::kExpected);
  add(true, "db", "ProbeFailing", true, Lull::kExpected);
  pass(90);
  change_sender();
  add(false, "web", "NoBackends", false, Lull::kExpected);
  pass(10);
  EXPECT_THAT(posts, IsEmpty());
  add(true, "db", "ProbeFailing", true);
  pass(5);
  EXPECT_THAT(posts, ElementsAre("Problem: db"));
}

TEST_F(IncidentsTest, AnOutageThatHasEndedMeanwhileCausesNoAlarm) {
  target_fails = true;
  flap(1, 100, 100);
  target_fails = false;
  pass(600);
  EXPECT_THAT(posts, ElementsAre("Resolved: web"));
}

TEST_F(IncidentsTest, AWorkloadThatServesAgainInPartIsNoLongerCalledDown) {
  add(true, "web", "Crashing", true);
  pass(60);
  add(true, "web", "Crashing");
  pass(245);
  EXPECT_THAT(posts, ElementsAre("Problem: web", "Problem: web"));
}

TEST_F(IncidentsTest, ARouteIsReportedOnlyIfItOutlastsTheOutageOfItsWorkload) {
  visitors_fail = true;
  add(true, "web", "ProbeFailing", true);
  pass(5);
  add(true, "site", "RequestsFailing", true);
  pass(900);
  add(false, "web", "ProbeFailing");
  pass(50);
  EXPECT_THAT(posts, ElementsAre("Problem: web"));
  pass(200);
  EXPECT_THAT(posts, ElementsAre("Problem: web", "Problem: site", "Resolved: web"));
}

TEST_F(IncidentsTest, ARecoveryWaitsForFourMinutesWhileVisitorsGetErrors) {
  visitors_fail = true;
  flap(1, 20, 230);
  EXPECT_THAT(posts, ElementsAre("Problem: web"));
  pass(20);
  EXPECT_EQ(posts.back(), "Resolved: web");
}

TEST_F(IncidentsTest, ARecoveryThatWasDueDuringAPowerCutWaitsForTheNewState) {
  flap(2);
  now += 600;
  change_sender();
  pass(35);
  add(true, "web", "ProbeFailing");
  pass(600);
  EXPECT_THAT(posts, ElementsAre("Problem: web", "Resolved: web", "Flapping: web", "Problem: web"));
}

TEST_F(IncidentsTest, NeitherAClockThatIsSetBackNorAMissedEndHidesAnOutage) {
  flap(1);
  now -= 7200;
  add(true, "db", "Crashing");
  pass(1);
  EXPECT_THAT(posts, ElementsAre("Problem: web", "Resolved: web", "Problem: db"));
  pass(7200);
  is_open["db"] = false;
  add(true, "db", "Crashing");
  pass(1);
  EXPECT_EQ(posts.size(), 4U);
}

TEST_F(IncidentsTest, AnIncidentWhoseEventIsGoneHoldsNoPosition) {
  flap(2);
  history.clear();
  change_sender();
  add(true, "db", "Crashing");
  pass(60);
  EXPECT_FALSE(incidents.first_held());
}

TEST_F(IncidentsTest, ALostMachineIsOneConversationThatDelaysNothingElse) {
  add(true, "node", "NodeLost", true);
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
  for (unsigned seed = 0; seed < 60 && !HasFailure(); ++seed) {
    std::mt19937 random(seed);
    for (int step = 0; step < 30; ++step) {
      const std::string name = names.at(random() % names.size());
      const bool opens = !is_open[name] || random() % 4 == 0, critical = random() % 2 == 0;
      add(opens, name, reasons.at(random() % reasons.size()), critical);
      pass(static_cast<int>(random() % (1 + 2 * seed)));
      if (random() % 8 == 0) change_sender();
    }
    pass(3700);
    for (const char* name : names) EXPECT_EQ(seems_open[name], is_open[name]) << seed << name;
    EXPECT_FALSE(incidents.first_held()) << seed;
  }
}

}  // namespace
}  // namespace kubus::bridge
