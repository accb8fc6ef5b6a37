#include "services/bridge/http/beast_client.h"

#include <gtest/gtest.h>

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>
#include <boost/json/parse.hpp>
#include <filesystem>
#include <fstream>
#include <functional>
#include <future>

#include "schemas/lib/base/range_list.h"
#include "services/bridge/http/guarded_client.h"
#include "services/bridge/testing/network.h"
#include "services/common/net/http/name_lookup.h"

namespace kubus::bridge {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace http = beast::http;
using tcp = asio::ip::tcp;
using boost::system::error_code;

// A server on a free port that answers with what it is told: "" hangs up without a word.
class Server {
 public:
  explicit Server(asio::io_context& loop)
      : acceptor_(loop, {asio::ip::make_address("127.0.0.1"), 0}) {
    accept();
  }
  std::string url(const std::string& target) const {
    return "http://127.0.0.1:" + std::to_string(acceptor_.local_endpoint().port()) + target;
  }
  // Closes what is open, as a server that restarts does.
  void drop_all() {
    error_code ignored;
    for (auto& s : sessions_) s->socket.close(ignored);
    sessions_.clear();
  }

  std::function<std::string(const http::request<http::string_body>&)> answer;
  size_t connections = 0;

 private:
  struct Session {
    explicit Session(tcp::socket s) : socket(std::move(s)) {}
    tcp::socket socket;
    beast::flat_buffer buffer;
    http::request<http::string_body> request;
    std::string out;
  };
  void accept() {
    acceptor_.async_accept([this](error_code code, tcp::socket socket) {
      if (code) return;
      ++connections;
      sessions_.push_back(std::make_shared<Session>(std::move(socket)));
      read(sessions_.back());
      accept();
    });
  }
  void read(std::shared_ptr<Session> s) {
    s->request = {};
    http::async_read(s->socket, s->buffer, s->request, [this, s](error_code code, size_t) {
      if (code) return;
      s->out = answer(s->request);
      error_code ignored;
      if (s->out.empty()) return void(s->socket.close(ignored));
      asio::async_write(s->socket, asio::buffer(s->out), [this, s](error_code failed, size_t) {
        if (!failed) read(s);
      });
    });
  }
  tcp::acceptor acceptor_;
  std::vector<std::shared_ptr<Session>> sessions_;
};

struct BeastClientTest : ::testing::Test {
  BeastClientTest() : server(loop) {
    client = std::move(make_http_client(loop, {}).value());
    server.answer = [](const auto&) { return "HTTP/1.1 204 No Content\r\n\r\n"; };
  }
  Result<ClientAnswer> post(HttpPost request) {
    std::optional<Result<ClientAnswer>> out;
    client->post(std::move(request), [&](Result<ClientAnswer> r) { out = std::move(r); });
    EXPECT_FALSE(out);
    loop.restart();
    while (!out && loop.run_one() > 0) {
    }
    return *out;
  }
  HttpPost to(const std::string& target, const std::string& body = "{}") {
    return {.url = *parse_url(server.url(target)),
            .message = {.body = body},
            .timeout = std::chrono::seconds(5)};
  }

