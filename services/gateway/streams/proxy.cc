#include "services/gateway/streams/proxy.h"

#include <optional>

#include "schemas/lib/base/strings.h"
#include "services/common/net/bytestream/tls.h"
#include "services/common/net/messages/answer_parser.h"
#include "services/dashboard/serve/sites.h"
#include "services/gateway/api/answers.h"

namespace kubus::gateway {
namespace {

using stream::Channel;
using stream::Stream;

// The server notices a client that has gone only once the answer has begun.
constexpr auto kProxyAnswerTime = std::chrono::minutes(10);
constexpr size_t kMaxRewrittenBytes = 2 << 20;  // larger pages pass unchanged

class ProxyAnswer : public std::enable_shared_from_this<ProxyAnswer> {
 public:
  ProxyAnswer(Upstream server, std::shared_ptr<Exchange> exchange, ResourcePath path)
      : server_(std::move(server)),
        exchange_(std::move(exchange)),
        path_(std::move(path)),
        only_head_(exchange_->request().method == "HEAD"),
        parser_(only_head_) {}

  void start(bus::Clock& clock) {
    keep_ = shared_from_this();
    exchange_->on_gone(calling(&ProxyAnswer::stop));
    exchange_->on_room(calling(&ProxyAnswer::on_room));
    timer_ = clock.after(kProxyAnswerTime, calling(&ProxyAnswer::on_timeout));
    send();
  }

 private:
  bool to_node() const {
    return path_.kind != nullptr && path_.kind->builtin_resource() == "nodes";
  }

  void send() {
    Stream::Handlers h;
    h.data = [this](Channel, std::string_view bytes) { shared_from_this()->on_data(bytes); };
    h.room = [this] {
      if (socket_) socket_->pause(false);
    };
    h.ended = [this](const stream::End& end) { shared_from_this()->on_end(end); };
    auto connection = server_.open(std::move(h));
    // A stream that fails at once ends the exchange.
    if (!exchange_) return;
    if (!connection) return fail(connection.error());
    stream_ = std::move(connection->stream);
    dialed_ = connection->dialed;
    repeatable_ = connection->was_kept && (only_head_ || exchange_->request().method == "GET");
    stream_->write(Channel::kIn, server_.head + exchange_->request().body);
  }

  std::function<void()> calling(void (ProxyAnswer::*method)()) {
    return [weak = weak_from_this(), method] {
      if (auto self = weak.lock()) ((*self).*method)();
    };
  }

  void on_data(std::string_view bytes) {
    owed_ += bytes.size();
    if (socket_) {
      socket_->send(std::string(bytes));
    } else {
      repeatable_ = false;
      Status parsed = parser_.feed(bytes);
      parsed ? pass_on() : fail(parsed.error());
    }
    if (stream_ &&
        (socket_ ? socket_->queued_bytes() : exchange_->queued_bytes()) < stream::kRoomBytes)
      on_room();
  }

  void on_room() {
    if (stream_ && owed_ > 0) stream_->consumed(std::exchange(owed_, 0));
  }

  bool rewrites() {
    return !server_.url.prefix.empty() &&
           to_lower(parser_.answer().header("content-type")).starts_with("text/html") &&
           parser_.answer().header("content-encoding").empty() &&
           parser_.answer().header("content-range").empty() &&
           parser_.answer().body.size() <= kMaxRewrittenBytes;
  }

  // Pages and short bodies are collected; everything else is streamed.
  void pass_on() {
    if (!parser_.has_head()) return;
    if (parser_.answer().status == http::kSwitchingProtocols) return join();
    if (!streaming_) {
      if (parser_.is_done()) return respond();
      auto length = parser_.length();
      if (rewrites() || (length && *length <= kRoomBytes)) return;
      streaming_ = true;
      timer_.reset();
      exchange_->start_stream(parser_.answer().status, "", answer_headers());
    }
    exchange_->write(text_chunk(std::exchange(parser_.answer().body, {})));
    if (!parser_.is_done()) return;
    exchange_->finish();
    complete();
  }

  void complete() {
    if (server_.keep && stream_ && parser_.is_reusable() && stream_->queued() == 0) {
      on_room();
      server_.keep({std::move(stream_), dialed_});
    }
    stop();
  }

  // A Pod's page must not run in the gateway's origin, where the dashboard keeps its session's key.
  // Behind `kubectl proxy` the origin is another, and people use such pages.
  Headers answer_headers() {
    Headers headers = proxied_headers(parser_.answer().headers, server_.url);
    if (!dashboard::is_forwarded(exchange_->request()))
      headers.emplace_back("content-security-policy", "sandbox");
    return headers;
  }

