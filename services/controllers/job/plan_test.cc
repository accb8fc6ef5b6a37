// Plans of Jobs, in tables.
#include "services/controllers/job/plan.h"

#include <gtest/gtest.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <sstream>

#include "schemas/lib/codec/codec.h"
#include "services/controllers/values.h"

namespace kubus::controllers::job {
namespace {

namespace json = boost::json;

constexpr int64_t kNow = 1'800'000'000;

Object object_from(std::string_view group, std::string_view resource, const json::value& value) {
  const schema::KindInfo& kind = schema::builtin_kind(group, resource);
  auto bytes = codec::from_value(kind, value, nullptr);
  EXPECT_TRUE(bytes) << json::serialize(value) << (bytes ? "" : bytes.error().message);
  return Object::trusted(kind, Payload(*std::move(bytes)));
}

// "a Succeeded", "b Failed 20 code=3 index=1 failures=2", "c Running terminating untracked": its
// name, its phase, for how many seconds it has had that, and what else is special.
Object pod_from(const std::string& text) {
  std::istringstream in(text);
  std::string name, phase, word;
  in >> name >> phase;
  int64_t since = 0, code = phase == "Failed" ? 1 : 0;
  json::object meta = {{"name", name},
                       {"namespace", "d"},
                       {"uid", name},
                       {"finalizers", json::array{"batch.kubernetes.io/job-tracking"}},
                       {"ownerReferences", json::parse(R"([{"apiVersion":"batch/v1","kind":"Job",
                           "name":"j","uid":"j-uid","controller":true}])")}};
  json::object annotations, status = {{"phase", phase}};
  json::array conditions;
  while (in >> word) {
    std::string value = word.substr(std::min(word.size(), word.find('=') + 1));
    if (word == "untracked") meta.erase("finalizers");
    if (word == "orphan") meta.erase("ownerReferences");
    if (word == "terminating") {
      meta["deletionTimestamp"] = time_text(kNow);
      meta["deletionGracePeriodSeconds"] = 30;
    }
    if (word == "disrupted")
      conditions.push_back({{"type", "DisruptionTarget"}, {"status", "True"}});
    if (word == "ready") conditions.push_back({{"type", "Ready"}, {"status", "True"}});
    if (word.starts_with("code=")) code = std::stoi(value);
    if (word.starts_with("index=")) annotations["batch.kubernetes.io/job-completion-index"] = value;
    if (word.starts_with("failures="))
      annotations["batch.kubernetes.io/job-index-failure-count"] = value;
    if (std::isdigit(word[0]) || word[0] == '-') since = std::stoi(word);
  }
  json::object container = {
      {"name", "c"}, {"image", "i"}, {"imageID", ""}, {"ready", false}, {"restartCount", 0}};
  if (phase == "Failed" || phase == "Succeeded")
    container["state"] = json::object{
        {"terminated", json::object{{"exitCode", code}, {"finishedAt", time_text(kNow - since)}}}};
  status["containerStatuses"] = json::array{std::move(container)};
  status["conditions"] = std::move(conditions);
  meta["annotations"] = std::move(annotations);
  return object_from("", "pods",
                     json::object{{"metadata", std::move(meta)},
                                  {"spec", json::object{{"nodeName", "n1"}}},
                                  {"status", std::move(status)}});
}

std::string names(const char* what, const std::vector<Object>& pods) {
  if (pods.empty()) return "";
  std::string out;
  for (const Object& p : pods) out += (out.empty() ? "" : ",") + std::string(p.name());
  return std::string(what) + " " + out + "; ";
}

// "create 2; release a,b; retry 10; succeeded=2 SuccessCriteriaMet/CompletionsReached"
std::string shown(const Plan& plan) {
  std::string out;
  if (!plan.create.empty()) out += "create " + std::to_string(plan.create.size()) + "; ";
  out += names("remove", plan.remove) + names("withdraw", plan.withdraw) +
         names("track", plan.track) + names("release", plan.release);
  if (plan.expired) out += "expired; ";
  if (plan.retry_in) out += "retry " + std::to_string(*plan.retry_in) + "; ";
  if (plan.status_patch.empty()) return out;
  json::value patch = json::parse(plan.status_patch);
  for (const auto& [key, v] : patch.at("status").as_object()) {
    if (key == "conditions") {
      for (const json::value& c : v.as_array())
        out += std::string(text_in(c.as_object(), "type")) + "=" +
               std::string(text_in(c.as_object(), "status")) + "/" +
               std::string(text_in(c.as_object(), "reason")) + " ";
    } else if (key != "startTime" && key != "completionTime") {
      out += std::string(key) + "=" + json::serialize(v) + " ";
    }
  }
  return out;
}

struct Case {
  const char *what, *spec, *status;
  std::vector<std::string> pods;
  const char* expected;
};

void check(const std::vector<Case>& cases, bool terminating = false) {
  for (const Case& c : cases) {
    json::object meta = {{"name", "j"}, {"namespace", "d"}, {"uid", "j-uid"}};
    if (terminating) meta["deletionTimestamp"] = time_text(kNow);
    json::object spec = json::parse("{" + std::string(c.spec) + "}").as_object();
    spec["template"] = json::parse(R"({"spec":{"restartPolicy":"Never",
        "containers":[{"name":"c","image":"i"}]}})");
    json::object status = json::parse("{" + std::string(c.status) + "}").as_object();
    for (const char* count : {"ready", "terminating"}) status.emplace(count, 0);
    if (!status.contains("startTime")) status["startTime"] = time_text(kNow - 100);
    json::value value = json::object{
        {"metadata", std::move(meta)}, {"spec", std::move(spec)}, {"status", std::move(status)}};
    Object job = object_from("batch", "jobs", value);
    std::vector<Object> pods;
    for (const std::string& p : c.pods) pods.push_back(pod_from(p));
    std::string got = shown(plan({job, value.as_object(), pods}, kNow));
    while (got.ends_with(' ') || got.ends_with(';')) got.pop_back();
    EXPECT_EQ(got, c.expected) << c.what;
  }
}

