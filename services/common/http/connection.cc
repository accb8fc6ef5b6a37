#include "services/common/http/connection.h"

#include <openssl/ssl.h>
#include <openssl/x509.h>

#include <algorithm>
#include <boost/asio/write.hpp>
#include <boost/beast/http/status.hpp>
#include <cstring>
#include <utility>

#include "services/common/http/tunnel.h"
#include "services/common/http/websocket.h"

namespace kubus::http {

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace http = beast::http;
using boost::system::error_code;

namespace {

constexpr auto kHandshakeTime = std::chrono::seconds(10);
constexpr auto kIdleTime = std::chrono::minutes(5);
// Without credentials so far: the time for a request's headers, and then for its body.
constexpr auto kAnonymousTime = std::chrono::seconds(10);
constexpr auto kAnonymousBodyTime = std::chrono::seconds(60);
constexpr size_t kMaxAnonymousBytes = 128 << 20;
constexpr size_t kFirstReadBytes = 4 << 10;  // most requests are smaller
constexpr size_t kReadBytes = 64 << 10;
constexpr size_t kRecordBytes = 16 << 10;  // the largest of TLS

std::string entry_text(X509_NAME_ENTRY* entry) {
  unsigned char* utf8 = nullptr;
  int size = ASN1_STRING_to_UTF8(&utf8, X509_NAME_ENTRY_get_data(entry));
  if (size < 0) return "";
  std::string text(reinterpret_cast<char*>(utf8), static_cast<size_t>(size));
  OPENSSL_free(utf8);
  return text;
}

Peer peer_of(SSL* ssl) {
  Peer peer;
  X509* certificate = SSL_get0_peer_certificate(ssl);
  if (!certificate || SSL_get_verify_result(ssl) != X509_V_OK) return peer;
  X509_NAME* name = X509_get_subject_name(certificate);
  for (int i = 0; i < X509_NAME_entry_count(name); ++i) {
    X509_NAME_ENTRY* entry = X509_NAME_get_entry(name, i);
    int nid = OBJ_obj2nid(X509_NAME_ENTRY_get_object(entry));
    if (nid == NID_commonName) peer.user = entry_text(entry);
    if (nid == NID_organizationName) peer.groups.push_back(entry_text(entry));
  }
  return peer;
}

const char* reason_of(int status) {
  return http::obsolete_reason(static_cast<http::status>(status)).data();
}

std::string head_text(int status, std::string_view content_type, const Headers& headers,
                      bool keep_alive) {
  std::string out = "HTTP/1.1 " + std::to_string(status) + " " + reason_of(status) + "\r\n";
  if (!content_type.empty()) out.append("Content-Type: ").append(content_type).append("\r\n");
  for (const auto& [name, value] : headers)
    out.append(name).append(": ").append(value).append("\r\n");
  if (!keep_alive) out += "Connection: close\r\n";
  return out;
}

Payload literal(const char* text) {
  return Payload(as_bytes(text), nullptr);
}

}  // namespace

class ExchangeImpl : public Exchange {
 public:
  ExchangeImpl(std::shared_ptr<Connection> connection, HttpRequest request)
      : connection_(std::move(connection)), request_(std::move(request)) {}
  ~ExchangeImpl() override {
    if (!complete_) connection_->drop();
  }
  const HttpRequest& request() const override { return request_; }
  void set_peer(Peer peer) override {
    connection_->authenticated_ = true;
    request_.peer = std::move(peer);
  }

  void respond(int status, std::string_view content_type, std::string body,
               Headers headers) override {
    if (complete_ || streaming_) return;
    complete_ = true;
    std::string head = head_text(status, content_type, headers, connection_->keep_alive_);
    // The answer to a HEAD has no body, and its length may be unknown.
    bool only_head = request_.method == "HEAD";
    if (!only_head || !body.empty())
      head += "Content-Length: " + std::to_string(body.size()) + "\r\n";
    head += "\r\n";
    if (only_head) body.clear();
    if (body.size() >= kRecordBytes)
      return connection_->send({text_chunk(std::move(head)), text_chunk(std::move(body))}, true);
    connection_->send({text_chunk(std::move(head.append(body)))}, true);
  }

