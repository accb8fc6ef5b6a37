#include "services/gateway/streams/forward.h"

#include <map>

#include "schemas/lib/base/numbers.h"
#include "services/common/host/image/containerd_errors.h"
#include "services/common/net/bytestream/spdy.h"
#include "services/gateway/streams/channel_forward.h"
#include "services/gateway/streams/protocols.h"

namespace kubus::gateway {
namespace {

using stream::Channel;
using stream::End;
using stream::SpdySession;
using stream::Stream;

constexpr const char* kProtocol = "SPDY/3.1+portforward.k8s.io";
constexpr const char* kSpdyForward = "portforward.k8s.io";
constexpr size_t kMaxConnections = 512;

// A forwarded connection: two SPDY streams to the client, and a stream to the kubelet.
struct Connection {
  uint32_t data_id = 0, error_id = 0;
  std::unique_ptr<Stream> stream;
  std::string early;  // received before the kubelet's stream existed
  bool early_end = false, data_over = false;
  size_t owed = 0;
};

// Whether the runtime reached the Pod, and only this connection was refused or broken off.
bool is_end_of_one_connection(const Error& error) {
  return containerd_error::matches(error.message, containerd_error::kForwarding) &&
         containerd_error::matches(error.message, containerd_error::kConnectionEnded);
}

class Forward : public std::enable_shared_from_this<Forward> {
 public:
  Forward(stream::StreamDialer& dialer, AskTicket ask, std::shared_ptr<WebSocket> socket)
      : dialer_(dialer), ask_(std::move(ask)), socket_(std::move(socket)) {}

  void start() {
    keep_ = shared_from_this();
    WebSocket::Handlers w;
    w.message = [this](std::string_view part, bool) { on_message(part); };
    w.room = [this] { on_room(); };
    w.gone = [this] { stop(); };
    socket_->listen(std::move(w));
    SpdySession::Handlers h;
    h.send = [this](std::string bytes) { socket_->send(std::move(bytes)); };
    h.opened = [this](uint32_t id, const SpdySession::Headers& headers) { on_opened(id, headers); };
    h.data = [this](uint32_t id, std::string_view bytes) { on_data(id, bytes); };
    h.finished = [this](uint32_t id) { on_finished(id); };
    session_ = std::make_unique<SpdySession>(SpdySession::Side::kServer, std::move(h));
  }

 private:
  using Connections = std::map<std::string, Connection>;

  // ---- the client ----

  void on_message(std::string_view m) {
    auto keep = shared_from_this();
    if (session_ && !session_->feed(m)) {
      socket_->close();
      stop();
    }
  }

  void on_opened(uint32_t id, const SpdySession::Headers& headers) {
    auto text = [&](const char* name) {
      auto at = headers.find(name);
      return at == headers.end() ? std::string() : at->second;
    };
    std::string request = text("requestid"), type = text("streamtype"), port_text = text("port");
    auto port = leading_integer<int>(port_text);
    bool known = connections_.count(request) != 0;
    if ((type != "error" && type != "data") || (!known && connections_.size() >= kMaxConnections))
      return session_->reset(id);
    Connection& connection = connections_[request];
    names_[id] = request;
    session_->reply(id);
    if (type == "error") {
      connection.error_id = id;
      return;
    }
    connection.data_id = id;
    ask_(port, [weak = weak_from_this(), request](Result<stream::Ticket> ticket) {
      if (auto self = weak.lock()) self->on_ticket(request, std::move(ticket));
    });
  }

  Connections::iterator connection_of(uint32_t id) {
    auto name = names_.find(id);
    return name == names_.end() ? connections_.end() : connections_.find(name->second);
  }

  void on_data(uint32_t id, std::string_view bytes) {
    auto at = connection_of(id);
    if (at == connections_.end() || at->second.data_id != id) return;
    Connection& connection = at->second;
    if (connection.stream) {
      connection.stream->write(Channel::kIn, bytes);
    } else {
      connection.early.append(bytes);
    }
    if (waiting(connection) >= stream::kRoomBytes) socket_->pause(true);
  }

  void on_finished(uint32_t id) {
    auto at = connection_of(id);
    if (at == connections_.end() || at->second.data_id != id) return;
    at->second.early_end = true;
    if (at->second.stream) at->second.stream->close(Channel::kIn);
  }

  static size_t waiting(const Connection& connection) {
    return connection.early.size() + (connection.stream ? connection.stream->queued() : 0);
  }

