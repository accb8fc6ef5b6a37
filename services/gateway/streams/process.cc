#include "services/gateway/streams/process.h"

#include <boost/json.hpp>

#include "schemas/lib/base/error_codes.h"
#include "schemas/lib/base/strings.h"
#include "services/gateway/api/answers.h"
#include "services/gateway/streams/channels.h"
#include "services/gateway/streams/protocols.h"
#include "services/gateway/streams/spdy_channels.h"

namespace kubus::gateway {
namespace {

namespace json = boost::json;
using stream::Channel;
using stream::End;
using stream::Stream;

constexpr uint8_t kStdin = 0, kStdout = 1, kStderr = 2, kStatus = 3, kResize = 4, kClose = 255;

std::string exit_message(const End& end) {
  return "command terminated with non-zero exit code: exit status " + std::to_string(end.exit_code);
}

std::string status_text(const End& end) {
  if (end.status && end.exit_code == 0)
    return json::serialize(json::object{{"metadata", json::object()}, {"status", "Success"}});
  json::object out{{"metadata", json::object()}, {"status", "Failure"}};
  if (end.status) {
    std::string code = std::to_string(end.exit_code);
    out["message"] = exit_message(end);
    out["reason"] = "NonZeroExitCode";
    out["details"] = {
        {"causes", json::array{json::object{{"reason", "ExitCode"}, {"message", code}}}}};
    return json::serialize(out);
  }
  out["message"] = end.status.error().message;
  out["reason"] = status_reason(end.status.error().code);
  out["code"] = http_status(end.status.error().code);
  return json::serialize(out);
}

// What clients of the protocols before v4 expect.
std::string error_text(const End& end) {
  if (!end.status) return end.status.error().message;
  return end.exit_code == 0 ? "" : exit_message(end);
}

const ChannelProtocol* process_protocol(const HttpRequest& request) {
  return is_websocket(request) ? choose_channel_protocol(request) : choose_spdy_channels(request);
}

uint8_t first_output_channel(const HttpRequest& request) {
  if (request.query_flag("stdout")) return kStdout;
  return request.query_flag("stderr") ? kStderr : kStatus;
}

class ProcessAnswer : public std::enable_shared_from_this<ProcessAnswer> {
 public:
  ProcessAnswer(std::shared_ptr<Exchange> exchange, ResourcePath path)
      : exchange_(std::move(exchange)),
        path_(std::move(path)),
        protocol_(*process_protocol(exchange_->request())) {}

  void start(stream::StreamDialer& dialer, const stream::Ticket& ticket) {
    keep_ = shared_from_this();
    exchange_->on_gone([weak = weak_from_this()] {
      if (auto self = weak.lock()) self->stop();
    });
    Stream::Handlers h;
    h.opened = [this] { on_opened(); };
    h.data = [this](Channel c, std::string_view bytes) { on_data(c, bytes); };
    h.room = [this] {
      if (socket_) socket_->pause(false);
    };
    h.ended = [this](const End& end) { on_end(end); };
    stream_ = dialer.connect(ticket, std::move(h));
  }

 private:
  void on_opened() {
    if (is_websocket(exchange_->request())) {
      const uint8_t channel = first_output_channel(exchange_->request());
      socket_ = exchange_->upgrade(protocol_.name);
      // As in Kubernetes, an empty message confirms the connection. Headlamp waits for it.
      send_on_channel(*socket_, protocol_, channel, "");
    } else {
      socket_ = accept_spdy_channels(*exchange_, protocol_);
    }
    WebSocket::Handlers h;
    h.message = [weak = weak_from_this()](std::string_view part, bool begins) {
      if (auto self = weak.lock()) self->on_message(part, begins);
    };
    h.room = [weak = weak_from_this()] {
      if (auto self = weak.lock()) self->on_room();
    };
    h.gone = [weak = weak_from_this()] {
      if (auto self = weak.lock()) self->stop();
    };
    socket_->listen(std::move(h));
  }

  void on_message(std::string_view part, bool begins) {
    auto in = reader_.read(part, begins);
    if (!in || !stream_) return;
    if (in->channel == kStdin) stream_->write(Channel::kIn, in->bytes);
    if (in->channel == kResize) stream_->write(Channel::kResize, in->bytes);
    bool ends_stdin = in->channel == kClose && !in->bytes.empty() && in->bytes[0] == kStdin;
    if (ends_stdin && protocol_.half_close) stream_->close(Channel::kIn);
    if (stream_->queued() >= stream::kRoomBytes) socket_->pause(true);
  }

  void on_data(Channel channel, std::string_view bytes) {
    send_on_channel(*socket_, protocol_, channel == Channel::kErr ? kStderr : kStdout, bytes);
    owed_ += bytes.size();
    if (socket_->queued_bytes() < stream::kRoomBytes) on_room();
  }

  void on_room() {
    if (stream_ && owed_ > 0) stream_->consumed(std::exchange(owed_, 0));
  }

  void on_end(const End& end) {
    if (socket_) {
      std::string status = protocol_.status_object ? status_text(end) : error_text(end);
      if (!status.empty()) send_on_channel(*socket_, protocol_, kStatus, status);
      socket_->close();
    } else {
      answer_error(*exchange_,
                   end.status ? Error(Code::kInternal, "the stream ended before it was open")
                              : end.status.error(),
                   path_);
    }
    stop();
  }

  void stop() {
    auto keep = std::move(keep_);
    stream_.reset();
    socket_.reset();
    exchange_.reset();
  }

  std::shared_ptr<Exchange> exchange_;
  ResourcePath path_;
  const ChannelProtocol& protocol_;
  ChannelReader reader_{protocol_};
  std::shared_ptr<WebSocket> socket_;
  std::unique_ptr<Stream> stream_;
  std::shared_ptr<ProcessAnswer> keep_;
  size_t owed_ = 0;
};

}  // namespace

Status check_process_upgrade(const HttpRequest& request) {
  if (process_protocol(request) != nullptr) return {};
  return Error(Code::kBadRequest,
               "exec and attach need a WebSocket with the subprotocol v5.channel.k8s.io or an "
               "earlier one, or SPDY/3.1 with v4.channel.k8s.io or an earlier one");
}

void answer_process(stream::StreamDialer& dialer, const stream::Ticket& ticket,
                    std::shared_ptr<Exchange> exchange, ResourcePath path) {
  std::make_shared<ProcessAnswer>(std::move(exchange), std::move(path))->start(dialer, ticket);
}

}  // namespace kubus::gateway
