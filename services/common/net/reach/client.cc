#include "services/common/net/reach/client.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <optional>

#include "schemas/lib/base/strings.h"
#include "services/common/net/messages/answer_parser.h"
#include "services/common/net/reach/connections.h"
#include "services/common/net/url/url.h"

namespace kubus::reach {
namespace {

constexpr int kMaxRepeats = 10;

Result<std::string> checked_head(const Destination& to, const http::RequestMessage& request) {
  Headers headers = request.headers;
  headers.emplace(headers.begin(), "Host", authority_of(to));
  bool valid =
      is_header_text(request.target) && request.target.find_first_of(" \t") == std::string::npos;
  for (const auto& [name, value] : headers)
    valid = valid && is_header_text(name) && is_header_text(value);
  if (!valid) return Error(Code::kBadRequest, "the URL or a header has a control character");
  return http::request_head(request.method, request.target, headers, request.body.size());
}

// Returns the target on the same server to which a Location leads. A request can hold Secrets, so
// it goes only where its configuration says.
Result<std::string> redirected_target(const Destination& to, std::string location) {
  if (location.starts_with("//")) location.insert(0, "https:");
  if (location.starts_with('/')) return location;
  auto url = targets::parse_url(location);
  if (url && url->tls && to_lower(url->host) == to_lower(server_name(to)) &&
      url->port == std::to_string(to.port))
    return url->target;
  return Error(
      Code::kUnavailable,
      fmt::format("the server redirects, but not to a path of https://{}", authority_of(to)));
}

std::optional<bus::Duration> retry_delay(int status, std::string_view retry_after) {
  uint16_t seconds = 0;
  const char* end = retry_after.data() + retry_after.size();
  auto parsed = std::from_chars(retry_after.data(), end, seconds);
  if ((status != 429 && status < 500) || parsed.ec != std::errc() || parsed.ptr != end)
    return std::nullopt;
  return std::chrono::seconds(seconds);
}

class HttpsCall final : public Call {
 public:
  HttpsCall(bus::Clock& clock, Connections& connections, Server server, Request request,
            Https::Done done)
      : clock_(clock),
        connections_(connections),
        server_(std::move(server)),
        request_(std::move(request)),
        deadline_(clock.now() + request_.timeout),
        done_(std::move(done)) {
    timer_ = clock.after(request_.timeout, [this] { on_timeout(request_.timeout); });
    start();
  }

 private:
  void start() {
    auto head = checked_head(server_.to, request_.message);
    if (!head) return fail_soon(head.error());
    parser_.emplace(request_.message.method == "HEAD");
    received_ = false;
    stream::Stream::Handlers h;
    h.data = [this](stream::Channel, std::string_view bytes) { on_data(bytes); };
    h.ended = [this](const stream::End& end) { on_end(end); };
    auto taken = connections_.take(server_, std::move(h));
    if (!taken) return fail_soon(taken.error());
    connection_ = *std::move(taken);
    // Only a kept connection can end within a write, and then the request is repeated.
    connection_.stream->write(stream::Channel::kIn, *std::move(head) + request_.message.body);
  }

  void on_data(std::string_view bytes) {
    received_ = true;
    connection_.stream->consumed(bytes.size());
    if (Status parsed = parser_->feed(bytes); !parsed) return finish(parsed.error());
    if (parser_->answer().body.size() > request_.max_answer_bytes) {
      return finish(Error(Code::kTooLarge, fmt::format("the answer has more than {} bytes",
                                                       request_.max_answer_bytes)));
    }
    if (!parser_->is_done()) return;
    if (parser_->is_reusable() && connection_.stream->queued() == 0)
      connections_.keep(server_, std::move(connection_));
    on_answer();
  }

  void on_end(const stream::End& end) {
    if (connection_.was_kept && !received_) {
      connections_.drop(server_);
      return start();
    }
    Status status = end.status ? parser_->finish() : end.status;
    if (!status) return finish(Error(Code::kUnavailable, status.error().message));
    on_answer();
  }

  // May destroy this.
  void on_answer() {
    int status = parser_->answer().status;
    if (request_.repeats && repeats_++ < kMaxRepeats) {
      if (status == 307 || status == 308) {
        auto target = redirected_target(server_.to, parser_->answer().header("location"));
        if (!target) return finish(target.error());
        request_.message.target = *std::move(target);
        return repeat_after({});
      }
      auto delay = retry_delay(status, parser_->answer().header("retry-after"));
      if (delay && clock_.now() + *delay < deadline_) return repeat_after(*delay);
    }
    finish(std::move(parser_->answer()));
  }

  void repeat_after(bus::Duration delay) {
    connection_.stream.reset();
    pause_ = clock_.after(delay, [this] { start(); });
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
    pause_.reset();
    done(std::move(answer));
  }

  bus::Clock& clock_;
  Connections& connections_;
  Server server_;
  Request request_;
  bus::Instant deadline_;
  Https::Done done_;
  std::optional<http::AnswerParser> parser_;
  Connection connection_;
  std::unique_ptr<bus::Timer> timer_, pause_;
  int repeats_ = 0;
  bool received_ = false;
};

class HttpsClient final : public Https {
 public:
  HttpsClient(bus::Clock& clock, Dialer& dialer) : clock_(clock), connections_(clock, dialer) {}

  std::unique_ptr<Call> send(const Server& server, Request request, Done done) override {
    return std::make_unique<HttpsCall>(clock_, connections_, server, std::move(request),
                                       std::move(done));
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
