// Guards and Problems with measured calls. "web" and "other" call the Service db, which no text of
// theirs names.
#include <gmock/gmock.h>

#include "bus/call_subjects.h"
#include "services/common/kinds/calls/figures.h"
#include "tests/components/guards/guarded_cluster.h"

namespace kubus::store::testing {
namespace {

struct MeasuredCalls : ::testing::Test, GuardedCluster {
  MeasuredCalls() {
    EXPECT_TRUE(create("nodes", "", R"({"metadata":{"name":"n1"}})"));
    put({config("db", "good"), database("db:1"), service("db", "db")});
    call_for(60);
  }
  static GuardedWrite database(const char* image) {
    return app("db", image, R"("strategy":{"type":"Recreate"},)");
  }
  void call_for(int time) {
    for (; time > 0; time -= 2, run(2)) {
      calls::Figures figures{"shop", "n1", 0, 2, {}};
      for (const auto& pod : pods()) {
        const std::string image = image_of(pod), name = image.substr(0, image.find(':'));
        Rows rows;
        if (name != "db") rows[db] = of_db;
        if (by_image.contains(image)) rows = by_image.at(image);
        for (const auto& [peer, tally] : rows)
          figures.rows[{"deployment/" + name, string_in(pod.at("metadata"), "name"), peer}] = tally;
      }
      const bus::Subjects subjects(client_options("controllers").cluster);
      host("controllers")
          .ports()
          .bus.publish(bus::call_figures(subjects, "shop", "n1"), as_bytes(calls::encode(figures)));
    }
  }
  std::string result() {
    for (int i = 0; i < 100 && guard().at("status.endTime").is_null(); ++i) call_for(2);
    return guard().text("status.state") + " " + guard().text("status.rule");
  }
  std::string release(const GuardedWrite& write, const char* user = "bob") {
    put(guarded({write}), user);
    return result();
  }
  std::string problems() {
    std::string out;
    for (const Got all = list("problems", "shop"); const auto& one : all.items)
      out +=
          string_in(one.at("metadata"), "name") + " " + string_in(one.at("spec"), "reason") + ";";
    return out;
  }
  static GuardedWrite unchecked(GuardedWrite write) {
    write.body.insert(1, R"("metadata":{"annotations":{"kubus.io/call-checks":"off"}},)");
    return write;
  }

