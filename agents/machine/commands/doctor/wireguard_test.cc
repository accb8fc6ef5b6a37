#include "agents/machine/commands/doctor/wireguard.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "schemas/lib/codec/codec.h"

namespace kubus::machine::commands {
namespace {

Object node_of(char name, const char* tunnel_address, const char* unreached, bool ready = true) {
  const schema::KindInfo& kind = schema::builtin_kind("", "nodes");
  std::vector<codec::Problem> problems;
  std::string text = fmt::format(
      R"({{"metadata":{{"name":"{}","annotations":{{"kubus.io/wireguard-key":"{}A=",
        "kubus.io/wireguard-port":"4228","kubus.io/wireguard-address":"{}",
        "kubus.io/wireguard-unreached":"{}"}}}},
        "status":{{"conditions":[{{"type":"Ready","status":"{}"}}]}}}})",
      name, std::string(42, name), tunnel_address, unreached, ready ? "True" : "Unknown");
  return *Object::from(kind, Payload(*codec::from_json(kind, text, &problems)));
}

TEST(Wireguard, APairBehindNatIsNamedOnceAndOnlyIfOneReportsIt) {
  std::vector<Object> nodes{node_of('a', "", ""), node_of('c', "198.19.0.3", "d"),
                            node_of('d', "198.19.0.4", "c"), node_of('e', "198.19.0.5", "")};
  Check check = judge_wireguard(nodes, nodes);
  EXPECT_TRUE(check.problems.empty());
  ASSERT_EQ(check.warnings.size(), 1u);
  EXPECT_EQ(check.warnings[0].what, "c and d are both behind NAT, and c gets no answers from d");
}

TEST(Wireguard, OnlyReportsByAndAboutReadyNodesCount) {
  std::vector<Object> nodes{node_of('a', "", ""), node_of('b', "", "", false),
                            node_of('c', "198.19.0.3", "a,b,gone"),
                            node_of('d', "198.19.0.4", "a", false)};
  Check check = judge_wireguard(nodes, nodes);
  ASSERT_EQ(check.problems.size(), 1u);
  EXPECT_EQ(check.problems[0].what, "c, which is behind NAT, gets no answers from a");
}

}  // namespace
}  // namespace kubus::machine::commands
