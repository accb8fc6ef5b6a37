#include "services/bridge/sinks/heartbeat.h"

#include <algorithm>

#include "schemas/lib/base/lifetime.h"
#include "services/bridge/sinks/receipt.h"

namespace kubus::bridge {
namespace {

// One lost request must not use up the monitor's grace time.
constexpr bus::Duration kHeartbeatRetry = std::chrono::seconds(10);

class Heartbeat final : public TargetSink {
 public:
  Heartbeat(TargetContext context, bus::Duration interval, Endpoint endpoint,
            std::unique_ptr<HttpClient> client)
      : context_(std::move(context)),
        interval_(interval),
        endpoint_(std::move(endpoint)),
        client_(std::move(client)) {
    beat_after({});
  }

  std::optional<std::string> encode(const kit::EventView&, std::string_view) const override {
    return std::nullopt;
  }
  // Only reports of gaps arrive here, which mean nothing to a monitor.
  void deliver(Items items, Done done) override {
    skip_ = context_.ports.clock.after({}, [count = items.size(), done = std::move(done)] {
      done({.taken = count, .sent = false});
    });
  }
  size_t most_items() const override { return SIZE_MAX; }
  size_t most_event_bytes() const override { return SIZE_MAX; }
  std::string target() const override { return targets::origin_of(endpoint_.address.url); }
  std::string trouble() const override { return trouble_; }
  void test(std::function<void(Status)> done) override { beat(Purpose::kSample, std::move(done)); }
  // A monitor would take any request for a sign of health.
  void announce(Message, std::function<void(Status)> done) override {
    deliver({}, [done = std::move(done)](const Delivery&) { done({}); });
  }

 private:
  enum class Purpose : uint8_t { kSample, kRoutine };

  void beat(Purpose purpose, std::function<void(Status)> done) {
    auto ended = [this, done = std::move(done)](const Status& status) {
      trouble_ = status ? "" : status.error().message;
      context_.on_trouble();
      done(status);
    };
    context_.vouch(lifetime_.bind([this, purpose, ended](const Status& healthy) {
      if (healthy) return call_monitor(purpose, ended);
      ended(Error(Code::kUnavailable, "the heartbeat is withheld: " + healthy.error().message));
    }));
  }

  void call_monitor(Purpose purpose, const std::function<void(Status)>& done) {
    // Uptime Kuma 1 accepts no other method.
    HttpPost request{.url = endpoint_.address.url,
                     .message = {.method = "GET", .headers = endpoint_.headers}};
    client_->post(std::move(request), [purpose, done](const Result<ClientAnswer>& answer) {
      // A web page usually means a wrong URL, but a home-made monitor may answer with one.
      if (purpose == Purpose::kRoutine && answer && answer->status / 100 == 2 &&
          !answer->diverted && is_web_page(*answer))
        return done({});
      const Receipt receipt = receipt_of(targets::Type::kHeartbeat, 1, answer, false);
      done(receipt.is_taken() ? Status() : Error(Code::kUnavailable, receipt.why));
    });
  }

  void beat_after(bus::Duration delay) {
    timer_ = context_.ports.clock.after(delay, [this] {
      beat(Purpose::kRoutine, [this, began = context_.ports.clock.now()](const Status& status) {
        const bus::Duration pause = status ? interval_ : std::min(interval_, kHeartbeatRetry);
        beat_after(std::max(began + pause - context_.ports.clock.now(), bus::Duration()));
      });
    });
  }

  TargetContext context_;
  bus::Duration interval_;
  Endpoint endpoint_;
  std::unique_ptr<HttpClient> client_;
  std::string trouble_;
  std::unique_ptr<bus::Timer> timer_, skip_;
  Lifetime lifetime_;
};

}  // namespace

std::unique_ptr<TargetSink> make_heartbeat(TargetContext context, bus::Duration interval,
                                           Endpoint endpoint, std::unique_ptr<HttpClient> client) {
  return std::make_unique<Heartbeat>(std::move(context), interval, std::move(endpoint),
                                     std::move(client));
}

}  // namespace kubus::bridge
