// HTTP/1.1, with clients that send and read what real ones do.
#include "services/common/net/http/testing/server.h"

#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>
#include <boost/beast/ssl.hpp>
#include <boost/beast/websocket.hpp>
#include <boost/beast/websocket/ssl.hpp>
#include <deque>
#include <fstream>
#include <future>

namespace kubus::http {
namespace {

namespace beast = boost::beast;
namespace websocket = beast::websocket;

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

// With TLS 1.3, a client sends its request before it reads that its certificate was refused.
TEST_F(ServerTest, AFailedHandshakeDoesNotResetTheConnection) {
  serve(answer_sizes);
  asio::io_context own;
  tcp::socket client(own);
  client.connect({asio::ip::address_v4::loopback(), server->port()});
  asio::write(client, asio::buffer("this is no handshake"));
  std::string alert;
  boost::system::error_code code;
  asio::read(client, asio::dynamic_buffer(alert), code);
  EXPECT_EQ(code, asio::error::eof);
  for (int i = 0; i < 3; ++i) {
    asio::write(client, asio::buffer("a request"), code);
    EXPECT_FALSE(code) << code.message();
    in_loop([] {});
  }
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

TEST_F(ServerTest, TheWritesOfATurnAreOneRecordAndOneChunk) {
  serve([](std::shared_ptr<Exchange> e) {
    e->start_stream(200, "", {});
    for (const char* text : {"ab", "cd", "ef"}) e->write(text_chunk(text));
  });
  Client client(server->port(), "\x02h2\x08http/1.1");
  EXPECT_EQ(client.protocol(), "") << "HTTP/2 is served only on request";
  client.write("GET / HTTP/1.1\r\n\r\n");
  EXPECT_TRUE(client.read_record().ends_with("chunked\r\n\r\n6\r\nabcdef\r\n"));
  EXPECT_EQ(client.read_all(), "") << "it was dropped, so it has no last chunk";
}

TEST_F(ServerTest, RequestsMayBeSentAhead) {
  serve(answer_sizes);
  Client client(server->port());
  client.write(
      "GET /?q=a HTTP/1.1\r\n\r\nPUT /?q=ab HTTP/1.1\r\nContent-Length: 3\r\n\r\nxyzGET /?q");
  client.read_until("1 0 0");
  client.read_until("2 0 3");
  client.write("=abc HTTP/1.1\r\nConnection: close\r\n\r\n");
  EXPECT_TRUE(client.read_all().ends_with("3 0 0"));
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
  in_loop([&] { EXPECT_EQ(exchange, nullptr); });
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
  in_loop([&] { socket.reset(); });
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

TEST_F(ServerTest, ALateHandlerIsCalledIfTheClientHasLeft) {
  auto called = std::make_shared<std::promise<void>>();
  serve([called](const std::shared_ptr<Exchange>& e) {
    e->start_stream(200, "", {});
    e->on_gone([e, called] { e->on_gone([e, called] { called->set_value(); }); });
  });
  {
    Client client(server->port());
    client.write("GET / HTTP/1.1\r\n\r\n");
    client.read_until("\r\n\r\n");
  }
  EXPECT_EQ(called->get_future().wait_for(std::chrono::seconds(10)), std::future_status::ready);
}

}  // namespace
}  // namespace kubus::http
