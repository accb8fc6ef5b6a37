#include "agents/kubelet/reclaim/pool_yield.h"

#include <gtest/gtest.h>

#include "agents/kubelet/testing.h"
#include "services/common/kinds/storage/pool_room.h"

namespace kubus::kubelet {
namespace {

// The pool has shares for two volumes, and the namespace "blog" is confined.
class PoolYieldTest : public testing::Test {
 protected:
  void add(const std::string& name, const std::string& ns, const std::string& phase,
           bool is_marked = false) {
    volumes[{"", name}] = object_of(
        "persistentvolumes",
        R"({"metadata":{"name":")" + name +
            R"(","labels":{"kubernetes.io/hostname":"n"},"annotations":{)" +
            (is_marked ? R"("kubus.io/yields-share":"true",)" : "") +
            R"("pv.kubernetes.io/provisioned-by":"kubus.io/local","kubus.io/directory-created":"yes"}},
        "spec":{"capacity":{"storage":"100"},"persistentVolumeReclaimPolicy":"Delete",
        "local":{"path":"/k/pool/volumes/)" +
            name + R"("},"claimRef":{"name":"data","uid":"u",
        "namespace":")" +
            ns + R"("}},"status":{"phase":")" + phase + "\"}}");
  }
  PoolYield plan(bool is_full) const {
    return plan_pool_yield(
        node, volumes, [](std::string_view ns) { return ns == "blog"; }, is_full);
  }
  bool has_share() const { return storage::check_pool_room(node, volumes, {{"new", 100}}).ok(); }

  Object node = object_of(
      "nodes", R"({"metadata":{"name":"n","annotations":{"kubus.io/pool-bytes":"600"}}})");
  storage::Objects volumes;
};

using Marks = std::map<std::string, bool>;
using Names = std::set<std::string>;

TEST_F(PoolYieldTest, ADeletedClaimStaysUntilItsShareIsTaken) {
  add("old", "blog", "Released");
  add("other", "wiki", "Released");
  EXPECT_FALSE(has_share());
  EXPECT_EQ(plan(false).marks, (Marks{{"old", true}}));
  add("old", "blog", "Released", true);
  EXPECT_TRUE(has_share());
  EXPECT_EQ(plan(false).marks, Marks());
  EXPECT_EQ(plan(false).droppable, Names());
  add("new", "shop", "Bound");
  EXPECT_EQ(plan(false).droppable, Names{"old"});
}

TEST_F(PoolYieldTest, AnUndoReservesTheShareAgain) {
  add("old", "blog", "Bound", true);
  add("other", "shop", "Bound");
  EXPECT_FALSE(has_share());
  EXPECT_EQ(plan(true).marks, (Marks{{"old", false}}));
  EXPECT_EQ(plan(true).droppable, Names());
}

TEST_F(PoolYieldTest, AFullPoolDropsItOnlyForANeighbour) {
  add("old", "blog", "Released");
  add("new", "blog", "Bound");
  EXPECT_EQ(plan(true).droppable, Names());
  add("new", "shop", "Bound");
  EXPECT_EQ(plan(false).droppable, Names());
  EXPECT_EQ(plan(true).droppable, Names{"old"});
}

}  // namespace
}  // namespace kubus::kubelet
