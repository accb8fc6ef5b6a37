#include "services/gateway/streams/spdy_channels.h"

#include <algorithm>
#include <array>
#include <utility>

#include "services/common/net/bytestream/spdy.h"
#include "services/gateway/streams/protocols.h"

namespace kubus::gateway {
namespace {

constexpr std::array<ChannelProtocol, 4> kSpdyProtocols = {{
    {"v4.channel.k8s.io", false, true, true},
    {"v3.channel.k8s.io", false, false, true},
    {"v2.channel.k8s.io", false, false, true},
    {"channel.k8s.io", false, false, true},
}};

// By the number of their channel.
constexpr std::array<std::string_view, 5> kStreamTypes = {"stdin", "stdout", "stderr", "error",
                                                          "resize"};
using ExpectedStreams = std::array<bool, kStreamTypes.size()>;

// Keeps itself until it has closed the connection or the client has gone.
class SpdyChannels : public std::enable_shared_from_this<SpdyChannels> {
 public:
  SpdyChannels(std::shared_ptr<WebSocket> socket, ExpectedStreams expected)
      : socket_(std::move(socket)), missing_(expected) {}

  void start() {
    keep_ = shared_from_this();
    WebSocket::Handlers h;
    h.message = [this](std::string_view part, bool) { shared_from_this()->on_bytes(part); };
    h.room = [this] { shared_from_this()->report_room(); };
    h.gone = [this] { shared_from_this()->on_gone(); };
    socket_->listen(std::move(h));
  }

  void listen(WebSocket::Handlers handlers) {
    handlers_ = std::make_shared<WebSocket::Handlers>(std::move(handlers));
  }

  void send(std::string message) {
    held_bytes_ += message.size();
    held_.push_back(std::move(message));
    flush();
  }

  size_t queued_bytes() const { return held_bytes_ + (socket_ ? socket_->queued_bytes() : 0); }

  void pause(bool on) {
    if (socket_) socket_->pause(on);
  }

  void close() {
    handlers_.reset();
    closing_ = true;
    pause(false);
    flush();
  }

  void abandon() {
    handlers_.reset();
    if (!closing_) stop();
  }

 private:
  stream::SpdySession::Handlers session_handlers() {
    stream::SpdySession::Handlers h;
    h.send = [this](std::string bytes) {
      if (socket_) socket_->send(std::move(bytes));
    };
    h.opened = [this](uint32_t id, const stream::SpdySession::Headers& headers) {
      auto type = headers.find("streamtype");
      on_opened(id, type == headers.end() ? "" : type->second);
    };
    h.data = [this](uint32_t id, std::string_view bytes) {
      auto at = std::find(ids_.begin(), ids_.end(), id);
      if (at != ids_.end())
        deliver(std::string(1, static_cast<char>(at - ids_.begin())).append(bytes));
    };
    h.finished = [this](uint32_t id) {
      if (id == ids_[0]) deliver({"\xff\0", 2});
    };
    return h;
  }

  void on_bytes(std::string_view bytes) {
    if (!session_.feed(bytes)) on_gone();
  }

  void on_opened(uint32_t id, std::string_view type) {
    auto channel = static_cast<size_t>(std::find(kStreamTypes.begin(), kStreamTypes.end(), type) -
                                       kStreamTypes.begin());
    if (channel == kStreamTypes.size() || ids_[channel] != 0) return session_.reset(id);
    ids_[channel] = id;
    missing_[channel] = false;
    session_.reply(id);
    flush();
    report_room();
  }

  void deliver(std::string_view message) {
    if (auto h = handlers_; h && h->message) h->message(message, true);
  }

  void report_room() {
    if (auto h = handlers_; h && h->room && queued_bytes() < kRoomBytes) h->room();
  }

  void flush() {
    if (!socket_ || std::find(missing_.begin(), missing_.end(), true) != missing_.end()) return;
    for (const std::string& message : std::exchange(held_, {})) {
      uint32_t id = ids_.at(static_cast<uint8_t>(message.front()));
      if (id != 0) session_.send(id, std::string_view(message).substr(1));
    }
    held_bytes_ = 0;
    if (!closing_) return;
    for (uint32_t id : ids_) {
      if (id != 0) session_.finish(id);
    }
    socket_->close();
    stop();
  }

  void on_gone() {
    auto h = std::exchange(handlers_, nullptr);
    stop();
    if (h && h->gone) h->gone();
  }

  // Every caller holds a reference of its own.
  void stop() {
    socket_.reset();
    keep_.reset();
  }

  std::shared_ptr<WebSocket> socket_;
  ExpectedStreams missing_;
  std::array<uint32_t, kStreamTypes.size()> ids_{};  // 0: not opened
  stream::SpdySession session_{stream::SpdySession::Side::kServer, session_handlers()};
  std::shared_ptr<WebSocket::Handlers> handlers_;
  std::vector<std::string> held_;
  size_t held_bytes_ = 0;
  bool closing_ = false;
  std::shared_ptr<SpdyChannels> keep_;
};

class SpdyChannelsHandle final : public WebSocket {
 public:
  explicit SpdyChannelsHandle(std::shared_ptr<SpdyChannels> channels)
      : channels_(std::move(channels)) {}
  ~SpdyChannelsHandle() override { channels_->abandon(); }
  void listen(Handlers handlers) override { channels_->listen(std::move(handlers)); }
  void send(std::string message) override { channels_->send(std::move(message)); }
  void send_text(std::string message) override { channels_->send(std::move(message)); }
  size_t queued_bytes() const override { return channels_->queued_bytes(); }
  void pause(bool on) override { channels_->pause(on); }
  void close() override { channels_->close(); }

 private:
  std::shared_ptr<SpdyChannels> channels_;
};

}  // namespace

const ChannelProtocol* choose_spdy_channels(const HttpRequest& request) {
  for (const ChannelProtocol& p : kSpdyProtocols) {
    if (choose_spdy_protocol(request, {p.name})) return &p;
  }
  return nullptr;
}

std::shared_ptr<WebSocket> accept_spdy_channels(Exchange& exchange,
                                                const ChannelProtocol& protocol) {
  const HttpRequest& r = exchange.request();
  std::string name = protocol.name;
  bool tty = r.query_flag("tty"), resizes = name.starts_with("v3") || name.starts_with("v4");
  ExpectedStreams expected = {r.query_flag("stdin"), r.query_flag("stdout"),
                              r.query_flag("stderr") && !tty, true, tty && resizes};
  auto channels = std::make_shared<SpdyChannels>(accept_spdy(exchange, name), expected);
  channels->start();
  return std::make_shared<SpdyChannelsHandle>(std::move(channels));
}

}  // namespace kubus::gateway
