// What Guards and the list of releases say about a site that a release or its revert leaves broken.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include <string>
#include <vector>

#include "services/history/releases/listing.h"
#include "tests/components/explanation/user_source.h"
#include "tests/components/guards/guarded_cluster.h"

namespace kubus::store::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

struct GuardedSite : ::testing::Test, GuardedCluster {
  GuardedSite() {
    put({service("web", "web"), front("web")});
    requests_per_second = 5;
    run(20);
  }
  std::string status(const std::string& field) { return guard().text("status." + field); }

  // A command that has taken a snapshot first.
  void release(std::vector<GuardedWrite> writes, const char* spec = R"("watchSeconds":30)") {
    const char* mark = R"("metadata":{"annotations":{"kubus.io/snapshot-for":"x7"}})";
    put({{"localsnapshots", "data-1",
          fmt::format(R"({{{},"spec":{{"claim":"data","id":"a","nodeName":"n1"}}}})", mark)}});
    writes.push_back({"guards", "g", fmt::format(R"({{{},"spec":{{{}}}}})", mark, spec)});
    put(writes, "bob");
  }
  static GuardedWrite job(const char* image) {
    return {"jobs", "migrate",
            fmt::format(R"({{"spec":{{"template":{{"spec":{{"nodeName":"n1",
        "restartPolicy":"Never","containers":[{{"name":"c","image":"{}"}}]}}}}}}}})",
                        image)};
  }
  void start_jobs() {
    kill_controllers();
    start_controllers({"guard", "deployment", "replicaset", "problems", "job"});
    run(2);
  }

  // Returns the outcome and the level of a release of bob; 0 is the newest.
  std::string outcome(size_t age = 0) {
    explanation::UserSource source(*this, "bob");
    inquiry::Notes notes;
    const boost::json::object one =
        to_json(releases::list_releases(source, {.ns = "shop"}, &notes).value().items.at(age));
    return string_in(one, "outcome") + " " + string_in(one, "level");
  }
};

TEST_F(GuardedSite, OldPodsThatAMigrationBreaksEndTheWaitForTheRollout) {
  behaviour["web:2"] = "9999";
  release({app("web", "web:2")});
  run(4);
  behaviour["web:1"] = "500";
  run(30);
  EXPECT_EQ(state(), "Failed Unproven");
  EXPECT_EQ(status("rule"), "OldPodsBroken");
  EXPECT_THAT(status("message"), HasSubstr("ingress/front fails"));
  EXPECT_THAT(status("message"), HasSubstr("localsnapshot/data-1"));
  EXPECT_EQ(image(), "web:2") << "only the new Pod can still repair the site";
}

TEST_F(GuardedSite, OldPodsThatAChangedServiceBreaksCauseARevert) {
  behaviour["web:2"] = "9999";
  release({app("web", "web:2"),
           {"services", "web",
            R"({"spec":{"selector":{"app":"web"},"ports":[{"port":80,"targetPort":81}]}})"}});
  run(2);
  behaviour["web:1"] = "500";
  run(32);
  EXPECT_EQ(state(), "Reverted Problem") << status("message");
}

// The site fails as soon as a release has stopped the only Pod of its database.
struct ReplacedDatabase : GuardedSite {
  void replace_by(const char* new_behaviour) {
    const char* recreate = R"("strategy":{"type":"Recreate"},)";
    put({app("db", "db:1", recreate), service("db", "db"),
         app("web", "web:1", "", "deployments", R"("env":[{"name":"HOST","value":"db:80"}],)")});
    run(30);
    behaviour["db:2"] = new_behaviour;
    release({app("db", "db:2", recreate)}, R"("watchSeconds":20)");
    run(2);
    behaviour["web:1"] = "500";
  }
};

TEST_F(ReplacedDatabase, IsRevertedIfItCrashes) {
  replace_by("crash");
  run(15);
  crash("db");
  run(60);
  EXPECT_EQ(image("db"), "db:1") << status("message");
}

TEST_F(ReplacedDatabase, IsAwaitedIfItStartsSlowly) {
  replace_by("60");
  run(60);
  behaviour.erase("web:1");
  run(90);
  EXPECT_EQ(state(), "Kept NoProblem") << status("message");
}