TEST(JobPlan, CreatesAndCounts) {
  check({
      {"the first Pods", R"("parallelism":2,"completions":5)", "", {}, "create 2; active=2"},
      {"no more than are missing",
       R"("parallelism":4,"completions":5)",
       R"("succeeded":3)",
       {},
       "create 2; active=2"},
      {"defaults", "", "", {}, "create 1; active=1"},
      {"paused", R"("parallelism":0,"completions":5)", "", {}, ""},
      {"a success is counted as its finalizer ends",
       R"("parallelism":1,"completions":2)",
       R"("active":1)",
       {"a Succeeded"},
       "create 1; release a; succeeded=1"},
      {"a counted one isn't counted again",
       R"("parallelism":1,"completions":2)",
       R"("succeeded":1)",
       {"a Succeeded untracked"},
       "create 1; active=1"},
      {"the last one",
       R"("completions":1)",
       R"("active":1)",
       {"a Succeeded"},
       "release a; succeeded=1 active=0 SuccessCriteriaMet=True/CompletionsReached "
       "Complete=True/CompletionsReached"},
      {"a work queue needs one success",
       R"("parallelism":3)",
       R"("active":3)",
       {"a Succeeded", "b Running", "c Running"},
       "release a; succeeded=1 active=2"},
      {"and ends with its last Pod",
       R"("parallelism":3)",
       R"("succeeded":1,"active":1)",
       {"b Succeeded"},
       "release b; succeeded=2 active=0 SuccessCriteriaMet=True/CompletionsReached "
       "Complete=True/CompletionsReached"},
      {"zero completions",
       R"("completions":0)",
       "",
       {},
       "SuccessCriteriaMet=True/CompletionsReached Complete=True/CompletionsReached"},
      {"too many Pods",
       R"("parallelism":1,"completions":5)",
       R"("active":2)",
       {"a Running ready", "b Pending"},
       "withdraw b; active=1 ready=1"},
      {"adopted Pods get the finalizer",
       R"("parallelism":2,"completions":2)",
       R"("active":2)",
       {"a Running untracked", "b Running untracked orphan"},
       "track a"},
      {"a Pod that is being deleted has failed",
       R"("completions":1)",
       R"("active":1)",
       {"a Running terminating"},
       "create 1; release a; failed=1 terminating=1"},
      {"unless it's awaited",
       R"("completions":1,"podReplacementPolicy":"Failed")",
       R"("active":1)",
       {"a Running terminating"},
       "active=0 terminating=1"},
  });
}

TEST(JobPlan, CountsPodsThatAnotherControllerListed) {
  const char* listed = R"("succeeded":1,"uncountedTerminatedPods":{"succeeded":["a","gone"]})";
  check({{"each once",
          R"("parallelism":0,"completions":9)",
          listed,
          {"a Succeeded", "b Succeeded"},
          R"(release a,b; uncountedTerminatedPods={"succeeded":[]} succeeded=4)"}});
}

