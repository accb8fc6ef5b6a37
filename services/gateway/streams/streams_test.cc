// Streams between a client's connection and a kubelet's, both in memory.
#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "bus/sim/world.h"
#include "schemas/lib/schema/registry.h"
#include "services/common/net/bytestream/pair.h"
#include "services/common/net/bytestream/spdy.h"
#include "services/gateway/streams/connect.h"
#include "services/gateway/streams/forward.h"
#include "services/gateway/streams/log.h"
#include "services/gateway/streams/messages.h"
#include "services/gateway/streams/process.h"
#include "services/gateway/streams/protocols.h"
#include "services/gateway/streams/proxy.h"
#include "services/gateway/streams/proxy_text.h"
#include "services/gateway/testing/exchange.h"

namespace kubus::gateway {
namespace {

namespace json = boost::json;
using std::chrono::milliseconds;
using stream::Channel;

// Connects to ends that the test holds as the kubelet does.
struct FakeDialer : stream::StreamDialer {
  explicit FakeDialer(bus::Clock& c) : clock(c) {}
  std::unique_ptr<stream::Stream> connect(const stream::Ticket&,
                                          stream::Stream::Handlers handlers) override {
    auto [client, server] = stream::make_pair(clock);
    client->listen(std::move(handlers));
    Kubelet& k = *kubelets.emplace_back(std::make_unique<Kubelet>());
    stream::Stream::Handlers h;
    h.data = [&k](Channel c, std::string_view b) {
      (c == Channel::kResize ? k.sizes : k.in).append(b);
    };
    h.closed = [&k](Channel) { k.closed = true; };
    h.ended = [&k](const stream::End&) { k.ended = true; };
    server->listen(std::move(h));
    k.end = std::move(server);
    return std::move(client);
  }
  struct Kubelet {
    std::unique_ptr<stream::Stream> end;
    std::string in, sizes;
    bool closed = false, ended = false;
  };
  bus::Clock& clock;
  std::vector<std::unique_ptr<Kubelet>> kubelets;
};

// Of the running test. A stream owns itself and these until its client or its kubelet ends it.
std::vector<std::pair<std::weak_ptr<FakeExchange>, std::weak_ptr<FakeSocket>>> open_clients;

std::shared_ptr<FakeExchange> open_exchange(std::string method, std::string_view target) {
  auto e = std::make_shared<FakeExchange>(std::move(method), target);
  open_clients.emplace_back(e, e->socket);
  return e;
}

struct StreamsTest : testing::Test {
  // When the clients leave, nothing of their streams may remain.
  void TearDown() override {
    for (const auto& [exchange, socket] : std::exchange(open_clients, {})) {
      if (auto s = socket.lock(); s && s->handlers.gone) std::exchange(s->handlers, {}).gone();
      if (auto e = exchange.lock(); e && e->gone) std::exchange(e->gone, nullptr)();
      run();
      EXPECT_TRUE(socket.expired());
    }
    dialer.kubelets.clear();
    run();
  }

  bus::sim::World world{5};
  bus::Clock& clock = world.add_host("gateway").ports().clock;
  FakeDialer dialer{clock};
  ResourcePath path;
  void run() { world.run_for(milliseconds(50)); }
  FakeDialer::Kubelet& kubelet(size_t i = 0) { return *dialer.kubelets.at(i); }

