// The server on a loopback port, with clients that send and read what real ones do.
#include <gtest/gtest.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

#include <boost/asio.hpp>
#include <boost/asio/ssl.hpp>
#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>
#include <boost/beast/ssl.hpp>
#include <boost/beast/websocket.hpp>
#include <boost/beast/websocket/ssl.hpp>
#include <deque>
#include <filesystem>
#include <fstream>
#include <future>
#include <thread>

#include "services/common/http/http.h"

namespace kubus::http {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace websocket = beast::websocket;
using asio::ip::tcp;

// A folder with a key and a certificate signed with it.
class Identity {
 public:
  Identity() : folder_(std::filesystem::temp_directory_path() / "kubus-server-XXXXXX") {
    std::string path = folder_.string();
    EXPECT_NE(mkdtemp(path.data()), nullptr);
    folder_ = path;
    renew();
  }
  ~Identity() { std::filesystem::remove_all(folder_); }
  // Replaces the files with those of a new key, as `kubus up` does.
  void renew() {
    EVP_PKEY* key = EVP_EC_gen("P-256");
    X509* x = X509_new();
    X509_gmtime_adj(X509_getm_notBefore(x), 0);
    X509_gmtime_adj(X509_getm_notAfter(x), 3600);
    X509_set_pubkey(x, key);
    X509_NAME* name = X509_get_subject_name(x);
    const auto* text = reinterpret_cast<const unsigned char*>("localhost");
    X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC, text, -1, -1, 0);
    X509_set_issuer_name(x, name);
    X509_sign(x, key, EVP_sha256());
    FILE* file = std::fopen((certificate() + ".new").c_str(), "w");
    PEM_write_X509(file, x);
    std::fclose(file);
    file = std::fopen((this->key() + ".new").c_str(), "w");
    PEM_write_PrivateKey(file, key, nullptr, nullptr, 0, nullptr, nullptr);
    std::fclose(file);
    for (const std::string& path : {certificate(), this->key()})
      std::filesystem::rename(path + ".new", path);
    X509_free(x);
    EVP_PKEY_free(key);
  }
  std::string certificate() const { return folder_ / "tls.crt"; }
  std::string key() const { return folder_ / "tls.key"; }

 private:
  std::filesystem::path folder_;
};

struct Silent : bus::Log {
  void write(bus::Level, std::string_view) override {}
};

// A client that the test controls step by step.
class Client {
 public:
  explicit Client(uint16_t port) : stream_(loop_, tls_) {
    stream_.next_layer().connect({asio::ip::address_v4::loopback(), port});
    stream_.handshake(asio::ssl::stream_base::client);
  }
  void write(std::string_view bytes) { asio::write(stream_, asio::buffer(bytes)); }
  std::string read_until(std::string_view end) {
    std::string out;
    size_t n = asio::read_until(stream_, asio::dynamic_buffer(rest_), std::string(end));
    out = rest_.substr(0, n);
    rest_.erase(0, n);
    return out;
  }
  std::string read_all() {
    boost::system::error_code ended;
    asio::read(stream_, asio::dynamic_buffer(rest_), ended);
    return std::exchange(rest_, "");
  }
  // A digest of the server's key.
  std::string server_key() {
    unsigned char digest[EVP_MAX_MD_SIZE];
    unsigned size = 0;
    X509* certificate = SSL_get0_peer_certificate(stream_.native_handle());
    X509_pubkey_digest(certificate, EVP_sha256(), digest, &size);
    return {digest, digest + size};
  }
  void pause(std::chrono::milliseconds time) { asio::steady_timer(loop_, time).wait(); }

 private:
  asio::io_context loop_;
  asio::ssl::context tls_{asio::ssl::context::tls_client};
  asio::ssl::stream<tcp::socket> stream_;
  std::string rest_;
};

