#include "services/common/net/remote/gateway_bus.h"

#include <algorithm>
#include <boost/json.hpp>
#include <map>

#include "bus/kit/reports.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/backoff.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "services/common/net/bytestream/flow.h"
#include "services/common/net/remote/frames.h"

namespace kubus::remote {
namespace {

constexpr size_t kMaxRequestBytes = 4 << 20, kMaxUnsentBytes = 1 << 20;
constexpr bus::Duration kFirstRetry = std::chrono::milliseconds(100),
                        kLongestRetry = std::chrono::seconds(3),
                        kSlowFrame = std::chrono::seconds(1);

class Registration final : public bus::Subscription {
 public:
  explicit Registration(std::function<void()> end) : end_(std::move(end)) {}
  ~Registration() override { end_(); }

 private:
  std::function<void()> end_;
};

class ForwardingDialer final : public stream::StreamDialer {
 public:
  using Connect = std::function<std::unique_ptr<stream::Stream>(const stream::Ticket&,
                                                                stream::Stream::Handlers)>;
  explicit ForwardingDialer(Connect connect) : connect_(std::move(connect)) {}
  std::unique_ptr<stream::Stream> connect(const stream::Ticket& ticket,
                                          stream::Stream::Handlers handlers) override {
    return connect_(ticket, std::move(handlers));
  }

 private:
  Connect connect_;
};

}  // namespace

class GatewayBus::Impl : public std::enable_shared_from_this<Impl> {
 public:
  Impl(bus::Clock& clock, GatewayBusOptions options)
      : clock_(clock), options_(std::move(options)) {}

  void dial() {
    attempt_ = options_.dial(
        [this](Result<std::shared_ptr<http::WebSocket>> socket) { on_dialed(std::move(socket)); });
  }

  bool publish(const bus::Subject& subject, ByteView payload, const bus::Subject* reply) {
    if (!up_ || reply == nullptr || payload.size() > kMaxRequestBytes) return false;
    auto to = std::ranges::find_if(
        subscribers_, [&](const auto& entry) { return entry.second.pattern == reply->str(); });
    if (to == subscribers_.end()) return false;
    if (subjects_->stats_of("kubelet").matches(subject.str()))
      return request_usage(to->first, subject.str(), payload);
    if (!subjects_->all_api().matches(subject.str()) || congested()) return false;
    to->second.awaits_replies = true;
    send(FrameType::kRequest, 0, as_text(payload));
    return true;
  }

  std::unique_ptr<bus::Subscription> subscribe(const bus::Pattern& pattern, Handler handler) {
    uint32_t number = ++last_number_;
    Subscriber& added = subscribers_[number] = {pattern.str(), std::move(handler)};
    follow(number, &added);
    return std::make_unique<Registration>([weak = weak_from_this(), number] {
      auto self = weak.lock();
      if (self && self->subscribers_.extract(number).mapped().follows)
        self->send(FrameType::kUnfollow, number);
    });
  }

  std::unique_ptr<bus::Subscription> watch_state(StateHandler handler) {
    uint32_t number = ++last_number_;
    watchers_[number] = handler;
    handler(up_ ? bus::BusState::kConnected : bus::BusState::kDisconnected);
    return std::make_unique<Registration>([weak = weak_from_this(), number] {
      if (auto self = weak.lock()) self->watchers_.erase(number);
    });
  }

  std::unique_ptr<stream::Stream> open_stream(const stream::Ticket& ticket,
                                              stream::Stream::Handlers handlers) {
    uint32_t number = ++last_number_;
    auto flow = std::make_shared<stream::Flow>(
        clock_, stream::FlowOptions{.peer = "the gateway"},
        [weak = weak_from_this(), number](const std::string& frame) {
          if (auto self = weak.lock()) self->send(FrameType::kStream, number, frame);
          return true;  // on_gone() ends the streams of a lost connection
        },
        [weak = weak_from_this(), number] {
          if (auto self = weak.lock()) self->flows_.erase(number);
        });
    flows_[number] = flow;
    flow->listen(std::move(handlers));
    flow->connect(ticket.id);
    return stream::stream_on(flow);
  }

  bool up() const { return up_; }
  const std::string& cluster() const { return cluster_; }
  const std::string& user() const { return user_; }
  const std::string& release() const { return release_; }

