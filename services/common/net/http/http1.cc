// HTTP/1.1: requests one after another, until the connection is upgraded.
#include <fmt/format.h>

#include <algorithm>
#include <boost/beast/http/error.hpp>
#include <boost/beast/http/status.hpp>
#include <iterator>
#include <utility>

#include "services/common/net/http/connection.h"
#include "services/common/net/http/request_parser.h"

namespace kubus::http {
namespace {

class Http1 final : public Protocol {
 public:
  explicit Http1(Connection& connection) : connection_(connection) {}

  void start() override { read_request(); }

  void receive(std::string_view bytes) override {
    if (!parser_) return;  // read only to notice that the client closes the connection
    request_bytes_ += bytes.size();
    connection_.hold(request_bytes_);
    if (connection_.is_gone()) return;
    parse(unparsed_.empty() ? bytes : unparsed_.append(bytes));
  }

  void wake(const std::shared_ptr<Answer>& answer) override {
    if (answer->broken && (answer->over || connection_.is_blocked())) connection_.drop();
  }

  void produce(std::string* out) override {
    if (std::exchange(invites_, false)) out->append("HTTP/1.1 100 Continue\r\n\r\n");
    if (!answer_ || produced_) return;
    Answer& answer = *answer_;
    answer.woken = false;
    if (!answer.started) return;
    if (!std::exchange(head_sent_, true)) produce_head(out);
    while (answer.queued > 0 && out->size() < kBatchBytes)
      chunked_ ? produce_chunk(out) : answer.take(kBatchBytes - out->size(), out);
    produced_ = answer.finished && answer.queued == 0;
    if (produced_ && chunked_) out->append("0\r\n\r\n");
  }

  void sent() override {
    std::shared_ptr<Answer> answer = answer_;
    if (!answer) return;
    if (answer->broken && !answer->woken) return connection_.drop();
    if (head_sent_) answer->report_room();
    if (!produced_ || connection_.is_gone()) return;
    answer_.reset();
    answer->end(true);
    // Older clients read a stream until the connection ends.
    keep_alive_ ? read_request() : connection_.end();
  }

  // A client that takes no piece of an answer for a while is gone. One that may pause is not: the
  // kernel ends the connection if the client's machine no longer responds.
  void check(SteadyTime now) override {
    if (!answer_ || !connection_.is_blocked()) return;
    auto pause = now - connection_.last_active();
    if (answer_->broken ||
        (!answer_->may_pause && pause > connection_.server().options.max_write_pause))
      connection_.drop();
  }

  void close() override {
    keep_alive_ = false;
    if (parser_ && !parser_->got_some() && unparsed_.empty()) connection_.drop();
  }

  void gone() override {
    gone_ = true;
    if (auto answer = std::exchange(answer_, nullptr)) answer->end(false);
  }

  bool is_idle() const override { return parser_ && !answer_; }
  bool is_busy() const override {
    return !gone_ && (!answer_ || answer_->queued > 0 || !answer_->may_pause);
  }

  std::optional<std::string> leave() override {
    if (auto answer = std::exchange(answer_, nullptr)) answer->end(true);
    return std::exchange(unparsed_, {});
  }

 private:
  using ErrorCode = boost::system::error_code;
  using ParseError = boost::beast::http::error;

  void read_request() {
    const Connections& server = connection_.server();
    if (server.closing) return connection_.drop();
    parser_.emplace(server.options.max_header_bytes, server.options.max_body_bytes,
                    server.options.streams_body);
    parser_->eager(true);  // headers and body in one step
    connection_.expire_after(connection_.is_authenticated() ? kIdleTime : kAnonymousTime);
    if (!unparsed_.empty()) parse(unparsed_);
    if (parser_) connection_.set_reading(true);
  }

  // `bytes` may be unparsed_.
  void parse(std::string_view bytes) {
    bool had_header = parser_->is_header_done();
    ErrorCode code;
    size_t used = parser_->put(boost::asio::const_buffer(bytes.data(), bytes.size()), code);
    unparsed_.empty() ? unparsed_.assign(bytes.substr(used)) : unparsed_.erase(0, used);
    bool failed = code && code != ParseError::need_more;
    if (failed) return answer_ ? connection_.drop() : refuse(code);
    if (parser_->streamed_body() && parser_->is_header_done()) return stream_body();
    if (parser_->is_done()) return handle();
    if (had_header || !parser_->is_header_done()) return;
    if (!connection_.is_authenticated()) connection_.expire_after(kAnonymousBodyTime);
    invites_ = unparsed_.empty() && parser_->expects_continue();
    if (invites_) connection_.flush_soon();
  }

