#include "agents/kubelet/cri/layer_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kubus::kubelet {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

// Two images with one base, and a container of each.
std::vector<LayerSnapshot> two_images() {
  return {{"base", "", "base 1"},
          {"web", "base", "web 2"},
          {"db", "base", "db 3"},
          {"web-container", "web"},
          {"db-container", "db"}};
}

TEST(LayerPlan, LeavesSyncedLayersAndTheirContainers) {
  EXPECT_THAT(doubtful_snapshots(two_images(), {"base 1", "web 2", "db 3"}, {}), IsEmpty());
}

TEST(LayerPlan, RemovesALayerThatWasUnpackedAgainSinceItsSync) {
  EXPECT_THAT(doubtful_snapshots(two_images(), {"base 1", "web 0", "db 3"}, {}),
              ElementsAre("web-container", "web"));
}

TEST(LayerPlan, RemovesSyncedLayersOnTopOfADoubtfulOneFirst) {
  EXPECT_THAT(doubtful_snapshots(two_images(), {"web 2", "db 3"}, {}),
              ElementsAre("web-container", "web", "db-container", "db", "base"));
}

TEST(LayerPlan, LeavesTheLayersOfARunningContainer) {
  EXPECT_THAT(doubtful_snapshots(two_images(), {}, {"db-container"}),
              ElementsAre("web-container", "web"));
}

}  // namespace
}  // namespace kubus::kubelet
