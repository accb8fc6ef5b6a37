// A GatewayBus and a gateway's RemoteClients, joined by a socket in memory.
#include <gtest/gtest.h>

#include <boost/json.hpp>
#include <deque>

#include "bus/kit/feed.h"
#include "bus/kit/requests.h"
#include "bus/kit/testing/cluster.h"
#include "services/common/kinds/usage/stats.h"
#include "services/common/net/bytestream/pair.h"
#include "services/common/net/bytestream/tickets.h"
#include "services/common/net/remote/frames.h"
#include "services/common/net/remote/gateway_bus.h"
#include "services/gateway/remote/remote_clients.h"

namespace kubus::gateway {
namespace {

using namespace std::chrono_literals;
using kit::testing::key;
using kit::testing::kind;

// Delivers in small parts, while the other end isn't paused.
struct MemorySocket : http::WebSocket {
  explicit MemorySocket(bus::Clock& c) : clock(c) { tick(); }
  void listen(Handlers h) override { handlers = std::move(h); }
  void send(std::string message) override {
    queued += message.size();
    out.push_back(std::move(message));
  }
  void send_text(std::string) override { ADD_FAILURE(); }
  size_t queued_bytes() const override { return queued; }
  void pause(bool on) override { paused = on; }
  void close() override { other.reset(); }

  void tick() {
    timer = clock.after(1ms, [this] { tick(); });
    if (!handlers.message) return;
    auto to = other.lock();
    if (!to) return std::exchange(handlers, {}).gone();
    if (to->paused || out.empty()) return;
    std::string message = std::move(out.front());
    out.pop_front();
    queued -= message.size();
    to->handlers.message(message.substr(0, 5), true);
    to->handlers.message(message.substr(5), false);
    if (queued < http::kRoomBytes && handlers.room) handlers.room();
  }

  bus::Clock& clock;
  std::weak_ptr<MemorySocket> other;
  Handlers handlers;
  std::deque<std::string> out;
  size_t queued = 0;
  bool paused = false;
  std::unique_ptr<bus::Timer> timer;
};

struct Kubelets : stream::StreamDialer {
  explicit Kubelets(bus::Clock& c) : clock(c) {}
  std::unique_ptr<stream::Stream> connect(const stream::Ticket& ticket,
                                          stream::Stream::Handlers) override {
    secrets.push_back(ticket.client_secret);
    auto [client, server] = stream::make_pair(clock);
    served = std::move(server);
    served->listen({.ended = [this](const stream::End&) { ended = true; }});
    served->open();
    return std::move(client);
  }
  bus::Clock& clock;
  std::vector<std::string> secrets;
  std::unique_ptr<stream::Stream> served;
  bool ended = false;
};

class RemoteTest : public ::testing::Test {
 protected:
  struct Laptop {
    Laptop(RemoteTest* test, std::string name)
        : user(std::move(name)),
          bus(test->ports.clock, {[=, this](auto done) { return test->dial(this, done); },
                                  [this](Error e) { failure = std::move(e); }}),
          ports{bus,
                test->ports.clock,
                test->ports.random,
                test->ports.log,
                test->ports.workers,
                test->ports.kinds},
          client(ports, test->c.client_options(user)) {}
    std::string user;
    Status accepted, failure;
    std::weak_ptr<MemorySocket> near, far;
    remote::GatewayBus bus;
    bus::Ports ports;
    kit::Client client;
  };

  std::shared_ptr<void> dial(Laptop* laptop, const http::WebSocketDialed& done) {
    return ports.clock.after(1ms, [=, this] {
      if (!laptop->accepted) return done(laptop->accepted.error());
      auto near = std::make_shared<MemorySocket>(ports.clock),
           far = std::make_shared<MemorySocket>(ports.clock);
      laptop->near = far->other = near;
      laptop->far = near->other = far;
      wire::RequestT identity;
      identity.source = "10.0.0.9 kubus";
      identity.on_behalf_of = std::make_unique<wire::IdentityT>();
      identity.on_behalf_of->user = laptop->user;
      clients.serve(far, identity);
      done(std::shared_ptr<http::WebSocket>(near));
    });
  }

