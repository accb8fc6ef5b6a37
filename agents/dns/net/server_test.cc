// Over loopback.
#include "agents/dns/net/server.h"

#include <gtest/gtest.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ip/udp.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>

#include "agents/dns/testing/upstream.h"
#include "agents/dns/zone/name.h"
#include "bus/sim/world.h"

namespace kubus::dns {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using asio::ip::udp;

struct ServerTest : ::testing::Test {
  ServerTest() {
    zone.set("s/web", {{"web.s.svc.k", RecordType::kA, "10.96.0.7"}});
    auto opened = Server::open(loop, responder, "127.0.0.1", 0);
    if (opened) server = *std::move(opened);
  }
  void turn() {
    loop.restart();
    loop.run_for(std::chrono::milliseconds(1));
  }

  asio::io_context loop;
  bus::sim::World world{1};
  testing::FakeUpstream upstream;
  Forwarder forwarder{world.add_host("dns").ports(), upstream};
  Zone zone{"k"};
  Answers answers{zone};
  Resolver resolver{answers, forwarder};
  Responder responder{resolver};
  std::unique_ptr<Server> server;
};

TEST_F(ServerTest, AnswersDatagramsNowOrLater) {
  ASSERT_TRUE(server);
  udp::socket client(loop, udp::v4());
  client.connect({asio::ip::address_v4::loopback(), server->port()});
  std::string known = encode_query({wire_name("web.s.svc.k"), 1}, 1, false);
  std::string other = encode_query({wire_name("example.org"), 1}, 2, false);
  client.send(asio::buffer(other));
  client.send(asio::buffer(known));
  std::array<char, 512> answer{};
  while (client.available() == 0) turn();
  ASSERT_GT(client.receive(asio::buffer(answer)), 12u);
  EXPECT_EQ(answer[1], 1);
  EXPECT_EQ(answer[7], 1);
  ASSERT_EQ(upstream.asked.size(), 1u);
  upstream.answer(failure(ResponseCode::kNoSuchName));
  ASSERT_GT(client.receive(asio::buffer(answer)), 12u);
  EXPECT_EQ(answer[1], 2);
  EXPECT_EQ(answer[3] & 15, 3);
}

TEST_F(ServerTest, ASuccessorAnswersWhatWaitsOnTheSockets) {
  if (::syscall(SYS_pidfd_getfd, -1, 0, 0) < 0 && errno != EBADF)
    GTEST_SKIP() << "pidfd_getfd isn't permitted";
  ASSERT_TRUE(server);
  const uint16_t port = server->port();
  const auto address = asio::ip::address_v4::loopback();
  EXPECT_FALSE(Server::open(loop, responder, "127.0.0.1", port));
  EXPECT_FALSE(Server::open(loop, responder, "127.0.0.1", port, "", ::getppid()));
  auto successor = Server::open(loop, responder, "127.0.0.1", port, "", ::getpid());
  ASSERT_TRUE(successor) << successor.error().message;
  udp::socket client(loop, udp::v4());
  client.connect({address, port});
  client.send(asio::buffer(encode_query({wire_name("web.s.svc.k"), 1}, 1, false)));
  server.reset();
  while (client.available() == 0) turn();
  std::array<char, 512> answer{};
  ASSERT_GT(client.receive(asio::buffer(answer)), 12u);
  EXPECT_EQ(answer[7], 1);
  boost::system::error_code refused;
  tcp::socket(loop).connect({address, port}, refused);
  EXPECT_FALSE(refused);
}

TEST_F(ServerTest, AnswersSeveralQuestionsOnAConnection) {
  ASSERT_TRUE(server);
  tcp::socket client(loop);
  client.connect({asio::ip::address_v4::loopback(), server->port()});
  for (char id : {1, 2}) {
    std::string message =
        encode_query({wire_name("web.s.svc.k"), 1}, static_cast<uint16_t>(id), false);
    asio::write(client, asio::buffer(std::string{'\0', char(message.size())} + message));
    while (client.available() == 0) turn();
    std::array<char, 2> size{};
    asio::read(client, asio::buffer(size));
    std::string answer(static_cast<size_t>(size[1]), '\0');
    asio::read(client, asio::buffer(answer));
    EXPECT_EQ(answer[1], id);
    EXPECT_EQ(answer[7], 1);
  }
}

TEST_F(ServerTest, APortIsHeldByOne) {
  ASSERT_TRUE(server);
  auto second = Server::open(loop, responder, "127.0.0.1", server->port());
  ASSERT_FALSE(second);
  EXPECT_NE(second.error().message.find("cannot listen on 127.0.0.1"), std::string::npos);
  uint16_t port = server->port();
  server.reset();
  EXPECT_TRUE(Server::open(loop, responder, "127.0.0.1", port));
}

}  // namespace
}  // namespace kubus::dns
