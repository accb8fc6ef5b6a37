#include "services/common/net/streaming/streaming.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/json.hpp>
#include <charconv>
#include <deque>
#include <optional>
#include <set>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "services/common/net/bytestream/spdy.h"
#include "services/common/net/messages/answer_parser.h"

namespace kubus::streaming {
namespace {

namespace asio = boost::asio;
namespace json = boost::json;
using boost::system::error_code;
using stream::Channel;
using stream::End;
using stream::Stream;

constexpr uint32_t kMaxHeadBytes = 16 << 10;
constexpr size_t kMaxStatusBytes = 64 << 10, kMaxReasonBytes = 1 << 10;
// Writers pause long before. Only the answers to the pings of a server that doesn't read get here.
constexpr size_t kMaxUnsentBytes = 4 << 20;
constexpr std::chrono::seconds kOpening{15};
constexpr int kOk = 200, kBadRequest = 400;

std::string head_of(const Request& r) {
  if (r.kind == Kind::kBody) return http::request_head("GET", r.target, {{"Host", r.host}}, 0);
  const char* protocol = r.kind == Kind::kPort ? "portforward.k8s.io" : "v4.channel.k8s.io";
  return http::request_head("POST", r.target,
                            {{"Host", r.host},
                             {"Connection", "Upgrade"},
                             {"Upgrade", "SPDY/3.1"},
                             {"X-Stream-Protocol-Version", protocol}},
                            0);
}

// Other statuses than 400, such as 401, aren't about the user.
Error rejection(const std::string& peer, const http::ClientAnswer& answer) {
  std::string reason = printable(trimmed(answer.body.substr(0, kMaxReasonBytes), "\n"));
  if (answer.status == kBadRequest) return {Code::kBadRequest, reason};
  return {Code::kInternal,
          fmt::format("{} rejected the stream: status {}: {}", peer, answer.status, reason)};
}

class Connection : public std::enable_shared_from_this<Connection> {
 public:
  Connection(asio::io_context& loop, Request request, Lifetime::Watch owner, Done done)
      : loop_(loop),
        timer_(loop),
        request_(std::move(request)),
        owner_(std::move(owner)),
        done_(std::move(done)) {}

  // The timer owns this object until the stream is open.
  void start(std::unique_ptr<Stream> link) {
    timer_.expires_after(kOpening);
    timer_.async_wait([self = shared_from_this()](error_code cancelled) {
      if (cancelled) return;
      self->fail(Error(Code::kTimeout, self->request_.peer + " didn't open the stream"));
    });
    Stream::Handlers h;
    h.data = [this](Channel, std::string_view bytes) { shared_from_this()->on_read(bytes); };
    h.ended = [this](const End& end) { shared_from_this()->on_end_of_connection(end); };
    h.room = [this] {
      if (auto own = handlers_; own && own->room) own->room();
    };
    link_ = std::move(link);
    link_->listen(std::move(h));
    send(head_of(request_));
  }

  // ---- the Stream's side ----

  void listen(Stream::Handlers handlers) {
    handlers_ = std::make_shared<Stream::Handlers>(std::move(handlers));
    // Delivers data that arrived before the handlers were set.
    asio::post(loop_, [self = shared_from_this()] { self->deliver(); });
  }

  void write(Channel channel, std::string_view bytes) {
    if (auto id = id_of(channel); id && session_) session_->send(*id, bytes);
  }

  void close(Channel channel) {
    if (auto id = id_of(channel); id && session_) session_->finish(*id);
  }

  void consumed(size_t bytes) {
    unread_ -= std::min(bytes, unread_);
    if (link_ && unread_ < stream::kRoomBytes) link_->consumed(std::exchange(owed_, 0));
  }

  size_t queued() const { return link_ ? link_->queued() : 0; }

  void leave() {
    handlers_.reset();
    done_ = nullptr;
    drop();
  }

 private:
  bool forwards() const { return request_.kind == Kind::kPort; }

  std::optional<uint32_t> id_of(Channel c) const {
    if (forwards() && c == Channel::kIn) return in_id_;
    for (const auto& [id, channel] : channels_) {
      if (channel == c) return id;
    }
    return std::nullopt;
  }

  // ---- opening ----

