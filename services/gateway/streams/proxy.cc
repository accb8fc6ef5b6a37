#include "services/gateway/streams/proxy.h"

#include <boost/beast/http/basic_parser.hpp>
#include <boost/beast/http/error.hpp>
#include <optional>

#include "schemas/lib/base/strings.h"
#include "services/common/bytestream/tls.h"
#include "services/common/dashboard/sites.h"
#include "services/gateway/api/answers.h"
#include "services/gateway/streams/proxy_text.h"

namespace kubus::gateway {
namespace {

using stream::Channel;
using stream::Stream;

// The server notices a client that has gone only once the answer has begun.
constexpr auto kProxyAnswerTime = std::chrono::minutes(10);
constexpr uint32_t kMaxProxyHeaderBytes = 256 << 10;
constexpr size_t kMaxRewrittenBytes = 2 << 20;  // larger pages pass unchanged
constexpr int kSwitchingProtocols = 101, kFirstFinalStatus = 200;

class ResponseParser final : public boost::beast::http::basic_parser<false> {
 public:
  using ErrorCode = boost::beast::error_code;

  explicit ResponseParser(bool only_head) {
    header_limit(kMaxProxyHeaderBytes);
    body_limit(UINT64_MAX);
    skip(only_head);
  }

  std::string header(std::string_view name) const {
    for (const auto& [key, value] : headers) {
      if (key == name) return value;
    }
    return "";
  }

  int status = 0;
  Headers headers;   // names in lower case; without trailers
  std::string body;  // decoded; the owner removes what it has passed on

 private:
  using Text = boost::beast::string_view;

  void on_request_impl(boost::beast::http::verb, Text, Text, int, ErrorCode&) override {}
  void on_response_impl(int code, Text, int, ErrorCode&) override { status = code; }
  void on_field_impl(boost::beast::http::field, Text name, Text value, ErrorCode&) override {
    if (!in_body_) headers.emplace_back(to_lower({name.data(), name.size()}), std::string(value));
  }
  void on_header_impl(ErrorCode&) override { in_body_ = true; }
  void on_body_init_impl(const boost::optional<uint64_t>&, ErrorCode&) override {}
  size_t on_body_impl(Text bytes, ErrorCode&) override {
    body.append(bytes.data(), bytes.size());
    return bytes.size();
  }
  void on_chunk_header_impl(uint64_t, Text, ErrorCode&) override {}
  size_t on_chunk_body_impl(uint64_t, Text bytes, ErrorCode& error) override {
    return on_body_impl(bytes, error);
  }
  void on_finish_impl(ErrorCode&) override {}

  bool in_body_ = false;
};

class ProxyAnswer : public std::enable_shared_from_this<ProxyAnswer> {
 public:
  ProxyAnswer(std::shared_ptr<Exchange> exchange, ResourcePath path)
      : exchange_(std::move(exchange)),
        path_(std::move(path)),
        url_(proxy_url(exchange_->request())),
        only_head_(exchange_->request().method == "HEAD") {
    parser_.emplace(only_head_);
  }

  void start(bus::Clock& clock, stream::StreamDialer& dialer, const stream::Ticket& ticket) {
    keep_ = shared_from_this();
    exchange_->on_gone(calling(&ProxyAnswer::stop));
    exchange_->on_room(calling(&ProxyAnswer::on_room));
    timer_ = clock.after(kProxyAnswerTime, calling(&ProxyAnswer::on_timeout));
    Stream::Handlers h;
    h.data = [this](Channel, std::string_view bytes) { shared_from_this()->on_data(bytes); };
    h.room = [this] {
      if (socket_) socket_->pause(false);
    };
    h.ended = [this](const stream::End& end) { shared_from_this()->on_end(end); };
    bool tls = path_.name.starts_with("https:") && path_.name.find(':') != path_.name.rfind(':');
    // A kubelet answers in the stream itself, which is encrypted.
    stream_ = tls && !to_node() ? stream::connect_tls(dialer, ticket, std::move(h))
                                : dialer.connect(ticket, std::move(h));
    // A stream that fails at once ends the exchange.
    if (exchange_) stream_->write(Channel::kIn, proxied_head(exchange_->request(), url_));
    if (exchange_) stream_->write(Channel::kIn, exchange_->request().body);
  }

 private:
  bool to_node() const { return path_.kind->builtin_resource() == "nodes"; }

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
      unparsed_.append(bytes);
      Status parsed = parse();
      parsed ? pass_on() : fail(parsed.error());
    }
    if (stream_ &&
        (socket_ ? socket_->queued_bytes() : exchange_->queued_bytes()) < stream::kRoomBytes)
      on_room();
  }