  Result<kit::Answer> call(Laptop& laptop, wire::RequestT request) {
    std::optional<Result<kit::Answer>> out;
    laptop.client.call(std::move(request), [&](Result<kit::Answer> a) { out = std::move(a); });
    EXPECT_TRUE(c.world.run_until([&] { return out.has_value(); }));
    return out.value_or(Error());
  }

  static wire::RequestT create(const std::string& name) {
    boost::json::value object = boost::json::object{{"metadata", {{"name", name}}}};
    return *kit::create_request(kind("configmaps"), "shop", object, {});
  }

  void put(const std::string& ns, size_t bytes = 0) {
    boost::json::object object{{"metadata", {{"name", "a" + std::to_string(puts++)}}},
                               {"data", {{"k", std::string(bytes, 'x')}}}};
    Revision revision = c.put("configmaps", ns, boost::json::serialize(object));
    if (ns == "shop") written.push_back(revision);
  }

  kit::Feed follow() {
    return {ann.ports,
            ann.client,
            {"", "configmaps", "shop"},
            Revision(),
            [this](const kit::EventView& e) { seen.push_back(e.revision()); },
            [] { ADD_FAILURE(); }};
  }

  // From now on the store gives this outcome for every request.
  void answer_all_with(const wire::OutcomeT& outcome) {
    c.store.away(true);
    store = ports.bus.subscribe(client.subjects().all_api(), [=, this](const bus::Message& m) {
      wire::RepliesT all;
      auto& reply = all.replies.emplace_back(std::make_unique<wire::ReplyT>());
      reply->id = flatbuffers::GetRoot<wire::Request>(m.payload.data())->id()->str();
      reply->outcomes.push_back(std::make_unique<wire::OutcomeT>(outcome));
      flatbuffers::FlatBufferBuilder b;
      b.Finish(wire::CreateReplies(b, &all));
      ports.bus.publish(bus::Subject::received(m.reply), {b.GetBufferPointer(), b.GetSize()});
    });
  }

  void forbid_all() {
    wire::OutcomeT outcome;
    outcome.failure = std::make_unique<wire::FailureT>();
    outcome.failure->reason = "Forbidden";
    outcome.failure->message = "ann may not";
    answer_all_with(outcome);
  }

