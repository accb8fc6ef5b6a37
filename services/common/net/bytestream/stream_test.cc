// Tests encrypted streams over real sockets on loopback.
#include <gtest/gtest.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <optional>
#include <thread>

#include "bus/host/loop_clock.h"
#include "bus/sim/world.h"
#include "services/common/host/pki/pki.h"
#include "services/common/net/bytestream/bridge.h"
#include "services/common/net/bytestream/client.h"
#include "services/common/net/bytestream/keys.h"
#include "services/common/net/bytestream/server.h"
#include "services/common/net/bytestream/tls.h"

namespace kubus::stream {
namespace {

using std::chrono::milliseconds;

// One end and what it received.
struct Side {
  Stream::Handlers handlers() {
    Stream::Handlers h;
    h.opened = [this] { opened = true; };
    h.data = [this](Channel c, std::string_view bytes) {
      (c == Channel::kErr ? err : text).append(bytes);
      if (eager) stream->consumed(bytes.size());
    };
    h.closed = [this](Channel c) { closed.push_back(c); };
    h.room = [this] { ++rooms; };
    h.ended = [this](const End& e) { end = e; };
    return h;
  }
  std::unique_ptr<Stream> stream;
  std::string text, err;
  std::vector<Channel> closed;
  std::optional<End> end;
  bool opened = false, eager = true;
  int rooms = 0;
};

class Streams : public ::testing::Test {
 protected:
  Streams() { start(milliseconds(50)); }

  void start(bus::Duration max_wait) {
    server_.reset();
    server_ = *StreamServer::open(loop_, ports_, {.max_wait = max_wait});
  }

  Ticket ticket(const std::string& id = "t1") {
    KeyPair keys = make_keys(ports_.random);
    return {server_->endpoint(), server_->public_key(), keys.public_key, keys.secret_key, id};
  }

  Status expect(const Ticket& t, Side* side, bus::Duration valid = std::chrono::seconds(10)) {
    return server_->expect({t.id, t.client_key}, valid, [side](std::unique_ptr<Stream> s) {
      side->stream = std::move(s);
      side->stream->listen(side->handlers());
    });
  }

  void connect(const Ticket& t, Side* side) {
    side->stream = client_->connect(t, side->handlers());
  }

  // Opens both ends.
  void join(Side* client, Side* server) {
    Ticket t = ticket();
    ASSERT_TRUE(expect(t, server));
    connect(t, client);
    ASSERT_TRUE(run([&] { return server->stream != nullptr; }));
    server->stream->open();
    ASSERT_TRUE(run([&] { return client->opened; }));
  }

  bool run(const std::function<bool()>& done) {
    auto limit = clock_.now() + std::chrono::seconds(20);
    while (!done() && clock_.now() < limit) loop_.run_one_for(milliseconds(100));
    return done();
  }