  void on_room() {
    if (stream_ && owed_ > 0) stream_->consumed(std::exchange(owed_, 0));
  }

  // Skips interim answers such as "100 Continue".
  Status parse() {
    std::string_view rest = unparsed_;
    ResponseParser::ErrorCode code;
    while (!rest.empty() && !parser_->is_done() && !code) {
      rest.remove_prefix(parser_->put(boost::asio::const_buffer(rest.data(), rest.size()), code));
      if (parser_->is_done() && parser_->status < kFirstFinalStatus &&
          parser_->status != kSwitchingProtocols)
        parser_.emplace(only_head_);
    }
    unparsed_.erase(0, unparsed_.size() - rest.size());
    if (code == boost::beast::http::error::need_more && unparsed_.size() <= kMaxProxyHeaderBytes)
      return {};
    if (code) return Error(Code::kUnavailable, "malformed HTTP answer: " + code.message());
    return {};
  }

  bool rewrites() const {
    return to_lower(parser_->header("content-type")).starts_with("text/html") &&
           parser_->header("content-encoding").empty() &&
           parser_->header("content-range").empty() && parser_->body.size() <= kMaxRewrittenBytes;
  }

  // Pages and short bodies are collected; everything else is streamed.
  void pass_on() {
    if (!parser_->is_header_done()) return;
    if (parser_->status == kSwitchingProtocols) return join();
    if (!streaming_) {
      if (parser_->is_done()) return respond();
      auto length = parser_->content_length();
      if (rewrites() || (length && *length <= kRoomBytes)) return;
      streaming_ = true;
      timer_.reset();
      exchange_->start_stream(parser_->status, "", answer_headers());
    }
    exchange_->write(text_chunk(std::exchange(parser_->body, {})));
    if (!parser_->is_done()) return;
    exchange_->finish();
    stop();
  }

  // A Pod's page must not run in the gateway's origin, where the dashboard keeps a token. Behind
  // `kubectl proxy` the origin is another, and people use such pages.
  Headers answer_headers() const {
    Headers headers = proxied_headers(parser_->headers, url_);
    if (!dashboard::is_forwarded(exchange_->request()))
      headers.emplace_back("content-security-policy", "sandbox");
    return headers;
  }

  void respond() {
    Headers headers = answer_headers();
    if (std::string length = parser_->header("content-length"); only_head_ && !length.empty())
      headers.emplace_back("content-length", length);
    std::string body = rewrites() ? rewrite_links(parser_->body, url_) : std::move(parser_->body);
    exchange_->respond(parser_->status, "", std::move(body), std::move(headers));
    stop();
  }

  void join() {
    if (!wants_upgrade(exchange_->request()))
      return fail(Error(Code::kUnavailable, "the server switched protocols without a request"));
    timer_.reset();
    Headers headers = proxied_headers(parser_->headers, url_);
    headers.emplace_back("connection", "Upgrade");
    headers.emplace_back("upgrade", parser_->header("upgrade"));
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
    if (!unparsed_.empty()) socket_->send(std::exchange(unparsed_, {}));
  }

  // The client's last bytes still reach the Pod.
  void on_socket_gone() {
    stream_->end({});
    stop();
  }

  void on_end(const stream::End& end) {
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
    ResponseParser::ErrorCode incomplete;
    if (parser_->is_header_done()) parser_->put_eof(incomplete);
    if (!incomplete && parser_->is_done()) return pass_on();
    fail(Error(Code::kUnavailable, "the server closed the connection without a complete answer"));
  }

  void on_timeout() { fail(Error(Code::kTimeout, "no answer within ten minutes")); }

  void fail(const Error& why) {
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

  std::shared_ptr<Exchange> exchange_;
  ResourcePath path_;
  ProxyUrl url_;
  bool only_head_;
  std::optional<ResponseParser> parser_;
  std::string unparsed_;
  std::unique_ptr<Stream> stream_;
  std::shared_ptr<WebSocket> socket_;  // after an upgrade
  std::unique_ptr<bus::Timer> timer_;  // until the answer begins
  std::shared_ptr<ProxyAnswer> keep_;
  size_t owed_ = 0;
  bool streaming_ = false;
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
  std::make_shared<ProxyAnswer>(std::move(exchange), std::move(path))->start(clock, dialer, ticket);
}

}  // namespace kubus::gateway
