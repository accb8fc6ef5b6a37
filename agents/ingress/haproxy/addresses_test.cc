// The addresses of frontends and of their clients, with a real haproxy.
#include "agents/ingress/config/test_socket.h"
#include "agents/ingress/haproxy/main_file.h"
#include "agents/ingress/testing/frontends.h"
#include "services/common/host/os/files.h"

namespace kubus::ingress {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ListeningTest = testing::FrontendTest;

TEST_F(ListeningTest, AnOwnAddressHasItsOwnRoutesBesideTheWildcard) {
  const uint16_t port = settings.http_port;
  const testing::Server other_program("other", false, "200 OK", INADDR_LOOPBACK + 1);
  settings.all_addresses = true;
  site("node.test");
  for (const char* address : {"127.0.0.2", "192.0.2.1", "2001:db8::1"}) {
    Entrance& own = model.own_addresses[address];
    own.listeners = {{port, false}, {settings.https_port, true}, {other_program.port, false}};
    own.routes = {{"own.test", PathMatch::kPrefix, "/", "site0", false, port}};
  }
  apply();
  EXPECT_THAT(curl("own.test", "127.0.0.2", port), EndsWith("200"));
  EXPECT_THAT(curl("node.test", "127.0.0.2", port), EndsWith("404"));
  EXPECT_THAT(curl("own.test", "127.0.0.1", port), EndsWith("404"));
  EXPECT_THAT(curl("node.test", "127.0.0.1", port), EndsWith("200"));
  EXPECT_EQ(curl("own.test", "127.0.0.2", other_program.port), "other200");
  EXPECT_TRUE(exists(directory + "/" + test_socket(port, "2001:db8::1")));
  EXPECT_TRUE(control.try_out(make_plan({}, model, settings).files));
  const Listening found = read_listening(directory);
  EXPECT_EQ(found.shared_address, "") << "keepalived would hold it";
  EXPECT_TRUE(found.others.contains({"192.0.2.1", port}));
}

TEST_F(ListeningTest, ABusyIpv6PortIsOpenedOnceItIsFree) {
  const int other_program = ::socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in6 at{};
  at.sin6_family = AF_INET6;
  at.sin6_port = htons(settings.http_port);
  at.sin6_addr = in6addr_loopback;
  const bool has_ipv6 = ::bind(other_program, reinterpret_cast<sockaddr*>(&at), sizeof at) == 0;
  settings.ipv6 = true;
  site("a.test");
  site("a.test", "/four").guards.allowed = {"0.0.0.0/0"};
  site("a.test", "/six").guards.allowed = {"::1/128"};
  apply();
  ::close(other_program);
  EXPECT_THAT(curl("a.test/four", "127.0.0.1", settings.http_port), EndsWith("200"));
  EXPECT_TRUE(control.try_out(make_plan({}, model, settings).files));
  if (!has_ipv6) GTEST_SKIP() << "this machine has no IPv6";
  EXPECT_EQ(curl("a.test", "[::1]", settings.http_port), "000");
  reload();
  EXPECT_THAT(curl("a.test/six", "[::1]", settings.http_port), HasSubstr("x-forwarded-for: ::1\r"));
  EXPECT_THAT(curl("https://a.test/four", "[::1]", settings.https_port), EndsWith("403"));
}

TEST_F(ListeningTest, Ipv4RangesMatchMappedAddressesButNoOtherIpv6Client) {
  settings.balancers = {"127.0.0.1/32"};
  settings.trusted_proxies = {"10.9.0.0/16", "fd00::/8"};
  site("").guards.allowed = {"10.0.0.0/16", "2001:db8::/32"};
  apply();
  auto from = [&](const std::string& client) {
    return exchange("PROXY TCP6 " + client + " ::1 1024 80\r\nGET /",
                    "Host: a.test\r\nX-Forwarded-For: 2001:db8::7\r\n", settings.http_port);
  };
  EXPECT_THAT(from("::ffff:10.0.0.1"), HasSubstr(" 200 "));
  EXPECT_THAT(from("fd00::1"), HasSubstr("x-real-ip: 2001:db8::7\r"));
  for (const char* client : {"2002:a00:1::1", "::10.0.0.1", "2002:a09:1::1"})
    EXPECT_THAT(from(client), HasSubstr(" 403 ")) << client;
}

TEST_F(ListeningTest, OnlyBalancersSendTheProxyProtocol) {
  settings.balancers = {"127.0.0.0/24"};
  settings.shared_address = "127.0.0.3";
  site("a.test");
  model.handling["here"].remote = Remote();
  Guards& guards = site("a.test", "/private").guards;
  guards.external.emplace().path = {{nginx::Piece::Kind::kText, "/"}};
  guards.external->host = "a.test";
  guards.external_backend = "here";
  apply();
  auto from = [&](const std::string& source) {
    return curl("https://a.test/private", "127.0.0.3", settings.https_port,
                "--interface " + source);
  };
  EXPECT_THAT(from("127.0.0.2 --haproxy-protocol"), EndsWith("200"));
  EXPECT_EQ(from("127.0.0.2"), "000");
  EXPECT_EQ(from("127.0.1.2 --haproxy-protocol"), "000");
  for (const std::string direct : {"127.0.1.2", "127.0.0.1", "127.0.0.3"})
    EXPECT_THAT(from(direct), HasSubstr("x-real-ip: " + direct + "\r"));
  settings.balancers = {"127.0.0.1/32"};
  reload();
  EXPECT_THAT(exchange("PROXY TCP4 192.0.2.9 127.0.0.1 1024 80\r\nGET /private", "Host: a.test\r\n",
                       settings.http_port),
              HasSubstr("x-real-ip: 192.0.2.9\r"));
}

}  // namespace
}  // namespace kubus::ingress
