// Plans of CronJobs, in tables.
#include "services/controllers/cronjob/plan.h"

#include <gtest/gtest.h>

#include <boost/json/array.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <sstream>

#include "schemas/lib/codec/codec.h"
#include "services/controllers/owners.h"
#include "services/controllers/values.h"

namespace kubus::controllers::cronjob {
namespace {

namespace json = boost::json;

Object stored(std::string_view resource, const json::value& value) {
  const schema::KindInfo& kind = schema::builtin_kind("batch", resource);
  auto bytes = codec::from_value(kind, value, nullptr);
  EXPECT_TRUE(bytes) << json::serialize(value);
  return Object::trusted(kind, Payload(*std::move(bytes)));
}

// "a 10:00 Complete", "b 11:00", "c 11:00 manual", "d 11:00 foreign": its name, when it started,
// and what is special.
Object job_from(const std::string& text) {
  std::istringstream in(text);
  std::string name, time, word;
  in >> name >> time;
  std::string started = "2026-01-01T" + time + ":00Z";
  json::object meta = {{"name", name}, {"namespace", "d"}, {"uid", name}};
  json::object annotations = {{"batch.kubernetes.io/cronjob-scheduled-timestamp", started}};
  json::object status = {{"startTime", started}};
  std::string owner = "c-uid";
  while (in >> word) {
    if (word == "manual") annotations.clear();
    if (word == "foreign") owner = "x";
    if (word != "Complete" && word != "Failed") continue;
    status["conditions"] = json::array{json::object{{"type", word}, {"status", "True"}}};
    if (word == "Complete") status["completionTime"] = started;
  }
  meta["ownerReferences"] = json::array{json::object{{"apiVersion", "batch/v1"},
                                                     {"kind", "CronJob"},
                                                     {"name", "c"},
                                                     {"uid", owner},
                                                     {"controller", true}}};
  meta["annotations"] = std::move(annotations);
  return stored("jobs", json::object{{"metadata", std::move(meta)}, {"status", std::move(status)}});
}

struct Case {
  const char *what, *now, *spec, *status;
  std::vector<std::string> jobs;
  const char* expected;
};

// "start c-29453400; remove a; next 11:00; active=a lastScheduleTime=10:00; JobAlreadyActive"
std::string shown(const Plan& plan) {
  std::string out;
  auto time = [](std::string_view text) { return std::string(text.substr(11, 5)); };
  if (plan.start)
    out += "start " + std::string(plan.start->at("metadata").at("name").as_string()) + "; ";
  for (const Object& job : plan.remove) out += "remove " + std::string(job.name()) + "; ";
  if (plan.next_start) out += "next " + time(time_text(*plan.next_start)) + "; ";
  if (!plan.status_patch.empty()) {
    json::value patch = json::parse(plan.status_patch);
    for (const auto& [key, v] : patch.at("status").as_object()) {
      out += std::string(key) + "=";
      if (v.is_string()) out += time(v.as_string());
      for (size_t i = 0; v.is_array() && i < v.as_array().size(); ++i)
        out += (i ? "," : "") + std::string(v.at(i).at("name").as_string());
      out += " ";
    }
  }
  for (const Plan::Event& e : plan.events) out += e.reason + " ";
  while (out.ends_with(' ') || out.ends_with(';')) out.pop_back();
  return out;
}

Plan plan_of(const Case& c, const std::string& zone_name = "UTC") {
  json::value value =
      json::parse(std::string(R"({"metadata":{"name":"c","namespace":"d","uid":"c-uid",
          "creationTimestamp":"2026-01-01T09:30:00Z"},"spec":{"schedule":"0 * * * *",
          "jobTemplate":{"metadata":{"labels":{"a":"b"}},"spec":{"completions":2}})") +
                  (*c.spec ? "," : "") + c.spec + R"(},"status":{)" + c.status + "}}");
  Object cron_job = stored("cronjobs", value);
  std::vector<Object> every, own;
  for (const std::string& j : c.jobs) every.push_back(job_from(j));
  for (const Object& j : every) {
    if (controller_of(j).uid == "c-uid") own.push_back(j);
  }
  auto find_job = [&](const std::string& name) {
    for (const Object& j : every) {
      if (j.name() == name) return j;
    }
    return Object();
  };
  auto zone = cron::TimeZone::load(zone_name);
  int64_t now = *parse_time_text("2026-01-01T" + std::string(c.now) + ":00Z");
  return plan({cron_job, value.as_object(), zone, own, find_job}, now);
}

void check(const std::vector<Case>& cases) {
  for (const Case& c : cases) EXPECT_EQ(shown(plan_of(c)), c.expected) << c.what;
}

// 2026-01-01T10:00Z is minute 29454360.
TEST(CronJobPlan, Starts) {
  check({
      {"not yet", "09:59", "", "", {}, "next 10:00"},
      {"on time", "10:00", "", "", {}, "start c-29454360; next 11:00; lastScheduleTime=10:00"},
      {"once", "10:00", "", R"("lastScheduleTime":"2026-01-01T10:00:00Z")", {}, "next 11:00"},
      {"only the latest of several",
       "12:30",
       "",
       "",
       {},
       "start c-29454480; next 13:00; lastScheduleTime=12:00"},
      {"many missed ones",
       "12:30",
       R"("schedule":"* * * * *")",
       "",
       {},
       "start c-29454510; next 12:31; lastScheduleTime=12:30 TooManyMissedTimes"},
      {"within its deadline",
       "10:02",
       R"("startingDeadlineSeconds":120)",
       "",
       {},
       "start c-29454360; next 11:00; lastScheduleTime=10:00"},
      {"too late", "10:03", R"("startingDeadlineSeconds":120)", "", {}, "next 11:00; MissSchedule"},
      {"an interval counts from the last start",
       "10:20",
       R"("schedule":"@every 40m")",
       "",
       {},
       "start c-29454370; next 10:50; lastScheduleTime=10:10"},
      {"and hits a short deadline",
       "10:10",
       R"("schedule":"@every 40m","startingDeadlineSeconds":60)",
       "",
       {},
       "start c-29454370; next 10:50; lastScheduleTime=10:10"},
      {"few within the deadline",
       "12:30",
       R"("schedule":"* * * * *","startingDeadlineSeconds":600)",
       "",
       {},
       "start c-29454510; next 12:31; lastScheduleTime=12:30 MissSchedule"},
      {"suspended", "10:00", R"("suspend":true)", "", {}, ""},
      {"malformed", "10:00", R"("schedule":"x")", "", {}, "UnparseableSchedule"},
      {"started, but not recorded",
       "10:00",
       "",
       R"("active":[{"uid":"c-29454360"}])",
       {"c-29454360 10:00"},
       "next 11:00; lastScheduleTime=10:00"},
      {"the name belongs to another Job",
       "10:00",
       "",
       "",
       {"c-29454360 10:00 foreign"},
       "next 11:00; FailedCreate"},
  });
}

TEST(CronJobPlan, FollowsTheConcurrencyPolicy) {
  const char* active = R"("lastScheduleTime":"2026-01-01T10:00:00Z","active":[{"uid":"a"}])";
  check({
      {"allow",
       "11:00",
       "",
       active,
       {"a 10:00"},
       "start c-29454420; next 12:00; lastScheduleTime=11:00"},
      {"forbid",
       "11:00",
       R"("concurrencyPolicy":"Forbid")",
       active,
       {"a 10:00"},
       "next 12:00; JobAlreadyActive"},
      {"later, when it has ended",
       "11:20",
       R"("concurrencyPolicy":"Forbid")",
       active,
       {"a 10:00 Failed"},
       "start c-29454420; next 12:00; active= lastScheduleTime=11:00 SawCompletedJob"},
      {"replace",
       "11:00",
       R"("concurrencyPolicy":"Replace")",
       active,
       {"a 10:00"},
       "start c-29454420; remove a; next 12:00; lastScheduleTime=11:00"},
      {"users' own Jobs don't count",
       "11:00",
       R"("concurrencyPolicy":"Forbid")",
       R"("lastScheduleTime":"2026-01-01T10:00:00Z")",
       {"a 10:00 manual"},
       "start c-29454420; next 12:00; lastScheduleTime=11:00"},
  });
}

TEST(CronJobPlan, ReportsAndKeepsAHistory) {
  const char* idle = R"("lastScheduleTime":"2026-01-01T10:00:00Z")";
  check({
      {"active ones", "10:30", "", idle, {"a 10:00", "b 09:00 Failed"}, "next 11:00; active=a"},
      {"a lost one",
       "10:30",
       "",
       R"("lastScheduleTime":"2026-01-01T10:00:00Z","active":[{"uid":"a","name":"a"}])",
       {},
       "next 11:00; active= MissingJob"},
      {"the last success",
       "10:30",
       "",
       idle,
       {"a 09:00 Complete", "b 09:30 Complete"},
       "next 11:00; lastSuccessfulTime=09:30"},
      {"three successes and a failure",
       "10:30",
       "",
       R"("lastScheduleTime":"2026-01-01T10:00:00Z","lastSuccessfulTime":"2026-01-01T09:00:00Z")",
       {"a 09:00 Complete", "b 08:00 Complete", "c 07:00 Complete", "d 06:00 Complete",
        "e 06:00 Failed", "f 05:00 Failed"},
       "remove d; remove f; next 11:00"},
      {"runs from a clock that was ahead go first",
       "10:30",
       R"("successfulJobsHistoryLimit":1)",
       R"("lastScheduleTime":"2026-01-01T10:00:00Z","lastSuccessfulTime":"2026-01-01T20:00:00Z")",
       {"a 20:00 Complete", "b 10:00 Complete"},
       "remove a; next 11:00; lastSuccessfulTime=10:00"},
      {"none",
       "10:30",
       R"("successfulJobsHistoryLimit":0,"failedJobsHistoryLimit":0)",
       R"("lastScheduleTime":"2026-01-01T10:00:00Z","lastSuccessfulTime":"2026-01-01T09:00:00Z")",
       {"a 09:00 Complete", "e 06:00 Failed"},
       "remove a; remove e; next 11:00"},
  });
}

TEST(CronJobPlan, JobsAreLikeTheirTemplate) {
  Plan next = plan_of({"", "10:00", "", "", {}, ""}, "Asia/Kolkata");
  EXPECT_FALSE(next.start) << "10:00 UTC is 15:30 there";
  next = plan_of({"", "10:30", "", "", {}, ""}, "Asia/Kolkata");
  ASSERT_TRUE(next.start);
  const json::value& meta = next.start->at("metadata");
  EXPECT_EQ(meta.at("annotations").at("batch.kubernetes.io/cronjob-scheduled-timestamp"),
            "2026-01-01T16:00:00+05:30");
  EXPECT_EQ(meta.at("labels").at("a"), "b");
  EXPECT_EQ(meta.at("ownerReferences").at(0).at("kind"), "CronJob");
  EXPECT_EQ(next.start->at("spec").at("completions").to_number<int>(), 2);
}

}  // namespace
}  // namespace kubus::controllers::cronjob