  void start_stream(int status, std::string_view content_type, Headers headers) override {
    if (complete_ || streaming_) return;
    streaming_ = true;
    connection_->may_pause_ = !limited_;
    connection_->keep_alive_ &= limited_ && request_.chunks;
    if (!limited_) connection_->discard_input();
    std::string head = head_text(status, content_type, headers, connection_->keep_alive_);
    head += request_.chunks ? "Transfer-Encoding: chunked\r\n\r\n" : "\r\n";
    connection_->send({text_chunk(std::move(head))}, false);
  }

  void limit_pauses() override { limited_ = true; }

  void write(Payload chunk) override {
    if (!streaming_ || complete_ || chunk.empty()) return;
    if (!request_.chunks) return connection_->send({std::move(chunk)}, false);
    char size[24];
    int n = std::snprintf(size, sizeof size, "%zx\r\n", chunk.size());
    connection_->send(
        {text_chunk({size, static_cast<size_t>(n)}), std::move(chunk), literal("\r\n")}, false);
  }

  void finish() override {
    if (!streaming_ || complete_) return;
    complete_ = true;
    // Older clients read until the connection ends.
    request_.chunks ? connection_->send({literal("0\r\n\r\n")}, true) : connection_->end();
  }

  size_t queued_bytes() const override { return connection_->queued_; }

  std::shared_ptr<WebSocket> upgrade(std::string_view protocol) override {
    complete_ = true;
    return connection_->upgrade(request_, protocol);
  }

  std::shared_ptr<WebSocket> switch_protocols(Headers headers) override {
    complete_ = true;
    return connection_->tunnel(head_text(101, "", headers, true) + "\r\n");
  }

  void on_room(std::function<void()> f) override {
    if (!connection_->gone_ && !complete_) connection_->on_room_ = std::move(f);
  }

  void on_gone(std::function<void()> f) override {
    if (!connection_->gone_ && !complete_) connection_->on_gone_ = std::move(f);
  }

