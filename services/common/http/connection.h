// One TLS connection of a client: requests one after another, until it becomes a WebSocket.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <chrono>
#include <deque>
#include <initializer_list>
#include <memory>
#include <optional>
#include <unordered_set>
#include <utility>

#include "services/common/http/http.h"
#include "services/common/http/request_parser.h"
#include "services/common/http/tls_stream.h"

namespace kubus::http {

class Connection;

// What the connections of a server share.
struct Connections {
  HttpOptions options;
  HttpServer::Handler handler;
  boost::asio::ssl::context tls{boost::asio::ssl::context::tls_server};
  std::unordered_set<Connection*> all;  // also those that became WebSockets
  size_t anonymous_bytes = 0;           // of unfinished requests on connections without credentials
  bool closing = false;                 // each connection ends after its present answer
};

// Lives as long as an operation or an Exchange of it is pending. Loop thread only.
class Connection : public std::enable_shared_from_this<Connection> {
 public:
  using Clock = std::chrono::steady_clock;

  Connection(Socket socket, std::shared_ptr<Connections> server);
  ~Connection();
  void start();
  bool is_late(Clock::time_point now) const { return now > deadline_; }
  // Closes the connection now if it is idle, else after its present answer.
  void close();
  // Returns true while a request is read or answered. Streams that may pause only count while bytes
  // are queued.
  bool is_busy() const { return !gone_ && !ended_ && (queued_ > 0 || !may_pause_); }
  void drop();
  // Makes room for a new connection: closes the one that has been inactive longest, by preference
  // one without credentials. Returns false if all are serving authenticated requests.
  static bool evict_one(const Connections& server);

 private:
  friend class ExchangeImpl;
  using ErrorCode = boost::system::error_code;

  struct Out {
    Payload bytes;
    size_t sent = 0;
    bool last = false;  // of an answer
  };

  void set_peer();
  void read();
  void parse();
  void read_more();
  void count_anonymous(size_t bytes);
  void release_anonymous() { server_->anonymous_bytes -= std::exchange(anonymous_bytes_, 0); }
  void invite_body();
  void refuse(ErrorCode code);
  void handle();
  void send(std::initializer_list<Payload> parts, bool last);
  void pump();
  boost::asio::const_buffer next_piece();
  void end();
  void on_written(ErrorCode code, size_t bytes);
  void answered();
  std::shared_ptr<WebSocket> upgrade(const HttpRequest& request, std::string_view protocol);
  std::shared_ptr<WebSocket> tunnel(std::string head);
  void discard_input();
  void expire_after(Clock::duration time) { deadline_ = Clock::now() + time; }
  void never_expire() { deadline_ = Clock::time_point::max(); }

  std::shared_ptr<Connections> server_;
  TlsStream stream_;
  // Checked from time to time: a timer for each connection costs as much as reading a request.
  Clock::time_point deadline_ = Clock::time_point::max();
  Clock::time_point active_ = Clock::now();  // when it was accepted or last sent something
  bool authenticated_ = false;  // by its certificate, or by the token of an earlier request
  size_t anonymous_bytes_ = 0;
  Peer peer_;
  std::string address_;
  boost::beast::flat_buffer buffer_;
  std::optional<RequestParser> parser_;
  std::deque<Out> out_;
  std::string joined_;  // small parts that are sent together
  size_t queued_ = 0;
  bool writing_ = false, keep_alive_ = true, may_pause_ = false, refused_ = false, ended_ = false,
       gone_ = false;
  std::function<void()> on_gone_, on_room_;
};

}  // namespace kubus::http
