// CronJobs on a simulated bus.
#include <gtest/gtest.h>

#include "services/controllers/testing/jobs.h"

namespace kubus::controllers {
namespace {

namespace json = boost::json;
using std::chrono::minutes;
using std::chrono::seconds;
using testing::JobWorld;

void cron_job(JobWorld& w, const std::string& spec) {
  w.put("cronjobs", R"({"metadata":{"name":"c"},"spec":{)" + spec + R"(,"jobTemplate":{"spec":{)" +
                        JobWorld::kTemplate + "}}}}");
}
size_t jobs_created(const JobWorld& w) {
  size_t count = 0;
  for (const auto& request : w.c.store.writes()) {
    for (const auto& op : request.operations)
      count += op->resource == "jobs" && op->verb == wire::Verb::Create;
  }
  return count;
}

TEST(CronJobs, RunByTheirSchedule) {
  JobWorld w;
  cron_job(w, R"("schedule":"*/2 * * * *")");
  w.run(minutes(20));
  EXPECT_EQ(jobs_created(w), 10u);
  EXPECT_EQ(w.all("jobs").size(), 3u) << "older ones are deleted";
  json::value status = w.get("cronjobs", "c").at("status");
  EXPECT_TRUE(status.as_object().contains("lastSuccessfulTime"));
  EXPECT_TRUE(array_in(status.as_object(), "active").empty());
}

TEST(CronJobs, ListWhatRuns) {
  JobWorld w;
  w.end_of = [](const Object&) { return ""; };
  cron_job(w, R"("schedule":"* * * * *","concurrencyPolicy":"Forbid")");
  w.run(minutes(5));
  ASSERT_EQ(w.all("jobs").size(), 1u);
  EXPECT_EQ(w.get("cronjobs", "c").at("status").at("active").at(0).at("uid").as_string(),
            w.all("jobs")[0].uid());
}

std::string failed_run(const JobWorld& w) {
  const std::string_view text =
      w.all("cronjobs").at(0).annotation("kubus.kubernetes.io/failed-run").value_or("");
  return std::string(text.substr(0, text.find(' ')));
}

TEST(CronJobs, RecordAFailureAlthoughNoJobIsKept) {
  JobWorld w;
  w.put("cronjobs", R"({"metadata":{"name":"c"},"spec":{"schedule":"* * * * *",
      "successfulJobsHistoryLimit":0,"jobTemplate":{"spec":{"backoffLimit":0,
      "ttlSecondsAfterFinished":0,)" +
                        std::string(JobWorld::kTemplate) + "}}}}");
  w.run(minutes(5));
  EXPECT_EQ(failed_run(w), "");
  w.end_of = [](const Object&) { return "Failed"; };
  w.run(minutes(2));
  EXPECT_EQ(failed_run(w), "Failed");
}

TEST(CronJobs, RecordARunThatHangs) {
  for (auto [policy, outcome] : {std::pair("Allow", "Overdue"), std::pair("Forbid", "Overdue"),
                                 std::pair("Replace", "Deleted")}) {
    JobWorld w;
    w.end_of = [](const Object&) { return ""; };
    cron_job(w, R"("schedule":"*/10 * * * *","concurrencyPolicy":")" + std::string(policy) + "\"");
    w.c.world.run_until([&] { return jobs_created(w) == 1; }, minutes(11));
    w.run(minutes(policy == std::string_view("Replace") ? 9 : 19));
    EXPECT_EQ(failed_run(w), "") << policy;
    w.run(minutes(2));
    EXPECT_EQ(failed_run(w), outcome) << policy;
  }
}

TEST(CronJobs, RecordAStartThatWasMissed) {
  JobWorld w;
  cron_job(w, R"("schedule":"*/10 * * * *","startingDeadlineSeconds":30)");
  w.c.world.run_until([&] { return jobs_created(w) == 1; }, minutes(11));
  w.run(minutes(1));
  w.crash();
  w.run(minutes(12));
  w.start();
  w.run(seconds(20));
  EXPECT_EQ(failed_run(w), "Missed");
}

TEST(CronJobs, NoticeThatTheClockJumped) {
  JobWorld w;
  cron_job(w, R"("schedule":"0 0 1 1 *")");
  w.run(minutes(1));
  EXPECT_EQ(jobs_created(w), 0u);
  w.c.host("controllers").jump_wall_clock(std::chrono::hours(24 * 366));
  w.run(minutes(1));
  EXPECT_EQ(jobs_created(w), 1u);
}

TEST(CronJobs, ContinueAfterTheClockWasAhead) {
  JobWorld w;
  cron_job(w, R"("schedule":"* * * * *")");
  w.c.world.jump_wall_clock(std::chrono::hours(48));
  w.run(minutes(2));
  w.c.world.jump_wall_clock(-std::chrono::hours(48));
  w.run(minutes(1));
  size_t before = jobs_created(w);
  w.run(minutes(5));
  EXPECT_EQ(jobs_created(w), before + 5);
  w.c.world.jump_wall_clock(-minutes(5));
  w.run(minutes(4));
  EXPECT_EQ(jobs_created(w), before + 5) << "a small step back repeats nothing";
}

// ---- the patterns of Sieve ----

TEST(CronJobs, AStaleCacheStartsNothingTwice) {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    JobWorld w(seed);
    cron_job(w, R"("schedule":"* * * * *")");
    w.run(seconds(1));
    w.c.store.lose_events_percent(60);
    w.run(minutes(10));
    w.c.store.lose_events_percent(0);
    w.run(minutes(2));
    EXPECT_GE(jobs_created(w), 11u) << seed;
    EXPECT_LE(jobs_created(w), 13u) << seed;
  }
}

TEST(CronJobs, AnOutageIsMadeUpForOnce) {
  JobWorld w;
  cron_job(w, R"("schedule":"*/10 * * * *")");
  w.run(minutes(11));
  size_t before = jobs_created(w);
  w.crash();
  w.run(minutes(45));
  EXPECT_EQ(jobs_created(w), before);
  w.start();
  w.run(seconds(20));
  EXPECT_EQ(jobs_created(w), before + 1);
}

TEST(CronJobs, SurviveACrashAfterEachWrite) {
  for (size_t k = 1; k < 20; ++k) {
    JobWorld w;
    w.end_of = [](const Object&) { return ""; };
    w.run(seconds(1));
    size_t before = w.c.store.writes().size();
    cron_job(w, R"("schedule":"*/5 * * * *")");
    auto reached = [&] { return w.c.store.writes().size() >= before + k; };
    bool died = w.c.world.run_until(reached, minutes(6));
    if (died) {
      w.crash();
      w.start();
    }
    w.run(minutes(6));
    std::set<std::string> names;
    for (const Object& job : w.all("jobs")) names.emplace(job.name());
    EXPECT_EQ(names.size(), jobs_created(w)) << "killed after write " << k;
    EXPECT_GE(names.size(), 1u) << "killed after write " << k;
    if (!died) return;
  }
}

}  // namespace
}  // namespace kubus::controllers
