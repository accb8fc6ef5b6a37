// One TLS connection of a client. It uses OpenSSL directly: Asio's stream keeps 70 KB of buffers
// for each connection, and makes a system call for each record.
#pragma once

#include <array>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ssl/context.hpp>
#include <chrono>
#include <memory>
#include <optional>
#include <unordered_set>

#include "services/common/net/http/answer.h"
#include "services/common/net/http/http.h"
#include "services/common/net/http/tls_stream.h"

namespace kubus::http {

// The time for a request, and between requests.
constexpr auto kIdleTime = std::chrono::minutes(5);
// Without credentials so far: the time for a request's headers, and then for its body.
constexpr auto kAnonymousTime = std::chrono::seconds(10);
constexpr auto kAnonymousBodyTime = std::chrono::seconds(60);

// A connection uses these only during one call, so an idle one has no buffers.
struct TlsBuffers {
  static constexpr size_t kReadBytes = 64 << 10, kRecordBytes = 17 << 10;
  std::array<char, kReadBytes> received;
  std::string_view unread;  // of `received`, by OpenSSL
  // OpenSSL may hold a part of a record from an earlier read.
  std::array<char, kReadBytes + kRecordBytes> decrypted;
  std::string plain, encrypted;  // to be sent
};

// What the connections of a server share.
struct Connections {
  HttpOptions options;
  HttpServer::Handler handler;
  boost::asio::ssl::context tls{boost::asio::ssl::context::tls_server};
  uint64_t tls_version = 0;                   // grows when `tls` is replaced
  std::unordered_set<Connection*> all;        // also those that became WebSockets
  std::unordered_set<Connection*> anonymous;  // open, and without credentials so far
  size_t anonymous_bytes = 0;                 // of their requests
  bool closing = false;                       // each connection ends after its present answers
  TlsBuffers buffers;
};

// Lives as long as an operation or an Exchange of it is pending. Loop thread only.
class Connection : public std::enable_shared_from_this<Connection> {
 public:
  using Clock = std::chrono::steady_clock;

  Connection(Socket socket, std::shared_ptr<Connections> server);
  Connection(const Connection&) = delete;
  ~Connection();
  // Makes room for a new connection if needed: closes the one that has been inactive longest, by
  // preference one without credentials. Returns false if all are serving authenticated requests.
  static bool make_room(const Connections& server);

  void start();
  // Ends what has waited too long for the client, and the connection of a client whose CA is no
  // longer trusted.
  void check(SteadyTime now);
  // Closes the connection now if it is idle, else after its present answers.
  void close();
  bool is_busy() const;  // see Protocol::is_busy()

  // The rest is for protocols and exchanges.
  Connections& server() const { return *server_; }
  Protocol& protocol() const { return *protocol_; }
  const Peer& peer() const { return peer_; }  // by its certificate
  const std::string& address() const { return address_; }
  // By its certificate, or by the token of an earlier request.
  bool is_authenticated() const { return authenticated_; }
  void set_authenticated();
  // Sets the memory that its requests take. May drop a connection without credentials.
  void hold(size_t bytes);
  void set_reading(bool on);
  // Has the protocol produce bytes after this turn of the loop, or when the client reads again.
  void flush_soon();
  // Calls `f` in a later turn of the loop.
  void post(std::function<void()> f);
  // Returns true while the kernel takes no more bytes.
  bool is_blocked() const { return !unsent_.empty(); }
  SteadyTime last_active() const { return active_; }
  void expire_after(Clock::duration time) { deadline_ = Clock::now() + time; }
  void never_expire() { deadline_ = SteadyTime::max(); }
  // Closes the connection normally, after what was produced.
  void end();
  // Breaks the connection off.
  void drop();
  bool is_gone() const { return gone_; }
  // Hands the connection to another protocol.
  TlsStream release();

 private:
  using ErrorCode = boost::system::error_code;

  void receive();
  void receive_plain(std::string_view bytes);
  bool shake_hands();
  std::string_view decrypt();
  void note_failure(int result);
  void end_after_alert();
  void start_protocol();
  bool has_lost_authority();
  void leave_anonymous();
  void flush();
  void transmit();
  std::optional<size_t> send(std::string_view bytes);
  void await_writable();
  void on_writable();

  std::shared_ptr<Connections> server_;
  Socket socket_;
  std::unique_ptr<SSL, void (*)(SSL*)> ssl_;
  std::unique_ptr<Protocol> protocol_;  // after the handshake
  std::string unsent_;                  // encrypted
  bool flushing_ = false, reading_ = false, awaits_input_ = false, authenticated_ = false;
  bool input_ended_ = false;  // by TLS, normally or by an error
  bool ended_ = false, gone_ = false;
  // Checked from time to time: a timer for each connection costs as much as reading a request.
  SteadyTime deadline_ = SteadyTime::max();
  SteadyTime active_ = Clock::now();  // when it was accepted or last sent something
  size_t anonymous_bytes_ = 0;
  Peer peer_;
  std::shared_ptr<X509> authority_;              // of the client's certificate; null without one
  uint64_t tls_version_ = server_->tls_version;  // by which it is trusted
  // The socket after release(). The inode tells it from a later one with the same descriptor.
  int released_ = -1;
  uint64_t released_inode_ = 0;
  std::string address_;
};

}  // namespace kubus::http
