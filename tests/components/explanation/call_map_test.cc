// The map of calls, with given measurements and the objects and permissions of a real store.
#include "services/history/kept/call_map.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <boost/json/serialize.hpp>

#include "tests/components/explanation/user_source.h"

namespace kubus::kept {
namespace {

using calls::PeerType;
using testing::ElementsAre;
using CallRows = std::map<calls::Place, calls::Tally>;

struct GivenCalls : Gauges {
  using Gauges::Gauges;
  Result<MeasuredCalls> calls(const std::string&, const Query& query, int64_t since) override {
    const CallRows& rows = query.step_seconds == 60 ? minute : hour_before;
    return MeasuredCalls{{{"default", "", since, query.step_seconds, rows}}, {}};
  }
  CallRows minute, hour_before;
};

class MapOfCalls : public testing::Test {
 protected:
  MapOfCalls() {
    const char* everything = R"({"apiGroups":["*"],"resources":["*"],"verbs":["*"]})";
    w_.grant("ann", "", "ann", everything);
    w_.grant("vic", "default", "vic", everything);
  }

  // Creates the Service NAME and the Deployment NAME-server, and returns the Service's address.
  std::string serve(const char* ns, const char* name) {
    EXPECT_TRUE(w_.create("deployments", ns,
                          fmt::format(R"({{"metadata":{{"name":"{0}-server"}},
      "spec":{{"selector":{{"matchLabels":{{"app":"{0}"}}}},"template":{{
        "metadata":{{"labels":{{"app":"{0}"}}}},
        "spec":{{"containers":[{{"name":"c","image":"a"}}]}}}}}}}})",
                                      name)));
    EXPECT_TRUE(w_.create("services", ns,
                          fmt::format(R"({{"metadata":{{"name":"{0}"}},
      "spec":{{"selector":{{"app":"{0}"}},"ports":[{{"port":80}}]}}}})",
                                      name)));
    return w_.get("services", ns, name).text("spec.clusterIP");
  }
  static calls::Place to(const std::string& name, PeerType type = PeerType::kService) {
    return {"deployment/web", "", {type, name, 80}};
  }
  static calls::Tally answered(uint64_t count, uint64_t ms) {
    calls::Tally out{.answers = count, .latency_sum_us = count * ms * 1000};
    out.latencies.at(requests::bucket_of(ms)) = count;
    return out;
  }
  CallMap read(const char* user, const char* subject = "", Revision revision = {}) {
    explanation::UserSource source(w_, user);
    GivenCalls gauges(source, {});
    gauges.minute = minute_;
    gauges.hour_before = hour_before_;
    auto map = read_call_map(source, gauges, {"default", subject, {revision, source.now_ns()}});
    EXPECT_TRUE(map && map->missing.empty());
    return map ? *map : CallMap();
  }

  store::testing::ApiWorld w_;
  CallRows minute_, hour_before_;
};

TEST_F(MapOfCalls, NamesAnotherNamespaceOnlyForWhoMayReadIt) {
  const std::string address = serve("kube-system", "ledger");
  minute_[to(address, PeerType::kAddress)] = {.refused = 3};
  const CallEdge named = read("ann").edges.at(0);
  EXPECT_EQ(destination_text(named), "ledger.kube-system:80");
  EXPECT_THAT(named.workloads, ElementsAre("deployment/ledger-server"));
  EXPECT_EQ(destination_text(read("vic").edges.at(0)), address + ":80");
  EXPECT_THAT(boost::json::serialize(to_json(read("vic"))),
              testing::Not(testing::ContainsRegex("ledger|kube-system")));
  EXPECT_TRUE(read("vic", "ledger").edges.empty());
}

TEST_F(MapOfCalls, NamesAnAddressByTheServicesOfThatTime) {
  const Revision before(
      w_.create("configmaps", "default", R"({"metadata":{"name":"a"}})").revision());
  minute_[to(serve("kube-system", "ledger"), PeerType::kAddress)] = answered(1, 1);
  EXPECT_EQ(read("ann", "", before).edges.at(0).peer.type, PeerType::kAddress);
}

TEST_F(MapOfCalls, SelectsBothEndsOfACall) {
  serve("default", "db");
  minute_ = {{to("db"), answered(1, 1)}, {to("deleted"), answered(1, 1)}};
  for (const char* caller : {"web", "deployment/web"})
    EXPECT_EQ(read("vic", caller).edges.size(), 2U) << caller;
  for (const char* callee : {"db", "service/db", "db-server", "deployment/db-server"})
    EXPECT_EQ(read("vic", callee).edges.size(), 1U) << callee;
  for (const char* other : {"server", "statefulset/web"})
    EXPECT_TRUE(read("vic", other).edges.empty()) << other;
}

TEST_F(MapOfCalls, MarksFailuresAndNewSlownessButNoLongPolls) {
  hour_before_ = {{to("hangs"), answered(900, 4)},
                  {to("locked"), answered(900, 4)},
                  {to("new"), answered(2, 1)},
                  {to("polled"), answered(600, 3000) += answered(300, 1)}};
  minute_ = {{to("hangs"), {.overdue = 2}},
             {to("locked"), answered(20, 3000)},
             {to("polled"), answered(20, 3000)},
             {to("new"), answered(20, 3000)},
             {to("noisy"), {.answers = 100, .errors = 1, .rejected = 50}},
             {to("shut"), {.refused = 1, .answers = 9, .denied = 8}}};
  std::vector<std::string> rows;
  for (const CallEdge& edge : read("vic").edges)
    rows.push_back(
        fmt::format("{} {} {}", edge.peer.name, state_name(edge), main_failure_name(edge)));
  EXPECT_THAT(rows, ElementsAre("shut failing denied", "hangs slow ", "locked slow ", "new ok ",
                                "noisy ok errors", "polled ok "));
}

}  // namespace
}  // namespace kubus::kept
