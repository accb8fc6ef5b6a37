#include "bus/host/loop_clock.h"

#include <gtest/gtest.h>

#include <boost/asio/local/connect_pair.hpp>
#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/post.hpp>
#include <string>
#include <vector>

namespace kubus::bus {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using Socket = boost::asio::local::stream_protocol::socket;

struct LoopClockTest : testing::Test {
  void add(Duration delay, std::function<void()> f) {
    timers.push_back(clock.after(delay, std::move(f)));
  }
  void work_for(Duration time) const {
    for (Instant end = clock.now() + time; clock.now() < end;) {
    }
  }

  boost::asio::io_context loop{1};
  LoopClock clock{loop};
  std::vector<std::unique_ptr<Timer>> timers;
  std::string order;
};

TEST_F(LoopClockTest, ATimerFiresBeforeThoseWithALongerDelayThatWereSetLater) {
  add(Duration(0), [&] { order += 'a'; });
  add(Duration(-1), [&] { order += 'b'; });
  add(milliseconds(1), [&] { order += 'c'; });
  add(milliseconds(5), [&] { order += 'd'; });
  loop.run();
  EXPECT_EQ(order, "abcd");
}

TEST_F(LoopClockTest, AShortTimerDoesNotWaitForALongOneAndTheLoopEndsWithoutTimers) {
  auto late = clock.after(hours(1), [&] { order += 'x'; });
  add(milliseconds(1), [&] { late.reset(); });
  loop.run();
  EXPECT_FALSE(late);
  EXPECT_EQ(order, "");
}

TEST_F(LoopClockTest, ATimerThatIsDueCanStillBeCancelled) {
  add(Duration(0), [&] { timers.clear(); });
  add(Duration(0), [&] { order += 'x'; });
  loop.run();
  EXPECT_TRUE(timers.empty());
  EXPECT_EQ(order, "");
}

TEST_F(LoopClockTest, WhatATimerPostsRunsBeforeItsSuccessor) {
  add(Duration(0), [&] {
    add(Duration(0), [&] { order += 'b'; });
    boost::asio::post(loop, [&] { order += 'a'; });
  });
  loop.run();
  EXPECT_EQ(order, "ab");
}

TEST_F(LoopClockTest, NoTimerFiresAfterTheLoopWasStopped) {
  add(Duration(0), [&] { loop.stop(); });
  add(Duration(0), [&] { order += 'a'; });
  loop.run();
  EXPECT_EQ(order, "");
  loop.restart();
  loop.run();
  EXPECT_EQ(order, "a");
}

TEST_F(LoopClockTest, SocketsAreReadWhileManyTimersAreDue) {
  Socket in(loop), out(loop);
  boost::asio::local::connect_pair(in, out);
  in.async_wait(Socket::wait_read, [&](auto) { order += 'r'; });
  add(Duration(0), [&] { out.send(boost::asio::buffer("x")); });
  for (int i = 0; i < 50; ++i) {
    add(Duration(0), [&] {
      order += 't';
      work_for(milliseconds(1));
    });
  }
  loop.run();
  EXPECT_LT(order.find('r'), 10u) << order;
}

}  // namespace
}  // namespace kubus::bus