 private:
  struct Subscriber {
    std::string pattern;
    Handler handler;
    bool awaits_replies = false, follows = false;
  };

  void on_dialed(Result<std::shared_ptr<http::WebSocket>> socket) {
    if (!socket) {
      Code code = socket.error().code;
      bool refused = code == Code::kUnauthorized || code == Code::kForbidden;
      return refused ? fail(socket.error()) : retry_after(socket.error());
    }
    socket_ = *std::move(socket);
    reader_ = {};
    socket_->listen({.message = [this](std::string_view part, bool) { on_part(part); },
                     .room = nullptr,
                     .gone = [this] { on_gone(); }});
  }

  void on_part(std::string_view part) {
    if (!reader_.inside_frame()) frame_started_ = clock_.now();
    bool valid = reader_.add(part, [this](const Frame& frame) {
      frame_started_ = clock_.now();
      if (socket_) on_frame(frame);
    });
    if (!valid) fail(Error(Code::kInternal, "the gateway sent a frame that is too large"));
  }

  void on_frame(const Frame& frame) {
    if (!up_) return frame.type == FrameType::kHello ? on_hello(frame.body) : void();
    switch (frame.type) {
      case FrameType::kReplies:
        return on_replies(frame.body);
      case FrameType::kFollowing:  // feeds request what happened before
        return report(bus::BusState::kLossy);
      case FrameType::kEvent:
        return on_event(frame);
      case FrameType::kRefused:
        if (!subscribers_.contains(frame.number)) return;
        return fail(Error(Code::kForbidden, printable(as_text(frame.body.view()))));
      case FrameType::kChanged:
      case FrameType::kUsage:
        return deliver(frame.number, "", frame.body);
      case FrameType::kStream:
        if (auto found = flows_.find(frame.number); found != flows_.end())
          found->second->on_frame(as_text(frame.body.view()));
        return;
      default:
        return;
    }
  }

  void on_hello(const Payload& body) {
    boost::system::error_code ignored;
    boost::json::value hello = boost::json::parse(as_text(body.view()), ignored);
    std::string cluster = string_in(hello, "cluster");
    if (cluster.empty() || (subjects_ && cluster != cluster_))
      return fail(Error(Code::kConflict, "the gateway doesn't serve the expected cluster"));
    cluster_ = cluster;
    user_ = string_in(hello, "user");
    release_ = string_in(hello, "release");
    subjects_.emplace(ClusterName(cluster_));
    up_ = true;
    delay_ = kFirstRetry;
    for (auto& [number, subscriber] : subscribers_) follow(number, &subscriber);
    report(bus::BusState::kConnected);
  }

  // Each client recognizes its replies by their ids.
  void on_replies(const Payload& body) {
    std::vector<uint32_t> clients;
    for (const auto& [number, subscriber] : subscribers_) {
      if (subscriber.awaits_replies) clients.push_back(number);
    }
    for (uint32_t number : clients) deliver(number, "", body);
  }

  void on_event(const Frame& frame) {
    flatbuffers::Verifier verifier(frame.body.data(), frame.body.size());
    if (frame.body.empty() || !verifier.VerifyBuffer<wire::Event>(nullptr)) return;
    const auto* e = flatbuffers::GetRoot<wire::Event>(frame.body.data());
    bus::Subject subject = subjects_->event(text_of(e->group()), text_of(e->resource()),
                                            text_of(e->namespace_()), text_of(e->name()));
    deliver(frame.number, subject.str(), frame.body);
  }

  void on_gone() {
    Error broken(Code::kUnavailable, "the connection to the gateway was closed");
    disconnect(broken);
    retry_after(broken);
  }

  // `subject`: "" if it is the subscriber's pattern.
  void deliver(uint32_t number, const std::string& subject, const Payload& body) {
    auto found = subscribers_.find(number);
    if (found == subscribers_.end()) return;
    Handler handler = found->second.handler;  // it may end its subscription
    handler({subject.empty() ? found->second.pattern : subject, "", body});
  }

  void report(bus::BusState state) {
    for (const auto& [number, handler] : std::map(watchers_)) {
      if (watchers_.contains(number)) handler(state);
    }
  }