  kit::testing::Cluster c;
  bus::Ports ports = c.host("gateway").ports();
  kit::Client client{ports, c.client_options("gateway")};
  Kubelets kubelets{ports.clock};
  RemoteClients clients{ports, client, kubelets};
  Laptop ann{this, "ann"};
  std::unique_ptr<bus::Subscription> store;
  std::vector<Revision> written, seen;
  int puts = 0;
};

TEST_F(RemoteTest, AClientChoosesNeitherIdentityNorSourceNorFence) {
  wire::RequestT request = create("a");
  request.on_behalf_of = std::make_unique<wire::IdentityT>();
  request.on_behalf_of->user = "bob";
  request.on_behalf_of->groups = {"system:masters"};
  request.impersonate = std::make_unique<wire::IdentityT>(*request.on_behalf_of);
  request.source = "elsewhere";
  request.lease = "scheduler";
  request.epoch = 7;
  request.atomic = true;
  ASSERT_TRUE(call(ann, request));
  ASSERT_EQ(c.store.writes().size(), 1U);
  const wire::RequestT& got = c.store.writes()[0];
  EXPECT_EQ(got.on_behalf_of->user, "ann");
  EXPECT_TRUE(got.on_behalf_of->groups.empty());
  EXPECT_EQ(got.impersonate, nullptr);
  EXPECT_EQ(got.source, "10.0.0.9 kubus");
  EXPECT_EQ(got.lease, "");
  EXPECT_EQ(got.epoch, 0U);
  EXPECT_TRUE(got.atomic);
  EXPECT_TRUE(c.store.find(key("configmaps", "shop", "a")));
}

TEST_F(RemoteTest, ReportsTheChangesOfAFilteredLane) {
  int reports = 0;
  auto changes =
      ann.bus.subscribe(bus::Pattern::given(std::string(remote::kChangesPrefix) + "shop"),
                        [&](const bus::Message&) { ++reports; });
  c.world.run_for(1s);
  EXPECT_EQ(reports, 1);
  size_t requests = c.store.requests();
  c.world.run_for(1s);
  EXPECT_EQ(c.store.requests(), requests);
  put("shop");
  c.world.run_for(50ms);
  EXPECT_EQ(reports, 2);

  forbid_all();
  c.world.run_for(6s);
  EXPECT_EQ(reports, 2);
  EXPECT_FALSE(ann.failure);
}

TEST_F(RemoteTest, UsersDontShareRequestIds) {
  Laptop bob(this, "bob");
  wire::RequestT first = create("a"), second = create("b");
  first.id = second.id = "same";
  ASSERT_TRUE(call(ann, first));
  ASSERT_TRUE(call(bob, second));
  EXPECT_TRUE(c.store.find(key("configmaps", "shop", "b")));
}

TEST_F(RemoteTest, AWriteHappensOnceAcrossAReconnect) {
  c.store.lose_answers(1);
  auto cut = ports.clock.after(500ms, [&] { ann.far.lock()->close(); });
  auto answer = call(ann, create("a"));
  ASSERT_TRUE(answer);
  EXPECT_TRUE(kit::status_of(answer->outcome()));
  EXPECT_EQ(c.store.writes().size(), 1U);
}

TEST_F(RemoteTest, AFeedHasNoGapsAcrossLossesAndReconnects) {
  kit::Feed feed = follow();
  c.store.lose_events_percent(30);
  for (int i = 1; i <= 200; ++i) {
    put(i % 3 == 0 ? "other" : "shop");
    c.world.run_for(20ms);
    if (i % 45 == 0) ann.far.lock()->close();
  }
  c.world.run_for(6s);
  EXPECT_EQ(seen, written);
  EXPECT_LT(feed.stats().filled, written.size() / 2);
  EXPECT_TRUE(ann.failure);
}

TEST_F(RemoteTest, AClientThatDoesntReadCostsBoundedMemoryAndMissesNothing) {
  kit::Feed feed = follow();
  put("shop");
  c.world.run_for(1s);
  ann.near.lock()->paused = true;
  for (int i = 0; i < 40; ++i) {
    put("shop", 100'000);
    c.world.run_for(20ms);
  }
  EXPECT_LT(ann.far.lock()->queued, 1'300'000U);
  EXPECT_TRUE(ann.far.lock()->paused);
  ann.near.lock()->paused = false;
  c.world.run_for(1s);
  EXPECT_EQ(seen, written);
}

TEST_F(RemoteTest, ALaneEndsWithItsPermission) {
  kit::Feed feed = follow();
  put("shop");
  c.world.run_for(1s);
  forbid_all();
  put("shop");
  c.world.run_for(6s);
  EXPECT_EQ(seen.size(), 1U);
  ASSERT_FALSE(ann.failure);
  EXPECT_EQ(ann.failure.error().message, "ann may not");
}

TEST_F(RemoteTest, RevokedCredentialsEndTheAttemptsToReconnect) {
  c.world.run_for(1s);
  ann.accepted = Error(Code::kUnavailable, "down");
  ann.far.lock()->close();
  c.world.run_for(10s);
  EXPECT_TRUE(ann.failure);
  ann.accepted = Error(Code::kUnauthorized, "revoked");
  c.world.run_for(5s);
  ASSERT_FALSE(ann.failure);
  EXPECT_EQ(ann.failure.error().code, Code::kUnauthorized);
}

TEST_F(RemoteTest, MalformedFramesEndOnlyTheirConnection) {
  using remote::FrameType;
  Laptop bob(this, "bob");
  auto frame_of = [](const std::string& resource, const std::string& subresource, size_t times,
                     const char* group = "") {
    flatbuffers::FlatBufferBuilder b;
    wire::OperationT op;
    op.resource = resource;
    op.subresource = subresource;
    op.group = group;
    op.patch.resize(1000);
    std::vector all(times, wire::CreateOperation(b, &op));
    auto id = b.CreateString("1");
    auto operations = b.CreateVector(all);
    wire::RequestBuilder request(b);
    request.add_id(id);
    request.add_operations(operations);
    b.Finish(request.Finish());
    return remote::write_frame(FrameType::kRequest, 0,
                               as_text({b.GetBufferPointer(), b.GetSize()}));
  };
  c.world.run_for(1s);
  ann.near.lock()->send(frame_of("pods", "", 1));
  c.world.run_for(50ms);
  EXPECT_EQ(c.store.requests(), 1U);
  for (const std::string& bad :
       {remote::write_frame(FrameType::kRequest, 0, "nonsense"),
        frame_of(std::string(5000, 'x'), "", 1), frame_of("pods", "proxy", 1),
        frame_of("pods", "", 1, "metrics.k8s.io"), frame_of("pods", "", 0),
        frame_of("pods", "", 100), remote::write_frame(FrameType::kFollow, 1, "kubus.test.>"),
        remote::write_frame(FrameType::kFollow, 1, "kubus.test.event._.*.>"),
        remote::write_frame(FrameType::kUsage, 1, "{}"), std::string(9, '\xff')}) {
    c.world.run_for(1s);
    auto served = ann.far, other = bob.far;
    ann.near.lock()->send(bad);
    c.world.run_for(50ms);
    EXPECT_TRUE(served.expired()) << bad.substr(0, 40);
    EXPECT_FALSE(other.expired());
  }
}

TEST_F(RemoteTest, StreamsPassTheGatewayWhichKeepsTheKeys) {
  wire::OutcomeT outcome;
  outcome.ticket = std::make_unique<wire::TicketT>();
  outcome.ticket->id = "t1";
  outcome.ticket->client_secret = "the-secret";
  answer_all_with(outcome);
  auto answer = call(ann, kit::request_for(wire::Verb::Connect, key("pods", "shop", "web")));
  ASSERT_TRUE(answer);
  EXPECT_EQ(as_text(answer->payload().view()).find("the-secret"), std::string::npos);
  stream::Ticket ticket = *stream::ticket_of(answer->outcome());

  Laptop bob(this, "bob");
  c.world.run_for(1s);
  Status of_bob;
  auto foreign =
      bob.bus.dialer()->connect(ticket, {.ended = [&](const auto& e) { of_bob = e.status; }});
  c.world.run_for(1s);
  EXPECT_FALSE(of_bob);

  std::string got;
  auto log = ann.bus.dialer()->connect(ticket, {.data = [&](auto, auto bytes) { got += bytes; }});
  c.world.run_for(1s);
  ASSERT_EQ(kubelets.secrets, std::vector<std::string>{"the-secret"});
  kubelets.served->write(stream::Channel::kOut, "hello");
  c.world.run_for(1s);
  EXPECT_EQ(got, "hello");
  ann.far.lock()->close();
  c.world.run_for(1s);
  EXPECT_TRUE(kubelets.ended);
}

TEST_F(RemoteTest, UsageIsAuthorizedAndLimitedToItsScope) {
  answer_all_with({});
  auto kubelet = ports.bus.subscribe(client.subjects().stats_of("kubelet"), [&](const auto& m) {
    ports.bus.publish(
        bus::Subject::received(m.reply),
        as_bytes(R"({"node":{"cpuMilli":1},"pods":[{"namespace":"shop"},{"namespace":"hr"}]})"));
  });
  auto usage_of = [&](const std::string& scope) {
    std::string out;
    usage::StatsRequest request(ann.ports, ann.client, {"kubelet", {"n.1"}, {}, scope}, 5s,
                                [&](usage::Stats s) { out = boost::json::serialize(s["n.1"]); });
    c.world.run_until([&] { return !out.empty(); });
    return out;
  };
  EXPECT_EQ(usage_of("pods/shop"), R"({"pods":[{"namespace":"shop"}]})");
  EXPECT_EQ(usage_of("nodes"), R"({"node":{"cpuMilli":1}})");
  forbid_all();
  EXPECT_EQ(usage_of("pods/hr"), R"({"error":"ann may not"})");
}

}  // namespace
}  // namespace kubus::gateway
