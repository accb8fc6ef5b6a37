#include "services/controllers/portowners/plan.h"

#include <gtest/gtest.h>

namespace kubus::controllers::portowners {
namespace {

using machine_ports::decode;
using machine_ports::Record;

std::string holders(const Record& record, std::string_view present, bool returns = true) {
  return machine_ports::encode(
      next_holders(record, decode(present), [&](const auto&) { return returns; }).all);
}

TEST(PortHolders, AnAbsentWorkloadKeepsItsPortWhileItReturns) {
  const std::string web = "80/TCP * a/deployment/web\n", other = "80/TCP * b/pod/p\n";
  Record record{true, decode("80/TCP * ingress"), decode(web)};
  EXPECT_EQ(holders(record, ""), web);
  EXPECT_EQ(holders(record, "", false), "");
  EXPECT_EQ(holders(record, other), other);
  record.assignments = decode("80/TCP * machine");
  EXPECT_EQ(holders(record, ""), "");
}

TEST(PortHolders, AnAbsentServiceYieldsToAProgram) {
  const std::string service = "80/TCP 10.0.0.1 a/service/web\n";
  EXPECT_EQ(holders({true, decode("80/TCP 127.0.0.1 machine"), decode(service)}, ""), service);
  EXPECT_EQ(holders({true, decode("80/TCP * machine"), decode(service)}, ""), "");
}

TEST(PortHolders, ALargeRangeLeavesRoomForOtherNamespaces) {
  machine_ports::Uses present;
  for (int port = 10'000; port < 20'000; ++port) present.push_back({port, "UDP", "", "a/pod/p"});
  present.push_back({25'000, "TCP", "", "b/pod/p"});
  const Holders next = next_holders({}, present, nullptr);
  EXPECT_EQ(next.all.size(), 101U);
  EXPECT_EQ(next.all.back().owner, "b/pod/p");
}

}  // namespace
}  // namespace kubus::controllers::portowners