TEST(JobPlan, BacksOffAfterFailures) {
  check({
      {"10 s after the first",
       R"("completions":1)",
       R"("active":1)",
       {"a Failed 3"},
       "release a; retry 7; failed=1 active=0"},
      {"then it's due",
       R"("completions":1)",
       R"("failed":1)",
       {"a Failed 10 untracked"},
       "create 1; active=1"},
      {"not for a clock that was ahead",
       R"("completions":1)",
       R"("failed":1)",
       {"a Failed -7200 untracked"},
       "create 1; active=1"},
      {"but for the failures since",
       R"("completions":3)",
       R"("failed":2,"succeeded":1)",
       {"a Failed -7200 untracked", "b Succeeded -7100 untracked", "c Failed 5 untracked"},
       "retry 5"},
      {"40 s after the third",
       R"("completions":1)",
       R"("failed":3)",
       {"a Failed 90 untracked", "b Failed 50 untracked", "c Failed 5 untracked"},
       "retry 35"},
      {"6 minutes at most",
       R"("completions":1,"backoffLimit":20)",
       R"("failed":8)",
       {"a Failed 9 untracked", "b Failed 9 untracked", "c Failed 9 untracked",
        "e Failed 9 untracked", "f Failed 9 untracked", "g Failed 9 untracked",
        "h Failed 9 untracked", "i Failed 9 untracked"},
       "retry 351"},
      {"a success ends the series",
       R"("completions":3)",
       R"("failed":2,"succeeded":1)",
       {"a Failed 90 untracked", "b Succeeded 50 untracked", "c Failed 5 untracked"},
       "retry 5"},
  });
}

TEST(JobPlan, Fails) {
  check({
      {"too many failures",
       R"("completions":2,"parallelism":2,"backoffLimit":0)",
       R"("active":2)",
       {"a Failed", "b Running"},
       "remove b; release a; failed=1 active=0 FailureTarget=True/BackoffLimitExceeded"},
      {"it ends when the last Pod has ended",
       R"("completions":2,"backoffLimit":0)",
       R"("failed":1,"active":0,"conditions":[{"type":"FailureTarget","status":"True",
           "reason":"BackoffLimitExceeded"}])",
       {"b Failed terminating"},
       "release b; failed=2 FailureTarget=True/BackoffLimitExceeded "
       "Failed=True/BackoffLimitExceeded"},
      {"not before",
       R"("completions":2,"backoffLimit":0)",
       R"("failed":1,"terminating":1,"conditions":[{"type":"FailureTarget","status":"True",
           "reason":"BackoffLimitExceeded"}])",
       {"b Running terminating untracked"},
       ""},
      {"after its deadline",
       R"("completions":1,"activeDeadlineSeconds":100)",
       R"("active":1)",
       {"a Running"},
       "remove a; active=0 FailureTarget=True/DeadlineExceeded"},
      {"which it awaits",
       R"("completions":1,"activeDeadlineSeconds":150)",
       R"("active":1)",
       {"a Running"},
       "retry 50"},
  });
}

TEST(JobPlan, FollowsTheFailurePolicy) {
  const char* policy = R"("completions":1,"backoffLimit":0,"podFailurePolicy":{"rules":[
      {"action":"Ignore","onPodConditions":[{"type":"DisruptionTarget"}]},
      {"action":"FailJob","onExitCodes":{"containerName":"c","operator":"In","values":[42]}},
      {"action":"Ignore","onExitCodes":{"operator":"NotIn","values":[1,2]}}]})";
  check({
      {"ignored", policy, R"("active":1)", {"a Failed 99 disrupted"}, "create 1; release a"},
      {"ignored by its code",
       policy,
       R"("active":1)",
       {"a Failed 99 code=3"},
       "create 1; release a"},
      {"ends the Job",
       policy,
       R"("active":1)",
       {"a Failed 99 code=42"},
       "release a; failed=1 active=0 FailureTarget=True/PodFailurePolicy "
       "Failed=True/PodFailurePolicy"},
      {"no rule",
       policy,
       R"("active":1)",
       {"a Failed 99 code=2"},
       "release a; failed=1 active=0 FailureTarget=True/BackoffLimitExceeded "
       "Failed=True/BackoffLimitExceeded"},
  });
}