  std::shared_ptr<FakeExchange> process(
      const char* protocols = "v4.channel.k8s.io, v5.channel.k8s.io",
      std::string_view target = "/exec?stdin=true&stdout=true") {
    auto e = open_exchange("GET", target);
    e->r.headers = {{"upgrade", "websocket"}, {"sec-websocket-protocol", protocols}};
    answer_process(dialer, {}, e, path);
    kubelet().end->open();
    run();
    return e;
  }
};

TEST_F(StreamsTest, ALogIsATextThatEnds) {
  auto e = open_exchange("GET", "/log");
  answer_log(dialer, {}, e, path);
  kubelet().end->open();
  kubelet().end->write(Channel::kOut, "line\n");
  run();
  EXPECT_EQ(e->status, 200);
  EXPECT_EQ(e->body, "line\n");
  EXPECT_FALSE(e->finished);
  kubelet().end->end({});
  run();
  EXPECT_TRUE(e->finished);
}

TEST_F(StreamsTest, WhatTheKubeletRefusesIsAStatus) {
  auto e = open_exchange("GET", "/log");
  answer_log(dialer, {}, e, path);
  kubelet().end->end({Error(Code::kBadRequest, "is waiting to start")});
  run();
  EXPECT_EQ(e->status, 400);
  EXPECT_NE(e->body.find("is waiting to start"), std::string::npos);
}

TEST_F(StreamsTest, ALogThatBreaksHasNoEnd) {
  auto e = open_exchange("GET", "/log");
  answer_log(dialer, {}, e, path);
  kubelet().end->open();
  kubelet().end->write(Channel::kOut, "half");
  kubelet().end->end({Error(Code::kUnavailable, "gone")});
  run();
  EXPECT_EQ(e->body, "half");
  EXPECT_FALSE(e->finished);
  EXPECT_EQ(e.use_count(), 1);  // let go: the connection closes
}

TEST_F(StreamsTest, AClientThatDoesNotReadHoldsTheLogBack) {
  auto e = open_exchange("GET", "/log");
  answer_log(dialer, {}, e, path);
  e->stuck = true;
  kubelet().end->open();
  kubelet().end->write(Channel::kOut, std::string(4 << 20, 'x'));
  world.run_for(std::chrono::seconds(2));
  EXPECT_LE(e->body.size(), stream::kRoomBytes + stream::kWindowBytes);
  EXPECT_GT(kubelet().end->queued(), 3u << 20);
  e->stuck = false;
  e->take();
  world.run_for(std::chrono::seconds(2));
  EXPECT_EQ(e->body.size(), 4u << 20);
}

TEST_F(StreamsTest, AClientThatGoesEndsTheStream) {
  auto e = open_exchange("GET", "/log");
  answer_log(dialer, {}, e, path);
  kubelet().end->open();
  run();
  e->gone();
  run();
  EXPECT_TRUE(kubelet().ended);
}

TEST_F(StreamsTest, ChannelsOfAProcess) {
  auto e = process();
  EXPECT_EQ(e->protocol, "v5.channel.k8s.io");
  auto& socket = *e->socket;
  socket.receive(std::string("\0typed", 6));
  socket.receive("\x04{\"Width\":1}\n");
  socket.receive("");
  socket.receive("\x09nonsense");
  kubelet().end->write(Channel::kOut, "out");
  kubelet().end->write(Channel::kErr, "err");
  run();
  EXPECT_EQ(kubelet().in, "typed");
  EXPECT_EQ(kubelet().sizes, "{\"Width\":1}\n");
  EXPECT_EQ(socket.sent, (std::vector<std::string>{"\1", "\1out", "\2err"}));
  EXPECT_FALSE(kubelet().closed);
  socket.receive(std::string("\xff\0", 2));
  run();
  EXPECT_TRUE(kubelet().closed);
  kubelet().end->end({{}, 7});
  run();
  EXPECT_TRUE(socket.closed);
  json::value status = json::parse(socket.sent.back().substr(1));
  EXPECT_EQ(socket.sent.back()[0], 3);
  EXPECT_EQ(status.at("reason"), "NonZeroExitCode");
  EXPECT_EQ(status.at("details").at("causes").at(0).at("message"), "7");
}

TEST_F(StreamsTest, AMessageIsPassedOnInParts) {
  auto e = process();
  e->socket->receive(std::string("\0one", 4));
  run();
  EXPECT_EQ(kubelet().in, "one");
  e->socket->receive("two", false);
  e->socket->receive("\xff");
  e->socket->receive(std::string("\0", 1), false);
  run();
  EXPECT_EQ(kubelet().in, "onetwo");
  EXPECT_TRUE(kubelet().closed);
}

TEST_F(StreamsTest, ChannelsInBase64) {
  auto e = process("base64.channel.k8s.io");
  EXPECT_EQ(e->protocol, "base64.channel.k8s.io");
  // "typed" in base64 is "dHlwZWQ=".
  e->socket->receive("0dHl");
  e->socket->receive("wZW", false);
  e->socket->receive("Q=", false);
  e->socket->receive("0!!!!");
  e->socket->receive("dHlw", false);
  e->socket->receive("0dHlw");
  kubelet().end->write(Channel::kErr, "typed");
  run();
  EXPECT_EQ(kubelet().in, "typedtyp");
  EXPECT_EQ(e->socket->texts, (std::vector<std::string>{"1", "2dHlwZWQ="}));
  EXPECT_TRUE(e->socket->sent.empty());
}

TEST_F(StreamsTest, ClientsBeforeVersion4GetOnlyAnErrorsText) {
  for (const char* protocol : {"", "channel.k8s.io"}) {
    auto e = process(protocol);
    EXPECT_EQ(e->protocol, protocol);
    auto& last = *dialer.kubelets.back();
    last.end->end({{}, 7});
    run();
    EXPECT_EQ(e->socket->sent.back(),
              "\3command terminated with non-zero exit code: exit status 7");
    dialer.kubelets.clear();
  }
  auto e = process("channel.k8s.io");
  kubelet().end->end({});
  run();
  EXPECT_EQ(e->socket->sent, std::vector<std::string>{"\1"});
  EXPECT_TRUE(e->socket->closed);
}

TEST_F(StreamsTest, AnEmptyMessageConfirmsTheConnectionToASilentProcess) {
  for (auto [target, message] :
       {std::pair("/attach?stdout=1&stderr=1", "\1"), std::pair("/attach?stderr=1", "\2"),
        std::pair("/attach?stdin=1", "\3")}) {
    auto e = process("v4.channel.k8s.io", target);
    EXPECT_EQ(e->socket->sent, std::vector<std::string>{message}) << target;
    kubelet().end->end({});
    run();
    dialer.kubelets.clear();
  }
}

TEST_F(StreamsTest, ALogOverAWebSocket) {
  auto log = [&](const char* protocols) {
    auto e = open_exchange("GET", "/log");
    e->r.headers = {{"upgrade", "websocket"}, {"sec-websocket-protocol", protocols}};
    if (!check_log_upgrade(e->r)) return std::shared_ptr<FakeExchange>();
    dialer.kubelets.clear();
    answer_log(dialer, {}, e, path);
    kubelet().end->open();
    kubelet().end->write(Channel::kOut, "typed");
    kubelet().end->end({});
    run();
    return e;
  };
  for (const char* protocol : {"", "binary.k8s.io"}) {
    auto e = log(protocol);
    EXPECT_EQ(e->protocol, protocol);
    EXPECT_EQ(e->socket->sent, std::vector<std::string>{"typed"});
    EXPECT_TRUE(e->socket->closed);
  }
  EXPECT_EQ(log("base64.binary.k8s.io")->socket->texts, std::vector<std::string>{"dHlwZWQ="});
  EXPECT_EQ(log("soap"), nullptr);
  EXPECT_TRUE(check_log_upgrade(FakeExchange("GET", "/log").r)) << "plain HTTP";
}

TEST_F(StreamsTest, AWatchOverAWebSocketIsTextAndNamesOneOfTheClientsProtocols) {
  auto e = open_exchange("GET", "/pods?watch=1");
  e->r.headers = {
      {"upgrade", "websocket"},
      {"sec-websocket-protocol", "base64url.bearer.authorization.k8s.io.dG9rZW4, mine"}};
  EXPECT_EQ(*protocol_bearer(e->r), "token");
  std::shared_ptr<Exchange> over = watch_over_websocket(e);
  bool gone = false, room = false;
  over->on_gone([&] { gone = true; });
  over->on_room([&] { room = true; });
  over->start_stream(200, "application/json", {});
  over->write(text_chunk("{}\n"));
  EXPECT_EQ(e->protocol, "mine");
  EXPECT_EQ(e->socket->texts, std::vector<std::string>{"{}\n"});
  e->socket->handlers.room();
  e->socket->handlers.gone();
  EXPECT_TRUE(gone && room);
}

TEST_F(StreamsTest, AWatchThatIsRefusedIsNoUpgrade) {
  auto e = open_exchange("GET", "/pods?watch=1");
  e->r.headers = {{"upgrade", "websocket"}};
  watch_over_websocket(e)->respond(403, "application/json", "{}", {});
  EXPECT_EQ(e->status, 403);
}

TEST(ProtocolBearer, IsRefusedUnlessOneIsOfferedBesideAnother) {
  auto bearer = [](const char* method, const char* protocols) {
    FakeExchange e(method, "/");
    e.r.headers = {{"upgrade", "websocket"}, {"sec-websocket-protocol", protocols}};
    auto found = protocol_bearer(e.r);
    return found ? *found : "refused";
  };
  const std::string kToken = "base64url.bearer.authorization.k8s.io.dG9rZW4";
  EXPECT_EQ(bearer("GET", (kToken + ",a").c_str()), "token");
  EXPECT_EQ(bearer("GET", "a"), "");
  EXPECT_EQ(bearer("POST", (kToken + ",a").c_str()), "");
  EXPECT_EQ(bearer("GET", kToken.c_str()), "refused");
  EXPECT_EQ(bearer("GET", (kToken + ",a," + kToken).c_str()), "refused");
  EXPECT_EQ(bearer("GET", "a,base64url.bearer.authorization.k8s.io.=="), "refused");
}

TEST_F(StreamsTest, SuccessIsSaidToo) {
  auto e = process();
  kubelet().end->end({});
  run();
  EXPECT_EQ(e->socket->sent.back(), "\3{\"metadata\":{},\"status\":\"Success\"}");
}

TEST_F(StreamsTest, AProcessThatCannotStartIsNoUpgrade) {
  auto e = open_exchange("GET", "/exec");
  e->r.headers = {{"upgrade", "websocket"}, {"sec-websocket-protocol", "v5.channel.k8s.io"}};
  answer_process(dialer, {}, e, path);
  kubelet().end->end({Error(Code::kBadRequest, "is not running")});
  run();
  EXPECT_EQ(e->status, 400);
  EXPECT_EQ(e->protocol, "");
}

TEST_F(StreamsTest, InputThatIsNotTakenPausesTheClient) {
  auto e = process();
  auto& socket = *e->socket;
  std::string message = std::string(1, '\0') + std::string(64 << 10, 'i');
  for (int i = 0; i < 32 && !socket.paused; ++i) socket.receive(message);
  EXPECT_TRUE(socket.paused);
  run();
  EXPECT_TRUE(socket.paused);  // a window is all that goes ahead
  kubelet().end->consumed(kubelet().in.size());
  run();
  EXPECT_FALSE(socket.paused);
}

TEST_F(StreamsTest, OnlyWhatIsServedIsAccepted) {
  FakeExchange spdy("POST", "/exec");
  spdy.r.headers = {{"upgrade", "SPDY/3.1"}};
  EXPECT_FALSE(check_process_upgrade(spdy.r));
  EXPECT_FALSE(check_forward_upgrade(spdy.r));
  FakeExchange old("GET", "/exec");
  old.r.headers = {{"upgrade", "WebSocket"}, {"sec-websocket-protocol", "v3.channel.k8s.io"}};
  EXPECT_FALSE(check_process_upgrade(old.r));
  old.r.headers.emplace("sec-websocket-protocol", "v4.channel.k8s.io");
  EXPECT_TRUE(check_process_upgrade(old.r));
}

// A client of SPDY on the socket of an exchange.
struct SpdyClient {
  explicit SpdyClient(FakeSocket& s) : socket(s) {}
  stream::SpdySession::Handlers handlers() {
    stream::SpdySession::Handlers h;
    h.send = [this](const std::string& b) { socket.receive(b); };
    h.data = [this](uint32_t id, std::string_view b) { heard[id].append(b); };
    h.finished = [this](uint32_t id) { over.insert(id); };
    return h;
  }
  uint32_t open(const char* type) { return session.open({{"streamtype", type}}, false); }
  void listen() {
    for (const std::string& m : std::exchange(socket.sent, {})) ASSERT_TRUE(session.feed(m));
  }
  FakeSocket& socket;
  std::map<uint32_t, std::string> heard;
  std::set<uint32_t> over;
  stream::SpdySession session{stream::SpdySession::Side::kClient, handlers()};
};

std::shared_ptr<FakeExchange> over_spdy(const char* target, const char* protocols) {
  auto e = open_exchange("POST", target);
  e->r.headers = {{"upgrade", "SPDY/3.1"}, {"x-stream-protocol-version", protocols}};
  return e;
}

TEST_F(StreamsTest, AProcessOverSpdyGetsInputAndSizes) {
  auto e = over_spdy("/exec?stdin=1&stdout=1&tty=1", "v5.channel.k8s.io, v4.channel.k8s.io");
  ASSERT_TRUE(check_process_upgrade(e->r));
  answer_process(dialer, {}, e, path);
  kubelet().end->open();
  run();
  EXPECT_EQ(e->headers.back().second, "v4.channel.k8s.io");
  SpdyClient client(*e->socket);
  client.open("error");
  uint32_t in = client.open("stdin");
  client.open("stdout");
  client.session.send(client.open("resize"), "{}\n");
  client.session.send(in, "typed");
  client.session.finish(in);
  run();
  EXPECT_EQ(kubelet().in, "typed");
  EXPECT_EQ(kubelet().sizes, "{}\n");
  EXPECT_TRUE(kubelet().closed);
  e->socket->receive("\x80 no frame of SPDY");
  run();
  EXPECT_TRUE(kubelet().ended);
}

TEST_F(StreamsTest, AProcessThatEndsAtOnceWaitsForTheStreamsOfSpdy) {
  auto e = over_spdy("/exec?stdout=1&stderr=1", "v4.channel.k8s.io");
  answer_process(dialer, {}, e, path);
  kubelet().end->open();
  kubelet().end->write(Channel::kOut, "out");
  kubelet().end->write(Channel::kErr, "err");
  kubelet().end->end({{}, 3});
  run();
  SpdyClient client(*e->socket);
  uint32_t status = client.open("error"), out = client.open("stdout");
  EXPECT_FALSE(e->socket->closed);
  uint32_t err = client.open("stderr");
  client.listen();
  EXPECT_EQ(client.heard[out], "out");
  EXPECT_EQ(client.heard[err], "err");
  EXPECT_EQ(json::parse(client.heard[status]).at("reason"), "NonZeroExitCode");
  EXPECT_EQ(client.over.size(), 3u);
  EXPECT_TRUE(e->socket->closed);
}

TEST_F(StreamsTest, PortsAreForwardedOverPlainSpdy) {
  auto e = over_spdy("/portforward", "portforward.k8s.io");
  ASSERT_TRUE(check_forward_upgrade(e->r));
  answer_forward(
      dialer, [](int, const auto& done) { done(stream::Ticket{}); }, e);
  EXPECT_EQ(e->status, 101);
  SpdyClient client(*e->socket);
  uint32_t data = client.session.open({{"streamtype", "data"}, {"port", "80"}}, false);
  kubelet().end->open();
  kubelet().end->write(Channel::kOut, "page");
  run();
  client.listen();
  EXPECT_EQ(client.heard[data], "page");
  e->socket->handlers.gone();
}

TEST_F(StreamsTest, ARefusedConnectionIsClosedWithoutAnError) {
  auto e = over_spdy("/portforward", "portforward.k8s.io");
  answer_forward(
      dialer, [](int, const auto& done) { done(stream::Ticket{}); }, e);
  SpdyClient client(*e->socket);
  auto reported = [&](const std::string& cause) {
    uint32_t error = client.open("error"), data = client.open("data");
    run();
    dialer.kubelets.back()->end->open();
    dialer.kubelets.back()->end->end(
        {Error(Code::kUnavailable, "error forwarding port 9 to pod 1a: " + cause)});
    run();
    client.listen();
    EXPECT_TRUE(client.over.contains(error) && client.over.contains(data)) << cause;
    return !client.heard[error].empty();
  };
  EXPECT_FALSE(reported("dial tcp4 127.0.0.1:9: connect: connection refused"));
  EXPECT_FALSE(reported("read: connection reset by peer"));
  EXPECT_TRUE(reported("network namespace for sandbox is closed"));
  e->socket->handlers.gone();
}

struct ProxyTest : StreamsTest {
  const std::string prefix = "/api/v1/namespaces/n/pods/p:80/proxy";

