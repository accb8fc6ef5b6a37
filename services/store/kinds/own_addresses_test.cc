#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "services/common/kinds/settings/cluster_settings.h"
#include "services/store/kinds/testing.h"

namespace kubus::store::kinds {
namespace {

class OwnAddresses : public testing::Test {
 protected:
  OwnAddresses() {
    add_node("member", "10.0.0.1", {{"node-role.kubernetes.io/control-plane", ""}});
    add_node("worker", "10.0.0.2", {});
    world.lookup.put(
        "Endpoints", "default", "kubernetes",
        json::parse(R"({"subsets":[{"addresses":[{"ip":"10.0.0.100"}]}]})").as_object());
  }
  void add_node(const char* name, const char* address, const json::object& labels) {
    json::object one{{"type", "InternalIP"}, {"address", address}};
    world.lookup.put("Node", "", name,
                     {{"metadata", json::object{{"labels", labels}}},
                      {"status", json::object{{"addresses", json::array{json::value(one)}}}}});
  }
  void set_visitors_address() {
    world.lookup.put(
        *settings::key().kind, "cluster",
        json::parse(R"({"metadata":{"name":"cluster"},"spec":{"ingressAddress":"10.0.0.101"}})"));
  }
  Result<json::object> create_service(const std::string& address, int port) {
    return world.create(
        World::kind("", "Service"),
        json::parse(R"({"metadata":{"name":"s"},"spec":{"externalIPs":[")" + address +
                    R"("],"ports":[{"port":)" + std::to_string(port) + "}]}}"));
  }
  std::string refusal_of_pod(const std::string& port) {
    const auto created = world.create(
        World::kind("", "Pod"),
        json::parse(R"({"metadata":{"name":"p"},"spec":{"containers":[{"name":"c","image":"i",)"
                    R"("ports":[{"containerPort":8080,)" +
                    port + "}]}]}}"));
    return created ? "" : created.error().message;
  }

  World world;
};

TEST_F(OwnAddresses, AServiceCannotTakeThem) {
  set_visitors_address();
  EXPECT_EQ(
      refusal(create_service("10.0.0.101", 443)),
      "services \"s\" is forbidden: spec.externalIPs: 10.0.0.101 with port 443 would take the "
      "traffic of all Ingresses");
  EXPECT_FALSE(create_service("10.0.0.100", 6443));
  EXPECT_FALSE(create_service("10.0.0.1", 4226));
}

TEST_F(OwnAddresses, OtherPortsAndAddressesStayFree) {
  set_visitors_address();
  EXPECT_EQ(refusal(create_service("10.0.0.101", 22)), "");
  EXPECT_EQ(refusal(create_service("10.0.0.1", 443)), "");
  EXPECT_EQ(refusal(create_service("10.0.0.2", 6443)), "");
}

TEST_F(OwnAddresses, MoreAddressesCauseNoMoreListings) {
  auto listings_for = [&](int count) {
    json::array addresses;
    for (int i = 1; i <= count; ++i) addresses.emplace_back("10.9.0." + std::to_string(i));
    json::value service = json::parse(R"({"metadata":{"name":"s"},"spec":{"ports":[
        {"name":"web","port":443},{"name":"api","port":6443}]}})");
    service.at("spec").as_object()["externalIPs"] = addresses;
    world.lookup.listings = 0;
    EXPECT_EQ(refusal(world.create(World::kind("", "Service"), service)), "");
    return world.lookup.listings;
  };
  EXPECT_EQ(listings_for(200), listings_for(1));
}

TEST_F(OwnAddresses, TheAddressOfTheApiNeedsNoListing) {
  auto listings_for = [&](const std::string& address) {
    world.lookup.listings = 0;
    EXPECT_THAT(refusal(create_service(address, 6443)), testing::HasSubstr("the control plane"));
    return world.lookup.listings;
  };
  EXPECT_EQ(listings_for("10.0.0.100"), listings_for("10.0.0.1") - 1);
}

TEST_F(OwnAddresses, AServiceThatHasOneCanStillChange) {
  json::object before = *create_service("10.0.0.101", 80);
  set_visitors_address();
  EXPECT_EQ(refusal(world.update(World::kind("", "Service"), before,
                                 with(before, "/spec/sessionAffinity", "ClientIP"))),
            "");
}

TEST_F(OwnAddresses, AHostPortCannotTakeTheVisitors) {
  EXPECT_EQ(refusal_of_pod(R"("hostPort":443)"), "");
  set_visitors_address();
  EXPECT_NE(refusal_of_pod(R"("hostPort":443)").find("hostPort 443 would take"), std::string::npos);
  EXPECT_EQ(refusal_of_pod(R"("hostPort":443,"hostIP":"10.0.0.2")"), "");
  EXPECT_EQ(refusal_of_pod(R"("hostPort":443,"protocol":"UDP")"), "");
  world.lookup.put(
      "Namespace", "", "golden",
      json::parse(R"({"metadata":{"labels":{"pod-security.kubernetes.io/enforce":"privileged"}}})")
          .as_object());
  EXPECT_EQ(refusal_of_pod(R"("hostPort":443)"), "");
}

}  // namespace
}  // namespace kubus::store::kinds
