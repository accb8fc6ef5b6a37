#include "services/controllers/nodelifecycle/socket_prober.h"

#include <gtest/gtest.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

namespace kubus::controllers::nodelifecycle {
namespace {

using Tcp = boost::asio::ip::tcp;

// Returns the answer of the port, which may come after that to the ping.
ProbeResult probe_once(const ProbeTarget& target) {
  auto probe = SocketProber().open(target);
  probe->send();
  auto until = std::chrono::steady_clock::now() + std::chrono::milliseconds(900);
  ProbeResult result = ProbeResult::kNothing;
  while (result <= ProbeResult::kEcho && std::chrono::steady_clock::now() < until)
    result = probe->result();
  return result;
}

TEST(SocketProberTest, TheKernelKeepsAnsweringForAProgramThatAcceptsNothing) {
  boost::asio::io_context loop;
  Tcp::acceptor stopped(loop, Tcp::v4());
  stopped.bind({boost::asio::ip::address_v4::loopback(), 0});
  stopped.listen(4);
  ProbeTarget target{"127.0.0.1", stopped.local_endpoint().port()};
  for (int i = 0; i < 50; ++i) ASSERT_EQ(probe_once(target), ProbeResult::kPortOpen) << i;
  stopped.close();
  EXPECT_EQ(probe_once(target), ProbeResult::kPortClosed);
}

TEST(SocketProberTest, AnInvalidAddressIsNoSilence) {
  EXPECT_EQ(probe_once({"no address", 1}), ProbeResult::kNotSent);
}

}  // namespace
}  // namespace kubus::controllers::nodelifecycle
