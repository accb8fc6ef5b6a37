#include "cli/ui/guard.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace kubus::cli {
namespace {

struct SetClock : bus::Clock {
  bus::Instant now() const override { return {}; }
  int64_t wall_ns() const override { return seconds * 1'000'000'000; }
  std::unique_ptr<bus::Timer> after(bus::Duration, std::function<void()>) override { return {}; }
  int64_t seconds = 1000;
};

// Keeps the status of a complete answer.
struct CodeExchange : http::Exchange {
  const http::HttpRequest& request() const override { return r; }
  void respond(int s, std::string_view, std::string, http::Headers) override { status = s; }
  void set_peer(http::Peer) override {}
  void start_stream(int, std::string_view, http::Headers) override {}
  void limit_pauses() override {}
  void write(Payload) override {}
  size_t queued_bytes() const override { return 0; }
  void finish() override {}
  void on_room(std::function<void()>) override {}
  void on_gone(std::function<void()>) override {}
  std::shared_ptr<http::WebSocket> upgrade(std::string_view) override { return {}; }
  std::shared_ptr<http::WebSocket> switch_protocols(http::Headers) override { return {}; }
  http::HttpRequest r;
  int status = 0;
};

TEST(UiGuard, ACodeWorksOnceAndForTenMinutes) {
  SetClock clock;
  UiGuard guard(clock, {"local", "c", ""}, nullptr);
  auto redeem = [&](const std::string& code) {
    auto e = std::make_shared<CodeExchange>();
    e->r.method = "POST";
    EXPECT_TRUE(http::parse_target("/ui/session", &e->r));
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
