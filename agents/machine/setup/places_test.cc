#include "agents/machine/setup/places.h"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agents/machine/state/ranges.h"
#include "schemas/lib/base/range_list.h"

namespace kubus::machine {
namespace {

ClusterConfig config_with_node() {
  ClusterConfig c;
  c.address = c.listen;
  c.node = "n1";
  return c;
}

// Holds a port as another program would.
class Listener {
 public:
  explicit Listener(uint16_t port) : fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in a{};
    a.sin_family = AF_INET;
    a.sin_port = htons(port);
    a.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    EXPECT_EQ(::bind(fd_, reinterpret_cast<sockaddr*>(&a), sizeof a), 0);
    EXPECT_EQ(::listen(fd_, 1), 0);
  }
  ~Listener() { ::close(fd_); }

 private:
  int fd_;
};

TEST(Ranges, OverlapIfTheyShareAnAddress) {
  EXPECT_TRUE(overlap("10.244.0.0/16", "10.244.7.0/24"));
  EXPECT_TRUE(overlap("10.128.0.0/9", "10.244.0.0/16"));
  EXPECT_FALSE(overlap("10.244.0.0/16", "10.245.0.0/16"));
  EXPECT_FALSE(overlap("10.244.0.0/16", "nothing"));
  for (const char* bad : {"10.0.0.0", "10.0.0.0/33", "10.0.0/16", "10.0.0.0/16x", ""})
    EXPECT_NE(ip::check_pod_ranges(bad), "") << bad;
}

TEST(Places, TwoClustersGetPortsAndRangesOfTheirOwn) {
  ClusterConfig a = config_with_node(), b = config_with_node();
  Claims of_a, of_b;
  // Neither listens yet, as when both start at once.
  ASSERT_TRUE(choose_places({.bus_port = 24222, .api_port = 26443}, &a, &of_a));
  ASSERT_TRUE(choose_places({.bus_port = 24222, .api_port = 26443}, &b, &of_b));
  EXPECT_NE(a.bus_port, b.bus_port);
  EXPECT_NE(a.api_port, b.api_port);
  EXPECT_NE(a.api_port, a.bus_port);
  EXPECT_FALSE(overlap(a.pod_cidr, b.pod_cidr)) << a.pod_cidr << " " << b.pod_cidr;
  EXPECT_FALSE(overlap(a.service_cidr, b.service_cidr));
}

TEST(Places, TheBusAndTheApiGetDifferentPorts) {
  ClusterConfig c = config_with_node();
  Claims claims;
  ASSERT_TRUE(choose_places({.bus_port = 0, .api_port = 0}, &c, &claims));
  EXPECT_NE(c.api_port, c.bus_port);
}

TEST(Places, AnExistingClusterKeepsItsPlacesOrReportsWhatIsInUse) {
  ClusterConfig c = config_with_node();
  {
    Claims claims;
    ASSERT_TRUE(choose_places({}, &c, &claims));
  }
  ClusterConfig again = c;
  Claims claims, others;
  ASSERT_TRUE(keep_places({}, &again, &claims));
  EXPECT_EQ(again.api_port, c.api_port);
  EXPECT_EQ(again.pod_cidr, c.pod_cidr);
  auto s = keep_places({}, &again, &others);
  ASSERT_FALSE(s);
  EXPECT_EQ(s.error().code, Code::kConflict);
  EXPECT_NE(s.error().message.find("port " + std::to_string(c.bus_port) + " of the bus is in use"),
            std::string::npos)
      << s.error().message;
  EXPECT_NE(s.error().message.find("--bus-port"), std::string::npos);
}

TEST(Places, ExistingClustersMayShareRangesButNewOnesGetTheirOwn) {
  const std::string pods = "10.231.0.0/16", services = "10.232.0.0/16";
  ClusterConfig a, b, c;
  Claims of_a, of_b, of_c;
  for (auto [config, claims] : {std::pair(&a, &of_a), std::pair(&b, &of_b), std::pair(&c, &of_c)}) {
    config->address = config->listen;
    ASSERT_TRUE(choose_places({}, config, claims));  // without a node: ports only
    config->node = "n1";
    config->pod_cidr = pods;
    config->service_cidr = services;
  }
  auto first = keep_places({}, &a, &of_a), second = keep_places({}, &b, &of_b);
  ASSERT_TRUE(first) << first.error().message;
  EXPECT_EQ(*first, "");
  ASSERT_TRUE(second) << second.error().message;
  EXPECT_NE(second->find("the Pod range " + pods + " and the Service range " + services),
            std::string::npos)
      << *second;
  EXPECT_EQ(b.pod_cidr, pods);
  of_a.drop(range_claim(pods));  // the other one still has it
  ASSERT_TRUE(choose_places({}, &c, &of_c));
  EXPECT_FALSE(overlap(c.pod_cidr, pods));
  EXPECT_FALSE(overlap(c.service_cidr, services));
}

TEST(Places, AnotherProgramsPortIsReportedAndCanBeAvoided) {
  ClusterConfig c = config_with_node();
  {
    Claims claims;
    ASSERT_TRUE(choose_places({}, &c, &claims));
  }
  uint16_t taken = c.api_port;
  Listener other(taken);
  Claims claims;
  auto s = keep_places({}, &c, &claims);
  ASSERT_FALSE(s);
  EXPECT_EQ(s.error().message,
            "port " + std::to_string(taken) +
                " of the API is in use by another program; stop it, or choose another port with "
                "--api-port");
  ASSERT_TRUE(keep_places({.api_port = 0}, &c, &claims));
  EXPECT_NE(c.api_port, taken);
}

TEST(Places, BadRangesNameTheirOption) {
  ClusterConfig c = config_with_node();
  Claims claims;
  Status s = choose_places({.pod_cidr = "10.0.0.0"}, &c, &claims);
  ASSERT_FALSE(s.ok());
  EXPECT_NE(s.error().message.find("--pod-cidr takes"), std::string::npos);
  s = choose_places({.pod_cidr = "10.96.0.0/12"}, &c, &claims);
  ASSERT_FALSE(s.ok());
  EXPECT_NE(s.error().message.find("overlap"), std::string::npos);
}

TEST(Places, DualStackNeedsTwoSeparateIpv6Ranges) {
  ClusterConfig c = config_with_node();
  Claims claims;
  Status s = choose_places({.pod_cidr = "10.1.0.0/16,fd00::/56"}, &c, &claims);
  ASSERT_FALSE(s.ok());
  EXPECT_NE(s.error().message.find("both --pod-cidr and --service-cidr"), std::string::npos);
  s = choose_places({.pod_cidr = "10.1.0.0/16,fd00::/56", .service_cidr = "10.2.0.0/16,fd00::/112"},
                    &c, &claims);
  ASSERT_FALSE(s.ok());
  EXPECT_NE(s.error().message.find("overlap"), std::string::npos);
}

TEST(Restart, ThePortsMustBeFreeAtANewAddress) {
  ClusterConfig c = config_with_node();
  Claims own, other;
  ASSERT_TRUE(choose_places({.bus_port = 0, .api_port = 0}, &c, &own));
  EXPECT_TRUE(check_new_ports({}, c, "127.0.0.2"));
  ASSERT_TRUE(other.take(port_claim("127.0.0.2", c.api_port)));
  EXPECT_FALSE(check_new_ports({}, c, "127.0.0.2"));
  EXPECT_TRUE(check_new_ports({}, c, c.address));
}

}  // namespace
}  // namespace kubus::machine