  void on_answer() {
    if (!parser_.has_head()) return;
    const http::ClientAnswer& answer = parser_.answer();
    if (request_.kind == Kind::kBody && answer.status == kOk) return on_body();
    if (request_.kind != Kind::kBody && answer.status == http::kSwitchingProtocols) {
      open_channels();
      return feed(parser_.take_rest());
    }
    if (parser_.is_done() || answer.body.size() > kMaxReasonBytes)
      fail(rejection(request_.peer, answer));
  }

  void on_body() {
    deliver_done();
    status_known_ = parser_.is_done();
    if (status_known_) drop();
    receive(Channel::kOut, std::exchange(parser_.answer().body, {}));
  }

  void open_channels() {
    stream::SpdySession::Handlers h;
    h.send = [this](const std::string& bytes) { send(bytes); };
    h.replied = [this](uint32_t id) { on_replied(id); };
    h.data = [this](uint32_t id, std::string_view bytes) { on_data(id, bytes); };
    h.finished = [this](uint32_t id) { on_finished(id); };
    session_ =
        std::make_unique<stream::SpdySession>(stream::SpdySession::Side::kClient, std::move(h));
    status_id_ = open_channel("error", forwards());
    const Request& o = request_;
    if (forwards()) {
      uint32_t id = open_channel("data", false);
      channels_ = {{id, Channel::kOut}};
      in_id_ = id;
      return;
    }
    if (o.in) channels_[open_channel("stdin", false)] = Channel::kIn;
    if (o.out) channels_[open_channel("stdout", false)] = Channel::kOut;
    if (o.err && !o.tty) channels_[open_channel("stderr", false)] = Channel::kErr;
    if (o.tty) channels_[open_channel("resize", false)] = Channel::kResize;
  }

  uint32_t open_channel(const std::string& type, bool finish) {
    stream::SpdySession::Headers headers{{"streamtype", type}};
    if (forwards()) {
      headers["port"] = std::to_string(request_.port);
      headers["requestid"] = "0";
    }
    uint32_t id = session_->open(headers, finish);
    opening_.insert(id);
    return id;
  }

  void on_replied(uint32_t id) {
    if (opening_.erase(id) > 0 && opening_.empty()) deliver_done();
  }

  void deliver_done();

  // ---- what comes ----

  void on_read(std::string_view bytes) {
    owed_ += bytes.size();
    if (session_) {
      feed(bytes);
    } else if (Status parsed = parser_.feed(bytes); !parsed) {
      fail(parsed.error());
    } else {
      on_answer();
    }
    if (queued() > kMaxUnsentBytes)
      fail(Error(Code::kUnavailable, request_.peer + " doesn't read the stream"));
    consumed(0);
  }

  void feed(std::string_view bytes) {
    if (Status s = session_->feed(bytes); !s) fail(s.error());
  }

  void on_data(uint32_t id, std::string_view bytes) {
    if (id == status_id_) {
      if (status_.size() < kMaxStatusBytes) status_.append(bytes);
      return;
    }
    auto channel = channels_.find(id);
    if (channel != channels_.end()) receive(channel->second, bytes);
  }

  void receive(Channel channel, std::string_view bytes) {
    unread_ += bytes.size();
    if (!bytes.empty()) waiting_.push_back({channel, std::string(bytes), false});
    deliver();
  }

  void on_finished(uint32_t id) {
    if (id == status_id_) status_known_ = true;
    if (auto channel = channels_.find(id); channel != channels_.end()) {
      waiting_.push_back({channel->second, "", true});
      ended_.insert(id);
    }
    deliver();
  }

  // The process has ended, and all its output has arrived.
  bool complete() const {
    if (!status_known_) return false;
    for (const auto& [id, channel] : channels_) {
      if ((channel == Channel::kOut || channel == Channel::kErr) && !ended_.count(id)) return false;
    }
    return true;
  }

  void deliver() {
    auto keep = shared_from_this();
    while (handlers_ && !waiting_.empty()) {
      Piece piece = std::move(waiting_.front());
      waiting_.pop_front();
      auto h = handlers_;
      if (piece.close) {
        if (h->closed) h->closed(piece.channel);
      } else if (h->data) {
        h->data(piece.channel, piece.bytes);
      }
    }
    if (handlers_ && waiting_.empty() && (complete() || lost_)) finish();
  }

  void on_end_of_connection(const End& end) {
    if (done_ && !end.status)
      return fail(Error(Code::kUnavailable, request_.peer + ": " + end.status.error().message));
    if (done_) return fail(Error(Code::kUnavailable, request_.peer + " closed the stream"));
    lost_ = true;
    deliver();
  }

