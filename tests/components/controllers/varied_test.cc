// Workloads with random labels, annotations, names, key orders and optional fields.
#include <boost/json/parse.hpp>

#include "tests/components/controllers/world.h"
#include "tests/sim/workload/variety.h"

namespace kubus::controllers::testing {
namespace {

// Checks that each template gets one object of the resource `versions`, also when it returns with
// its keys in another order, and that the controllers then stop writing.
void expect_one_version_for_each_template(const char* resource, const char* versions) {
  const boost::json::value plain = boost::json::parse(R"({"metadata":{},"spec":{
      "selector":{"matchLabels":{"app":"a"}},
      "template":{"metadata":{"labels":{"app":"a"}},
                  "spec":{"containers":[{"name":"c","image":"one"}]}}}})");
  for (int seed = 1; seed <= 15; ++seed) {
    World w(seed, {"deployment", "replicaset", "statefulset", "daemonset"});
    bus::Random& random = w.api.world.random();
    std::string name = sim::varied_name(seed, random);
    boost::json::value first = sim::varied(plain, random), second = sim::varied(plain, random);
    for (auto* version : {&first, &second}) {
      version->at("metadata").as_object()["name"] = name;
      version->at("metadata").as_object()["namespace"] = "default";
    }
    second.at("spec").at("template").at("spec").at("containers").at(0).at("image") = "two";
    SCOPED_TRACE(boost::json::serialize(first) + "\n" + boost::json::serialize(second));

    auto created = w.api.create(resource, "default", boost::json::serialize(first));
    ASSERT_TRUE(created) << created.message();
    w.run(std::chrono::seconds(1));
    ASSERT_EQ(w.names(versions, "default").size(), 1u);
    for (const auto* version : {&second, &first, &second}) {
      auto updated = w.api.update(resource, sim::shuffled(*version, random));
      ASSERT_TRUE(updated) << updated.message();
      w.run(std::chrono::seconds(1));
      ASSERT_EQ(w.names(versions, "default").size(), 2u);
    }
    w.run();
    uint64_t settled = w.revision();
    w.run(std::chrono::minutes(1));
    ASSERT_EQ(w.revision(), settled);
  }
}

TEST(VariedTemplates, HaveOneReplicaSetEach) {
  expect_one_version_for_each_template("deployments", "replicasets");
}

TEST(VariedTemplates, HaveOneControllerRevisionEach) {
  expect_one_version_for_each_template("statefulsets", "controllerrevisions");
  expect_one_version_for_each_template("daemonsets", "controllerrevisions");
}

}  // namespace
}  // namespace kubus::controllers::testing