  asio::io_context loop;
  Server server;
  std::unique_ptr<HttpClient> client;
};

TEST_F(BeastClientTest, SendsWhatItIsTold) {
  http::request<http::string_body> seen;
  server.answer = [&](const auto& request) {
    seen = request;
    return "HTTP/1.1 429 Too Many\r\nRetry-After: 7\r\nContent-Length: 4\r\n\r\nslow";
  };
  HttpPost request = to("/in?x=1", "hello");
  request.message.headers = {{"X-Team", "a"}};
  auto answer = post(request);
  ASSERT_TRUE(answer.ok()) << answer.error().message;
  EXPECT_EQ(answer->status, 429);
  EXPECT_EQ(retry_after(*answer), std::chrono::seconds(7));
  EXPECT_EQ(answer->body, "slow");
  EXPECT_EQ(seen.target(), "/in?x=1");
  EXPECT_EQ(seen["X-Team"], "a");
  EXPECT_EQ(seen.body(), "hello");
  EXPECT_EQ(seen.method(), http::verb::post);
}

TEST_F(BeastClientTest, KeepsTheConnectionAndForgivesOneThatWasClosed) {
  EXPECT_TRUE(post(to("/")).ok());
  EXPECT_TRUE(post(to("/")).ok());
  EXPECT_EQ(server.connections, 1u);
  server.drop_all();
  EXPECT_TRUE(post(to("/")).ok());
  EXPECT_EQ(server.connections, 2u);
}

TEST_F(BeastClientTest, ASilentServerIsGivenUp) {
  server.answer = [](const auto&) { return "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf"; };
  HttpPost request = to("/");
  request.timeout = std::chrono::milliseconds(50);
  auto answer = post(request);
  ASSERT_FALSE(answer.ok());
  EXPECT_EQ(answer.error().code, Code::kTimeout);
}

TEST_F(BeastClientTest, NobodyThereIsAnError) {
  server.answer = [](const auto&) { return std::string(); };
  EXPECT_FALSE(post(to("/")).ok());
  auto url = parse_url("http://127.0.0.1:1/");
  EXPECT_FALSE(post({.url = *url, .message = {.body = "x"}}).ok());
}

TEST_F(BeastClientTest, AMalformedAnswerIsCalledThat) {
  server.answer = [](const auto&) { return "HTTP/1.1 200 OK\r\nContent-Type: a\n\nok\r\n\r\n"; };
  EXPECT_TRUE(post(to("/")).error().message.ends_with("the answer isn't valid HTTP/1.1"));
}

TEST_F(BeastClientTest, ALongAnswerIsNotReadToItsEnd) {
  server.answer = [](const auto&) {
    std::string body(200'000, 'x');
    return "HTTP/1.1 500 No\r\nContent-Length: 200000\r\n\r\n" + body;
  };
  auto answer = post(to("/"));
  ASSERT_TRUE(answer.ok()) << answer.error().message;
  EXPECT_EQ(answer->status, 500);
}

TEST_F(BeastClientTest, TheTokenIsReadEachTime) {
  std::string seen, path = ::testing::TempDir() + "kubus-bridge-token";
  server.answer = [&](const auto& request) {
    seen = std::string(request[http::field::authorization]);
    return "HTTP/1.1 204 No Content\r\n\r\n";
  };
  HttpPost request = to("/");
  request.token_file = path;
  std::ofstream(path) << "one\n";
  EXPECT_TRUE(post(request).ok());
  EXPECT_EQ(seen, "Bearer one");
  std::ofstream(path) << "two\n";
  EXPECT_TRUE(post(request).ok());
  EXPECT_EQ(seen, "Bearer two");
  std::ofstream(path) << "a\r\nX: b\n";
  EXPECT_FALSE(post(request).ok());
  std::filesystem::remove(path);
  EXPECT_FALSE(post(request).ok());
}

TEST_F(BeastClientTest, NothingIsToldAfterItsEnd) {
  bool told = false;
  client->post(to("/"), [&](const auto&) { told = true; });
  client.reset();
  loop.restart();
  loop.run_for(std::chrono::milliseconds(50));
  EXPECT_FALSE(told);
}

TEST_F(BeastClientTest, AnswersFromInsideTheClusterAreMarked) {
  server.answer = [](const auto&) { return "HTTP/1.1 400 No\r\nContent-Length: 4\r\n\r\nrows"; };
  std::vector<ip::Address> machines;
  Network network(*ip::parse_range_list("127.0.0.1/32"), [&] { return machines; });
  network.set_complete();
  client = std::move(make_guarded_client(loop, network, "").value());
  HttpPost request = to("/");
  request.url.host = "localhost";
  EXPECT_FALSE(post(request).value().from_inside);
  machines.push_back(*ip::parse_address("127.0.0.1"));
  ClientAnswer answer = post(request).value();
  EXPECT_EQ(answer.status, 400);
  EXPECT_TRUE(answer.from_inside);
  client.reset();
}

TEST_F(BeastClientTest, OnlyARedirectToAnotherResourceDivertsARequest) {
  Server second(loop);
  second.answer = [](const auto&) { return "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"; };
  Network network(*ip::parse_range_list("127.0.0.1/32"));
  network.set_complete();
  client = std::move(make_guarded_client(loop, network, "").value());
  auto is_diverted = [&](const char* from, const char* target) {
    server.answer = [location = second.url(target)](const auto&) {
      return "HTTP/1.1 307 Go\r\nContent-Length: 0\r\nLocation: " + location + "\r\n\r\n";
    };
    return post(to(from)).value().diverted;
  };
  EXPECT_FALSE(is_diverted("/hook?a", "/hook/?a"));
  EXPECT_TRUE(is_diverted("/hook", "/login?next=/hook"));
  EXPECT_TRUE(is_diverted("/", "/"));
  client.reset();
}

TEST_F(BeastClientTest, AlertsReachEachReplicaOfAService) {
  Server second(loop);
  second.answer = [](const auto&) { return ""; };
  Network network(*ip::parse_range_list("127.0.0.1/32"));
  put_into(network, "services", "m", "alerts",
           boost::json::parse(R"({"spec":{"ports":[{"name":"p","port":80}]}})"));
  for (const Server* replica : {&server, &second}) {
    std::string port = parse_url(replica->url("/"))->port;
    put_into(network, "endpointslices", "m", port,
             boost::json::parse(R"({"metadata":{"labels":{"kubernetes.io/service-name":"alerts"}},
                    "endpoints":[{"addresses":["127.0.0.1"]}],"ports":[{"name":"p","port":)" +
                                port + "}]}"));
  }
  network.set_complete();
  client = std::move(make_guarded_client(loop, network, "").value());
  HttpPost request = to("/");
  request.url = *parse_url("http://alerts.m.svc/");
  request.to_all_endpoints = true;
  auto answer = post(request);
  ASSERT_TRUE(answer.ok()) << answer.error().message;
  EXPECT_EQ(answer->status, 204);
  EXPECT_EQ(server.connections, 1U);
  EXPECT_EQ(second.connections, 1U);
}

TEST(NameLookup, ASlowNameDelaysNoOtherAndHasOneThread) {
  using kubus::http::NameLookup;
  asio::io_context loop;
  std::promise<void> release;
  auto calls = std::make_shared<std::atomic<int>>(0);
  auto resolve = [calls, released = release.get_future().share()](const std::string& name) {
    ++*calls;
    if (name == "slow") released.wait();
    return NameLookup::Found();
  };
  std::string order;
  auto note = [&](char c) { return [&order, c](const NameLookup::Found&) { order += c; }; };
  std::optional<NameLookup> given_up(std::in_place, loop, "slow", note('g'), resolve);
  given_up.reset();
  loop.restart();  // it ran out of work
  NameLookup slow(loop, "slow", note('s'), resolve), quick(loop, "quick", note('q'), resolve);
  loop.run_one();
  EXPECT_EQ(order, "q");
  release.set_value();
  loop.run_one();
  EXPECT_EQ(order, "qs");
  EXPECT_EQ(*calls, 2);
}

TEST_F(BeastClientTest, ATlsServerMustProveItself) {
  HttpPost request = to("/");
  request.url.tls = true;  // and it speaks none
  request.timeout = std::chrono::milliseconds(200);
  EXPECT_FALSE(post(request).ok());
  EXPECT_FALSE(make_http_client(loop, {.ca_file = "/none"}).ok());
}

}  // namespace
}  // namespace kubus::bridge