  boost::asio::io_context loop_{1};
  bus::LoopClock clock_{loop_};
  bus::sim::World world_{7};
  bus::Ports host_ = world_.add_host("streams").ports();
  bus::Ports ports_{host_.bus, clock_, host_.random, host_.log, host_.workers, host_.kinds};
  std::unique_ptr<StreamServer> server_;
  std::unique_ptr<StreamClient> client_ = std::make_unique<StreamClient>(loop_, ports_);
};

TEST_F(Streams, ShareTheirPortWithTlsAndBoundConnectionsWithoutAStream) {
  using boost::asio::ip::tcp;
  tcp::socket adopted(loop_);
  server_ = *StreamServer::open(
      loop_, ports_, {.on_tls = [&](int fd) { adopted.assign(tcp::v4(), fd); }, .max_unopened = 1});
  const std::string& url = server_->endpoint();
  auto port = static_cast<uint16_t>(std::stoi(url.substr(url.rfind(':') + 1)));
  auto send = [&](std::string_view bytes) {
    tcp::socket socket(loop_);
    socket.connect({boost::asio::ip::address_v4::loopback(), port});
    socket.send(boost::asio::buffer(bytes));
    return socket;
  };
  auto is_closed = [&](tcp::socket socket) {
    std::optional<bool> failed;
    char byte = 0;
    socket.async_receive(boost::asio::buffer(&byte, 1),
                         [&](auto code, size_t) { failed = code.failed(); });
    return run([&] { return failed.has_value(); }) && *failed;
  };
  tcp::socket tls = send("\x16\x03");
  ASSERT_TRUE(run([&] { return adopted.is_open(); }));
  EXPECT_EQ(adopted.available(), 2u) << "the first byte is still there";
  EXPECT_TRUE(is_closed(send("GET /")));
  Side client, server;
  join(&client, &server);
  tcp::socket waiting = send("\xff");
  ASSERT_TRUE(run([&] { return waiting.available() > 0; })) << "ZeroMQ's greeting";
  EXPECT_TRUE(is_closed(send("\xff")));
}

// Serves one connection with TLS: reads `size` bytes and sends them back.
void echo_over_tls(int listener, size_t size) {
  pki::KeyPair keys = *pki::make_authority("pod", 1'700'000'000);
  std::string pem = keys.certificate_pem + keys.key_pem, all(size, 0);
  BIO* text = BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size()));
  X509* certificate = PEM_read_bio_X509(text, nullptr, nullptr, nullptr);
  EVP_PKEY* key = PEM_read_bio_PrivateKey(text, nullptr, nullptr, nullptr);
  SSL_CTX* context = SSL_CTX_new(TLS_server_method());
  SSL_CTX_use_cert_and_key(context, certificate, key, nullptr, 1);
  SSL* ssl = SSL_new(context);
  int socket = ::accept(listener, nullptr, nullptr);
  SSL_set_fd(ssl, socket);
  EXPECT_EQ(SSL_accept(ssl), 1);
  size_t n = 0;
  for (size_t at = 0; at < size && SSL_read_ex(ssl, &all[at], size - at, &n) == 1;) at += n;
  SSL_write_ex(ssl, all.data(), size, &n);
  ::close(socket);
  SSL_free(ssl);
  SSL_CTX_free(context);
  EVP_PKEY_free(key);
  X509_free(certificate);
  BIO_free(text);
}

TEST_F(Streams, CarryTlsToATcpPort) {
  boost::asio::ip::tcp::acceptor pod(loop_, {boost::asio::ip::address_v4::loopback(), 0});
  std::string sent;
  for (int i = 0; sent.size() < 4 * kWindowBytes; ++i) sent += std::to_string(i);
  std::jthread server(echo_over_tls, pod.native_handle(), sent.size());
  Ticket t = ticket();
  Side client, node;
  ASSERT_TRUE(expect(t, &node));
  client.stream = connect_tls(*client_, t, client.handlers());
  client.stream->write(Channel::kIn, sent);
  EXPECT_TRUE(run([&] { return node.stream != nullptr; }));
  std::unique_ptr<Bridge> bridge;
  server_->dial("127.0.0.1", pod.local_endpoint().port(), [&](Result<std::unique_ptr<Stream>> tcp) {
    node.stream->open();
    bridge = std::make_unique<Bridge>(std::move(node.stream), *std::move(tcp), nullptr);
  });
  EXPECT_TRUE(run([&] { return client.end.has_value(); }));
  EXPECT_TRUE(client.opened && client.end && client.end->status);
  EXPECT_TRUE(client.text == sent) << client.text.size();
}

TEST_F(Streams, ReportAClosedTcpPort) {
  boost::asio::ip::tcp::socket bound(loop_, {boost::asio::ip::address_v4::loopback(), 0});
  std::string error;
  server_->dial("127.0.0.1", bound.local_endpoint().port(),
                [&](Result<std::unique_ptr<Stream>> tcp) { error = tcp.error().message; });
  ASSERT_TRUE(run([&] { return !error.empty(); }));
  EXPECT_NE(error.find("refused"), std::string::npos) << error;
}

TEST_F(Streams, CarryBytesBothWaysAndTheResult) {
  Side client, server;
  join(&client, &server);
  client.stream->write(Channel::kIn, "question");
  server.stream->write(Channel::kOut, "answer");
  server.stream->write(Channel::kErr, "remark");
  ASSERT_TRUE(run([&] { return server.text == "question" && client.err == "remark"; }));
  EXPECT_EQ(client.text, "answer");
  server.stream->end({{}, 7});
  ASSERT_TRUE(run([&] { return client.end.has_value(); }));
  EXPECT_TRUE(client.end->status.ok());
  EXPECT_EQ(client.end->exit_code, 7);
  EXPECT_EQ(server_->streams(), 0u);
}

TEST_F(Streams, CarryLargeDataBothWays) {
  Side client, server;
  join(&client, &server);
  std::string up(3 << 20, 'u'), down(3 << 20, 'd');
  client.stream->write(Channel::kIn, up);
  server.stream->write(Channel::kOut, down);
  ASSERT_TRUE(
      run([&] { return server.text.size() == up.size() && client.text.size() == down.size(); }));
  EXPECT_EQ(server.text, up);
  EXPECT_EQ(client.text, down);
  EXPECT_GE(client.rooms, 1);
}

TEST_F(Streams, EachDirectionClosesSeparately) {
  Side client, server;
  join(&client, &server);
  client.stream->write(Channel::kIn, "last");
  client.stream->close(Channel::kIn);
  ASSERT_TRUE(run([&] { return !server.closed.empty(); }));
  EXPECT_EQ(server.text, "last");
  server.stream->write(Channel::kOut, "still here");
  ASSERT_TRUE(run([&] { return client.text == "still here"; }));
  EXPECT_FALSE(client.end.has_value());
}

TEST_F(Streams, RefuseAnUnknownKey) {
  Side client, server;
  Ticket t = ticket();
  ASSERT_TRUE(expect(t, &server));
  Ticket forged = ticket();  // the right id with the wrong key
  connect(forged, &client);
  ASSERT_TRUE(run([&] { return client.end.has_value(); }));
  EXPECT_EQ(client.end->status.error().code, Code::kForbidden);
  EXPECT_EQ(server.stream, nullptr);
}

TEST_F(Streams, AKeyIsValidForItsOwnTicketOnly) {
  Side client, server, other;
  Ticket mine = ticket("mine"), theirs = ticket("theirs");
  ASSERT_TRUE(expect(mine, &server));
  ASSERT_TRUE(expect(theirs, &other));
  Ticket mixed = mine;
  mixed.id = theirs.id;
  connect(mixed, &client);
  ASSERT_TRUE(run([&] { return client.end.has_value(); }));
  EXPECT_EQ(client.end->status.error().code, Code::kForbidden);
  EXPECT_EQ(other.stream, nullptr);
}

TEST_F(Streams, ATicketIsValidOnce) {
  Side client, server, again;
  Ticket t = ticket();
  ASSERT_TRUE(expect(t, &server));
  connect(t, &client);
  ASSERT_TRUE(run([&] { return server.stream != nullptr; }));
  connect(t, &again);
  ASSERT_TRUE(run([&] { return again.end.has_value(); }));
  EXPECT_EQ(again.end->status.error().code, Code::kForbidden);
  EXPECT_FALSE(client.end.has_value());
}

TEST_F(Streams, ATicketExpires) {
  Side client, server;
  Ticket t = ticket();
  ASSERT_TRUE(expect(t, &server, milliseconds(1)));
  auto later = clock_.now() + milliseconds(20);
  run([&] { return clock_.now() >= later; });
  connect(t, &client);
  ASSERT_TRUE(run([&] { return client.end.has_value(); }));
  EXPECT_EQ(client.end->status.error().code, Code::kForbidden);
  EXPECT_FALSE(expect(t, &server, milliseconds(-1)));
}

TEST_F(Streams, AClientMayConnectBeforeItsTicketIsRegistered) {
  start(std::chrono::seconds(10));
  Side client, server;
  Ticket t = ticket();
  connect(t, &client);
  auto later = clock_.now() + milliseconds(30);
  run([&] { return clock_.now() >= later; });
  EXPECT_FALSE(client.end.has_value());
  ASSERT_TRUE(expect(t, &server));
  ASSERT_TRUE(run([&] { return server.stream != nullptr; }));
}

TEST_F(Streams, ASlowReaderLimitsBufferedBytes) {
  Side client, server;
  client.eager = false;
  join(&client, &server);
  size_t written = 0;
  std::string chunk(16 << 10, 'x');
  while (server.stream->queued() < kRoomBytes) {
    server.stream->write(Channel::kOut, chunk);
    written += chunk.size();
  }
  EXPECT_LE(written, kWindowBytes + kRoomBytes + chunk.size());
  ASSERT_TRUE(run([&] { return client.text.size() + server.stream->queued() == written; }));
  EXPECT_LE(client.text.size(), kWindowBytes);
  EXPECT_EQ(server.rooms, 0);
  client.stream->consumed(client.text.size());
  client.eager = true;
  ASSERT_TRUE(run([&] { return client.text.size() == written; }));
  EXPECT_EQ(server.rooms, 1);
}

TEST_F(Streams, ALostServerIsNoticedAtOnce) {
  Side client, server;
  join(&client, &server);
  server_.reset();  // it doesn't close its streams
  EXPECT_TRUE(server.end.has_value());
  server.stream->write(Channel::kOut, "unread");
  ASSERT_TRUE(run([&] { return client.end.has_value(); }));
  EXPECT_EQ(client.end->status.error().code, Code::kUnavailable);
}

TEST_F(Streams, ReportAMissingServer) {
  Side client;
  Ticket t = ticket();
  server_.reset();
  connect(t, &client);
  ASSERT_TRUE(run([&] { return client.end.has_value(); }));
  EXPECT_EQ(client.end->status.error().code, Code::kUnavailable);
}

TEST_F(Streams, GivingUpOnASilentMachineBlocksNothing) {
  using boost::asio::ip::tcp;
  // The kernel ignores further attempts to connect while the queue of a listener is full.
  tcp::acceptor silent(loop_, {boost::asio::ip::address_v4::loopback(), 0});
  silent.listen(0);
  tcp::socket queued(loop_);
  queued.connect(silent.local_endpoint());
  Ticket lost = ticket("lost");
  lost.endpoint = "tcp://127.0.0.1:" + std::to_string(silent.local_endpoint().port());
  Side waiting, client, server;
  connect(lost, &waiting);
  join(&client, &server);
  EXPECT_FALSE(waiting.end.has_value());
  waiting.stream.reset();
  client.stream.reset();
  EXPECT_TRUE(run([&] { return server.end.has_value(); }));
  client_.reset();  // returns once ZeroMQ's thread has closed all connections
}

TEST_F(Streams, AClientThatDisconnectsEndsTheStream) {
  Side client, server;
  join(&client, &server);
  client.stream.reset();
  ASSERT_TRUE(run([&] { return server.end.has_value(); }));
  EXPECT_FALSE(server.end->status.ok());
  ASSERT_TRUE(run([&] { return server_->streams() == 0; }));
}

TEST_F(Streams, TheNumberOfTicketsIsLimited) {
  Side side;
  Status s;
  for (int i = 0; i < 2000 && s; ++i) s = expect(ticket(std::to_string(i)), &side);
  EXPECT_EQ(s.error().code, Code::kTooManyRequests);
}

}  // namespace
}  // namespace kubus::stream