  void respond() {
    Headers headers = answer_headers();
    if (std::string length = parser_.answer().header("content-length");
        only_head_ && !length.empty())
      headers.emplace_back("content-length", length);
    std::string body = rewrites() ? rewrite_links(parser_.answer().body, server_.url)
                                  : std::move(parser_.answer().body);
    exchange_->respond(parser_.answer().status, "", std::move(body), std::move(headers));
    complete();
  }

  void join() {
    if (!wants_upgrade(exchange_->request()))
      return fail(Error(Code::kUnavailable, "the server switched protocols without a request"));
    timer_.reset();
    Headers headers = proxied_headers(parser_.answer().headers, server_.url);
    headers.emplace_back("connection", "Upgrade");
    headers.emplace_back("upgrade", parser_.answer().header("upgrade"));
    socket_ = exchange_->switch_protocols(std::move(headers));
    WebSocket::Handlers h;
    h.message = [this](std::string_view bytes, bool) {
      auto keep = shared_from_this();  // a write may end the stream
      stream_->write(Channel::kIn, bytes);
      if (stream_ && stream_->queued() >= stream::kRoomBytes) socket_->pause(true);
    };
    h.room = calling(&ProxyAnswer::on_room);
    h.gone = calling(&ProxyAnswer::on_socket_gone);
    socket_->listen(std::move(h));
    if (std::string rest = parser_.take_rest(); !rest.empty()) socket_->send(std::move(rest));
  }

  // The client's last bytes still reach the Pod.
  void on_socket_gone() {
    stream_->end({});
    stop();
  }

  void on_end(const stream::End& end) {
    if (repeatable_) return send();
    // Earlier kubelets take the Node for a Pod, which they don't find.
    if (!end.status && end.status.error().code == Code::kNotFound && to_node()) {
      return fail(Error(Code::kUnavailable,
                        "the kubelet of this node is of a release without nodes/proxy; upgrade the "
                        "node with `kubus upgrade`"));
    }
    if (!end.status) return fail(end.status.error());
    if (socket_) {
      socket_->close();
      return stop();
    }
    Status complete = parser_.finish();
    complete ? pass_on() : fail(complete.error());
  }

  void on_timeout() { fail(Error(Code::kTimeout, "no answer within ten minutes")); }

  void fail(const Error& why) {
    if (server_.failed) server_.failed();
    if (!streaming_ && !socket_)
      answer_error(*exchange_, Error(why.code, "error trying to reach service: " + why.message),
                   path_);
    stop();
  }

  // Every caller holds a reference of its own.
  void stop() {
    timer_.reset();
    stream_.reset();
    socket_.reset();
    exchange_.reset();
    keep_.reset();
  }

  Upstream server_;
  std::shared_ptr<Exchange> exchange_;
  ResourcePath path_;
  bool only_head_;
  http::AnswerParser parser_;
  std::unique_ptr<Stream> stream_;
  std::shared_ptr<WebSocket> socket_;  // after an upgrade
  std::unique_ptr<bus::Timer> timer_;  // until the answer begins
  std::shared_ptr<ProxyAnswer> keep_;
  size_t owed_ = 0;
  bus::Instant dialed_;
  bool streaming_ = false, repeatable_ = false;
};

}  // namespace

bool lacks_proxy_slash(const HttpRequest& request) {
  return (request.method == "GET" || request.method == "HEAD") && !wants_upgrade(request) &&
         proxy_url(request).path.empty();
}

void redirect_to_proxy_slash(Exchange& exchange) {
  constexpr int kMovedPermanently = 301;
  ProxyUrl url = proxy_url(exchange.request());
  exchange.respond(kMovedPermanently, "", "", {{"Location", url.prefix + "/" + url.query}});
}

void answer_proxy(bus::Clock& clock, stream::StreamDialer& dialer, const stream::Ticket& ticket,
                  std::shared_ptr<Exchange> exchange, ResourcePath path) {
  // A kubelet answers in the stream itself, which is encrypted.
  bool tls = path.name.starts_with("https:") && path.name.find(':') != path.name.rfind(':') &&
             !(path.kind->builtin_resource() == "nodes");
  Upstream pod;
  pod.url = proxy_url(exchange->request());
  pod.head = proxied_head(exchange->request(), pod.url);
  pod.open = [&dialer, ticket, tls](Stream::Handlers h) -> Result<reach::Connection> {
    return reach::Connection{tls ? stream::connect_tls(dialer, ticket, std::move(h))
                                 : dialer.connect(ticket, std::move(h)),
                             {}};
  };
  answer_from(clock, std::move(pod), std::move(exchange), std::move(path));
}

void answer_from(bus::Clock& clock, Upstream server, std::shared_ptr<Exchange> exchange,
                 ResourcePath path) {
  std::make_shared<ProxyAnswer>(std::move(server), std::move(exchange), std::move(path))
      ->start(clock);
}

}  // namespace kubus::gateway