  // All connections share the WebSocket: a slow one holds the others back, in bounded memory.
  void on_kubelet_room() {
    for (const auto& [name, connection] : connections_) {
      if (waiting(connection) >= stream::kRoomBytes) return;
    }
    socket_->pause(false);
  }

  // ---- the kubelet ----

  void on_ticket(const std::string& request, Result<stream::Ticket> ticket) {
    auto at = connections_.find(request);
    if (at == connections_.end() || !session_) return;
    if (!ticket) return on_end(request, End{ticket.error()});
    Stream::Handlers h;
    h.data = [this, request](Channel, std::string_view bytes) { on_bytes(request, bytes); };
    h.closed = [this, request](Channel) {
      auto connection = connections_.find(request);
      if (connection != connections_.end()) finish_data(connection->second);
    };
    h.room = [this] { on_kubelet_room(); };
    h.ended = [this, request](const End& end) { on_end(request, end); };
    Connection& connection = at->second;
    connection.stream = dialer_.connect(*ticket, std::move(h));
    connection.stream->write(Channel::kIn, connection.early);
    connection.early.clear();
    if (connection.early_end) connection.stream->close(Channel::kIn);
  }

  void on_bytes(const std::string& request, std::string_view bytes) {
    auto at = connections_.find(request);
    if (at == connections_.end()) return;
    session_->send(at->second.data_id, bytes);
    at->second.owed += bytes.size();
    if (socket_->queued_bytes() < stream::kRoomBytes) on_room();
  }

  void on_room() {
    for (auto& [name, connection] : connections_) {
      if (connection.stream && connection.owed > 0)
        connection.stream->consumed(std::exchange(connection.owed, 0));
    }
  }

  void finish_data(Connection& connection) {
    if (connection.data_id != 0 && !std::exchange(connection.data_over, true))
      session_->finish(connection.data_id);
  }

  void on_end(const std::string& request, const End& end) {
    auto at = connections_.find(request);
    if (at == connections_.end()) return;
    Connection connection = std::move(at->second);
    connections_.erase(at);
    names_.erase(connection.data_id);
    names_.erase(connection.error_id);
    if (connection.error_id != 0) {
      // kubectl ends all its forwarding after any message.
      if (!end.status && !is_end_of_one_connection(end.status.error()))
        session_->send(connection.error_id, end.status.error().message);
      session_->finish(connection.error_id);
    }
    finish_data(connection);
    on_kubelet_room();
  }

  void stop() {
    auto keep = std::move(keep_);
    connections_.clear();
    socket_.reset();
    // The session may be the caller.
    over_ = std::move(session_);
  }

  stream::StreamDialer& dialer_;
  AskTicket ask_;
  std::shared_ptr<WebSocket> socket_;
  std::unique_ptr<SpdySession> session_, over_;
  Connections connections_;                // by the client's request id
  std::map<uint32_t, std::string> names_;  // request ids by SPDY stream
  std::shared_ptr<Forward> keep_;
};

}  // namespace

Status check_forward_upgrade(const HttpRequest& request) {
  if (choose_spdy_protocol(request, {kSpdyForward})) return {};
  if (is_websocket(request)) {
    if (choose_protocol(request, {kProtocol})) return {};
    if (choose_channel_protocol(request)) {
      auto ports = forwarded_ports(request);
      return ports ? Status() : ports.error();
    }
  }
  return Error(Code::kBadRequest, "port forwarding needs a WebSocket with the subprotocol " +
                                      std::string(kProtocol) +
                                      " or v4.channel.k8s.io, or SPDY/3.1 with " + kSpdyForward);
}

void answer_forward(stream::StreamDialer& dialer, AskTicket ask,
                    const std::shared_ptr<Exchange>& exchange) {
  if (choose_spdy_protocol(exchange->request(), {kSpdyForward})) {
    return std::make_shared<Forward>(dialer, std::move(ask), accept_spdy(*exchange, kSpdyForward))
        ->start();
  }
  if (!choose_protocol(exchange->request(), {kProtocol})) {
    const ChannelProtocol& protocol = *choose_channel_protocol(exchange->request());
    return forward_over_channels(dialer, ask, exchange, protocol);
  }
  std::make_shared<Forward>(dialer, std::move(ask), exchange->upgrade(kProtocol))->start();
}

}  // namespace kubus::gateway