struct ServerTest : testing::Test {
  ~ServerTest() override {
    asio::post(loop, [this] {
      server.reset();
      loop.stop();
    });
    if (thread.joinable()) thread.join();
  }
  void serve(HttpServer::Handler handler, HttpOptions options = {}) {
    options.certificate_file = options.client_ca_file = identity.certificate();
    options.key_file = identity.key();
    server = std::make_unique<HttpServer>(loop, log, options, std::move(handler));
    Status started = server->start();
    ASSERT_TRUE(started) << started.error().message;
    thread = std::thread([this] {
      auto work = asio::make_work_guard(loop);
      loop.run();
    });
  }

  Identity identity;
  Silent log;
  asio::io_context loop;
  std::unique_ptr<HttpServer> server;
  std::thread thread;
};

void answer_sizes(const std::shared_ptr<Exchange>& e) {
  const HttpRequest& r = e->request();
  e->respond(200, "text/plain",
             std::to_string(r.query_value("q").size()) + " " +
                 std::to_string(r.header("x-large").size()) + " " + std::to_string(r.body.size()),
             {});
}

TEST_F(ServerTest, AnotherProtocolGetsTheBytesOfTheConnection) {
  std::shared_ptr<WebSocket> socket;
  std::string heard;
  serve([&](const std::shared_ptr<Exchange>& e) {
    socket = e->switch_protocols({{"Upgrade", e->request().header("upgrade")}});
    WebSocket::Handlers h;
    h.message = [&](std::string_view part, bool) {
      if (!heard.append(part).ends_with('.')) return;
      socket->send(heard + std::string(1 << 20, 'x'));
      std::exchange(socket, nullptr)->close();
    };
    socket->listen(std::move(h));
  });
  Client client(server->port());
  client.write("POST /a HTTP/1.1\r\nUpgrade: echo\r\n\r\nearly ");
  EXPECT_EQ(client.read_until("\r\n\r\n"),
            "HTTP/1.1 101 Switching Protocols\r\nUpgrade: echo\r\n\r\n");
  client.write("late.");
  client.write("unread");
  EXPECT_TRUE(client.read_all() == "early late." + std::string(1 << 20, 'x'));
}

TEST_F(ServerTest, ANewCertificateIsUsedWithoutARestart) {
  serve(answer_sizes);
  Client before(server->port());
  EXPECT_EQ(Client(server->port()).server_key(), before.server_key());
  identity.renew();
  std::string renewed = Client(server->port()).server_key();
  EXPECT_NE(renewed, before.server_key());
  before.write("GET /x?q=abc HTTP/1.1\r\n\r\n");
  EXPECT_NE(before.read_until("3 0 0").find("200 OK"), std::string::npos) << "it stays connected";
  std::ofstream(identity.certificate()) << "nonsense";
  EXPECT_EQ(Client(server->port()).server_key(), renewed);
}

