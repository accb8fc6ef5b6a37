#include "services/common/net/remote/first_dial.h"

#include <gtest/gtest.h>

#include <array>

namespace kubus::remote {
namespace {

// Holds the last timer, which the test fires.
struct OneTimerClock final : bus::Clock {
  bus::Instant now() const override { return {}; }
  int64_t wall_ns() const override { return 0; }
  std::unique_ptr<bus::Timer> after(bus::Duration, std::function<void()> f) override {
    due = std::move(f);
    return std::make_unique<bus::Timer>();
  }
  std::function<void()> due;
};

class FirstDialTest : public ::testing::Test {
 protected:
  FirstDialTest() {
    std::vector<Dial> dials;
    dials.reserve(started.size());
    for (http::WebSocketDialed& slot : started) {
      dials.emplace_back([&slot](http::WebSocketDialed done) {
        slot = std::move(done);
        return std::shared_ptr<void>(nullptr, [&slot](void*) { slot = nullptr; });
      });
    }
    race = dial_first(clock, dials, [this](const Result<std::shared_ptr<http::WebSocket>>& socket) {
      outcome += socket ? "connected" : socket.error().message;
    });
  }

  void answer(size_t at, Result<std::shared_ptr<http::WebSocket>> socket) {
    std::exchange(started.at(at), nullptr)(std::move(socket));
  }

  OneTimerClock clock;
  std::array<http::WebSocketDialed, 3> started;
  std::string outcome;
  std::shared_ptr<void> race;
};

TEST_F(FirstDialTest, PassesOverSilentAndFailedServers) {
  EXPECT_FALSE(started[1]);
  std::exchange(clock.due, nullptr)();
  answer(1, Error(Code::kUnavailable, "refused"));
  answer(2, std::shared_ptr<http::WebSocket>());
  EXPECT_EQ(outcome, "connected");
  EXPECT_FALSE(started[0]) << "it is cancelled";
}

TEST_F(FirstDialTest, ReportsTheFirstServersErrorWhenAllHaveFailed) {
  for (size_t i = 0; i < started.size(); ++i)
    answer(i, Error(Code::kUnavailable, std::to_string(i)));
  EXPECT_EQ(outcome, "0");
}

TEST_F(FirstDialTest, RefusedCredentialsGoToNoOtherServer) {
  answer(0, Error(Code::kUnauthorized, "revoked"));
  EXPECT_EQ(outcome, "revoked");
  EXPECT_FALSE(started[1]);
}

}  // namespace
}  // namespace kubus::remote
