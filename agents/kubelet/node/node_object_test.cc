#include "agents/kubelet/node/node_object.h"

#include <gtest/gtest.h>

#include <boost/json/parse.hpp>

#include "schemas/lib/codec/codec.h"

namespace kubus::kubelet {
namespace {

namespace json = boost::json;

constexpr int64_t kNow = 1'700'000'000, kHeartbeat = 300;

const schema::KindInfo& nodes() {
  return schema::builtin_kind("", "nodes");
}

Object stored(const json::value& node) {
  auto bytes = codec::from_value(nodes(), node, nullptr);
  EXPECT_TRUE(bytes.ok()) << bytes.error().message;
  return Object::trusted(nodes(), Payload(*std::move(bytes)));
}

NodeReport report() {
  NodeReport r;
  r.name = "n1";
  r.address = "192.0.2.1";
  r.version = "v1";
  r.ready = true;
  r.machine.cpus = 4;
  r.machine.memory_bytes = int64_t{8} << 30;
  r.machine.disk_bytes = int64_t{100} << 30;
  r.images = {{"web:1", {"web:1"}, {}, 7}};
  return r;
}

TEST(NodeStatus, IsOnlySentAfterAChange) {
  for (bool empty_machine : {false, true}) {
    NodeReport r = report();
    if (empty_machine) r.machine = {};
    Object node = stored(new_node(r, kNow));
    EXPECT_EQ(node_status_patch(node, r, kNow + 30, kHeartbeat), "");
    EXPECT_NE(node_status_patch(node, r, kNow + kHeartbeat, kHeartbeat), "") << "a sign of life";
  }
}

TEST(NodeStatus, KeepsTheAddressesOfACloudControllerUntilItsOwnChanges) {
  NodeReport r = report();
  json::value node = new_node(r, kNow);
  node.at("metadata").at("annotations").as_object()["alpha.kubernetes.io/provided-node-ip"] =
      r.address;
  node.at("status").at("addresses") = json::parse(R"([
      {"type":"InternalIP","address":"192.0.2.1"}, {"type":"InternalIP","address":"10.0.0.2"},
      {"type":"Hostname","address":"server-1"}])");
  EXPECT_EQ(node_status_patch(stored(node), r, kNow, kHeartbeat), "");
  r.address = "192.0.2.2";
  EXPECT_NE(node_status_patch(stored(node), r, kNow, kHeartbeat), "");
}

TEST(NodeStatus, ListsTheChanges) {
  Object node = stored(new_node(report(), kNow));
  NodeReport more = report(), none = report(), later = report(), full = report();
  more.images.push_back({"web:2", {"web:2"}, {}, 9});
  none.images.clear();
  later.version = "v2";
  full.pressure.disk = "the disk is full";
  for (const NodeReport& r : {more, none, later, full})
    EXPECT_NE(node_status_patch(node, r, kNow + 30, kHeartbeat), "");
}

}  // namespace
}  // namespace kubus::kubelet
