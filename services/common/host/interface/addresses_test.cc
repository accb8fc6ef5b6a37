// In a network namespace of its own. Needs root.
#include "services/common/host/interface/addresses.h"

#include <gtest/gtest.h>
#include <sched.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include "services/common/host/interface/interfaces.h"

namespace kubus::agents {
namespace {

bool shell(const std::string& command) {
  return std::system(command.c_str()) == 0;
}

bool has(const std::string& address) {
  return shell("ip address show kb-t | grep -q 'inet " + address + "/32'");
}

// Returns the number of the first step that fails; 0: none does.
int try_addresses() {
  if (!hold_addresses("kb-t", {})) return 1;
  for (int times = 0; times < 2; ++times) {
    if (!hold_addresses("kb-t", {"10.96.0.10"})) return 2;
    if (!shell("ip route get 10.96.0.10 | grep -q ^local")) return 3;
  }
  if (!hold_addresses("kb-t", {"10.97.0.10", "10.97.0.11"})) return 4;
  if (!has("10.97.0.10") || !has("10.97.0.11") || has("10.96.0.10")) return 5;
  if (!hold_addresses("kb-t", {"10.97.0.11"})) return 6;
  if (has("10.97.0.10") || !has("10.97.0.11")) return 7;
  if (hold_addresses("kb-t", {"fd00::x"})) return 8;
  if (!hold_addresses("kb-t", {})) return 9;
  return shell("ip link show kb-t 2>/dev/null >&2") ? 10 : 0;
}

TEST(Addresses, AreHeldByAnInterfaceOfTheirOwn) {
  pid_t child = ::fork();
  if (child == 0) ::_exit(::unshare(CLONE_NEWNET) != 0 ? 77 : try_addresses());
  int status = 0;
  ASSERT_EQ(::waitpid(child, &status, 0), child);
  if (WEXITSTATUS(status) == 77) GTEST_SKIP() << "no network namespace of its own";
  EXPECT_EQ(WEXITSTATUS(status), 0);
}

TEST(Addresses, OfIpv6AreCopiedToTheInterfaceOfTheirNetwork) {
  if (::unshare(CLONE_NEWNET) != 0) GTEST_SKIP() << "no network namespace of its own";
  ASSERT_TRUE(
      shell("ip link set lo up && ip link add eth0 up mtu 1400 type veth peer name far &&"
            " ip address add 10.0.0.9/24 dev eth0 && ip address add fd00::9/64 dev eth0 nodad"));
  EXPECT_EQ(mtu_at("10.0.0.9"), 1400);
  EXPECT_FALSE(mtu_at("127.0.0.1"));
  ASSERT_TRUE(hold_addresses("kb-t", {"fd00::1", "fd01::1"}));
  EXPECT_TRUE(shell("ip address show eth0 | grep -q fd00::1/128"));
  EXPECT_FALSE(shell("ip address show eth0 | grep -q fd01::1"));
  EXPECT_EQ(ipv6_address_beside("10.0.0.9"), "fd00::9") << "a copy isn't the machine's address";
  ASSERT_TRUE(hold_addresses("kb-t", {"fd00::9"}));
  EXPECT_FALSE(shell("ip address | grep -q fd00::1"));
  ASSERT_TRUE(hold_addresses("kb-t", {}));
  EXPECT_EQ(ipv6_address_beside("10.0.0.9"), "fd00::9");
}

}  // namespace
}  // namespace kubus::agents