TEST(JobPlan, RunsEachIndexOnce) {
  const char* spec = R"("completionMode":"Indexed","completions":5,"parallelism":3)";
  check({
      {"the missing ones",
       spec,
       R"("completedIndexes":"0","succeeded":1,"active":1)",
       {"b Running index=1"},
       "create 2; active=3"},
      {"successes",
       spec,
       R"("active":3)",
       {"a Succeeded index=0", "b Succeeded index=2", "c Running index=1"},
       R"(create 2; release a,b; succeeded=2 completedIndexes="0,2")"},
      {"an index that succeeded twice",
       spec,
       R"("completedIndexes":"0-3","succeeded":4)",
       {"a Succeeded index=3"},
       "create 1; release a; active=1"},
      {"invalid indexes count for nothing",
       spec,
       R"("active":3,"completedIndexes":"0-3")",
       {"a Succeeded index=9", "b Succeeded", "c Running index=4", "d Running index=4"},
       "withdraw c; release a,b; succeeded=4 active=1"},
      {"all",
       spec,
       R"("completedIndexes":"0-3","succeeded":4,"active":1)",
       {"a Succeeded index=4"},
       R"(release a; succeeded=5 completedIndexes="0-4" active=0 )"
       "SuccessCriteriaMet=True/CompletionsReached Complete=True/CompletionsReached"},
  });
}

TEST(JobPlan, LimitsFailuresOfEachIndex) {
  const char* spec = R"("completionMode":"Indexed","completions":2,"parallelism":2,
      "backoffLimitPerIndex":1)";
  check({
      {"the last failure stays until its successor exists",
       spec,
       R"("active":2)",
       {"a Failed 4 index=0", "b Running index=1"},
       "retry 6; active=1"},
      {"the next try",
       spec,
       R"("active":1)",
       {"a Failed 10 index=0", "b Running index=1"},
       "create 1; active=2"},
      {"now it's counted",
       spec,
       R"("active":2)",
       {"a Failed 11 index=0", "b Running index=1", "c Running index=0 failures=1"},
       "release a; failed=1"},
      {"out of tries",
       spec,
       R"("active":2,"failed":1)",
       {"c Failed index=0 failures=1", "b Running index=1"},
       R"(release c; failed=2 failedIndexes="0" active=1)"},
      {"an exit code that ends its index at once",
       R"("completionMode":"Indexed","completions":2,"parallelism":2,"backoffLimitPerIndex":3,
           "podFailurePolicy":{"rules":[{"action":"FailIndex","onExitCodes":{"operator":"In",
           "values":[42]}}]})",
       R"("active":2)",
       {"a Failed index=0 code=42", "b Running index=1"},
       R"(release a; failed=1 failedIndexes="0" active=1)"},
      {"every index has ended",
       spec,
       R"("failed":2,"failedIndexes":"0","active":1)",
       {"b Succeeded index=1"},
       R"(release b; succeeded=1 completedIndexes="1" active=0 )"
       "FailureTarget=True/FailedIndexes Failed=True/FailedIndexes"},
      {"too many failed",
       R"("completionMode":"Indexed","completions":9,"parallelism":2,
           "backoffLimitPerIndex":0,"maxFailedIndexes":0)",
       R"("active":2)",
       {"a Failed index=0", "b Running index=1"},
       R"(remove b; release a; failed=1 failedIndexes="0" )"
       "active=0 FailureTarget=True/MaxFailedIndexesExceeded"},
      {"the index of a Pod that the failing Job stopped hasn't failed",
       R"("completionMode":"Indexed","completions":9,"parallelism":3,"backoffLimitPerIndex":0,
           "maxFailedIndexes":0,"podReplacementPolicy":"Failed")",
       R"("failed":1,"failedIndexes":"0","terminating":1,"conditions":[{"type":"FailureTarget",
           "status":"True","reason":"MaxFailedIndexesExceeded"}])",
       {"b Failed index=1 terminating", "c Running index=2 terminating"},
       "release b; failed=2"},
  });
}

TEST(JobPlan, FollowsTheSuccessPolicy) {
  auto spec = [](const std::string& rule) {
    return R"("completionMode":"Indexed","completions":9,"parallelism":2,"successPolicy":{"rules":[)" +
           rule + "]}";
  };
  std::string leader = spec(R"({"succeededIndexes":"0"})");
  std::string some = spec(R"({"succeededIndexes":"1-8","succeededCount":2})");
  check({
      {"the leader",
       leader.c_str(),
       R"("active":2)",
       {"a Succeeded index=0", "b Running index=1"},
       R"(withdraw b; release a; succeeded=1 completedIndexes="0" active=0 )"
       "SuccessCriteriaMet=True/SuccessPolicy"},
      {"not the leader",
       leader.c_str(),
       R"("active":2)",
       {"a Running index=0", "b Succeeded index=1"},
       R"(create 1; release b; succeeded=1 completedIndexes="1")"},
      {"two of some",
       some.c_str(),
       R"("succeeded":2,"completedIndexes":"0,3")",
       {"b Succeeded index=5"},
       R"(release b; succeeded=3 completedIndexes="0,3,5" )"
       "SuccessCriteriaMet=True/SuccessPolicy Complete=True/SuccessPolicy"},
  });
}

