#include "agents/ingress/test_requests/connections.h"

#include <unistd.h>

#include <array>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>

#include "agents/ingress/config/test_socket.h"
#include "services/common/kinds/test_requests/exchange.h"
#include "services/common/net/messages/answer_parser.h"

namespace kubus::ingress {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;
using ReplyKind = test_requests::Reply::Kind;

// The kernel repeats a lost SYN after a second.
constexpr std::chrono::milliseconds kConnectionTimeout{1500};
constexpr size_t kMaxSearchedBytes = 1 << 20;
static_assert(kTestTimeout < test_requests::kRequestTimeout);

class TestGet : public std::enable_shared_from_this<TestGet> {
 public:
  TestGet(asio::io_context& loop, bus::Clock& clock, std::string request, std::string text,
          std::function<void(TestResponse)> done)
      : clock_(clock),
        socket_(loop),
        deadline_(loop, test_requests::kRequestTimeout),
        request_(std::move(request)),
        text_(std::move(text)),
        done_(std::move(done)) {}

  // Each failure makes the read fail, which ends the request.
  void start(int socket) {
    error_code failed;
    if (socket_.assign({}, socket, failed)) ::close(socket);
    auto self = shared_from_this();
    deadline_.async_wait([self](error_code code) { (void)self->socket_.close(code); });
    asio::async_write(socket_, asio::buffer(request_), [self](error_code, size_t) {});
    read();
  }

 private:
  void read() {
    socket_.async_read_some(asio::buffer(buffer_),
                            std::bind_front(&TestGet::on_read, shared_from_this()));
  }

  void on_read(error_code failed, size_t size) {
    if (!parser_.has_head())
      out_.latency = std::chrono::ceil<std::chrono::milliseconds>(clock_.now() - began_);
    if (failed || !parser_.feed({buffer_.data(), size})) return finish();
    search(std::exchange(parser_.answer().body, {}));
    if (parser_.is_done() || out_.bytes >= kMaxSearchedBytes) return finish();
    read();
  }

  void search(const std::string& piece) {
    out_.bytes += piece.size();
    tail_ += piece;
    if (tail_.find(text_) != std::string::npos) found_ = true;
    tail_.erase(0, tail_.size() - std::min(tail_.size(), text_.size()));
  }

  void finish() {
    deadline_.cancel();
    if (parser_.has_head()) out_.target = parser_.answer().header(kTestHeader);
    if (!out_.target.empty())
      out_.reply = {ReplyKind::kAnswered, static_cast<uint16_t>(parser_.answer().status), found_};
    if (out_.reply.status / 100 == 3 && parser_.answer().header("set-cookie").empty())
      out_.location = parser_.answer().header("location");
    // haproxy's clock is coarser than this one.
    bool is_late = out_.latency >= kTestTimeout - std::chrono::milliseconds(50);
    if (is_late && !out_.reply.answered()) out_.reply = {ReplyKind::kFailed};
    done_(std::move(out_));
  }

  bus::Clock& clock_;
  asio::local::stream_protocol::socket socket_;
  asio::steady_timer deadline_;
  std::string request_, text_;
  std::function<void(TestResponse)> done_;
  bus::Instant began_ = clock_.now();
  std::array<char, 8 << 10> buffer_{};
  http::AnswerParser parser_{false};
  std::string tail_;  // of the body so far, because the text may span two pieces
  bool found_ = false;
  TestResponse out_;
};

}  // namespace

void try_connection(asio::io_context& loop, const Endpoint& to,
                    std::function<void(ReplyKind)> done) {
  error_code malformed;
  asio::ip::address address = asio::ip::make_address(to.address, malformed);
  if (malformed) return asio::post(loop, [done = std::move(done)] { done(ReplyKind::kUnknown); });
  auto socket = std::make_shared<asio::ip::tcp::socket>(loop);
  auto deadline = std::make_shared<asio::steady_timer>(loop, kConnectionTimeout);
  deadline->async_wait([socket](error_code code) { (void)socket->close(code); });
  socket->async_connect({address, to.port}, [deadline, done = std::move(done)](error_code failed) {
    deadline->cancel();
    if (!failed) return done(ReplyKind::kAnswered);
    done(failed == asio::error::connection_refused ? ReplyKind::kFailed : ReplyKind::kUnknown);
  });
}

void try_request(asio::io_context& loop, bus::Clock& clock, int socket, std::string request,
                 std::string text, std::function<void(TestResponse)> done) {
  std::make_shared<TestGet>(loop, clock, std::move(request), std::move(text), std::move(done))
      ->start(socket);
}

}  // namespace kubus::ingress
