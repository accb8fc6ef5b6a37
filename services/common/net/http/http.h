// HTTP/1.1 and HTTP/2 over TLS: complete requests in, complete or streamed answers out.
// Client certificates are requested and checked against the cluster's CA, but not
// required. Loop thread only.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "bus/ports/ports.h"
#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/result.h"
#include "services/common/net/messages/messages.h"

namespace boost::asio {
class io_context;
}

namespace kubus::http {

// The client's identity, from its certificate (CN and every O) or its token. Empty user: not
// authenticated.
struct Peer {
  std::string user;
  std::vector<std::string> groups;
  std::string uid = {};
  std::map<std::string, std::vector<std::string>> extra = {};
  int64_t expires = 0;  // the certificate's end, in unix seconds; 0 without one
};

// A body that arrives after its request has reached the handler. The client is held back while
// about 1 MiB waits. The handler limits its size and time; an answer discards the rest.
struct StreamedBody {
  // Removes the bytes so far, and lets the client send more.
  std::string take() {
    std::string out = std::exchange(bytes, {});
    if (on_taken) on_taken(out.size());
    return out;
  }

  std::string bytes;
  bool complete = false;                      // no further bytes follow
  std::function<void()> on_more = {};         // the handler's: one of the above may have changed
  std::function<void(size_t)> on_taken = {};  // the server's
};

struct HttpRequest {
  std::string method;
  std::string target;                 // path and query as they were sent
  std::string path;                   // decoded, without query, without a trailing slash
  std::vector<std::string> segments;  // of the path, each decoded
  std::multimap<std::string, std::string, std::less<>> query;    // decoded
  std::multimap<std::string, std::string, std::less<>> headers;  // names in lower case
  std::string body;
  bool chunks = true;  // the client can recognize the end of a stream: not HTTP/1.0
  Peer peer;
  std::string address;                               // the client's, without its port
  std::shared_ptr<StreamedBody> streamed_body = {};  // if set, instead of `body`

  std::string query_value(std::string_view name) const;  // the first; "" if absent
  std::string header(std::string_view name) const;
  // Kubernetes' rule: absent, "0" and "false" (in any case) are false, other values are true.
  bool query_flag(std::string_view name) const;
};

// Exchanges and WebSockets report room once fewer bytes are queued.
constexpr size_t kRoomBytes = 64 << 10;

// Returns a chunk that owns the text.
inline Payload text_chunk(std::string text) {
  auto owned = std::make_shared<const std::string>(std::move(text));
  return Payload(as_bytes(*owned), owned);
}

// A connection after an upgrade: messages both ways. After the client has gone every call does
// nothing. Destroying it without close() breaks the connection off.
class WebSocket {
 public:
  struct Handlers {
    // Part of a message, as it arrives: messages may have any size. `begins`: its first part. Empty
    // messages are left out.
    std::function<void(std::string_view part, bool begins)> message;
    std::function<void()> room;  // queued_bytes() has fallen below kRoomBytes
    std::function<void()> gone;  // once; not after close()
  };
  virtual ~WebSocket() = default;
  virtual void listen(Handlers handlers) = 0;
  virtual void send(std::string message) = 0;  // binary
  virtual void send_text(std::string message) = 0;
  virtual size_t queued_bytes() const = 0;
  virtual void pause(bool on) = 0;  // nothing is read meanwhile
  // Closes the connection normally, after what was sent.
  virtual void close() = 0;
};

// One request and its answer. Destroying it without a complete answer closes the connection, or
// resets its stream of HTTP/2. After the client has gone every call does nothing. What a turn of
// the loop writes to a connection is sent together after that turn.
class Exchange {
 public:
  virtual ~Exchange() = default;
  virtual const HttpRequest& request() const = 0;
  // Returns the request, or a copy, for use after the exchange has been destroyed.
  virtual std::shared_ptr<HttpRequest> share_request() const {
    return std::make_shared<HttpRequest>(request());
  }
  // Sets the client's identity after its token was checked.
  virtual void set_peer(Peer peer) = 0;
  virtual void respond(int status, std::string_view content_type, std::string body,
                       Headers headers = {}) = 0;
  // A chunked answer: start, write…, finish. Its client may pause for any time.
  virtual void start_stream(int status, std::string_view content_type, Headers headers = {}) = 0;
  // Before start_stream(): the stream is like a complete answer. Its client may pause only for a
  // while, and can use the connection again. With the header "Content-Length", it has no chunks.
  virtual void limit_pauses() = 0;
  virtual void write(Payload chunk) = 0;    // not copied
  virtual size_t queued_bytes() const = 0;  // written, but not sent yet
  // Called whenever queued_bytes() has fallen below kRoomBytes.
  virtual void on_room(std::function<void()> f) = 0;
  virtual void finish() = 0;
  // Accepts the requested upgrade, which ends the exchange. `protocol`: the chosen subprotocol, or
  // "". Upgrades need a request with the header Upgrade, which only HTTP/1.1 has.
  virtual std::shared_ptr<WebSocket> upgrade(std::string_view protocol) = 0;
  // Accepts an upgrade to another protocol with "101" and the headers, which ends the exchange. The
  // result carries the connection's bytes without frames.
  virtual std::shared_ptr<WebSocket> switch_protocols(Headers headers) = 0;
  // Called once when the client goes away before the answer is complete.
  virtual void on_gone(std::function<void()> f) = 0;
};

struct HttpOptions {
  std::vector<std::string> addresses = {"127.0.0.1"};  // all but the first may be absent for now
  uint16_t port = 0;                                   // on each
  std::string certificate_file, key_file, client_ca_file;
  size_t max_header_bytes = 1 << 20;  // the request line included
  size_t max_body_bytes = 3 << 20;
  size_t max_connections = 4096;
  uint32_t max_streams = 0;  // at a time on a connection of HTTP/2; 0: only HTTP/1.1 is served
  // A client that takes nothing of a complete answer for this long is disconnected. See also
  // Exchange::limit_pauses().
  std::chrono::milliseconds max_write_pause = std::chrono::minutes(2);
  bool tls = true;  // false: plain HTTP/1.1 for a loopback address; handlers must not upgrade
  // Selects the requests whose bodies can be streamed, and then exceed max_body_bytes.
  bool (*streams_body)(std::string_view method, std::string_view target) = nullptr;
};

class HttpServer {
 public:
  using Handler = std::function<void(std::shared_ptr<Exchange>)>;

  HttpServer(boost::asio::io_context& loop, bus::Log& log, HttpOptions options, Handler handler);
  ~HttpServer();
  // Starts to listen. Returns kUnavailable naming the address or file at fault.
  Status start();
  // After start(): serves a connection that was accepted elsewhere, and owns its descriptor.
  void adopt(int descriptor);
  uint16_t port() const;
  // Stops to listen, closes idle connections and lets running requests end, but no streams that may
  // pause. Calls `done` when that is over, after two seconds at the latest.
  void close(std::function<void()> done);

  struct Impl;

 private:
  std::shared_ptr<Impl> impl_;
};

// Parses a request target into path, segments and query. Returns false for malformed
// percent-encoding.
bool parse_target(std::string_view target, HttpRequest* out);

}  // namespace kubus::http
