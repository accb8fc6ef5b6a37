#include "agents/kubelet/node/machine.h"

#include <gtest/gtest.h>

namespace kubus::kubelet {
namespace {

TEST(Machine, ThisMachineHasASize) {
  Machine m = read_machine("/");
  EXPECT_GE(m.cpus, 1);
  EXPECT_GT(m.memory_bytes, 0);
  EXPECT_GT(m.disk_bytes, 0);
  EXPECT_FALSE(m.kernel.empty());
  EXPECT_EQ(read_machine("/no/such/directory").disk_bytes, 0);
}

}  // namespace
}  // namespace kubus::kubelet
