// From a Tap's rows to the bus, the files and the metrics.
#include "agents/kubelet/calls/call_meter.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <filesystem>

#include "bus/call_subjects.h"
#include "bus/kit/testing/cluster.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/request_files/answers.h"
#include "services/common/kinds/settings/cluster_settings.h"

namespace kubus::kubelet {
namespace {

using namespace std::chrono_literals;
using kit::testing::parse;

struct ScriptedTap final : Tap {
  ScriptedTap(std::vector<TapRow>& r, Status& s) : rows(r), watched(s) {}
  Status watch(const std::string&, const std::vector<std::string>&) override { return watched; }
  void forget(const std::string&) override {}
  std::vector<TapRow> drain() override { return std::exchange(rows, {}); }

  std::vector<TapRow>& rows;
  Status& watched;
};

struct CallMeterTest : testing::Test {
  CallMeterTest() {
    dir = ::mkdtemp(dir.data());
    c.put("pods", "shop", R"({"metadata":{"name":"web-0","uid":"u","ownerReferences":[
        {"apiVersion":"apps/v1","kind":"StatefulSet","name":"web","uid":"o","controller":true}]}})");
    pod = c.store.find(kit::testing::key("pods", "shop", "web-0"));
    heard = ports.bus.subscribe(
        bus::call_figures_in(client.subjects(), "shop"), [this](const bus::Message& m) {
          last = calls::decode(as_text(m.payload.view())).value_or(calls::Figures());
        });
    set(true);
    restart();
  }
  ~CallMeterTest() override {
    meter.reset();
    std::filesystem::remove_all(dir);
  }

  void set(bool on) {
    c.store.put(*settings::key().kind, "",
                {{"metadata", {{"name", "cluster"}}}, {"spec", {{"measureCalls", on}}}});
    c.world.run_for(4s);
  }
  void restart() {
    auto open = [this]() -> Result<std::unique_ptr<Tap>> {
      if (!opened) return opened.error();
      return std::unique_ptr<Tap>(std::make_unique<ScriptedTap>(rows, watched));
    };
    auto remove = [this] {
      ++removals;
      return Status();
    };
    meter = std::make_unique<CallMeter>(
        ports, client,
        CallMeter::Options{
            {open, remove}, "n1", dir, 1 << 30, [this](const std::string& s) { state = s; }});
    const SandboxStatus sandbox{.id = "s", .ready = true, .ips = {"10.1.0.1"}};
    meter->observe(pod, &sandbox);
    c.world.run_for(4s);
  }
  void slice(const char* service, const char* endpoint) {
    c.store.put(
        kit::testing::kind("endpointslices", "discovery.k8s.io"), "shop",
        parse(fmt::format(
            R"({{"metadata":{{"name":"{0}-1","labels":{{"kubernetes.io/service-name":"{0}"}}}},
            "addressType":"IPv4","ports":[{{"port":80}}],"endpoints":[{1}]}})",
            service, endpoint)));
  }
  // Returns the destination that is published for such a call.
  std::string call(const std::string& address, uint16_t port = 80,
                   calls::Tally tally = {.answers = 1}) {
    c.world.run_for(100ms);
    last = {};
    rows.push_back({std::string(pod.uid()), calls::PeerType::kAddress, address, port, tally});
    c.world.run_for(2100ms);
    return last.rows.empty() ? "" : last.rows.begin()->first.peer.text();
  }
  std::map<calls::Place, calls::Tally> kept_rows(kept::Query query) const {
    query.until_ns = ports.clock.wall_ns();
    query.step_seconds = UINT32_MAX;
    std::map<calls::Place, calls::Tally> out;
    calls::each_record(requests::read_calls(dir + "/requests", {"shop", query}),
                       [&](const calls::Figures& sum) { out = sum.rows; });
    return out;
  }

  kit::testing::Cluster c{1};
  bus::Ports ports = c.host("kubelet").ports();
  kit::Client client{ports, c.client_options("kubelet:n1")};
  std::string dir = testing::TempDir() + "calls-XXXXXX", state;
  Object pod;
  std::vector<TapRow> rows;
  Status opened, watched;
  int removals = 0;
  calls::Figures last;
  std::unique_ptr<bus::Subscription> heard;
  std::unique_ptr<CallMeter> meter;
};

