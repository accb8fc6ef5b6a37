// Tests the bus on NATS with slow processes, refused messages and lost connections.
#include "bus/nats/nats_bus.h"

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <cstdlib>
#include <filesystem>
#include <thread>

#include "bus/host/loop_clock.h"
#include "bus/host/loop_socket.h"
#include "bus/host/thread_workers.h"
#include "bus/nats/spare_reader.h"
#include "bus/nats/test_server.h"

namespace kubus::bus {
namespace {

const Subjects kSubjects{ClusterName("test")};

std::vector<BusUser> users() {
  return {{.actor = "store", .password = "s", .role = Role::kStore},
          {.actor = "a", .password = "a"}};
}

class Lines : public Log {
 public:
  void write(Level, std::string_view line) override { all.emplace_back(line); }
  bool has(std::string_view text) const {
    return std::any_of(all.begin(), all.end(), [&](const std::string& line) {
      return line.find(text) != std::string::npos;
    });
  }
  std::vector<std::string> all;
};

class Counting : public Random {
 public:
  uint64_t next() override { return n_++; }

 private:
  uint64_t n_ = 0;
};

struct Client {
  boost::asio::io_context loop{1};
  LoopClock clock{loop};
  Counting random;
  Lines log;
  ThreadWorkers workers;
  NatsBus nats;
  Bus& bus = nats;
  std::vector<std::string> received;  // states and messages in order of arrival
  std::vector<std::unique_ptr<Subscription>> kept;

  Client(const TestServer& server, const std::string& user, size_t most_waiting = 100'000,
         const std::string& ca_file = "")
      : Client(server.url(), user, most_waiting, ca_file) {}
  Client(const std::string& url, const std::string& user, size_t most_waiting,
         const std::string& ca_file)
      : workers(1, [this](auto f) { boost::asio::post(loop, std::move(f)); }),
        nats(
            {.servers = {url},
             .user = user,
             .password = user.substr(0, 1),
             .ca_file = ca_file,
             .cert_file = "",
             .key_file = "",
             .name = user,
             .most_waiting = most_waiting},
            [this](auto f) { boost::asio::post(loop, std::move(f)); }, socket_watcher(loop), clock,
            random, log, workers) {
    kept.push_back(bus.watch_state([this](BusState s) {
      received.push_back(s == BusState::kConnected ? "up"
                         : s == BusState::kLossy   ? "lossy"
                                                   : "down");
    }));
  }
  void listen(const Pattern& pattern) {
    kept.push_back(bus.subscribe(
        pattern, [this](Message m) { received.emplace_back(as_text(m.payload.view())); }));
  }
  bool run_until(const std::function<bool()>& done) {
    bool late = false;
    auto timer = clock.after(std::chrono::seconds(20), [&] { late = true; });
    while (!done() && !late) loop.run_one();
    return done();
  }
  bool connect() {
    return run_until([&] { return bus.connected(); });
  }
  bool heard(const std::string& what) const {
    return std::find(received.begin(), received.end(), what) != received.end();
  }
};

// Returns a new folder with the certificates "server" and "other", and their keys.
std::string make_certificates() {
  std::string stem = testing::TempDir() + "bus-tls-" + std::to_string(::getpid());
  std::filesystem::create_directory(stem);
  for (std::string name : {"/server", "/other"}) {
    std::string command =
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -addext "
        "subjectAltName=IP:127.0.0.1 -subj /CN=" +
        name.substr(1) + " -keyout " + stem + name + ".key -out " + stem + name + " 2>/dev/null";
    EXPECT_EQ(std::system(command.c_str()), 0);
  }
  return stem;
}

// Accepts one client, and after the handshake does with it what no nats-server can be made to do.
struct ScriptedTlsServer {
  std::string folder = make_certificates(), certificate = folder + "/server", url;
  SSL_CTX* context = SSL_CTX_new(TLS_server_method());
  int listener = ::socket(AF_INET, SOCK_STREAM, 0);
  std::thread thread;

  explicit ScriptedTlsServer(std::function<void(SSL*)> script) {
    SSL_CTX_use_certificate_chain_file(context, certificate.c_str());
    SSL_CTX_use_PrivateKey_file(context, (certificate + ".key").c_str(), SSL_FILETYPE_PEM);
    sockaddr_in address{AF_INET, 0, {htonl(INADDR_LOOPBACK)}, {}};
    socklen_t size = sizeof address;
    auto* generic = reinterpret_cast<sockaddr*>(&address);
    EXPECT_TRUE(::bind(listener, generic, size) == 0 && ::listen(listener, 1) == 0 &&
                ::getsockname(listener, generic, &size) == 0);
    url = "tls://127.0.0.1:" + std::to_string(ntohs(address.sin_port));
    thread = std::thread(&ScriptedTlsServer::serve, this, std::move(script));
  }
  ~ScriptedTlsServer() {
    ::shutdown(listener, SHUT_RDWR);
    thread.join();
    ::close(listener);
    SSL_CTX_free(context);
    std::filesystem::remove_all(folder);
  }