  void finish() {
    End end = end_of();
    auto h = std::exchange(handlers_, nullptr);
    drop();
    if (h && h->ended) h->ended(end);
  }

  End end_of() const {
    if (request_.kind == Kind::kBody && status_known_) return {};
    if (forwards()) {
      if (status_.empty()) return {};
      return End{Error(Code::kUnavailable, status_)};
    }
    if (!status_.empty()) return end_of_status(status_);
    return End{Error(Code::kUnavailable, request_.peer + " closed the stream")};
  }

  void fail(Error error) {
    auto keep = shared_from_this();
    drop();
    if (auto f = std::exchange(done_, nullptr)) {
      if (!owner_.ended()) f(std::move(error));
      return;
    }
    auto h = std::exchange(handlers_, nullptr);
    if (h && h->ended) h->ended(End{std::move(error)});
  }

  void drop() {
    if (!link_) return;
    timer_.cancel();
    link_.reset();
    // Destroyed after the current call, which may be its own.
    asio::post(loop_, [session = std::shared_ptr<stream::SpdySession>(std::move(session_))] {});
  }

  void send(std::string_view bytes) {
    if (link_) link_->write(Channel::kIn, bytes);
  }

  struct Piece {
    Channel channel;
    std::string bytes;
    bool close;
  };

  asio::io_context& loop_;
  std::unique_ptr<Stream> link_;  // null after drop()
  asio::steady_timer timer_;
  Request request_;
  Lifetime::Watch owner_;
  Done done_;
  std::shared_ptr<Stream::Handlers> handlers_;
  std::unique_ptr<stream::SpdySession> session_;
  std::map<uint32_t, Channel> channels_;
  std::set<uint32_t> opening_, ended_;
  uint32_t status_id_ = 0, in_id_ = 0;
  http::AnswerParser parser_{false, kMaxHeadBytes};
  std::string status_;
  std::deque<Piece> waiting_;
  size_t unread_ = 0;  // bytes of channels
  size_t owed_ = 0;    // bytes of the link
  bool status_known_ = false, lost_ = false;
};

class OpenStream final : public Stream {
 public:
  explicit OpenStream(std::shared_ptr<Connection> c) : connection_(std::move(c)) {}
  ~OpenStream() override { connection_->leave(); }
  void listen(Handlers handlers) override { connection_->listen(std::move(handlers)); }
  void open() override {}
  void write(Channel c, std::string_view bytes) override { connection_->write(c, bytes); }
  void close(Channel c) override { connection_->close(c); }
  size_t queued() const override { return connection_->queued(); }
  void consumed(size_t bytes) override { connection_->consumed(bytes); }
  void end(End) override { connection_->leave(); }

 private:
  std::shared_ptr<Connection> connection_;
};

void Connection::deliver_done() {
  timer_.cancel();
  auto f = std::exchange(done_, nullptr);
  if (f && !owner_.ended()) f(std::unique_ptr<Stream>(new OpenStream(shared_from_this())));
}

int exit_code_of(const json::object& status) {
  for (const json::value& cause : array_in(value_in(status, "details"), "causes")) {
    if (text_in(cause, "reason") != "ExitCode") continue;
    std::string_view text = text_in(cause, "message");
    int code = 0;
    if (std::from_chars(text.data(), text.data() + text.size(), code).ec == std::errc())
      return code;
  }
  return 0;
}

}  // namespace

End end_of_status(const std::string& text) {
  error_code code;
  json::value value = json::parse(text, code);
  const json::object* status = code ? nullptr : value.if_object();
  if (!status) return End{Error(Code::kInternal, text)};
  const json::value* result = status->if_contains("status");
  if (result && *result == "Success") return {};
  if (int exit = exit_code_of(*status); exit != 0) return {{}, exit};
  const json::value* message = status->if_contains("message");
  return End{Error(Code::kInternal, message && message->is_string()
                                        ? std::string(message->as_string())
                                        : "the process failed without a reason from the runtime")};
}

void open(asio::io_context& loop, std::unique_ptr<Stream> link, Request request,
          Lifetime::Watch owner, Done done) {
  std::make_shared<Connection>(loop, std::move(request), std::move(owner), std::move(done))
      ->start(std::move(link));
}

}  // namespace kubus::streaming
