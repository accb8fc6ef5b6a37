#include "services/bridge/sinks/standby_text.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>

#include "bus/kit/testing/cluster.h"
#include "services/common/kinds/storage/standbys.h"

namespace kubus::bridge {
namespace {

struct StandbyTextTest : ::testing::Test {
  Object put(const schema::KindInfo& kind, const std::string& name, const std::string& body) {
    c.store.put(
        kind, "shop",
        boost::json::parse(fmt::format(R"({{"metadata":{{"name":"{}"}},{}}})", name, body)));
    return c.store.find({&kind, "shop", name});
  }
  Object standby(const std::string& name, const char* automatic, const char* reason = "",
                 const char* obstacle = "") {
    return put(standbys::kind(), name,
               fmt::format(R"("spec":{{"source":"a","nodeName":"b"}},"status":{{"phase":"Current",)"
                           R"("automatic":"{}","automaticMessage":"{}","obstacle":"{}"}})",
                           automatic, reason, obstacle));
  }
  std::string about_node(const std::vector<Object>& all) {
    TargetContext context{ports, client, "shop", "s", "uid", {}};
    context.sees_problems_in = [](std::string_view) { return true; };
    Message message;
    message.name = "a";
    add_standbys(all, context, &message);
    return message.sentence.plain();
  }
  static std::string details(const char* reason, const char* impact, const Object& witness) {
    Message message;
    message.type = Message::Type::kOpened;
    message.ns = "shop";
    message.name = witness.name();
    message.reason = reason;
    message.impact = impact;
    EXPECT_TRUE(storage_witness_of(message) == witness.key());
    add_storage_details(witness, 0, &message);
    return message.sentence.plain();
  }

  kit::testing::Cluster c;
  bus::Ports ports = c.host("bridge").ports();
  kit::Client client{ports, c.client_options("bridge")};
};

TEST_F(StandbyTextTest, ALostNodeGetsACommandOnlyForClaimsThatNeedOne) {
  const std::string by_itself = ". If it stays down, pvc/data in shop fails over to b by itself";
  for (const char* state : {"Armed", "Due"})
    EXPECT_EQ(about_node({standby("data", state)}), by_itself);
  for (const char* state : {"Suspended", "Armed"}) {
    EXPECT_EQ(
        about_node({standby("logs", state, "it waits"), standby("data", "Armed")}),
        by_itself +
            ". If it stays down, run kubus node failover a. The standby of pvc/logs in shop is "
            "less than 30 seconds old (no automatic failover now: it waits)");
  }
}

TEST_F(StandbyTextTest, AnObstacleWouldAlsoStopTheCommand) {
  EXPECT_EQ(
      details("FailoverNeeded", "Its node is down", standby("data", "Due", "full", "full")),
      ". Its automatic failover is Due: full. Remove that obstacle, and it fails over by itself");
  EXPECT_EQ(details("FailoverNeeded", "Its node is down", standby("data", "", "", "full")),
            ". First remove this obstacle: full. To continue on b with a copy that is less than 30 "
            "seconds old, run kubus node failover a");
}

TEST_F(StandbyTextTest, ABlockedFailoverHasItsReasonAndTheCommand) {
  EXPECT_EQ(details("FailoverNeeded", "Its node is down", standby("data", "Due", "it waits")),
            ". Its automatic failover is Due: it waits. To continue on b with a copy that is less "
            "than 30 seconds old, run kubus node failover a");
  EXPECT_TRUE(details("FailoverNeeded", "Its node can't use its pool", standby("data", ""))
                  .ends_with("run kubus node failover a --force"));
  EXPECT_EQ(details("StandbyAtRisk", "", standby("data", "Refused", "hostNetwork")),
            ". Its automatic failover is Refused: hostNetwork");
}

TEST_F(StandbyTextTest, AFailoverNamesTheClaimsTheLostSecondsAndTheWayToReadThem) {
  const Object move = put(moves::kind(), "m", R"("spec":{"claim":"data"},"status":{
    "source":"a","target":"b","standby":"0123abcd-ef","attempt":1,
    "volumes":[{"claim":"data"},{"claim":"wal"}],
    "copy":{"attempt":1,"state":"Verified","time":"2027-01-02T10:00:50Z"}})");
  EXPECT_EQ(
      details("FailedOver", "", move),
      ". pvc/data, pvc/wal went from a to b. The writes between 2027-01-02T10:00:50Z and "
      "2027-01-02T10:01:06Z are lost. To read them once a is back with its "
      "disk, run kubus volume clone data data-aside-0123abcd --at data-aside-0123abcd -n shop");
}

}  // namespace
}  // namespace kubus::bridge
