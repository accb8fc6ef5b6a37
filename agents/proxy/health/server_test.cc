#include "agents/proxy/health/server.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/asio/connect.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>
#include <thread>

namespace kubus::proxy {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using ::testing::HasSubstr;
using ::testing::StartsWith;

struct HealthServerTest : ::testing::Test {
  // Reserves a port, on which a server that sets SO_REUSEADDR can still listen.
  int free_port() {
    reservation.set_option(tcp::socket::reuse_address(true));
    return reservation.local_endpoint().port();
  }

  // The whole answer, or "refused".
  std::string get() {
    std::string out;
    std::thread client([&] {
      asio::io_context own;
      tcp::socket socket(own);
      boost::system::error_code e;
      socket.connect({asio::ip::address_v4::loopback(), static_cast<uint16_t>(port)}, e);
      if (e) {
        out = "refused";
      } else {
        asio::write(socket, asio::buffer(std::string("GET / HTTP/1.1\r\nHost: n1\r\n\r\n")), e);
        asio::read(socket, asio::dynamic_buffer(out), e);
      }
      asio::post(loop, [this] { loop.stop(); });
    });
    loop.restart();
    auto work = asio::make_work_guard(loop);
    loop.run();
    client.join();
    return out;
  }

  asio::io_context loop;
  bool healthy = true;
  HealthServer server{loop, [this] { return healthy; }};
  tcp::socket reservation{loop, tcp::endpoint(tcp::v4(), 0)};
  int port = free_port();
};

TEST_F(HealthServerTest, AnswersAsKubeProxyDoes) {
  ASSERT_TRUE(server.set("shop/web", {port, 2}));
  std::string answer = get();
  EXPECT_THAT(answer, StartsWith("HTTP/1.1 200 "));
  EXPECT_THAT(answer,
              HasSubstr(R"({"service":{"namespace":"shop","name":"web"},"localEndpoints":2,)"
                        R"("serviceProxyHealthy":true})"));
  ASSERT_TRUE(server.set("shop/web", {port, 0}));
  EXPECT_THAT(get(), StartsWith("HTTP/1.1 503 "));
  ASSERT_TRUE(server.set("shop/web", {port, 1}));
  EXPECT_THAT(get(), StartsWith("HTTP/1.1 200 "));
  healthy = false;
  EXPECT_THAT(get(), StartsWith("HTTP/1.1 503 "));
  ASSERT_TRUE(server.set("shop/web", {}));
  EXPECT_EQ(get(), "refused");
}

TEST_F(HealthServerTest, ReportsAPortThatIsInUse) {
  asio::io_context own;
  tcp::acceptor other(own, tcp::endpoint(tcp::v4(), 0));
  Status s = server.set("shop/web", {other.local_endpoint().port(), 1});
  EXPECT_EQ(s.error().code, Code::kUnavailable);
  EXPECT_THAT(s.error().message, HasSubstr("Service shop/web on port"));
}

}  // namespace
}  // namespace kubus::proxy
