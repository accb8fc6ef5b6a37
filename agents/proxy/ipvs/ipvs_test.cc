// The kernel of the machine that runs this may lack IPVS: what is sent to it is compared with the
// format in linux/ip_vs.h. Routes and nftables rules are loaded into a network namespace.
#include "agents/proxy/ipvs/ipvs.h"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <linux/ip_vs.h>
#include <netinet/in.h>
#include <netlink/attr.h>
#include <netlink/genl/genl.h>
#include <netlink/msg.h>
#include <unistd.h>

#include <cstdlib>

#include "agents/proxy/ipvs/draining.h"
#include "agents/proxy/ipvs/messages.h"
#include "agents/proxy/ipvs/servers.h"
#include "agents/proxy/testing/network.h"

namespace kubus::proxy {
namespace {

constexpr int kFamily = 27;

Frontend frontend(const std::string& address, int port, std::vector<Endpoint> endpoints) {
  return {.address = address, .protocol = "tcp", .port = port, .endpoints = std::move(endpoints)};
}

// The attributes of a message, as the kernel's parser sees them.
struct Parsed {
  explicit Parsed(const std::string& line) : message(ipvs_message(line, kFamily)) {
    if (!message) return;
    nlmsghdr* header = nlmsg_hdr(message.get());
    EXPECT_EQ(header->nlmsg_type, kFamily);
    auto* generic = static_cast<genlmsghdr*>(nlmsg_data(header));
    EXPECT_EQ(generic->version, IPVS_GENL_VERSION);
    command = generic->cmd;
    nlattr* top[IPVS_CMD_ATTR_MAX + 1];
    EXPECT_EQ(genlmsg_parse(header, 0, top, IPVS_CMD_ATTR_MAX, nullptr), 0);
    if (top[IPVS_CMD_ATTR_SERVICE])
      nla_parse_nested(server, IPVS_SVC_ATTR_MAX, top[IPVS_CMD_ATTR_SERVICE], nullptr);
    if (top[IPVS_CMD_ATTR_DEST])
      nla_parse_nested(endpoint, IPVS_DEST_ATTR_MAX, top[IPVS_CMD_ATTR_DEST], nullptr);
  }

  static std::string place(nlattr* address, nlattr* port) {
    EXPECT_EQ(nla_len(address), 16);
    char text[INET_ADDRSTRLEN] = "";
    ::inet_ntop(AF_INET, nla_data(address), text, sizeof text);
    return std::string(text) + ":" + std::to_string(ntohs(nla_get_u16(port)));
  }