  using Rows = std::map<calls::Peer, calls::Tally>;
  const calls::Peer db{calls::PeerType::kService, "db", 80}, dns{calls::PeerType::kDns, "", 53};
  const calls::Tally good{.answers = 4}, refused{.refused = 4}, errors{.answers = 2, .errors = 2};
  calls::Tally of_db = good;
  std::map<std::string, Rows> by_image;
};

TEST_F(MeasuredCalls, AWorkerThatLosesItsBackendIsRevertedEachTime) {
  by_image["web:2"] = {{dns, errors}};
  EXPECT_EQ(release(app("web", "web:2")), "Reverted CallsWorse");
  EXPECT_THAT(guard().text("status.message"), ::testing::HasSubstr("find no address"));
  put({{"guards", "g", ""}});
  call_for(60);
  EXPECT_EQ(release(app("web", "web:2")), "Reverted CallsWorse");
}

TEST_F(MeasuredCalls, OneLookUpIsBaselineEnoughForAnOutageOfMixedKinds) {
  by_image["web:1"] = {{db, good}, {dns, {.answers = 1}}};
  call_for(2);
  by_image = {{"web:2", {{dns, {.unanswered = 1, .answers = 2, .errors = 2}}}}};
  call_for(30);
  EXPECT_EQ(release(app("web", "web:2")), "Reverted CallsWorse");
}

TEST_F(MeasuredCalls, AWorkerThatBacksOffIsNotApprovedBetweenItsTries) {
  put(guarded({app("web", "web:2")}), "bob");
  for (int i = 0; i < 7; ++i) {
    by_image["web:2"] = {};
    call_for(24);
    by_image["web:2"] = {{{calls::PeerType::kService, "db", 81}, {.refused = 1}}};
    call_for(2);
  }
  EXPECT_EQ(result(), "Reverted CallsWorse");
}

TEST_F(MeasuredCalls, AnInnerServiceIsJudgedByItsMeasuredCallers) {
  of_db = errors;
  EXPECT_EQ(release(database("db:2")), "Reverted CallsWorse");
  EXPECT_THAT(listed("watched"), ::testing::Contains("deployment/web"));
}

TEST_F(MeasuredCalls, ASlowBackendIsRevertedButALongPollIsNot) {
  of_db.latencies.at(requests::bucket_of(6000)) = 4;
  of_db.latency_sum_us = 24'000'000;
  const calls::Tally slow = of_db;
  EXPECT_EQ(release(database("db:2")), "Reverted CallsWorse");
  put({{"guards", "g", ""}});
  of_db = good;
  call_for(320);
  of_db = slow;
  of_db.overdue = 4;
  EXPECT_EQ(release(database("db:2")), "Kept PodsOnly");
}

TEST_F(MeasuredCalls, TheGapOfARecreateIsNoHarm) {
  behaviour["db:2"] = "100";
  put(guarded({database("db:2")}), "bob");
  of_db = refused;
  call_for(120);
  EXPECT_EQ(problems(), "");
  of_db = good;
  EXPECT_EQ(result(), "Kept PodsOnly");
}

TEST_F(MeasuredCalls, NewTelemetryIsOnlyARemark) {
  by_image["web:2"] = {{dns, errors}, {db, good}};
  EXPECT_EQ(release(app("web", "web:2")), "Kept NewCallsFail");
}

TEST_F(MeasuredCalls, EarlierErrorsNeitherCountNorHideAnotherKind) {
  of_db = {.answers = 4, .errors = 2};
  call_for(320);
  EXPECT_EQ(release(app("web", "web:2")), "Kept PodsOnly");
  put({{"guards", "g", ""}});
  by_image["web:3"] = {{db, {.refused = 2, .answers = 2}}};
  EXPECT_EQ(release(app("web", "web:3")), "Reverted CallsWorse");
}

TEST_F(MeasuredCalls, ABackendThatFailsForAllIsNotTheReleasesFault) {
  of_db = refused;
  EXPECT_EQ(release(app("web", "web:2")), "Failed BackendFails");
}

TEST_F(MeasuredCalls, FailuresThatBeginLaterCauseNoRevert) {
  put(guarded({app("web", "web:2")}), "bob");
  call_for(30);
  by_image["web:2"] = {{db, refused}};
  EXPECT_EQ(result(), "Failed GoodAtFirst");
}

TEST_F(MeasuredCalls, ANewLeaderWithoutABaselineRevertsNothing) {
  by_image["web:2"] = {{dns, errors}};
  put(guarded({app("web", "web:2")}), "bob");
  kill_controllers();
  start_controllers();
  EXPECT_EQ(result(), "Failed NoBaseline");
}

TEST_F(MeasuredCalls, AGuardSeesNoCallsThatItsWriterMayNotRead) {
  put({{"clusterroles", "deploy", R"({"rules":[{"apiGroups":["","apps","kubus.io"],
      "resources":["pods","services","deployments","replicasets","guards"],"verbs":["*"]}]})"},
       binding("carol", "deploy", "carol")});
  by_image["web:2"] = {{db, refused}};
  EXPECT_EQ(release(app("web", "web:2"), "carol"), "Kept PodsOnly");
}

TEST_F(MeasuredCalls, AnAnnotationTurnsBothChecksOff) {
  by_image["web:2"] = {{db, refused}};
  EXPECT_EQ(release(unchecked(app("web", "web:2"))), "Kept PodsOnly");
  call_for(60);
  EXPECT_EQ(problems(), "");
}

TEST_F(MeasuredCalls, OneProblemIsWrittenOnceAndOutlastsItsLeader) {
  of_db = refused;
  call_for(90);
  ASSERT_EQ(problems(), "deployment.other CallsFailing;");
  const uint64_t written = version_of(get("problems", "shop", "deployment.other"));
  call_for(90);
  kill_controllers();
  start_controllers();
  call_for(120);
  ASSERT_EQ(problems(), "deployment.other CallsFailing;");
  EXPECT_EQ(version_of(get("problems", "shop", "deployment.other")), written);
  of_db = good;
  call_for(40);
  EXPECT_EQ(problems(), "");
}

TEST_F(MeasuredCalls, TheEndOfAPathGetsTheProblemUntilItIsStopped) {
  const calls::Peer web{calls::PeerType::kService, "web", 80};
  by_image["other:1"] = {{web, good}};
  call_for(30);
  by_image["other:1"] = {{web, {.answers = 4, .errors = 4, .protocol = calls::Protocol::kHttp1}}};
  of_db = refused;
  call_for(150);
  EXPECT_EQ(problems(), "deployment.web CallsFailing;");
  put({app("web", "web:1", R"("replicas":0,)")});
  call_for(10);
  EXPECT_EQ(problems(), "");
}

TEST_F(MeasuredCalls, ABackendsOwnProblemIsTheOnlyOne) {
  crash("db");
  of_db = refused;
  call_for(150);
  EXPECT_EQ(problems(), "deployment.db Crashing;");
}

}  // namespace
}  // namespace kubus::store::testing