  void serve(const std::function<void(SSL*)>& script) const {
    int client = ::accept(listener, nullptr, nullptr);
    ::shutdown(listener, SHUT_RDWR);
    ASSERT_GE(client, 0);
    std::string text = "INFO {\"tls_required\":true,\"max_payload\":1048576}\r\n";
    EXPECT_GT(::write(client, text.data(), text.size()), 0);
    SSL* tls = SSL_new(context);
    SSL_set_fd(tls, client);
    EXPECT_EQ(SSL_accept(tls), 1);
    script(tls);
    SSL_free(tls);
    ::close(client);
  }
};

TEST(NatsBus, ALoginEndsWhenTlsFails) {
  ScriptedTlsServer server([](SSL* tls) {
    std::string text = "this is no record of TLS";
    EXPECT_GT(SSL_read(tls, text.data(), 1), 0);
    EXPECT_GT(::write(SSL_get_fd(tls), text.data(), text.size()), 0);
  });
  Client client(server.url, "a", 100, server.certificate);
  EXPECT_TRUE(client.run_until([&] { return !client.log.all.empty(); }));
  EXPECT_FALSE(client.bus.connected());
}

// A new key makes the reading thread change the state that the writing thread uses. The messages
// also exceed the socket's buffers, so writes must wait.
TEST(NatsBus, WritesArriveWhileTheReaderChangesTheStateOfTls) {
  constexpr int64_t kMessages = 10'000, kSize = 1000;
  std::atomic<int64_t> arrived = 0;
  ScriptedTlsServer server([&](SSL* tls) {
    std::string record(SSL3_RT_MAX_PLAIN_LENGTH, '\0');
    for (size_t size = 0; arrived < kMessages * kSize;) {
      if (SSL_read_ex(tls, record.data(), record.size(), &size) != 1) return;
      std::string_view text(record.data(), size);
      if (text.ends_with("PING\r\n")) SSL_write(tls, "PONG\r\n", 6);
      arrived += std::ranges::count(text, '#');
      if (arrived > 0 && SSL_key_update(tls, SSL_KEY_UPDATE_NOT_REQUESTED)) SSL_do_handshake(tls);
    }
  });
  Client client(server.url, "a", 100, server.certificate);
  ASSERT_TRUE(client.connect());
  const std::string payload(kSize, '#');
  for (int i = 0; i < kMessages; ++i)
    ASSERT_TRUE(client.bus.publish(kSubjects.head({}), as_bytes(payload))) << i;
  EXPECT_TRUE(client.run_until([&] { return !client.bus.connected(); }));
  EXPECT_EQ(arrived, kMessages * kSize);
}

TEST(NatsBus, TrustsNoAuthorityOfTheSystem) {
  std::string stem = make_certificates();
  TestServer server(ServerConfig{.cluster = ClusterName("test"),
                                 .cert_file = stem + "/server",
                                 .key_file = stem + "/server.key",
                                 .ca_file = stem + "/server",
                                 .users = users()});
  ::setenv("SSL_CERT_FILE", (stem + "/server").c_str(), 1);
  Client trusting(server, "a", 100, stem + "/server"), other(server, "a", 100, stem + "/other");
  EXPECT_TRUE(trusting.connect());
  other.run_until([&] { return other.bus.connected() || other.log.has("SSL"); });
  EXPECT_FALSE(other.bus.connected());
  EXPECT_TRUE(other.log.has("SSL"));
  ::unsetenv("SSL_CERT_FILE");
  std::filesystem::remove_all(stem);
}

TEST(NatsBus, ConnectedMeansThatSubscriptionsAreInForce) {
  TestServer server(users());
  Client store(server, "store");
  ASSERT_TRUE(store.connect());
  for (int round = 0; round < 20; ++round) {
    Client a(server, "a");
    a.listen(kSubjects.events_of({}));
    a.listen(kSubjects.heads_of({}));
    ASSERT_TRUE(a.connect());
    store.bus.publish(kSubjects.head({}), as_bytes("head"));
    store.loop.poll();
    ASSERT_TRUE(a.run_until([&] { return a.heard("head"); })) << round;
    EXPECT_EQ(a.received, (std::vector<std::string>{"down", "up", "head"}));
  }
}

TEST(NatsBus, ASlowClientGetsLossyAndLaterMessages) {
  TestServer server(users());
  Client store(server, "store"), a(server, "a", 10);
  a.listen(kSubjects.events_of({}));
  ASSERT_TRUE(a.connect());
  ASSERT_TRUE(store.connect());
  // a's loop runs only between bursts; each burst is much larger than its queue.
  size_t sent = 0, burst = 1000;
  std::string text = "before";
  std::unique_ptr<Timer> timer;
  std::function<void()> say = [&] {
    for (size_t i = 0; i < burst; ++i, ++sent) {
      store.bus.publish(kSubjects.event("", "pods", "d", "x"), as_bytes(text));
    }
    store.loop.poll();
    timer = a.clock.after(std::chrono::milliseconds(5), say);
  };
  say();
  ASSERT_TRUE(a.run_until([&] { return a.heard("lossy"); }));
  EXPECT_LT(a.received.size(), sent + 3);  // down, up, lossy, and only some of the messages
  EXPECT_TRUE(a.bus.connected());
  burst = 1;
  text = "after";
  EXPECT_TRUE(a.run_until([&] { return a.heard("after"); }));
}

TEST(NatsBus, ABusyLoopKeepsItsConnectionAndItsMessages) {
  TestServer server(users());
  Client store(server, "store"), a(server, "a");
  a.listen(kSubjects.events_of({}));
  ASSERT_TRUE(a.connect());
  ASSERT_TRUE(store.connect());
  // More than the kernel buffers, for twice the server's deadline, while a's loop doesn't run.
  const size_t kMessages = 24;
  const std::string text(1 << 20, 'x');
  for (size_t i = 0; i < kMessages; ++i)
    ASSERT_TRUE(store.bus.publish(kSubjects.event("", "pods", "d", "x"), as_bytes(text)));
  store.loop.run_for(std::chrono::milliseconds(2 * ServerConfig().write_deadline_ms));
  while (a.received.size() < kMessages + 2 && a.loop.run_one_for(std::chrono::seconds(5)) != 0)
    store.loop.poll();
  EXPECT_EQ(std::ranges::count(a.received, text), kMessages);
  EXPECT_EQ(std::ranges::count(a.received, "down"), 1);
}

TEST(SpareReader, ReadsALimitedAmountForABusyLoop) {
  int ends[2];
  ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
  const std::string backlog(32 << 10, 'x');  // stays unread, like an endless supply
  ASSERT_EQ(::write(ends[0], backlog.data(), backlog.size()), std::ssize(backlog));
  std::atomic<int> reads = 0;
  {
    auto read = [&] {
      ++reads;
      reads.notify_one();
      return size_t{1} << 20;
    };
    SpareReader reader(ends[1], read, [] {});
    for (int seen = 0; seen < 128; seen = reads) reads.wait(seen);
    std::this_thread::sleep_for(std::chrono::milliseconds(100));  // time to read too much
  }
  EXPECT_EQ(reads, 128);
  for (int end : ends) ::close(end);
}

TEST(NatsBus, ARefusalIsLoggedWithItsSubject) {
  TestServer server(users());
  Client a(server, "a");
  ASSERT_TRUE(a.connect());
  Subject forged = kSubjects.event("", "pods", "d", "forged");
  EXPECT_TRUE(a.bus.publish(forged, {}));
  EXPECT_TRUE(a.run_until([&] { return a.log.has(forged.str()); }));
  a.listen(kSubjects.all_api());
  EXPECT_TRUE(a.run_until([&] { return a.log.has(kSubjects.all_api().str()); }));
  EXPECT_TRUE(a.bus.connected());
}

TEST(NatsBus, AMissingServerIsLoggedOnceAndConnectedWhenItStarts) {
  TestServer server(users());
  server.kill();
  Client a(server, "a");
  ASSERT_TRUE(a.run_until([&] { return !a.log.all.empty(); }));
  EXPECT_FALSE(a.bus.connected());
  EXPECT_FALSE(a.bus.publish(kSubjects.heartbeat("x", "y"), {}));
  server.start();
  EXPECT_TRUE(a.connect());
  EXPECT_EQ(a.log.all.size(), 1u);
}

size_t open_files() {
  namespace fs = std::filesystem;
  return static_cast<size_t>(
      std::distance(fs::directory_iterator("/proc/self/fd"), fs::directory_iterator()));
}

TEST(NatsBus, ClosedConnectionsLeakNoSocket) {
  TestServer server(users());
  { Client first(server, "a"); }
  size_t before = open_files();
  for (int round = 0; round < 10; ++round) {
    Client a(server, "a");
    ASSERT_TRUE(a.connect());
    if (round % 2 == 0) continue;
    server.kill();
    ASSERT_TRUE(a.run_until([&] { return !a.bus.connected(); }));
    server.start();
    ASSERT_TRUE(a.connect());
  }
  EXPECT_EQ(open_files(), before);
}

TEST(NatsBus, ABusDestroyedWhileConnectingReportsNothing) {
  TestServer server(users());
  for (int round = 0; round < 20; ++round) {
    Client a(server, "a");
    a.listen(kSubjects.events_of({}));
    for (int i = 0; i < round % 4; ++i) a.loop.run_one();
  }
}

}  // namespace
}  // namespace kubus::bus