TEST_F(ServerTest, UrlAndHeadersMayHaveAMebibyte) {
  serve(answer_sizes);
  Client client(server->port());
  client.write("GET /?q=" + std::string(500'000, 'q') +
               " HTTP/1.1\r\nHost: a\r\nX-Large: " + std::string(500'000, 'x') + "\r\n\r\n");
  EXPECT_NE(client.read_until("\r\n\r\n").find("200 OK"), std::string::npos);
  EXPECT_EQ(client.read_until(" 0"), "500000 500000 0");
}

TEST_F(ServerTest, WhatExceedsALimitIsNamed) {
  serve(answer_sizes);
  const std::string kLarge(2 << 20, 'x');
  auto answer = [&](const std::string& request) {
    Client client(server->port());
    client.write(request);
    return client.read_until("bytes\n");
  };
  EXPECT_NE(answer("GET /" + kLarge + " HTTP/1.1\r\n\r\n").find("414 "), std::string::npos);
  EXPECT_NE(answer("GET / HTTP/1.1\r\nA: " + kLarge + "\r\n\r\n").find("431 "), std::string::npos);
  EXPECT_NE(answer("GET /" + kLarge.substr(0, 900'000) +
                   " HTTP/1.1\r\nA: " + kLarge.substr(0, 900'000) + "\r\n\r\n")
                .find("431 "),
            std::string::npos);
  std::string many = "GET / HTTP/1.1\r\n";
  for (int i = 0; i < 1001; ++i) many += "a: b\r\n";
  EXPECT_NE(answer(many + "\r\n").find("431 "), std::string::npos);
  // The client has sent all of it before it reads the answer.
  EXPECT_NE(answer("POST / HTTP/1.1\r\nContent-Length: 8388608\r\n\r\n" + std::string(8 << 20, 'b'))
                .find("413 "),
            std::string::npos);
}

TEST_F(ServerTest, ABodyIsInvitedAtOnce) {
  serve(answer_sizes);
  Client client(server->port());
  client.write("POST / HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 5\r\n\r\n");
  EXPECT_EQ(client.read_until("\r\n\r\n"), "HTTP/1.1 100 Continue\r\n\r\n");
  client.write("12345");
  EXPECT_NE(client.read_until("0 0 5").find("200 OK"), std::string::npos);
}

TEST_F(ServerTest, AReaderOfAStreamMayPause) {
  constexpr size_t kBytes = 16 << 20;
  HttpOptions options;
  options.max_write_pause = std::chrono::milliseconds(50);
  serve(
      [&](std::shared_ptr<Exchange> e) {
        std::string large(kBytes, 'x');
        const std::string& path = e->request().path;
        if (path == "/object") return e->respond(200, "text/plain", large, {});
        if (path == "/limited") e->limit_pauses();
        e->start_stream(200, "text/plain", {});
        e->write(text_chunk(large));
        e->finish();
      },
      options);
  auto bytes_after_pause = [&](const std::string& path) {
    Client client(server->port());
    client.write("GET " + path + " HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n");
    client.read_until("\r\n\r\n");
    client.pause(std::chrono::milliseconds(500));
    return client.read_all().size();
  };
  EXPECT_GT(bytes_after_pause("/stream"), kBytes);
  EXPECT_LT(bytes_after_pause("/object"), kBytes);
  EXPECT_LT(bytes_after_pause("/limited"), kBytes);
}

TEST_F(ServerTest, AStreamCanLeaveTheConnectionOpen) {
  serve([](std::shared_ptr<Exchange> e) {
    e->limit_pauses();
    e->start_stream(200, "text/plain", {});
    e->write(text_chunk("abc"));
    e->finish();
  });
  Client client(server->port());
  for (int i = 0; i < 2; ++i) {
    client.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
    EXPECT_NE(client.read_until("0\r\n\r\n").find("3\r\nabc\r\n"), std::string::npos);
  }
}

TEST_F(ServerTest, AStreamToAnOldClientHasNoChunks) {
  serve([](std::shared_ptr<Exchange> e) {
    e->start_stream(200, "text/plain", {});
    e->write(text_chunk("abc"));
    e->write(text_chunk("def"));
    e->finish();
  });
  Client client(server->port());
  client.write("GET / HTTP/1.0\r\n\r\n");
  std::string answer = client.read_all();
  EXPECT_EQ(answer.substr(answer.find("\r\n\r\n") + 4), "abcdef");
  EXPECT_EQ(answer.find("chunked"), std::string::npos);
}

TEST_F(ServerTest, AStreamThatIsDroppedHasNoEnd) {
  std::shared_ptr<Exchange> exchange;
  serve([&](std::shared_ptr<Exchange> e) {
    exchange = std::move(e);
    exchange->start_stream(200, "text/plain", {});
    exchange->write(text_chunk("half"));
    exchange->on_room([&] {
      if (exchange && exchange->queued_bytes() == 0) exchange.reset();
    });
  });
  Client client(server->port());
  client.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  client.read_until("\r\n\r\n");
  EXPECT_EQ(client.read_all(), "4\r\nhalf\r\n");
}

TEST_F(ServerTest, CloseLetsRequestsEnd) {
  std::shared_ptr<Exchange> running;
  std::promise<void> started, closed;
  serve([&](std::shared_ptr<Exchange> e) {
    if (e->request().path == "/") return e->respond(200, "text/plain", "idle", {});
    running = std::move(e);
    started.set_value();
  });
  Client idle(server->port()), client(server->port());
  idle.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  idle.read_until("idle");
  client.write("GET /long HTTP/1.1\r\nHost: a\r\n\r\n");
  started.get_future().wait();
  asio::post(loop, [&] { server->close([&] { closed.set_value(); }); });
  EXPECT_EQ(idle.read_all(), "");
  std::future<void> over = closed.get_future();
  EXPECT_EQ(over.wait_for(std::chrono::milliseconds(50)), std::future_status::timeout);
  asio::post(loop, [&] { std::exchange(running, nullptr)->respond(200, "text/plain", "end", {}); });
  std::string answer = client.read_all();
  EXPECT_NE(answer.find("Connection: close\r\n"), std::string::npos);
  EXPECT_TRUE(answer.ends_with("end"));
  over.wait();
}

TEST_F(ServerTest, AHeadHasNoBody) {
  serve([](std::shared_ptr<Exchange> e) {
    e->respond(200, "text/plain", e->request().path == "/known" ? "body" : "", {});
  });
  Client client(server->port());
  client.write("HEAD /known HTTP/1.1\r\nHost: a\r\n\r\n");
  EXPECT_NE(client.read_until("\r\n\r\n").find("Content-Length: 4\r\n"), std::string::npos);
  client.write("HEAD / HTTP/1.1\r\nHost: a\r\n\r\n");
  std::string head = client.read_until("\r\n\r\n");
  EXPECT_EQ(head.find("HTTP/1.1 200 OK\r\n"), 0u);
  EXPECT_EQ(head.find("Content-Length"), std::string::npos);
}

TEST_F(ServerTest, MessagesOfAWebSocketMayHaveAnySize) {
  constexpr size_t kBytes = 5 << 20;
  std::shared_ptr<WebSocket> socket;
  size_t received = 0, begun = 0;
  serve([&](std::shared_ptr<Exchange> e) {
    socket = e->upgrade("p");
    WebSocket::Handlers h;
    h.message = [&](std::string_view part, bool begins) {
      received += part.size();
      begun += begins;
      if (received == kBytes + 1) socket->send_text(std::to_string(begun));
    };
    h.gone = [&] { socket.reset(); };
    socket->listen(std::move(h));
  });
  asio::io_context client_loop;
  asio::ssl::context tls(asio::ssl::context::tls_client);
  websocket::stream<beast::ssl_stream<tcp::socket>> client(client_loop, tls);
  beast::get_lowest_layer(client).connect({asio::ip::address_v4::loopback(), server->port()});
  client.next_layer().handshake(asio::ssl::stream_base::client);
  // Far above what the handshake itself may hold.
  client.set_option(websocket::stream_base::decorator([](websocket::request_type& r) {
    for (int i = 0; i < 4; ++i) r.insert("X-Large", std::string(50'000, 'x'));
  }));
  client.handshake("localhost", "/" + std::string(100'000, 'u'));
  client.binary(true);
  client.write(asio::buffer(std::string(kBytes, 'm')));
  client.write(asio::buffer(std::string()));
  client.write(asio::buffer(std::string("n")));
  beast::flat_buffer answer;
  client.read(answer);
  EXPECT_TRUE(client.got_text());
  EXPECT_EQ(beast::buffers_to_string(answer.data()), "2");
  client.close(websocket::close_code::normal);
}

TEST_F(ServerTest, IdleConnectionsMakeRoomAndThoseWithoutCredentialsFirst) {
  HttpOptions options;
  options.max_connections = 8;
  serve(
      [](const std::shared_ptr<Exchange>& e) {
        e->set_peer({"user", {}});
        e->respond(200, "text/plain", "done", {});
      },
      options);
  auto ask = [](Client& client) {
    client.write("GET / HTTP/1.1\r\n\r\n");
    EXPECT_TRUE(client.read_until("done").starts_with("HTTP/1.1 200"));
  };
  Client known(server->port());
  ask(known);
  std::deque<Client> others;
  for (int i = 0; i < 20; ++i) others.emplace_back(server->port());
  EXPECT_EQ(others.front().read_all(), "");
  ask(known);
  for (int i = 0; i < 20; ++i) ask(others.emplace_back(server->port()));
}

}  // namespace
}  // namespace kubus::http