  // The exchange starts with the headers, and the parser stays until the body ends.
  void stream_body() {
    std::shared_ptr<StreamedBody> body = parser_->streamed_body();
    body->complete = parser_->is_done();
    // The line before a chunk has no limit in the parser.
    if (unparsed_.size() > connection_.server().options.max_header_bytes) return connection_.drop();
    if (!answer_) {
      invites_ = !body->complete && parser_->expects_continue();
      if (invites_) connection_.flush_soon();
      body->on_taken = [this, weak = connection_.weak_from_this()](size_t) {
        if (auto alive = weak.lock(); alive && parser_) alive->set_reading(true);
      };
      return handle();
    }
    if (body->complete) end_request();
    if (body->bytes.size() >= kStreamWindowBytes) connection_.set_reading(false);
    report_more(connection_, std::move(body));
  }

  // Answers a request that was not read to its end.
  void refuse(ErrorCode code) {
    constexpr int kBadRequest = 400;
    bool headers = parser_->has_request_line() || unparsed_.find('\n') != std::string::npos;
    keep_alive_ = false;
    unparsed_.clear();
    end_request();
    begin_answer();
    if (code == ParseError::body_limit) return refuse_large(connection_, answer_, kBodyTooLarge);
    if (code == ParseError::header_limit)
      return refuse_large(connection_, answer_, headers ? kHeadersTooLarge : kUrlTooLong);
    refuse_request(connection_, answer_, kBadRequest,
                   fmt::format("malformed HTTP request: {}\n", code.message()));
  }

  void handle() {
    keep_alive_ = parser_->keep_alive() && !connection_.server().closing;
    HttpRequest request;
    bool valid = parser_->take(&request);
    knows_chunks_ = request.chunks;
    if (parser_->is_done()) end_request();
    begin_answer();
    start_exchange(connection_, answer_, std::move(request), valid);
  }

  void end_request() {
    parser_.reset();
    unparsed_.shrink_to_fit();  // an idle connection holds little
    request_bytes_ = 0;
    connection_.hold(0);
    connection_.set_reading(false);
  }

  void begin_answer() {
    connection_.never_expire();
    answer_ = std::make_shared<Answer>();
    head_sent_ = produced_ = false;
  }

  void produce_head(std::string* out) {
    Answer& answer = *answer_;
    if (parser_) {  // the rest of a streamed body is discarded
      keep_alive_ = false;
      end_request();
    }
    bool stream = !answer.length && !answer.only_head;
    chunked_ = stream && knows_chunks_;
    keep_alive_ = keep_alive_ && !answer.may_pause && chunked_ == stream;
    out->append(head_text(answer.status, std::exchange(answer.headers, {})));
    if (!keep_alive_) out->append("Connection: close\r\n");
    if (chunked_) out->append("Transfer-Encoding: chunked\r\n");
    if (answer.length)
      out->append("Content-Length: ").append(std::to_string(*answer.length)).append("\r\n");
    out->append("\r\n");
    if (answer.may_pause) connection_.set_reading(true);
  }

  // A chunk consists of entire writes: Python's client decodes each chunk as UTF-8 by itself.
  void produce_chunk(std::string* out) {
    Answer& answer = *answer_;
    if (chunk_left_ == 0) {
      for (auto part = answer.body.begin(); part != answer.body.end() && chunk_left_ < kBatchBytes;)
        chunk_left_ += part++->size();
      fmt::format_to(std::back_inserter(*out), "{:x}\r\n", chunk_left_);
    }
    size_t count = std::min(chunk_left_, kBatchBytes - std::min(kBatchBytes, out->size()));
    answer.take(count, out);
    chunk_left_ -= count;
    if (chunk_left_ == 0) out->append("\r\n");
  }

  Connection& connection_;
  std::shared_ptr<Answer> answer_;  // from the end of a request until its answer is sent
  size_t chunk_left_ = 0;
  bool keep_alive_ = true, knows_chunks_ = true, chunked_ = false, gone_ = false;
  bool invites_ = false;                       // "100 Continue" is to be sent
  bool head_sent_ = false, produced_ = false;  // of the answer: its head; all of it
  size_t request_bytes_ = 0;
  std::string unparsed_;
  std::optional<RequestParser> parser_;  // while a request is expected
};

}  // namespace

std::string head_text(int status, const Headers& headers) {
  namespace words = boost::beast::http;
  auto reason = words::obsolete_reason(static_cast<words::status>(status));
  std::string out =
      fmt::format("HTTP/1.1 {} {}\r\n", status, std::string_view(reason.data(), reason.size()));
  for (const auto& [name, value] : headers)
    out.append(name).append(": ").append(value).append("\r\n");
  return out;
}

std::unique_ptr<Protocol> serve_http1(Connection& connection) {
  return std::make_unique<Http1>(connection);
}

}  // namespace kubus::http