  std::shared_ptr<FakeExchange> request(const char* method, const std::string& rest) {
    auto e = open_exchange(method, prefix + rest);
    e->r.headers = {{"host", "api:6443"}};
    e->r.address = "192.0.2.5";
    return e;
  }
  std::shared_ptr<FakeExchange> start(std::shared_ptr<FakeExchange> e) {
    path.kind = &schema::builtin_kind("", "pods");
    answer_proxy(clock, dialer, {}, e, path);
    pod().end->open();
    run();
    return e;
  }
  FakeDialer::Kubelet& pod() { return *dialer.kubelets.back(); }
  void answer(std::string_view bytes) {
    pod().end->write(Channel::kOut, bytes);
    run();
  }
  void close() {
    pod().end->end({});
    run();
  }
};

TEST_F(ProxyTest, PassesARequestWithoutItsCredentials) {
  auto e = request("PUT", "/a%2Fb//c/?x=%20");
  e->r.body = "body";
  e->r.headers.insert({{"authorization", "Bearer t"},
                       {"impersonate-user", "u"},
                       {"x-own", "1"},
                       {"connection", "X-Hop"},
                       {"x-hop", "1"},
                       {"transfer-encoding", "chunked"},
                       {"sec-websocket-protocol", "base64url.bearer.authorization.k8s.io.dA"}});
  start(e);
  EXPECT_EQ(pod().in,
            "PUT /a%2Fb//c/?x=%20 HTTP/1.1\r\nHost: api:6443\r\nx-own: 1\r\n"
            "X-Forwarded-For: 192.0.2.5\r\nX-Forwarded-Host: api:6443\r\n"
            "X-Forwarded-Proto: https\r\nX-Forwarded-Uri: " +
                prefix + "/a%2Fb//c/\r\nConnection: close\r\nContent-Length: 4\r\n\r\nbody");
  for (char c : std::string_view("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 302 Found\r\n"
                                 "Service-Worker-Allowed: /\r\n"
                                 "Location: /login\r\nContent-Length: 2\r\n\r\nok"))
    answer({&c, 1});
  EXPECT_EQ(e->status, 302);
  EXPECT_EQ(e->headers,
            (Headers{{"location", prefix + "/login"}, {"content-security-policy", "sandbox"}}));
  EXPECT_EQ(e->body, "ok");
  EXPECT_TRUE(pod().ended);
}

TEST_F(ProxyTest, RedirectsToTheSlash) {
  auto e = request("GET", "?a=b");
  ASSERT_TRUE(lacks_proxy_slash(e->r));
  redirect_to_proxy_slash(*e);
  EXPECT_EQ(e->headers, (Headers{{"Location", prefix + "/?a=b"}}));
  EXPECT_FALSE(lacks_proxy_slash(request("GET", "/")->r));
  EXPECT_FALSE(lacks_proxy_slash(request("POST", "")->r));
}

TEST_F(ProxyTest, StreamsAnAnswerAtTheClientsPace) {
  auto e = start(request("GET", "/"));
  answer("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nfirst\r\n");
  EXPECT_EQ(e->body, "first");
  e->stuck = true;
  answer("400000\r\n" + std::string(4 << 20, 'x') + "\r\n0\r\n\r\n");
  EXPECT_LE(e->body.size(), stream::kRoomBytes + stream::kWindowBytes);
  e->stuck = false;
  e->take();
  world.run_for(std::chrono::seconds(2));
  EXPECT_EQ(e->body.size(), (4u << 20) + 5);
  EXPECT_TRUE(e->finished);
}

TEST_F(ProxyTest, AnIncompleteAnswerIsNeverComplete) {
  auto broken = start(request("GET", "/"));
  answer("HTTP/1.1 200 OK\r\nContent-Length: 1000000\r\n\r\nhalf");
  close();
  EXPECT_FALSE(broken->finished);
  EXPECT_EQ(broken.use_count(), 1);
  for (const char* text :
       {"", "SSH-2.0\r\n\r\n", "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf",
        "HTTP/1.1 101 Switching Protocols\r\n\r\n"}) {
    auto e = start(request("GET", "/"));
    answer(text);
    close();
    EXPECT_EQ(e->status, 503) << text;
  }
  auto silent = start(request("GET", "/"));
  world.run_for(std::chrono::minutes(11));
  EXPECT_EQ(silent->status, 504);
}

TEST_F(ProxyTest, HeadHasALengthAndNoBody) {
  auto e = start(request("HEAD", "/"));
  answer("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n");
  EXPECT_TRUE(e->finished);
  EXPECT_EQ(e->headers, (Headers{{"content-security-policy", "sandbox"}, {"content-length", "9"}}));
}

TEST_F(ProxyTest, RewritesTheLinksOfPages) {
  auto e = start(request("GET", "/"));
  answer("HTTP/1.0 200 OK\r\nContent-Type: text/html\r\n\r\n<a hr");
  answer("ef=\"/x\">a</a>");
  close();
  EXPECT_EQ(e->body, "<a href=\"" + prefix + "/x\">a</a>");
  ProxyUrl url{"api", "/p", "", ""};
  EXPECT_EQ(rewrite_links("<IMG alt='>' SRC = /A><form action='http://api/b'>", url),
            "<IMG alt='>' SRC = /p/A><form action='/p/b'>");
  for (const char* same : {"<a href=x title=/t>", "<a href='//api.example/x'>", "<a href=/p/x>",
                           "<!-- <a href=/x> -->", "<script>'<a href=/x>'</script>", "1 < href=/x"})
    EXPECT_EQ(rewrite_links(same, url), same);
}

TEST_F(ProxyTest, JoinsTheConnectionsAfterAnUpgrade) {
  auto e = request("GET", "/ws");
  e->r.headers.insert({{"connection", "keep-alive, Upgrade"}, {"upgrade", "websocket"}});
  start(e);
  EXPECT_NE(pod().in.find("Upgrade: websocket\r\nConnection: Upgrade\r\n"), std::string::npos);
  answer("HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\n\r\nearly");
  EXPECT_EQ(e->status, 101);
  e->socket->receive("ping");
  answer("pong");
  EXPECT_TRUE(pod().in.ends_with("\r\n\r\nping"));
  EXPECT_EQ(e->socket->sent, (std::vector<std::string>{"early", "pong"}));
  close();
  EXPECT_TRUE(e->socket->closed);
}

TEST_F(ProxyTest, ReportsAServerWithoutTls) {
  path.name = "https:p:80";
  auto e = start(request("GET", "/"));
  EXPECT_EQ(pod().in.find("GET /"), std::string::npos);
  answer("HTTP/1.1 400 Bad Request\r\n\r\n");
  EXPECT_EQ(e->status, 503);
  EXPECT_NE(e->body.find("TLS failed"), std::string::npos);
}

TEST_F(StreamsTest, PortsAreForwardedEachOnItsOwn) {
  auto e = open_exchange("GET", "/portforward");
  e->r.headers = {{"upgrade", "websocket"},
                  {"sec-websocket-protocol", "SPDY/3.1+portforward.k8s.io"}};
  std::vector<int> asked;
  auto ask = [&](int port, std::function<void(Result<stream::Ticket>)> done) {
    asked.push_back(port);
    if (port == 1) return done(Error(Code::kForbidden, "not that one"));
    done(stream::Ticket{});
  };
  answer_forward(dialer, ask, e);
  auto& socket = *e->socket;
  std::map<uint32_t, std::string> heard;
  std::set<uint32_t> over;
  stream::SpdySession::Handlers h;
  h.send = [&](std::string b) {
    for (char c : b) socket.receive({&c, 1});
  };
  h.data = [&](uint32_t id, std::string_view b) { heard[id].append(b); };
  h.finished = [&](uint32_t id) { over.insert(id); };
  stream::SpdySession client(stream::SpdySession::Side::kClient, std::move(h));
  auto listen = [&] {
    run();
    for (const std::string& m : std::exchange(socket.sent, {})) ASSERT_TRUE(client.feed(m));
  };
  uint32_t error = client.open({{"streamtype", "error"}, {"port", "80"}, {"requestid", "0"}}, true);
  uint32_t data = client.open({{"streamtype", "data"}, {"port", "80"}, {"requestid", "0"}}, false);
  client.send(data, "GET /");
  client.finish(data);
  listen();
  EXPECT_EQ(asked, std::vector<int>{80});
  kubelet().end->open();
  kubelet().end->write(Channel::kOut, "page");
  kubelet().end->close(Channel::kOut);
  listen();
  EXPECT_EQ(kubelet().in, "GET /");
  EXPECT_TRUE(kubelet().closed);
  EXPECT_EQ(heard[data], "page");
  kubelet().end->end({});
  listen();
  EXPECT_TRUE(over.count(data) && over.count(error));
  EXPECT_EQ(heard[error], "");
  uint32_t bad = client.open({{"streamtype", "error"}, {"port", "1"}, {"requestid", "1"}}, true);
  client.open({{"streamtype", "data"}, {"port", "1"}, {"requestid", "1"}}, false);
  listen();
  EXPECT_EQ(heard[bad], "not that one");
  socket.receive("\xff\xff\xff\xff\xff\xff\xff\xff");
  EXPECT_TRUE(socket.closed);
}

TEST_F(StreamsTest, PortsOverChannels) {
  auto e = open_exchange("GET", "/portforward?ports=80,443&ports=1");
  e->r.headers = {{"upgrade", "websocket"}, {"sec-websocket-protocol", "v4.channel.k8s.io"}};
  ASSERT_TRUE(check_forward_upgrade(e->r));
  auto ask = [&](int port, std::function<void(Result<stream::Ticket>)> done) {
    if (port == 1) return done(Error(Code::kForbidden, "not that one"));
    done(stream::Ticket{});
  };
  answer_forward(dialer, ask, e);
  auto& socket = *e->socket;
  auto sent = [&] { return std::exchange(socket.sent, {}); };
  std::vector<std::string> expected;
  for (auto [channel, port] : {std::pair{0, 80}, {1, 80}, {2, 443}, {3, 443}, {4, 1}, {5, 1}})
    expected.push_back(
        {static_cast<char>(channel), static_cast<char>(port & 255), static_cast<char>(port >> 8)});
  expected.push_back("\5not that one");
  EXPECT_EQ(sent(), expected);
  socket.receive("\2GET /");
  socket.receive("\3nothing");
  socket.receive("\x08nothing");
  kubelet(1).end->open();
  kubelet(1).end->write(Channel::kOut, "page");
  run();
  EXPECT_EQ(kubelet(1).in, "GET /");
  EXPECT_EQ(sent(), std::vector<std::string>{"\2page"});
  kubelet(1).end->end({});
  run();
  EXPECT_FALSE(socket.closed);
  kubelet(0).end->end({Error(Code::kUnavailable, "refused")});
  run();
  EXPECT_EQ(sent(), std::vector<std::string>{"\1refused"});
  EXPECT_TRUE(socket.closed);
}

TEST_F(StreamsTest, PortsMustBePorts) {
  for (const char* query : {"", "?ports=", "?ports=http", "?ports=80,0", "?ports=65536"}) {
    FakeExchange e("GET", std::string("/portforward") + query);
    e.r.headers = {{"upgrade", "websocket"}, {"sec-websocket-protocol", "v4.channel.k8s.io"}};
    EXPECT_FALSE(check_forward_upgrade(e.r)) << query;
  }
}

TEST(ConnectRequest, OptionsOfLogs) {
  FakeExchange e("GET", "/log?container=c&follow=true&tailLines=3&sinceSeconds=10&timestamps=1");
  ResourcePath path;
  path.kind = &schema::builtin_kind("", "pods");
  path.subresource = "log";
  constexpr int64_t kNow = 100'000'000'000;
  auto r = connect_request(e.r, path, kNow);
  ASSERT_TRUE(r);
  const wire::ConnectT& c = *r->operations[0]->connect;
  EXPECT_TRUE(c.follow && c.timestamps && !c.previous);
  EXPECT_EQ(c.tail_lines, 3);
  EXPECT_EQ(c.since, kNow - 10'000'000'000);
  for (const char* bad :
       {"/log?tailLines=x", "/log?sinceTime=yesterday", "/log?sinceSeconds=0",
        "/log?sinceSeconds=1&sinceTime=2026-01-01T00:00:00Z", "/log?stream=Stdout"}) {
    FakeExchange wrong("GET", bad);
    EXPECT_FALSE(connect_request(wrong.r, path, kNow)) << bad;
  }
}

}  // namespace
}  // namespace kubus::gateway