  NetlinkMessage message;
  int command = 0;
  nlattr* server[IPVS_SVC_ATTR_MAX + 1] = {};
  nlattr* endpoint[IPVS_DEST_ATTR_MAX + 1] = {};
};

TEST(Ipvs, MessagesHaveTheKernelsFormat) {
  Parsed server("-A -u 10.96.0.10:53 -s rr -p 10800");
  EXPECT_EQ(server.command, IPVS_CMD_NEW_SERVICE);
  EXPECT_EQ(nla_get_u16(server.server[IPVS_SVC_ATTR_AF]), AF_INET);
  EXPECT_EQ(nla_get_u16(server.server[IPVS_SVC_ATTR_PROTOCOL]), IPPROTO_UDP);
  EXPECT_EQ(Parsed::place(server.server[IPVS_SVC_ATTR_ADDR], server.server[IPVS_SVC_ATTR_PORT]),
            "10.96.0.10:53");
  EXPECT_STREQ(nla_get_string(server.server[IPVS_SVC_ATTR_SCHED_NAME]), "rr");
  auto* flags = static_cast<ip_vs_flags*>(nla_data(server.server[IPVS_SVC_ATTR_FLAGS]));
  EXPECT_EQ(flags->flags, static_cast<uint32_t>(IP_VS_SVC_F_PERSISTENT));
  EXPECT_EQ(nla_get_u32(server.server[IPVS_SVC_ATTR_TIMEOUT]), 10800u);
  EXPECT_EQ(nla_get_u32(server.server[IPVS_SVC_ATTR_NETMASK]), ~0u);

  Parsed endpoint("-a -t 10.96.0.9:80 -r 10.0.0.1:8080 -m -w 1");
  EXPECT_EQ(endpoint.command, IPVS_CMD_NEW_DEST);
  EXPECT_EQ(
      Parsed::place(endpoint.endpoint[IPVS_DEST_ATTR_ADDR], endpoint.endpoint[IPVS_DEST_ATTR_PORT]),
      "10.0.0.1:8080");
  EXPECT_EQ(nla_get_u32(endpoint.endpoint[IPVS_DEST_ATTR_FWD_METHOD]), 0u) << "masquerading";
  EXPECT_EQ(nla_get_u32(endpoint.endpoint[IPVS_DEST_ATTR_WEIGHT]), 1u);

  Parsed drained("-e -t 10.96.0.9:80 -r 10.0.0.1:8080 -m -w 0");
  EXPECT_EQ(drained.command, IPVS_CMD_SET_DEST);
  EXPECT_EQ(nla_get_u32(drained.endpoint[IPVS_DEST_ATTR_WEIGHT]), 0u);

  EXPECT_EQ(Parsed("-D -t 10.96.0.9:80").command, IPVS_CMD_DEL_SERVICE);
  EXPECT_EQ(Parsed("-d -t 10.96.0.9:80 -r 10.0.0.1:8080").command, IPVS_CMD_DEL_DEST);
  EXPECT_EQ(Parsed("-C").command, IPVS_CMD_FLUSH);
  for (const char* bad : {"", "-x", "-A", "-A -t 10.96.0.9", "-a -t 10.96.0.9:80 -r x:1"})
    EXPECT_FALSE(ipvs_message(bad, kFamily)) << bad;
}

TEST(Ipvs, AChangeWritesOnlyWhatChanged) {
  VirtualServers servers({.name = "t"}, {"192.0.2.1"});
  servers.set("d/a", {frontend("10.96.0.9", 80, {{"10.0.0.1", 8080}, {"10.0.0.2", 8080}}),
                      frontend("", 30080, {{"10.0.0.1", 8080}})});
  EXPECT_TRUE(servers.whole().ends_with(
      "-C\n-A -t 10.96.0.9:80 -s rr\n-a -t 10.96.0.9:80 -r 10.0.0.1:8080 -m -w 1\n"
      "-a -t 10.96.0.9:80 -r 10.0.0.2:8080 -m -w 1\n"
      "-A -t 192.0.2.1:30080 -s rr\n-a -t 192.0.2.1:30080 -r 10.0.0.1:8080 -m -w 1\n"))
      << servers.text();
  servers.set("d/b", {frontend("10.96.0.9", 80, {{"10.0.0.9", 8080}})});
  EXPECT_EQ(servers.changes(), "") << "the first Service has the address";
  servers.set("d/a", {frontend("10.96.0.9", 80, {{"10.0.0.2", 8080}, {"10.0.0.3", 8080}})});
  EXPECT_EQ(servers.changes(),
            "-a -t 10.96.0.9:80 -r 10.0.0.3:8080 -m -w 1\n"
            "-d -t 10.96.0.9:80 -r 10.0.0.1:8080\n-d -t 192.0.2.1:30080 -r 10.0.0.1:8080\n"
            "-D -t 192.0.2.1:30080\n");
  servers.set("d/a", {});
  EXPECT_EQ(servers.changes(),
            "-a -t 10.96.0.9:80 -r 10.0.0.9:8080 -m -w 1\n"
            "-d -t 10.96.0.9:80 -r 10.0.0.2:8080\n-d -t 10.96.0.9:80 -r 10.0.0.3:8080\n");
}

using IpvsLines = std::vector<std::string>;

constexpr const char* kKernelText = R"(IP Virtual Server version 1.2.1 (size=4096)
Prot LocalAddress:Port Scheduler Flags
  -> RemoteAddress:Port Forward Weight ActiveConn InActConn
TCP  0A600009:0050 rr persistent 2700000 FFFFFFFF
  -> 0A000001:1F90      Masq    1      0          0
  -> 0A000002:1F90      Masq    0      0          1
FWM  00000001 rr
  -> 0A000009:1F90      Masq    0      0          0
TCP  C0000201:7580 rr
  -> 0A000002:1F90      Masq    0      0          0
UDP  0A60000A:0035 rr
  -> 0A000003:0035      Masq    1      0          4
)";

TEST(Ipvs, RemovedEndpointsAreDrainedExceptForUdp) {
  EXPECT_EQ(keeping_connections({"-d -t 10.96.0.9:80 -r 10.0.0.1:8080", "-D -t 10.96.0.9:80",
                                 "-d -u 10.96.0.10:53 -r 10.0.0.3:53", "-D -u 10.96.0.10:53"},
                                {}),
            IpvsLines({"-e -t 10.96.0.9:80 -r 10.0.0.1:8080 -m -w 0",
                       "-d -u 10.96.0.10:53 -r 10.0.0.3:53", "-D -u 10.96.0.10:53"}));
}

TEST(Ipvs, WritingAllServersRemovesOnlyTheOthers) {
  EXPECT_EQ(keeping_connections(
                {"-C", "-A -t 10.96.0.9:80 -s rr", "-a -t 10.96.0.9:80 -r 10.0.0.2:8080 -m -w 1"},
                parse_kernel_servers(kKernelText)),
            IpvsLines({"-A -t 10.96.0.9:80 -s rr", "-a -t 10.96.0.9:80 -r 10.0.0.2:8080 -m -w 1",
                       "-e -t 10.96.0.9:80 -r 10.0.0.1:8080 -m -w 0",
                       "-e -t 192.0.2.1:30080 -r 10.0.0.2:8080 -m -w 0",
                       "-d -u 10.96.0.10:53 -r 10.0.0.3:53", "-D -u 10.96.0.10:53"}));
}

TEST(Ipvs, EndpointsAreDeletedAfterTheirLastConnection) {
  KernelServers kernel = parse_kernel_servers(kKernelText);
  EXPECT_TRUE(is_draining(kernel));
  EXPECT_EQ(deletions_of_drained(kernel),
            IpvsLines({"-d -t 192.0.2.1:30080 -r 10.0.0.2:8080", "-D -t 192.0.2.1:30080"}));
  kernel["-t 10.96.0.9:80"]["10.0.0.2:8080"].connections = 0;
  EXPECT_FALSE(is_draining(kernel));
  EXPECT_EQ(deletions_of_drained(kernel).front(), "-d -t 10.96.0.9:80 -r 10.0.0.2:8080");
}

TEST(Ipvs, TheKernelTakesRoutesAndRules) {
  if (::geteuid() != 0) GTEST_SKIP() << "needs root";
  testing::Namespace().in([] {
    VirtualServers servers({.name = "t",
                            .pod_cidr = "10.0.0.0/16",
                            .service_cidr = "10.96.0.0/16",
                            .added_pod_cidrs = {"10.9.0.0/16"}},
                           {});
    Status written = Ipvs::run(servers.whole());
    // Only the last step needs IPVS.
    if (!written) {
      EXPECT_NE(written.error().message.find("modprobe ip_vs"), std::string::npos);
    }
    EXPECT_TRUE(Ipvs::present("t"));
    EXPECT_EQ(std::system("ip route show table local | grep -q 'local 10.96.0.0/16'"), 0);
    EXPECT_TRUE(Ipvs::remove("t"));
    EXPECT_FALSE(Ipvs::present("t"));
    EXPECT_NE(std::system("ip route show table local | grep -q 10.96"), 0);
  });
}

}  // namespace
}  // namespace kubus::proxy