TEST(JobPlan, SuspendsAndResumes) {
  const char* suspended = R"("conditions":[{"type":"Suspended","status":"True"}])";
  check({
      {"its Pods end uncounted",
       R"("completions":1,"suspend":true)",
       R"("active":1)",
       {"a Running"},
       "withdraw a; active=0 Suspended=True/JobSuspended"},
      {"no deadline",
       R"("completions":1,"suspend":true,"activeDeadlineSeconds":1)",
       suspended,
       {},
       ""},
      {"resumed",
       R"("completions":1)",
       suspended,
       {},
       "create 1; active=1 Suspended=False/JobResumed"},
  });
}

TEST(JobPlan, CleansUp) {
  const char* complete = R"("succeeded":1,"conditions":[{"type":"Complete","status":"True",
      "lastTransitionTime":"2027-01-15T07:59:50Z"}])";  // 10 s ago
  check({
      {"a finished Job does nothing", R"("completions":5)", complete, {}, ""},
      {"late finalizers", R"("completions":1)", complete, {"a Succeeded"}, "release a"},
      {"time to live", R"("completions":1,"ttlSecondsAfterFinished":15)", complete, {}, "retry 5"},
      {"expired", R"("completions":1,"ttlSecondsAfterFinished":10)", complete, {}, "expired"},
  });
  check({{"a terminating Job lets its Pods go",
          R"("completions":5,"podReplacementPolicy":"Failed")",
          R"("active":1)",
          {"a Running terminating"},
          "release a; failed=1 active=0 terminating=1"}},
        true);
}

TEST(JobPlan, ReportsNoPodsThatCannotBeCreated) {
  json::value value = json::parse(R"({"metadata":{"name":"j"},"status":{"active":2},
      "spec":{"completions":2,"parallelism":2}})");
  Object job = object_from("batch", "jobs", value);
  EXPECT_EQ(shown(plan({job, value.as_object(), {}, true}, kNow)),
            "create 2; active=0 ready=0 terminating=0 ");
}

TEST(JobPlan, PodsKnowTheirIndex) {
  json::value value = json::parse(R"({"metadata":{"name":"j","namespace":"d","uid":"j-uid"},
      "spec":{"completionMode":"Indexed","completions":2,"parallelism":1,"template":{"metadata":
      {"labels":{"app":"x"}},"spec":{"containers":[{"name":"c","image":"i"},{"name":"own",
      "env":[{"name":"JOB_COMPLETION_INDEX","value":"mine"}]}]}}},
      "status":{"completedIndexes":"0"}})");
  Object job = object_from("batch", "jobs", value);
  Plan next = plan({job, value.as_object(), {}}, kNow);
  ASSERT_EQ(next.create.size(), 1u);
  json::value pod = next.create[0];
  EXPECT_EQ(pod.at("metadata").at("generateName"), "j-1-");
  EXPECT_EQ(pod.at("spec").at("hostname"), "j-1");
  EXPECT_EQ(json::serialize(pod.at("spec").at("containers").at(0).at("env")),
            R"([{"name":"JOB_COMPLETION_INDEX","value":"1"}])");
  EXPECT_EQ(pod.at("spec").at("containers").at(1).at("env").at(0).at("value"), "mine");
  const json::object& labels = pod.at("metadata").at("labels").as_object();
  for (auto [key, expected] : {std::pair("app", "x"),
                               {"job-name", "j"},
                               {"batch.kubernetes.io/job-name", "j"},
                               {"controller-uid", "j-uid"},
                               {"batch.kubernetes.io/controller-uid", "j-uid"},
                               {"batch.kubernetes.io/job-completion-index", "1"}})
    EXPECT_EQ(text_in(labels, key), expected) << key;
  const json::object& annotations = pod.at("metadata").at("annotations").as_object();
  EXPECT_EQ(text_in(annotations, "batch.kubernetes.io/job-completion-index"), "1");
}

}  // namespace
}  // namespace kubus::controllers::job
