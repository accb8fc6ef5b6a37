#include "cli/ui/guard.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "services/gateway/testing/exchange.h"

namespace kubus::cli {
namespace {

struct SetClock : bus::Clock {
  bus::Instant now() const override { return {}; }
  int64_t wall_ns() const override { return seconds * 1'000'000'000; }
  std::unique_ptr<bus::Timer> after(bus::Duration, std::function<void()>) override { return {}; }
  int64_t seconds = 1000;
};

TEST(UiGuard, ACodeWorksOnceAndForTenMinutes) {
  SetClock clock;
  UiGuard guard(clock, {"local", "c", ""}, nullptr);
  auto redeem = [&](const std::string& code) {
    auto e = std::make_shared<gateway::FakeExchange>("POST", "/ui/session");
    e->r.headers.emplace("host", "127.0.0.1:1");
    e->r.body = fmt::format(R"({{"code": "{}"}})", code);
    guard.handle(e);
    return e->status;
  };
  std::string first = guard.new_code(), second = guard.new_code();
  clock.seconds += 599;
  EXPECT_EQ(redeem(first), 200);
  EXPECT_EQ(redeem(first), 401);
  std::string third = guard.new_code();
  clock.seconds += 1;
  EXPECT_EQ(redeem(second), 401);
  EXPECT_EQ(redeem(third), 200);
}

}  // namespace
}  // namespace kubus::cli
