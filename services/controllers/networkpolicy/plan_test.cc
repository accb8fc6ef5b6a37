#include "services/controllers/networkpolicy/plan.h"

#include <gtest/gtest.h>

#include <boost/json/array.hpp>
#include <boost/json/parse.hpp>

#include "bus/kit/testing/cluster.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/policy/policy.h"

namespace kubus::controllers::networkpolicy {
namespace {

using Addresses = std::set<std::string>;

// Executes plans on a store in memory. A set has up to three addresses.
struct AddressSetPlan : ::testing::Test {
  std::vector<Object> all() {
    std::vector<Object> out;
    for (const auto& [key, object] : c.store.state().objects()) {
      if (key.kind->resource == "addresssets") out.push_back(object);
    }
    return out;
  }
  static boost::json::value value(const Object& set) {
    return codec::to_value(set.kind(), set.bytes());
  }
  // Returns the number of writes.
  size_t act(const Addresses& addresses) {
    Plan p = plan({"x", "pods", addresses}, all(), 3);
    for (const auto& set : p.create) c.store.put(kind, "d", set);
    for (const auto& change : p.change) {
      boost::json::value whole = value(change.set);
      whole.as_object()["spec"] = boost::json::parse(change.patch).at("spec");
      c.store.put(kind, "d", whole);
    }
    for (const Object& set : p.remove) c.store.erase(set.key());
    return p.create.size() + p.change.size() + p.remove.size();
  }
  size_t settle(const Addresses& addresses) {
    size_t writes = act(addresses);
    EXPECT_EQ(act(addresses), 0u);
    EXPECT_EQ(followed(), addresses);
    return writes;
  }
  // What a node reads: NAME, and the next ones as long as they are continued.
  Addresses followed() {
    Addresses out;
    for (size_t part = 0;; ++part) {
      std::string name = policy::part_name("x", part);
      Object set = c.store.find({&kind, "d", name});
      if (!set) ADD_FAILURE() << name;
      if (!set) return out;
      boost::json::value spec = value(set).at("spec");
      const auto* list = spec.as_object().if_contains("addresses");
      for (size_t i = 0; list && i < list->as_array().size(); ++i)
        out.emplace(list->at(i).as_string());
      const auto* continued = spec.as_object().if_contains("continued");
      if (!continued || !continued->as_bool()) return out;
    }
  }

  kit::testing::Cluster c;
  const schema::KindInfo& kind = kit::testing::kind("addresssets", "kubus.io");
};

TEST_F(AddressSetPlan, AnEmptySetExists) {
  EXPECT_EQ(settle({}), 1u);
  EXPECT_EQ(settle({"1"}), 1u);
  EXPECT_EQ(settle({}), 1u);
}

TEST_F(AddressSetPlan, FillsSetsBeforeCreatingOthers) {
  EXPECT_EQ(settle({"1", "2", "3"}), 1u);
  EXPECT_EQ(settle({"1", "2", "3", "4"}), 2u) << "a new one, and the first is continued";
  EXPECT_EQ(settle({"1", "3", "4"}), 1u) << "no address moves";
  EXPECT_EQ(settle({"1", "3", "4", "5"}), 1u);
  EXPECT_EQ(settle({"1", "3", "5"}), 2u) << "the last one isn't needed";
  EXPECT_EQ(all().size(), 1u);
}

TEST_F(AddressSetPlan, RepairsWhatOthersChanged) {
  settle({"1", "2", "3", "4", "5", "6", "7"});
  c.store.erase({&kind, "d", "x-1"});
  settle({"1", "2", "3", "4", "5", "6", "7"});
  c.store.put(kind, "d", kit::testing::parse(R"({"metadata":{"name":"x-9"}})"));
  EXPECT_EQ(settle({"1", "2", "3", "4", "5", "6", "7"}), 1u);
}

}  // namespace
}  // namespace kubus::controllers::networkpolicy
