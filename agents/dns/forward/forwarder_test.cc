#include "agents/dns/forward/forwarder.h"

#include <gtest/gtest.h>

#include "agents/dns/forward/responder.h"
#include "agents/dns/testing/upstream.h"
#include "agents/dns/zone/name.h"
#include "bus/sim/world.h"

namespace kubus::dns {
namespace {

using std::chrono::seconds;

const std::string kName = wire_name("www.example.org");
const Question kAsked{kName, 1};

SharedReply address(const std::string& value = "192.0.2.80") {
  Record r{"www.example.org", RecordType::kA, value};
  return encode(kAsked, {&r}, {});
}

struct ForwarderTest : ::testing::Test {
  void ask() {
    forwarder.ask(kAsked, false, [this](const Aged& a) { answers.push_back(a); });
  }
  bus::sim::World world{1};
  bus::sim::Host& host = world.add_host("dns");
  testing::FakeUpstream upstream;
  Forwarder forwarder{host.ports(), upstream};
  std::vector<Aged> answers;
};

TEST_F(ForwarderTest, EqualQuestionsAreSentOnce) {
  ask();
  ask();
  ASSERT_EQ(upstream.asked.size(), 1u);
  upstream.answer(address());
  ASSERT_EQ(answers.size(), 2u);
  EXPECT_EQ(answers[1].reply->answers, 1);
  EXPECT_FALSE(answers[1].reply->authoritative);
  world.run_for(seconds(2));
  ask();
  EXPECT_EQ(answers.back().seconds, 2u);
  world.run_for(seconds(kTtl));
  ask();
  EXPECT_EQ(upstream.asked.size(), 1u) << "expired";
}

TEST_F(ForwarderTest, OnlyTheServersOfTheLongestZoneAreAsked) {
  ask();
  forwarder.set_zones({{.name = "org", .value = "192.0.2.9"},
                       {.name = "example.org", .value = "192.0.2.10"},
                       {.name = "example.org", .value = "192.0.2.11", .port = 54}});
  upstream.answer(address());
  ask();
  ASSERT_EQ(upstream.asked.size(), 1u) << "the former server's answer doesn't count";
  EXPECT_EQ(upstream.asked.at(0).exchange.server, "192.0.2.10");
  upstream.answer(nullptr);
  upstream.answer(address());
  world.run_for(seconds(kTtl + 1));
  ask();
  EXPECT_EQ(upstream.asked.at(0).exchange.server, "192.0.2.11:54");
}

TEST_F(ForwarderTest, AbsenceIsKept) {
  Record authority{"example.org", RecordType::kSoa, "ns.example.org"};
  ask();
  upstream.answer(encode_absence(ResponseCode::kNoSuchName, authority));
  world.run_for(seconds(kTtl - 1));
  ask();
  ASSERT_EQ(answers.size(), 2u);
  EXPECT_EQ(answers[1].reply->code, ResponseCode::kNoSuchName);
  world.run_for(seconds(1));
  ask();
  EXPECT_EQ(upstream.asked.size(), 1u);
}

TEST_F(ForwarderTest, TheNextServerIsPreferredUntilTheFirstAnswersAgain) {
  ask();
  EXPECT_EQ(upstream.asked[0].exchange.server, "192.0.2.1");
  upstream.answer(nullptr);
  ASSERT_EQ(upstream.asked.size(), 1u);
  EXPECT_EQ(upstream.asked[0].exchange.server, "192.0.2.2");
  upstream.answer(address());
  EXPECT_EQ(answers.size(), 1u);
  auto server_for = [&](const char* name) {
    forwarder.ask({wire_name(name), 1}, false, [](const Aged&) {});
    std::string server = upstream.asked.at(0).exchange.server;
    upstream.answer(failure(ResponseCode::kNoSuchName));
    return server;
  };
  EXPECT_EQ(server_for("a.example"), "192.0.2.2");
  world.run_for(seconds(5));
  upstream.answer(nullptr);  // the probe
  EXPECT_EQ(server_for("b.example"), "192.0.2.2") << "no client waits for a silent server";
  world.run_for(seconds(5));
  forwarder.ask({wire_name("slow.example"), 1}, false, [](const Aged&) {});
  upstream.answer(failure(ResponseCode::kRefused));  // the next probe
  upstream.answer(failure(ResponseCode::kNoSuchName));
  EXPECT_EQ(server_for("c.example"), "192.0.2.1");
  world.run_for(seconds(20));
  EXPECT_TRUE(upstream.asked.empty());
}

TEST_F(ForwarderTest, FailsAfterSomeTriesOrWithoutServers) {
  ask();
  for (int i = 0; i < 3; ++i) upstream.answer(i == 1 ? failure(ResponseCode::kRefused) : nullptr);
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_EQ(answers[0].reply->code, ResponseCode::kServerFailure);
  EXPECT_TRUE(upstream.asked.empty());
  world.run_for(seconds(1));
  upstream.known.clear();
  ask();
  EXPECT_EQ(answers.back().reply->code, ResponseCode::kServerFailure);
}

TEST_F(ForwarderTest, TruncatedAnswersAreReadOverTcp) {
  ask();
  upstream.answer(address(), true);
  ASSERT_EQ(upstream.asked.size(), 1u);
  EXPECT_TRUE(upstream.asked[0].exchange.by_tcp);
  upstream.answer(address());
  EXPECT_EQ(answers.size(), 1u);
}

TEST_F(ForwarderTest, DamagedAndForeignAnswersCountAsNone) {
  std::string message;
  write_answer(*read_query(as_bytes(encode_query(kAsked, 7, false))), *address(), {}, &message);
  ASSERT_TRUE(decode(as_bytes(message), kAsked, 7));
  EXPECT_FALSE(decode(as_bytes(message), kAsked, 8));
  EXPECT_FALSE(decode(as_bytes(message), {kName, 28}, 7));
  EXPECT_FALSE(decode(as_bytes(message), {wire_name("example.org"), 1}, 7));
  for (size_t size = 0; size < message.size(); ++size)
    EXPECT_FALSE(decode(as_bytes(std::string_view(message).substr(0, size)), kAsked, 7)) << size;
  for (size_t at = 0; at < message.size(); ++at) {
    std::string other = message;
    for (int bit = 0; bit < 8; ++bit) {
      other[at] = static_cast<char>(message[at] ^ 1 << bit);
      (void)decode(as_bytes(other), kAsked, 7);  // under sanitizers: stays within the message
    }
  }
}

struct ResponderTest : ForwarderTest {
  ResponderTest() {
    zone.set("s/out", {{"out.s.svc.k", RecordType::kCname, "www.example.org"}});
    zone.set("s/in", {{"in.s.svc.k", RecordType::kCname, "web.s.svc.k"}});
    zone.set("s/web", {{"web.s.svc.k", RecordType::kA, "10.96.0.7"}});
    zone.set("s/circle", {{"circle.s.svc.k", RecordType::kCname, "circle.s.svc.k"}});
  }
  // The answer's code and number of records; nullopt: not yet.
  std::optional<std::pair<int, int>> respond(const std::string& name) {
    std::string message = encode_query({wire_name(name), 1}, 7, false), out;
    got.clear();
    if (!responder.answer(as_bytes(message), Transport::kUdp, &out))
      responder.later(message, Transport::kUdp, [this](std::string late) { got = late; });
    else
      got = out;
    return seen();
  }
  std::optional<std::pair<int, int>> seen() const {
    if (got.empty()) return std::nullopt;
    return std::pair(got[3] & 15, int{got[7]});
  }
  Zone zone{"k"};
  Answers cluster{zone};
  Resolver resolver{cluster, forwarder};
  Responder responder{resolver};
  std::string got;
};

TEST_F(ResponderTest, AliasesAreFollowedInsideAndOutside) {
  EXPECT_EQ(respond("web.s.svc.k"), std::pair(0, 1));
  EXPECT_EQ(respond("in.s.svc.k"), std::pair(0, 2));
  EXPECT_EQ(respond("circle.s.svc.k"), std::pair(2, 8)) << "a server failure behind all aliases";
  EXPECT_EQ(respond("out.s.svc.k"), std::nullopt);
  upstream.answer(address());
  EXPECT_EQ(seen(), std::pair(0, 2));
  EXPECT_EQ(respond("www.example.org"), std::pair(0, 1)) << "known from the alias";
}

TEST_F(ResponderTest, MalformedMessagesGetAnErrorOrNothing) {
  std::string out = "x";
  EXPECT_TRUE(responder.answer(as_bytes("short"), Transport::kUdp, &out));
  EXPECT_EQ(out, "");
  std::string message = encode_query(kAsked, 7, false).substr(0, 20);
  EXPECT_TRUE(responder.answer(as_bytes(message), Transport::kUdp, &out));
  EXPECT_EQ(out[3] & 15, 1);
  EXPECT_TRUE(upstream.asked.empty());
}

}  // namespace
}  // namespace kubus::dns
