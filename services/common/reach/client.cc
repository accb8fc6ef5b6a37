#include "services/common/reach/client.h"

#include <fmt/format.h>

#include <algorithm>

#include "services/common/reach/answer_parser.h"
#include "services/common/reach/connections.h"

namespace kubus::reach {
namespace {

Result<std::string> request_head(const Destination& to, const Request& request) {
  std::string host = authority_of(to);
  bool valid = is_header_text(request.target) && is_header_text(host) &&
               request.target.find_first_of(" \t") == std::string::npos;
  std::string out =
      fmt::format("{} {} HTTP/1.1\r\nHost: {}\r\n", request.method, request.target, host);
  for (const auto& [name, value] : request.headers) {
    valid = valid && is_header_text(name) && is_header_text(value);
    out.append(name).append(": ").append(value).append("\r\n");
  }
  if (!valid) return Error(Code::kBadRequest, "the URL or a header has a control character");
  if (!request.body.empty() || request.method.starts_with('P'))  // POST, PUT, PATCH
    out += fmt::format("Content-Length: {}\r\n", request.body.size());
  return out.append("\r\n");
}

class HttpsCall final : public Call {
 public:
  HttpsCall(bus::Clock& clock, Connections& connections, Server server, const Request& request,
            Https::Done done)
      : clock_(clock),
        connections_(connections),
        server_(std::move(server)),
        max_bytes_(request.max_answer_bytes),
        done_(std::move(done)),
        parser_(request.method == "HEAD") {
    timer_ = clock.after(request.timeout, [this, time = request.timeout] { on_timeout(time); });
    auto head = request_head(server_.to, request);
    if (!head) {
      fail_soon(head.error());
      return;
    }
    text_ = *std::move(head) + request.body;
    start();
  }

 private:
  void start() {
    stream::Stream::Handlers h;
    h.data = [this](stream::Channel, std::string_view bytes) { on_data(bytes); };
    h.ended = [this](const stream::End& end) { on_end(end); };
    auto taken = connections_.take(server_, std::move(h));
    if (!taken) return fail_soon(taken.error());
    connection_ = *std::move(taken);
    // Only a kept connection can end within a write, and then the request is repeated.
    connection_.stream->write(stream::Channel::kIn, text_);
  }

  void on_data(std::string_view bytes) {
    received_ = true;
    connection_.stream->consumed(bytes.size());
    if (Status parsed = parser_.feed(bytes); !parsed) return finish(parsed.error());
    if (parser_.answer().body.size() > max_bytes_) {
      return finish(
          Error(Code::kTooLarge, fmt::format("the answer has more than {} bytes", max_bytes_)));
    }
    if (!parser_.is_done()) return;
    if (parser_.is_reusable() && connection_.stream->queued() == 0)
      connections_.keep(server_, std::move(connection_));
    finish(std::move(parser_.answer()));
  }

  void on_end(const stream::End& end) {
    if (connection_.was_kept && !received_) {
      connections_.drop(server_);
      return start();
    }
    Status status = end.status ? parser_.finish() : end.status;
    if (!status) return finish(Error(Code::kUnavailable, status.error().message));
    finish(std::move(parser_.answer()));
  }

  void on_timeout(bus::Duration time) {
    connections_.drop(server_);
    finish(Error(Code::kTimeout, fmt::format("no answer within {:g}s",
                                             std::chrono::duration<double>(time).count())));
  }

  void fail_soon(const Error& why) {
    timer_ = clock_.after(bus::Duration(0), [this, why] { finish(why); });
  }

  // May destroy this.
  void finish(Result<Answer> answer) {
    Https::Done done = std::move(done_);
    connection_.stream.reset();
    timer_.reset();
    done(std::move(answer));
  }

  bus::Clock& clock_;
  Connections& connections_;
  Server server_;
  size_t max_bytes_;
  Https::Done done_;
  AnswerParser parser_;
  std::string text_;
  Connection connection_;
  std::unique_ptr<bus::Timer> timer_;
  bool received_ = false;
};

class HttpsClient final : public Https {
 public:
  HttpsClient(bus::Clock& clock, Dialer& dialer) : clock_(clock), connections_(clock, dialer) {}

  std::unique_ptr<Call> send(const Server& server, Request request, Done done) override {
    return std::make_unique<HttpsCall>(clock_, connections_, server, request, std::move(done));
  }

 private:
  bus::Clock& clock_;
  Connections connections_;
};

}  // namespace

bool is_header_text(std::string_view text) {
  return std::ranges::none_of(
      text, [](char c) { return c != '\t' && std::iscntrl(static_cast<unsigned char>(c)) != 0; });
}

std::unique_ptr<Https> make_https(bus::Clock& clock, Dialer& dialer) {
  return std::make_unique<HttpsClient>(clock, dialer);
}

}  // namespace kubus::reach