TEST_F(GuardedSite, ASlowRepairOfAnEarlierOutageIsAwaited) {
  behaviour = {{"web:1", "500"}, {"web:2", "60"}};
  run(30);
  release({app("web", "web:2")});
  run(85);
  EXPECT_EQ(state(), "Kept NoProblem") << status("message");
}

TEST_F(GuardedSite, ARevertThatDoesNotRepairTheSiteSaysSo) {
  behaviour["web:2"] = "500";
  release({app("web", "web:2")});
  run(4);
  behaviour["web:1"] = "500";
  run(45);
  EXPECT_EQ(state(), "Reverted Problem");
  EXPECT_EQ(status("recovery"), "StillFailing");
  EXPECT_THAT(status("message"), HasSubstr("After the revert, ingress/front still fails"));
  EXPECT_THAT(status("message"), HasSubstr("--with-data` reverts them to localsnapshot/data-1"));
}

TEST_F(GuardedSite, ARevertThatRepairsTheSiteSaysSo) {
  behaviour["web:2"] = "500";
  release({app("web", "web:2")});
  run(25);
  EXPECT_EQ(status("recovery"), "Repaired") << status("message");
}

TEST_F(GuardedSite, ANewLeaderDoesNotClaimARepair) {
  behaviour = {{"web:2", "500"}};
  release({app("web", "web:2")});
  for (int i = 0; i < 30 && status("state") != "Reverted"; ++i) run();
  kill_controllers();
  start_controllers();
  run(3);
  EXPECT_EQ(status("recovery"), "Unproven") << status("message");
}

TEST_F(GuardedSite, AnImageThatNeverStartedHasChangedNoData) {
  start_jobs();
  behaviour["web:2"] = "pull";
  release({app("web", "web:2"), job("web:2")});
  run(20);
  EXPECT_EQ(state(), "Reverted Problem");
  EXPECT_THAT(status("message"), Not(HasSubstr("--with-data")));
  EXPECT_EQ(status("recovery"), "") << "the old Pod has served all along";
}

TEST_F(GuardedSite, AJobThatHasRunMayHaveChangedData) {
  start_jobs();
  behaviour["web:2"] = "pull";
  release({app("web", "web:2"), job("migrate:2")});
  run(20);
  EXPECT_THAT(status("message"), HasSubstr("--with-data"));
}

TEST_F(GuardedSite, TheWaitForAJobHasALimit) {
  start_jobs();
  release({job("migrate:2")}, R"("watchSeconds":5,"jobWaitSeconds":15)");
  run(10);
  EXPECT_THAT(status("message"), HasSubstr("--job-wait"));
  run(8);
  EXPECT_EQ(state(), "Kept NoProblem");
  EXPECT_THAT(status("message"), HasSubstr("within 15s, the limit of --job-wait"));
}

TEST_F(GuardedSite, AnUnguardedReleaseThatBreaksItIsNotGreen) {
  put({app("web", "web:2")}, "bob");
  run(10);
  EXPECT_EQ(outcome(), "RolledOut good");
  behaviour = {{"web:1", "500"}, {"web:3", "500"}};
  put({app("web", "web:1")}, "bob");
  run(45);
  EXPECT_EQ(outcome(), "Failed bad");
  put({app("web", "web:3")}, "bob");
  run(10);
  EXPECT_EQ(outcome(), "Unproven warning") << "it hasn't repaired the site";
  put({app("web", "web:4")}, "bob");
  run(45);
  EXPECT_EQ(outcome(), "RolledOut good");
  EXPECT_EQ(outcome(2), "Failed bad");
  EXPECT_EQ(outcome(3), "RolledOut good");
}

TEST_F(GuardedSite, AReleaseOfABackendIsDoubtedOnlyIfItCameLast) {
  put({app("other", "other:2")}, "bob");
  run(10);
  behaviour["web:1"] = "500";
  run(45);
  EXPECT_EQ(outcome(), "Unproven warning");
  EXPECT_EQ(outcome(2), "RolledOut good");
}

}  // namespace
}  // namespace kubus::store::testing
