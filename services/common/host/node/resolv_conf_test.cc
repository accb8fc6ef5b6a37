#include "services/common/host/node/resolv_conf.h"

#include <gmock/gmock.h>

namespace kubus::agents {
namespace {

using testing::ElementsAre;

TEST(ResolvConf, IsParsedLikeTheResolverDoes) {
  DnsConfig c = parse_resolv_conf(
      "# x\nnameserver 192.0.2.1 # first\nsearch a b\nsearch c d\noptions ndots:2 "
      "rotate\nnameserver ::1\n");
  EXPECT_THAT(c.servers, ElementsAre("192.0.2.1", "::1"));
  EXPECT_THAT(c.searches, ElementsAre("c", "d"));
  EXPECT_THAT(c.options, ElementsAre("ndots:2", "rotate"));
  EXPECT_TRUE(parse_resolv_conf("").servers.empty());
}

}  // namespace
}  // namespace kubus::agents
