#include <gtest/gtest.h>

#include <boost/json/object.hpp>

#include "bus/kit/testing/cluster.h"
#include "services/common/kinds/pods/last_output.h"
#include "services/controllers/testing/process.h"

namespace kubus::controllers::lastoutputs {
namespace {

TEST(OutputExpiryTest, KeepsTheNewestHundredOfANamespaceForADay) {
  kit::testing::Cluster c;
  bus::Ports ports = c.host("controllers").ports();
  testing::Process process(ports, c.client_options("controllers"), {"lastoutputs"});
  auto report = [&](const char* ns, const std::string& name, int64_t age) {
    boost::json::object output;
    boost::json::object& meta = output["metadata"].emplace_object();
    meta["name"] = name;
    meta["annotations"].emplace_object()[pods::kOutputReported] =
        std::to_string(ports.clock.wall_seconds() - age);
    c.store.put(pods::last_output_kind(), ns, output);
  };
  auto exists = [&](const char* ns, const char* name) {
    return static_cast<bool>(c.store.find({&pods::last_output_kind(), ns, name}));
  };
  report("b", "alone", 1000);
  for (int i = 0; i <= 100; ++i) report("a", std::to_string(i), i);
  c.world.run_for(std::chrono::hours(1));
  EXPECT_FALSE(exists("a", "100"));
  EXPECT_TRUE(exists("a", "99"));
  EXPECT_TRUE(exists("b", "alone"));
  report("a", "50", 0);
  c.world.run_for(std::chrono::minutes(23 * 60 + 1));
  EXPECT_FALSE(exists("a", "0"));
  EXPECT_FALSE(exists("b", "alone"));
  EXPECT_TRUE(exists("a", "50"));
}

}  // namespace
}  // namespace kubus::controllers::lastoutputs
