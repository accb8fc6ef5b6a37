#include "services/common/kinds/machine_ports/owners.h"

#include <gtest/gtest.h>

#include "schemas/lib/codec/codec.h"

namespace kubus::machine_ports {
namespace {

// Returns the owner that is in the way of the use; "": none.
std::string obstacle(const Record& record, std::string_view wanted) {
  return record.obstacle_to(decode(wanted).at(0)).value_or(Use()).owner;
}

TEST(PortOwners, AListenerKeepsItsAddressAndProtocol) {
  Record record{.exclusive = true,
                .listeners = decode("22/TCP * machine\n53/UDP 127.0.0.53 machine\n")};
  EXPECT_EQ(obstacle(record, "22/TCP 10.0.0.1 a/pod/p"), "machine");
  EXPECT_EQ(obstacle(record, "22/TCP * a/pod/p host-network"), "machine");
  EXPECT_EQ(obstacle(record, "22/UDP * a/pod/p"), "");
  EXPECT_EQ(obstacle(record, "53/UDP * a/pod/p"), "machine");
  EXPECT_EQ(obstacle(record, "53/UDP 10.0.0.1 a/pod/p"), "");
  EXPECT_EQ(obstacle(record, "53/UDP * a/pod/p host-network"), "");
  record.exclusive = false;
  EXPECT_EQ(obstacle(record, "22/TCP * a/pod/p"), "");
}

TEST(PortOwners, AnAssignmentComesBeforeAHolderAndThatBeforeAListener) {
  Record record{true, decode("80/TCP * ingress"), decode("80/TCP * a/deployment/proxy")};
  EXPECT_EQ(obstacle(record, "80/TCP * a/deployment/proxy"), "");
  EXPECT_EQ(obstacle(record, "80/TCP * a/deployment/other"), "a/deployment/proxy");
  EXPECT_FALSE(record.foreign_obstacle_to(decode("80/TCP * a/pod/p").at(0)));
  EXPECT_TRUE(record.foreign_obstacle_to(decode("80/TCP * b/pod/p").at(0)));
  record.assignments = decode("80/TCP * b/pod/p");
  EXPECT_EQ(obstacle(record, "80/TCP * a/deployment/proxy"), "b/pod/p");
  EXPECT_EQ(obstacle(record, "80/TCP * b/pod/p"), "");
}

TEST(PortOwners, AHolderCannotWidenItsPortOverAListener) {
  const Record record{true, decode("22/TCP 10.0.0.1 machine"), decode("22/TCP 10.0.0.2 a/pod/p")};
  EXPECT_EQ(obstacle(record, "22/TCP * a/pod/p"), "machine");
}

TEST(PortOwners, AServiceYieldsToThePodsOfItsNamespace) {
  const Record record{.exclusive = true, .holders = decode("80/TCP 10.0.0.1 a/service/front")};
  EXPECT_EQ(obstacle(record, "80/TCP * a/daemonset/front"), "");
  EXPECT_EQ(obstacle(record, "80/TCP * b/daemonset/front"), "a/service/front");
}

TEST(PortOwners, AConflictIsAHiddenListener) {
  Record record{false, decode("22/TCP * machine\n80/TCP * ingress\n9100/TCP * machine"),
                decode("22/TCP * a/pod/p\n80/TCP * a/pod/p\n9100/TCP * a/pod/q host-network")};
  EXPECT_EQ(record.conflicts().size(), 2U);
  record.assignments = record.holders;
  EXPECT_EQ(record.conflicts().size(), 1U);
}

TEST(PortOwners, MalformedTextIsSkipped) {
  const std::string valid = "22/TCP * machine\n80/UDP fd00::1 a/pod/p host-network\n";
  EXPECT_EQ(encode(decode("\n0/TCP * machine\n70000/TCP * machine\n1/ICMP * machine\n" + valid +
                          "1/TCP * a/pod/<b>\n1/TCP * a//p\n1/TCP")),
            valid);
  EXPECT_TRUE(assignment_in("ports.kubus.io/80-TCP", "a/deployment/proxy"));
  EXPECT_FALSE(assignment_in("ports.kubus.io/80", "machine"));
  EXPECT_FALSE(assignment_in("ports.kubus.io/80-TCP", "a/deploy/proxy"));
}

TEST(PortOwners, ThePodsOfADeploymentHaveOneOwner) {
  auto owner_with = [](const std::string& kind, const std::string& name) {
    const schema::KindInfo& pods = schema::builtin_kind("", "pods");
    const std::string text =
        R"({"metadata":{"namespace":"a","name":"p","labels":{"pod-template-hash":"x1"},
        "ownerReferences":[{"controller":true,"kind":")" +
        kind + R"(","name":")" + name +
        R"("}]},"spec":{"containers":[{"ports":[{"containerPort":1,"hostPort":80}]}]}})";
    return uses_of(Object::trusted(pods, Payload(*codec::from_json(pods, text, nullptr))))
        .at(0)
        .owner;
  };
  EXPECT_EQ(owner_with("ReplicaSet", "web-x1"), "a/deployment/web");
  EXPECT_EQ(owner_with("ReplicaSet", "solo"), "a/replicaset/solo");
  EXPECT_EQ(owner_with("Job", "x\\n22/TCP * b/pod/p"), "a/pod/p");
}

}  // namespace
}  // namespace kubus::machine_ports
