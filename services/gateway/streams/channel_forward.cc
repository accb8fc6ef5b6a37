#include "services/gateway/streams/channel_forward.h"

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"

namespace kubus::gateway {
namespace {

constexpr size_t kMaxPorts = 64;
constexpr int kMaxPort = 65535;

class ChannelForward : public std::enable_shared_from_this<ChannelForward> {
 public:
  ChannelForward(std::shared_ptr<WebSocket> socket, const ChannelProtocol& protocol)
      : socket_(std::move(socket)), protocol_(protocol) {}

  void start(stream::StreamDialer& dialer, const AskTicket& ask, const std::vector<int>& ports) {
    keep_ = shared_from_this();
    ports_.resize(ports.size());
    WebSocket::Handlers h;
    h.message = [this](std::string_view part, bool begins) { on_message(part, begins); };
    h.room = [this] { on_room(); };
    h.gone = [this] { stop(); };
    socket_->listen(std::move(h));
    // Each channel begins with its port, low byte first.
    for (size_t i = 0; i < ports.size(); ++i) {
      const char number[] = {static_cast<char>(ports[i]), static_cast<char>(ports[i] >> 8)};
      for (size_t channel : {2 * i, 2 * i + 1}) send(channel, {number, sizeof number});
    }
    for (size_t i = 0; i < ports.size(); ++i) {
      ask(ports[i], [weak = weak_from_this(), &dialer, i](Result<stream::Ticket> ticket) {
        if (auto self = weak.lock()) self->on_ticket(dialer, i, std::move(ticket));
      });
    }
  }

 private:
  struct Port {
    std::unique_ptr<stream::Stream> stream;
    std::string early;  // received before the kubelet's stream existed
    size_t owed = 0;
    bool ended = false;

    size_t waiting() const { return early.size() + (stream ? stream->queued() : 0); }
  };

  void send(size_t channel, std::string_view bytes) {
    send_on_channel(*socket_, protocol_, static_cast<uint8_t>(channel), bytes);
  }

  void on_ticket(stream::StreamDialer& dialer, size_t i, Result<stream::Ticket> ticket) {
    if (!socket_) return;
    if (!ticket) return on_end(i, stream::End{ticket.error()});
    stream::Stream::Handlers h;
    h.data = [this, i](stream::Channel, std::string_view bytes) { on_data(i, bytes); };
    h.room = [this] { resume(); };
    h.ended = [this, i](const stream::End& end) { on_end(i, end); };
    Port& port = ports_[i];
    port.stream = dialer.connect(*ticket, std::move(h));
    port.stream->write(stream::Channel::kIn, std::exchange(port.early, ""));
  }

  void on_message(std::string_view part, bool begins) {
    auto in = reader_.read(part, begins);
    if (!in || in->channel % 2 != 0 || in->channel / 2u >= ports_.size()) return;
    Port& port = ports_[in->channel / 2u];
    if (port.ended) return;
    if (port.stream) {
      port.stream->write(stream::Channel::kIn, in->bytes);
    } else {
      port.early.append(in->bytes);
    }
    if (port.waiting() >= stream::kRoomBytes) socket_->pause(true);
  }

  void on_data(size_t i, std::string_view bytes) {
    send(2 * i, bytes);
    ports_[i].owed += bytes.size();
    if (socket_->queued_bytes() < stream::kRoomBytes) on_room();
  }

  void on_room() {
    for (Port& port : ports_) {
      if (port.stream && port.owed > 0) port.stream->consumed(std::exchange(port.owed, 0));
    }
  }

  // All ports share the WebSocket: the slowest holds the others back.
  void resume() {
    for (const Port& port : ports_) {
      if (port.waiting() >= stream::kRoomBytes) return;
    }
    socket_->pause(false);
  }

  void on_end(size_t i, const stream::End& end) {
    if (!end.status) send(2 * i + 1, end.status.error().message);
    ports_[i] = Port();
    ports_[i].ended = true;
    for (const Port& port : ports_) {
      if (!port.ended) return resume();
    }
    socket_->close();
    stop();
  }

  void stop() {
    auto keep = std::move(keep_);
    ports_.clear();
    socket_.reset();
  }

  std::shared_ptr<WebSocket> socket_;
  const ChannelProtocol& protocol_;
  ChannelReader reader_{protocol_};
  std::vector<Port> ports_;
  std::shared_ptr<ChannelForward> keep_;
};

}  // namespace

Result<std::vector<int>> forwarded_ports(const HttpRequest& request) {
  std::vector<int> out;
  auto [begin, end] = request.query.equal_range("ports");
  for (auto at = begin; at != end; ++at) {
    for (std::string_view rest = at->second; !rest.empty();) {
      std::string_view one = take_until(&rest, ',');
      int port = parse_integer<int>(one).value_or(0);
      if (port < 1 || port > kMaxPort)
        return Error(Code::kBadRequest, "ports: \"" + std::string(one) + "\" is not a port");
      out.push_back(port);
    }
  }
  if (out.empty()) return Error(Code::kBadRequest, "ports: at least one port is required");
  if (out.size() > kMaxPorts)
    return Error(Code::kBadRequest, "ports: at most " + std::to_string(kMaxPorts) + " are allowed");
  return out;
}

void forward_over_channels(stream::StreamDialer& dialer, const AskTicket& ask,
                           const std::shared_ptr<Exchange>& exchange,
                           const ChannelProtocol& protocol) {
  auto ports = forwarded_ports(exchange->request());
  std::make_shared<ChannelForward>(exchange->upgrade(protocol.name), protocol)
      ->start(dialer, ask, *ports);
}

}  // namespace kubus::gateway