 private:
  std::shared_ptr<Connection> connection_;
  HttpRequest request_;
  bool streaming_ = false, complete_ = false, limited_ = false;
};

Connection::Connection(Socket socket, std::shared_ptr<Connections> server)
    : server_(std::move(server)), stream_(std::move(socket), server_->tls) {
  server_->all.insert(this);
}

Connection::~Connection() {
  release_anonymous();
  server_->all.erase(this);
}

bool Connection::evict_one(const Connections& server) {
  Connection *anonymous = nullptr, *idle = nullptr;
  size_t anonymous_count = 0;
  for (Connection* c : server.all) {
    if (c->gone_ || (c->authenticated_ && !c->parser_)) continue;
    anonymous_count += c->authenticated_ ? 0 : 1;
    Connection*& oldest = c->authenticated_ ? idle : anonymous;
    if (oldest == nullptr || c->active_ < oldest->active_) oldest = c;
  }
  // Every client starts without credentials, so idle ones must leave some room for that.
  bool few = anonymous_count <= server.options.max_connections / 8;
  Connection* chosen = idle != nullptr && few ? idle : anonymous;
  if (chosen != nullptr) chosen->shared_from_this()->drop();
  return chosen != nullptr;
}

void Connection::start() {
  expire_after(kHandshakeTime);
  stream_.async_handshake(asio::ssl::stream_base::server,
                          [self = shared_from_this()](error_code code) {
                            if (code) return self->drop();
                            self->set_peer();
                            self->read();
                          });
}

void Connection::set_peer() {
  peer_ = peer_of(stream_.native_handle());
  authenticated_ = !peer_.user.empty();
  error_code unknown;
  auto client = beast::get_lowest_layer(stream_).remote_endpoint(unknown);
  if (!unknown) address_ = client.address().to_string();
}

void Connection::read() {
  if (server_->closing) return drop();
  const HttpOptions& options = server_->options;
  parser_.emplace(options.max_header_bytes, options.max_body_bytes);
  parser_->eager(true);  // headers and body in one step
  expire_after(authenticated_ ? kIdleTime : kAnonymousTime);
  buffer_.size() > 0 ? parse() : read_more();
}

void Connection::read_more() {
  size_t bytes = parser_->got_some() ? kReadBytes : kFirstReadBytes;
  stream_.async_read_some(buffer_.prepare(bytes),
                          [self = shared_from_this()](error_code code, size_t n) {
                            if (code) return self->drop();
                            self->buffer_.commit(n);
                            self->count_anonymous(n);
                            if (!self->gone_) self->parse();
                          });
}

// A token is checked after its request is read. Until then, all such requests share a limit.
void Connection::count_anonymous(size_t bytes) {
  if (authenticated_ || gone_) return;
  anonymous_bytes_ += bytes;
  server_->anonymous_bytes += bytes;
  if (server_->anonymous_bytes <= kMaxAnonymousBytes) return;
  auto smaller = [](Connection* a, Connection* b) {
    return a->anonymous_bytes_ < b->anonymous_bytes_;
  };
  (*std::max_element(server_->all.begin(), server_->all.end(), smaller))
      ->shared_from_this()
      ->drop();
}

void Connection::parse() {
  bool had_header = parser_->is_header_done();
  error_code code;
  buffer_.consume(parser_->put(buffer_.data(), code));
  if (code && code != http::error::need_more) return refuse(code);
  if (parser_->is_done()) return handle();
  if (!authenticated_ && !had_header && parser_->is_header_done()) expire_after(kAnonymousBodyTime);
  bool waits = !had_header && parser_->is_header_done() && buffer_.size() == 0;
  waits && parser_->expects_continue() ? invite_body() : read_more();
}

void Connection::invite_body() {
  static const std::string kContinue = "HTTP/1.1 100 Continue\r\n\r\n";
  asio::async_write(stream_, asio::buffer(kContinue),
                    [self = shared_from_this()](error_code failed, size_t) {
                      if (failed) return self->drop();
                      self->read_more();
                    });
}

// Answers a request that was not read to its end.
void Connection::refuse(error_code code) {
  keep_alive_ = false;
  refused_ = true;
  const HttpOptions& options = server_->options;
  int status = 400;
  std::string text = "malformed HTTP request: " + code.message() + "\n";
  if (code == http::error::body_limit) {
    status = 413;
    text = "the request body exceeds " + std::to_string(options.max_body_bytes) + " bytes\n";
  } else if (code == http::error::header_limit) {
    auto unread = buffer_.cdata();
    bool headers = parser_->has_request_line() || std::memchr(unread.data(), '\n', unread.size());
    status = headers ? 431 : 414;
    text = (headers ? "too many headers, or with the URL more than " : "the URL exceeds ") +
           std::to_string(options.max_header_bytes) + " bytes\n";
  }
  std::string all = head_text(status, "text/plain", {}, false) +
                    "Content-Length: " + std::to_string(text.size()) + "\r\n\r\n" + text;
  send({text_chunk(std::move(all))}, true);
}

void Connection::handle() {
  keep_alive_ = parser_->keep_alive() && !server_->closing;
  HttpRequest request;
  bool valid = parser_->take(&request);
  parser_.reset();
  release_anonymous();
  buffer_.shrink_to_fit();  // an idle connection holds little
  request.peer = peer_;
  request.address = address_;
  never_expire();
  auto exchange = std::make_shared<ExchangeImpl>(shared_from_this(), std::move(request));
  if (!valid)
    return exchange->respond(400, "text/plain", "malformed percent-encoding in the URL\n", {});
  server_->handler(std::move(exchange));
}

// Sends the parts together. The first one isn't empty.
void Connection::send(std::initializer_list<Payload> parts, bool last) {
  if (gone_) return;
  for (const Payload& part : parts) {
    if (part.empty()) continue;
    queued_ += part.size();
    out_.push_back({part});
  }
  out_.back().last = last;
  if (!writing_) pump();
}

// Ends the answer after what was sent.
void Connection::end() {
  if (gone_) return;
  if (out_.empty()) return answered();
  out_.back().last = true;
}

void Connection::pump() {
  writing_ = true;
  // A client that takes no piece of an answer for this long is gone. One that may pause is not: the
  // kernel ends the connection if the client's machine no longer responds.
  if (!may_pause_) expire_after(server_->options.max_write_pause);
  stream_.async_write_some(next_piece(), [self = shared_from_this()](error_code code, size_t n) {
    self->on_written(code, n);
  });
}

// Returns the unsent bytes of the first part, or joins it with others to fill a TLS record.
asio::const_buffer Connection::next_piece() {
  const Out& first = out_.front();
  size_t left = first.bytes.size() - first.sent;
  if (left >= kRecordBytes || out_.size() == 1)
    return {first.bytes.data() + first.sent, std::min(left, kRoomBytes)};
  joined_.clear();
  for (const Out& part : out_) {
    std::string_view text = as_text(part.bytes.view()).substr(part.sent);
    joined_ += text.substr(0, kRecordBytes - joined_.size());
    if (joined_.size() == kRecordBytes || part.last) break;
  }
  return asio::buffer(joined_);
}

void Connection::on_written(error_code code, size_t bytes) {
  writing_ = false;
  if (code) return drop();
  never_expire();
  active_ = Clock::now();
  queued_ -= bytes;
  bool last = false;
  while (bytes > 0) {
    Out& part = out_.front();
    size_t n = std::min(bytes, part.bytes.size() - part.sent);
    part.sent += n;
    bytes -= n;
    if (part.sent < part.bytes.size()) break;
    last = part.last;
    out_.pop_front();
  }
  if (!out_.empty()) pump();
  // A copy, because the function may end the answer, which destroys on_room_.
  if (auto room = queued_ < kRoomBytes ? on_room_ : nullptr) room();
  if (last) answered();
}

// Reads only to notice that the client closes the connection.
void Connection::discard_input() {
  constexpr size_t kAtOnce = 16 << 10;
  stream_.async_read_some(buffer_.prepare(kAtOnce),
                          [self = shared_from_this()](error_code code, size_t) {
                            if (code) return self->drop();
                            self->discard_input();
                          });
}

void Connection::answered() {
  on_gone_ = on_room_ = nullptr;
  joined_ = {};
  if (keep_alive_) return read();
  ended_ = true;
  expire_after(kHandshakeTime);
  // Closing with unread input would reset the connection and lose the answer.
  if (refused_) return discard_input();
  stream_.async_shutdown([self = shared_from_this()](error_code) { self->drop(); });
}

// The socket moves; this stays to count the connection.
std::shared_ptr<WebSocket> Connection::upgrade(const HttpRequest& request,
                                               std::string_view protocol) {
  gone_ = true;
  on_gone_ = on_room_ = nullptr;
  buffer_ = {};
  never_expire();
  return accept_websocket(std::move(stream_), request, protocol, shared_from_this());
}

std::shared_ptr<WebSocket> Connection::tunnel(std::string head) {
  gone_ = true;
  on_gone_ = on_room_ = nullptr;
  std::string early(static_cast<const char*>(buffer_.cdata().data()), buffer_.size());
  buffer_ = {};
  never_expire();
  auto socket = open_tunnel(std::move(stream_), std::move(early), shared_from_this());
  socket->send(std::move(head));
  return socket;
}

void Connection::close() {
  keep_alive_ = false;
  if (parser_ && !parser_->got_some() && buffer_.size() == 0) drop();
}

void Connection::drop() {
  if (std::exchange(gone_, true)) return;
  never_expire();
  release_anonymous();
  error_code ignored;
  beast::get_lowest_layer(stream_).close(ignored);
  on_room_ = nullptr;
  if (auto f = std::exchange(on_gone_, nullptr)) f();
}

}  // namespace kubus::http