  void follow(uint32_t number, Subscriber* subscriber) {
    if (std::string_view pattern = subscriber->pattern; pattern.starts_with(kChangesPrefix)) {
      subscriber->follows = true;
      return send(FrameType::kFollowFiltered, number, pattern.substr(kChangesPrefix.size()));
    }
    subscriber->follows = up_ && lane_of_pattern(*subjects_, subscriber->pattern);
    if (subscriber->follows) send(FrameType::kFollow, number, subscriber->pattern);
  }

  bool request_usage(uint32_t number, std::string_view subject, ByteView request) {
    auto node = bus::unescape_token(subject.substr(subject.rfind('.') + 1));
    auto query = kit::decode_report(kit::Report::kQuery, request);
    if (!node || !query) return false;
    std::string scope = string_in(*query, "scope");
    send(FrameType::kUsage, number,
         boost::json::serialize(boost::json::object{{"node", *node}, {"scope", scope}}));
    return true;
  }

  // Clients repeat requests that take long. On a slow line that would multiply large messages.
  bool congested() const {
    return socket_->queued_bytes() > kMaxUnsentBytes ||
           (reader_.inside_frame() && clock_.now() - frame_started_ > kSlowFrame);
  }

  void send(FrameType type, uint32_t number, std::string_view body = {}) {
    if (up_) socket_->send(write_frame(type, number, body));
  }

  void disconnect(const Error& why) {
    socket_.reset();
    bool was_up = std::exchange(up_, false);
    for (const auto& [number, flow] : std::exchange(flows_, {})) flow->on_lost(why);
    if (was_up) report(bus::BusState::kDisconnected);
  }

  void retry_after(const Error& error) {
    if (!subjects_) return fail(error);
    retry_ = clock_.after(delay_, [this] { dial(); });
    delay_ = backoff_delay(delay_, kLongestRetry, 1);
  }

  void fail(const Error& error) {
    disconnect(error);
    if (auto failed = std::exchange(options_.failed, nullptr)) failed(error);
  }

  bus::Clock& clock_;
  GatewayBusOptions options_;
  std::string cluster_, user_, release_;
  std::optional<bus::Subjects> subjects_;  // from the first connection on
  std::map<uint32_t, Subscriber> subscribers_;
  std::map<uint32_t, StateHandler> watchers_;
  std::map<uint32_t, std::shared_ptr<stream::Flow>> flows_;
  uint32_t last_number_ = 0;
  FrameReader reader_;
  bus::Instant frame_started_;
  bool up_ = false;
  bus::Duration delay_ = kFirstRetry;
  std::shared_ptr<http::WebSocket> socket_;
  std::shared_ptr<void> attempt_;
  std::unique_ptr<bus::Timer> retry_;
};

GatewayBus::GatewayBus(bus::Clock& clock, GatewayBusOptions options)
    : impl_(std::make_shared<Impl>(clock, std::move(options))) {
  impl_->dial();
}
GatewayBus::~GatewayBus() = default;

const std::string& GatewayBus::cluster() const {
  return impl_->cluster();
}
const std::string& GatewayBus::user() const {
  return impl_->user();
}
const std::string& GatewayBus::release() const {
  return impl_->release();
}

std::unique_ptr<stream::StreamDialer> GatewayBus::dialer() {
  return std::make_unique<ForwardingDialer>(
      [this](const stream::Ticket& ticket, stream::Stream::Handlers handlers) {
        return impl_->open_stream(ticket, std::move(handlers));
      });
}

bool GatewayBus::publish(const bus::Subject& subject, ByteView payload, const bus::Subject* reply) {
  return impl_->publish(subject, payload, reply);
}
std::unique_ptr<bus::Subscription> GatewayBus::subscribe(const bus::Pattern& pattern,
                                                         Handler handler) {
  return impl_->subscribe(pattern, std::move(handler));
}
std::unique_ptr<bus::Subscription> GatewayBus::watch_state(StateHandler handler) {
  return impl_->watch_state(std::move(handler));
}
bool GatewayBus::connected() const {
  return impl_->up();
}
size_t GatewayBus::max_payload() const {
  return kMaxRequestBytes;
}

}  // namespace kubus::remote
