// Proposals, limits and plans of autoscalers, in tables.
#include "services/controllers/autoscaler/plan.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <boost/json/array.hpp>
#include <boost/json/parse.hpp>
#include <sstream>

#include "schemas/lib/codec/codec.h"
#include "services/controllers/values.h"

namespace kubus::controllers::autoscaler {
namespace {

namespace json = boost::json;

constexpr int64_t kNow = 1'800'000'000, kHour = 3600;
constexpr int64_t kMebi = 1 << 20;

Object stored(std::string_view group, std::string_view resource, const json::value& value) {
  const schema::KindInfo& kind = schema::builtin_kind(group, resource);
  auto bytes = codec::from_value(kind, value, nullptr);
  EXPECT_TRUE(bytes) << json::serialize(value);
  return Object::trusted(kind, Payload(*std::move(bytes)));
}

// "50 50 - pending starting:90": a Pod for each word, which requests 100m CPU and 100Mi of memory,
// and uses so many m and Mi. "-": it wasn't measured.
struct Target {
  explicit Target(const std::string& text) {
    std::istringstream in(text);
    for (std::string word; in >> word;) add(word);
  }

  void add(std::string word) {
    std::string name = "p" + std::to_string(pods.size());
    bool pending = word == "pending", starts = word.starts_with("starting:");
    if (starts) word = word.substr(word.find(':') + 1);
    std::string since = time_text(starts ? kNow - 5 : kNow - kHour);
    json::object ready{
        {"type", "Ready"}, {"status", starts ? "False" : "True"}, {"lastTransitionTime", since}};
    json::object requests{{"cpu", "100m"}, {"memory", "100Mi"}};
    pods.push_back(stored(
        "", "pods",
        json::object{
            {"metadata", {{"name", name}, {"namespace", "d"}}},
            {"spec",
             {{"containers",
               json::array{json::object{{"name", "c"}, {"resources", {{"requests", requests}}}}}}}},
            {"status",
             {{"phase", pending ? "Pending" : "Running"},
              {"startTime", since},
              {"conditions", json::array{ready}}}}}));
    if (pending || word == "-") return;
    int64_t used = std::stoll(word);
    loads[{"d", name}] = {{"d", name, 10'000, {{"c", used, used * kMebi}}}, kNow};
  }

  int64_t propose(const Metric& metric, int64_t current) const {
    auto out = autoscaler::propose(metric, current, pods, loads, {0.1, 0.1}, kNow);
    EXPECT_TRUE(out) << out.error().message;
    return out ? out->replicas : -1;
  }

  std::vector<Object> pods;
  Loads loads;
};

TEST(AutoscalerLoad, DecidesTheNumberOfPods) {
  struct Case {
    const char* pods;
    int64_t target, wanted;
    const char* why;
  };
  for (const Case& c : std::vector<Case>{
           {"100 100", 50, 4, "twice the target"},
           {"54 55", 50, 2, "within the tolerance"},
           {"57 57", 50, 3, "above it"},
           {"10 10 10 10", 50, 1, "a fifth of the target"},
           {"100 -", 50, 2, "a missing Pod counts as idle when there must be more"},
           {"200 -", 50, 4, "and there must be more even so"},
           {"20 -", 50, 2, "and as busy when there can be fewer"},
           {"10 10 10 -", 50, 3, "which still allows one fewer"},
           {"100 pending", 50, 2, "a Pod that starts will take its share"},
           {"10 10 pending", 50, 1, "but doesn't keep others"},
           {"100 100 starting:900", 50, 4, "the CPU usage of a start is no load"},
       }) {
    Target target(c.pods);
    EXPECT_EQ(target.propose({"cpu", "", true, c.target}, static_cast<int64_t>(target.pods.size())),
              c.wanted)
        << c.pods << ": " << c.why;
  }
}

TEST(AutoscalerLoad, CanHaveATargetForEachPod) {
  Target target("100 100");
  EXPECT_EQ(target.propose({"cpu", "", false, 50}, 2), 4);
  EXPECT_EQ(target.propose({"memory", "", false, 50 * kMebi * 1000}, 2), 4);
  EXPECT_EQ(target.propose({"memory", "c", true, 200}, 2), 1);
}

TEST(AutoscalerLoad, IgnoresFinishedPods) {
  for (const char* phase : {"Succeeded", "Failed"}) {
    Target target("20 20");
    json::value pod = json::parse(R"({"metadata":{"name":"migration","namespace":"d"},
                                      "spec":{"containers":[{"name":"c"}]}})");
    pod.as_object()["status"] = json::object{{"phase", phase}};
    target.pods.push_back(stored("", "pods", pod));
    EXPECT_EQ(target.propose({"cpu", "", true, 50}, 2), 1) << "it has no request";
    EXPECT_EQ(target.propose({"cpu", "", false, 50}, 2), 1) << "it has no metrics";
  }
}

TEST(AutoscalerLoad, ErrorsNameWhatIsMissing) {
  auto error = [](const Target& t, const Metric& metric) {
    auto out = propose(metric, 1, t.pods, t.loads, {}, kNow);
    return out ? "" : out.error().message;
  };
  EXPECT_NE(error(Target("-"), {"cpu", "", true, 50}).find("did not receive metrics"),
            std::string::npos);
  EXPECT_NE(error(Target(""), {"cpu", "", true, 50}).find("no pods"), std::string::npos);
  Target bare("");
  bare.pods.push_back(stored("", "pods", json::parse(R"({"metadata":{"name":"p","namespace":"d"},
                                 "spec":{"containers":[{"name":"c"}]}})")));
  EXPECT_EQ(error(bare, {"cpu", "", true, 50}), "missing request for cpu in container c of Pod p");
}

TEST(AutoscalerLimits, WindowsDoNotWaitForAClockThatWasAhead) {
  History history{{{kNow - 100, 9}, {kNow + 7200, 8}}, {}};
  history.keep_between(kNow - 50, kNow);
  ASSERT_EQ(history.proposals.size(), 1u);
  EXPECT_EQ(history.proposals[0].at, kNow);
}

TEST(AutoscalerLimits, FollowWindowsAndPolicies) {
  struct Case {
    const char* behavior;
    int64_t current, proposed, wanted;
    const char* reason;
    History history = {};
  };
  const History higher{{{kNow - 100, 8}}, {}}, grown{{}, {{kNow - 5, 4}}};
  for (const Case& c : std::vector<Case>{
           {"{}", 1, 9, 5, "ScaleUpLimit"},
           {"{}", 10, 100, 20, "ScaleUpLimit"},
           {"{}", 40, 100, 50, "TooManyReplicas"},
           {"{}", 10, 1, 2, "TooFewReplicas"},
           {"{}", 10, 5, 8, "DesiredWithinRange", higher},
           {"{}", 5, 20, 5, "ScaleUpLimit", grown},
           {R"({"scaleDown":{"stabilizationWindowSeconds":60}})", 10, 5, 5, "DesiredWithinRange",
            higher},
           {R"({"scaleUp":{"stabilizationWindowSeconds":300}})", 5, 20, 8, "DesiredWithinRange",
            higher},
           {R"({"scaleUp":{"selectPolicy":"Disabled"}})", 5, 20, 5, "ScaleUpLimit"},
           {R"({"scaleUp":{"selectPolicy":"Min"}})", 10, 50, 14, "ScaleUpLimit"},
           {R"({"scaleDown":{"policies":[{"type":"Pods","value":2,"periodSeconds":60}]}})", 10, 3,
            8, "ScaleDownLimit"},
           {R"({"scaleDown":{"policies":[{"type":"Percent","value":25,"periodSeconds":60}]}})", 10,
            3, 7, "ScaleDownLimit"},
       }) {
    json::object spec{{"behavior", json::parse(c.behavior)}};
    Limited out = limit(behavior_of(spec), {2, 50}, c.history, c.current, c.proposed, kNow);
    EXPECT_EQ(out.replicas, c.wanted) << c.behavior << " " << c.current << "→" << c.proposed;
    EXPECT_EQ(out.reason, c.reason) << c.behavior << " " << c.current << "→" << c.proposed;
  }
}

struct AutoscalerPlan : ::testing::Test {
  Plan run(const std::string& pods, const std::string& metrics, Result<Scale> scale) {
    json::value value = json::parse(
        R"({"metadata":{"name":"a","namespace":"d","generation":3},
            "spec":{"minReplicas":2,"maxReplicas":6,"metrics":[)" +
        metrics + "]}}");
    Object object = stored("autoscaling", "horizontalpodautoscalers", value);
    Target target(pods);
    return plan({object, value.as_object(), scale, target.pods, target.loads, readings}, &history,
                kNow);
  }
  static std::string condition(const Plan& plan, std::string_view type) {
    for (const json::value& c : array_in(plan.status, "conditions")) {
      if (text_in(c.as_object(), "type") == type)
        return std::string(text_in(c.as_object(), "status")) + " " +
               std::string(text_in(c.as_object(), "reason"));
    }
    return "";
  }
  static Scale scale(int64_t replicas) {
    return {.wanted = replicas, .present = replicas, .selector = "a=b"};
  }

  const std::string cpu =
      R"({"type":"Resource","resource":{"name":"cpu","target":{"type":"Utilization","averageUtilization":50}}})";
  History history;
  Readings readings;
};

TEST_F(AutoscalerPlan, ScalesAndReports) {
  Plan plan = run("100 100", cpu, scale(2));
  EXPECT_EQ(plan.replicas, 4);
  EXPECT_EQ(plan.reason, "cpu resource utilization (percentage of request) above target");
  EXPECT_EQ(condition(plan, "AbleToScale"), "True SucceededRescale");
  EXPECT_EQ(condition(plan, "ScalingActive"), "True ValidMetricFound");
  EXPECT_EQ(condition(plan, "ScalingLimited"), "False DesiredWithinRange");
  EXPECT_EQ(json::serialize(plan.status.at("currentMetrics")),
            R"([{"type":"Resource","resource":{"name":"cpu","current":)"
            R"({"averageValue":"100m","averageUtilization":100}}}])");
}

TEST_F(AutoscalerPlan, KeepsTheBoundsWithoutMetrics) {
  EXPECT_EQ(run("", cpu, scale(1)).replicas, 2);
  EXPECT_EQ(run("", cpu, scale(9)).replicas, 6);
  Plan off = run("", cpu, scale(0));
  EXPECT_FALSE(off.replicas);
  EXPECT_EQ(condition(off, "ScalingActive"), "False ScalingDisabled");
}

TEST_F(AutoscalerPlan, ReportsWhatItCantDo) {
  Plan lost = run("", cpu, Error(Code::kNotFound, "no such Deployment"));
  EXPECT_EQ(condition(lost, "AbleToScale"), "False FailedGetScale");
  Plan silent = run("- -", cpu, scale(2));
  EXPECT_FALSE(silent.replicas);
  EXPECT_EQ(condition(silent, "ScalingActive"), "False FailedGetResourceMetric");
  ASSERT_FALSE(silent.events.empty());
  EXPECT_EQ(silent.events[0].reason, "FailedGetResourceMetric");
  EXPECT_EQ(
      silent.events[1].message,
      "invalid metrics (1 invalid out of 1), first error is: failed to get cpu resource "
      "metric value: failed to get cpu utilization: did not receive metrics for targeted pods "
      "(pods might be unready)");
  const std::string external =
      R"({"type":"External","external":{"metric":{"name":"queue"},"target":{"type":"Value","value":"1"}}})";
  EXPECT_EQ(condition(run("100 100", external, scale(2)), "ScalingActive"),
            "False FailedGetExternalMetric");
  EXPECT_EQ(run("100 100", external + "," + cpu, scale(2)).replicas, 4) << "more is safe";
  EXPECT_FALSE(run("10 10 10", external + "," + cpu, scale(3)).replicas) << "less isn't";
}

TEST_F(AutoscalerPlan, MetricsOfAdaptersAreReportedAsMissing) {
  struct Case {
    const char *metric, *reason, *message;
  };
  for (const Case& c :
       {Case{
            R"({"type":"Pods","pods":{"metric":{"name":"hits"},)"
            R"("target":{"type":"AverageValue","averageValue":"1"}}})",
            "False FailedGetPodsMetric",
            "unable to get metric hits: unable to fetch metrics from custom metrics API: no custom "
            "metrics API (custom.metrics.k8s.io) registered"},
        Case{R"({"type":"Object","object":{"metric":{"name":"hits"},)"
             R"("describedObject":{"apiVersion":"v1","kind":"Service","name":"web"},)"
             R"("target":{"type":"Value","value":"1"}}})",
             "False FailedGetObjectMetric",
             "unable to get metric hits: Service on d web/unable to fetch metrics from custom "
             "metrics API: no custom metrics API (custom.metrics.k8s.io) registered"},
        Case{R"({"type":"External","external":{"metric":{"name":"queue"},)"
             R"("target":{"type":"Value","value":"1"}}})",
             "False FailedGetExternalMetric",
             "unable to get external metric d/queue: unable to fetch metrics from external metrics "
             "API: no external metrics API (external.metrics.k8s.io) registered"}}) {
    Plan plan = run("100 100", c.metric, scale(2));
    EXPECT_EQ(condition(plan, "ScalingActive"), c.reason);
    ASSERT_EQ(plan.events.size(), 2u);
    EXPECT_EQ(plan.events[0].message, c.message);
  }
}

TEST_F(AutoscalerPlan, ScalesByWhatAggregatedServersReport) {
  struct Case {
    std::string metric;
    const char* items;
    int64_t replicas;
    const char* current;
  };
  auto external = [](const char* target) {
    return fmt::format(
        R"({{"type":"External","external":{{"metric":{{"name":"q"}},"target":{}}}}})", target);
  };
  for (const Case& c : std::initializer_list<Case>{
           {external(R"({"type":"Value","value":"10"})"), R"([{"value":"5"},{"value":"10"}])", 3,
            R"({"value":"15"})"},
           {external(R"({"type":"AverageValue","averageValue":"10"})"), R"([{"value":"31"}])", 4,
            R"({"averageValue":"15500m"})"},
           {external(R"({"type":"AverageValue","averageValue":"10"})"), R"([{"value":"21"}])", 2,
            R"({"averageValue":"10500m"})"},
           {external(R"({"type":"Value","value":"1m"})"), R"([{"value":"8E"}])", 6,
            R"({"value":"17592186044416"})"},
           {external(R"({"type":"Value","value":"1"})"), "[]", 2, "{}"},
           {R"({"type":"Pods","pods":{"metric":{"name":"hits"},"target":{"averageValue":"2"}}})",
            R"([{"describedObject":{"name":"p0"},"value":"2"},
                {"describedObject":{"name":"p1"},"value":"4"}])",
            3, R"({"averageValue":"3"})"},
           {cpu,
            R"([{"metadata":{"name":"p0"},"containers":[{"name":"c","usage":{"cpu":"75000000n"}}]},
                {"metadata":{"name":"p1"},"containers":[{"name":"c","usage":{"cpu":"75m"}}]}])",
            3, R"({"averageValue":"75m","averageUtilization":75})"}}) {
    history = {};
    readings = {{0, json::parse(c.items).as_array()}};
    Plan plan = run("1 1", c.metric, scale(2));
    EXPECT_EQ(plan.replicas.value_or(2), c.replicas) << c.items;
    const json::object& status = array_in(plan.status, "currentMetrics").at(0).as_object();
    EXPECT_EQ(json::serialize(object_in(std::next(status.begin())->value(), "current")), c.current);
  }
}

TEST(AutoscalerAdapters, AreAskedInTheNamespaceOfTheAutoscaler) {
  MetricScope scope{"d", "app=web", schema::builtin_registry(), [](const std::string& name) {
                      return name == "v1beta1.custom.metrics.k8s.io";
                    }};
  auto query = [&](const char* metric) {
    return json::serialize(*query_for(json::parse(metric), scope));
  };
  EXPECT_EQ(query(R"({"type":"External"})"), "{}");
  EXPECT_EQ(
      query(
          R"({"type":"Pods","pods":{"metric":{"name":"m","selector":{"matchLabels":{"a":"b"}}}}})"),
      R"({"metricLabelSelector":"a=b","labelSelector":"app=web",)"
      R"("path":"/apis/custom.metrics.k8s.io/v1beta1/namespaces/d/pods/*/m"})");
  EXPECT_TRUE(query(R"({"type":"Object","object":{"metric":{"name":"m"},"describedObject":
      {"apiVersion":"networking.k8s.io/v1","kind":"Ingress","name":"web"}}})")
                  .ends_with(R"(/namespaces/d/ingresses.networking.k8s.io/web/m"})"));
  EXPECT_TRUE(query(R"({"type":"Object","object":{"metric":{"name":"m"},"describedObject":
      {"kind":"Namespace","name":"other"}}})")
                  .ends_with(R"(/namespaces/d/metrics/m"})"));
}

TEST_F(AutoscalerPlan, ReportsTheObservedGeneration) {
  EXPECT_EQ(run("50 50", cpu, scale(2)).status.at("observedGeneration").to_number<int>(), 3);
}

TEST_F(AutoscalerPlan, ScalesByOneContainer) {
  const std::string container =
      R"({"type":"ContainerResource","containerResource":{"name":"cpu","container":"c",)"
      R"("target":{"type":"Utilization","averageUtilization":50}}})";
  Plan plan = run("100 100", container, scale(2));
  EXPECT_EQ(plan.replicas, 4);
  EXPECT_EQ(json::serialize(plan.status.at("currentMetrics")),
            R"([{"type":"ContainerResource","containerResource":{"name":"cpu","current":)"
            R"({"averageValue":"100m","averageUtilization":100},"container":"c"}}])");
  Plan silent = run("- -", container, scale(2));
  EXPECT_EQ(condition(silent, "ScalingActive"), "False FailedGetContainerResourceMetric");
}

}  // namespace
}  // namespace kubus::controllers::autoscaler
