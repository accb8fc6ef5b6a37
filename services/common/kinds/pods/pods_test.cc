#include "services/common/kinds/pods/pods.h"

#include <gtest/gtest.h>

#include "bus/kit/testing/cluster.h"

namespace kubus::pods {
namespace {

TEST(Pods, OwnAddresses) {
  kit::testing::Cluster c;
  auto address = [&](const std::string& spec, const std::string& status,
                     ip::Family family = ip::Family::kV4) {
    c.put("pods", "d",
          R"({"metadata":{"name":"p"},"spec":{)" + spec + R"(},"status":{)" + status + "}}");
    return address_of(c.store.find(kit::testing::key("pods", "d", "p")), family);
  };
  EXPECT_EQ(address("", R"("podIP":"10.0.0.1")"), "10.0.0.1");
  EXPECT_EQ(address("", ""), "");
  EXPECT_EQ(address("", R"("podIPs":[{"ip":"10.0.0.1"},{"ip":"fd00::1"}])", ip::Family::kV6),
            "fd00::1");
  EXPECT_EQ(address("", R"("podIP":"fd00::1")"), "");
  EXPECT_EQ(address(R"("hostNetwork":true)", R"("podIP":"10.0.0.1")"), "");
  EXPECT_EQ(address("", R"("podIP":"10.0.0.1","phase":"Succeeded")"), "");
}

}  // namespace
}  // namespace kubus::pods
