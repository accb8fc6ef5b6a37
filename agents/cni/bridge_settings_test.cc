#include "agents/cni/bridge_settings.h"

#include <gtest/gtest.h>

#include <boost/json/parse.hpp>

#include "schemas/lib/base/replaced.h"

namespace kubus::cni {
namespace {

constexpr const char* kUsual = R"({"cniVersion": "0.4.0", "name": "kb1", "type": "bridge",
  "bridge": "kb1", "mtu": 1400, "isGateway": true, "hairpinMode": true,
  "ipam": {"type": "host-local", "dataDir": "/a", "ranges": [[{"subnet": "10.244.3.0/24"}]],
           "routes": [{"dst": "0.0.0.0/0"}]}})";

std::optional<BridgeSettings> settings_in(const std::string& text) {
  return usual_bridge_settings(boost::json::parse(text).as_object());
}

TEST(BridgeSettings, AreReadFromTheUsualConfiguration) {
  BridgeSettings found = settings_in(kUsual).value_or(BridgeSettings());
  EXPECT_EQ(found.bridge, "kb1");
  EXPECT_EQ(found.mtu, 1400u);
  EXPECT_EQ(found.address_folder, "/a/kb1");
  EXPECT_EQ(ip::text_of(found.gateway()), "10.244.3.1");
}

TEST(BridgeSettings, EverythingElseIsLeftToTheStandardPlugin) {
  const std::pair<const char*, const char*> changes[] = {
      {R"("isGateway")", R"("ipMasq": true, "isGateway")"},
      {R"("hairpinMode": true)", R"("hairpinMode": false)"},
      {"}]],", R"(}], [{"subnet": "fd00::/64"}]],)"},
      {"}]],", R"(, "rangeStart": "10.244.3.9"}]],)"},
      {"10.244.3.0/24", "fd00::/64"},
      {"10.244.3.0/24", "10.244.3.0/31"},
      {"0.0.0.0/0", "10.0.0.0/8"},
      {"1400", "-1"}};
  for (const auto& [before, after] : changes)
    EXPECT_FALSE(settings_in(replaced(kUsual, before, after))) << after;
  EXPECT_FALSE(settings_in("{}"));
}

}  // namespace
}  // namespace kubus::cni