TEST_F(CallMeterTest, NamesOnlyServicesOfTheCallersNamespace) {
  c.put("services", "shop",
        R"({"metadata":{"name":"db"},"spec":{"clusterIPs":["10.96.0.7","fd96::7"]}})");
  c.put("services", "bank", R"({"metadata":{"name":"vault"},"spec":{"clusterIPs":["10.96.0.8"]}})");
  for (const char* service : {"alias", "queue"})
    slice(
        service,
        R"({"addresses":["10.1.0.2"],"conditions":{"ready":false},"targetRef":{"name":"queue-0"}})");
  slice("outside", R"({"addresses":["192.0.2.1"]})");
  EXPECT_EQ(call("fd96::7", 81), "db");
  EXPECT_EQ(last.start % 2, 0);
  EXPECT_EQ(call("10.96.0.8"), "10.96.0.8:80");
  EXPECT_EQ(call("10.1.0.2", 81), "queue");
  EXPECT_EQ(call("192.0.2.1"), "outside");
  EXPECT_EQ(call("192.0.2.1", 22), "192.0.2.1:22");
  EXPECT_THAT(
      metrics::text(),
      testing::HasSubstr(
          R"({destination="db",event="answers",namespace="shop",workload="statefulset/web"} 1)"));
}

TEST_F(CallMeterTest, ARemovedEndpointKeepsItsNameWhileCallsFail) {
  slice("db", R"({"addresses":["10.1.0.2"]},{"addresses":["10.1.0.3"]})");
  slice("db", "");
  slice("next", R"({"addresses":["10.1.0.3"]})");
  EXPECT_EQ(call("10.1.0.3"), "next");
  for (int i = 0; i < 2; ++i) {
    c.world.run_for(10min);
    EXPECT_EQ(call("10.1.0.2", 80, {.unanswered = 1}), "db");
  }
  c.world.run_for(17min);
  EXPECT_EQ(call("10.1.0.2"), "10.1.0.2:80");
}

TEST_F(CallMeterTest, FormerNamesEndWithTheLastPodOfTheNamespace) {
  slice("db", R"({"addresses":["10.1.0.2"]})");
  slice("db", "");
  c.world.run_for(500ms);
  meter->release(std::string(pod.uid()));
  EXPECT_EQ(call("10.1.0.2"), "db");
  const SandboxStatus sandbox{.id = "t", .ready = true, .ips = {"10.1.0.1"}};
  meter->observe(pod, &sandbox);
  EXPECT_EQ(call("10.1.0.2"), "10.1.0.2:80");
}

TEST_F(CallMeterTest, KeepsBoundedMinutesForThePresentNamespaceUntilAPurge) {
  for (uint16_t port = 1; port <= 100; ++port) call("192.0.2.1", port);
  meter.reset();
  const auto all = kept_rows({.owner = "statefulset-web", .detailed = true});
  ASSERT_EQ(all.size(), 65u);
  EXPECT_EQ(all.at({"statefulset/web", "web-0", {calls::PeerType::kOthers, ""}}).answers, 36u);
  const auto folders = requests::files_by_route(dir + "/requests", "shop", "");
  for (const requests::KeptFile& file : folders.at(0)) {
    if (file.series == requests::Series::kCallIntervals) std::filesystem::remove(file.path);
  }
  EXPECT_EQ(kept_rows({.detailed = true}), all);
  EXPECT_EQ(kept_rows({}).begin()->first.pod, "");
  EXPECT_TRUE(kept_rows({.owner = "deployment-web"}).empty());
  EXPECT_TRUE(kept_rows({.after = pod.revision().value()}).empty());
  EXPECT_EQ(requests::read_figures(dir + "/requests", {"shop", {ports.clock.wall_ns()}}), "");
  EXPECT_TRUE(requests::purge_files(dir + "/requests",
                                    {{kept::purge_key("shop", "statefulset-web"), 100}}));
  EXPECT_TRUE(kept_rows({}).empty());
}

TEST_F(CallMeterTest, RemovesFiltersOnceIfTheSettingEndedWhileTheKubeletWasDown) {
  meter.reset();
  set(false);
  restart();
  restart();
  EXPECT_EQ(removals, 1);
  EXPECT_EQ(state, "off");
}

TEST_F(CallMeterTest, ReportsWhyItCannotMeasure) {
  watched = Error(Code::kNotFound, "no veth");
  restart();
  EXPECT_EQ(state, "no veth");
  watched = {};
  c.world.run_for(1min);
  EXPECT_EQ(state, "on");
  opened = Error(Code::kInternal, "no eBPF");
  restart();
  meter->release(std::string(pod.uid()));
  EXPECT_EQ(call("10.1.0.2"), "");
  EXPECT_EQ(state, "no eBPF");
}

TEST_F(CallMeterTest, WaitsForTheUpgradeOfTheStoreWithoutAFault) {
  c.store.refuse(true, Code::kForbidden);
  restart();
  c.world.run_for(2min);
  EXPECT_THAT(metrics::text(), testing::HasSubstr("clustersettings.kubus.io\"} 0"));
  c.store.refuse(false);
  c.world.run_for(15s);
  EXPECT_EQ(call("10.1.0.2"), "10.1.0.2:80");
}

}  // namespace
}  // namespace kubus::kubelet
