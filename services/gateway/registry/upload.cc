#include "services/gateway/registry/upload.h"

#include <utility>

#include "schemas/lib/base/numbers.h"
#include "services/common/kinds/registry/protocol.h"

namespace kubus::gateway::registry {
namespace {

// Less than the half of a window of HTTP/2, which a client can always send.
constexpr size_t kMinPieceBytes = 256 << 10;

class BodyPump : public std::enable_shared_from_this<BodyPump> {
 public:
  BodyPump(bus::Clock& clock, ImageServers& servers, UploadJob job)
      : clock_(clock), servers_(servers), job_(std::move(job)) {}

  void start(Exchange& exchange) {
    const HttpRequest& request = exchange.request();
    body_ = request.streamed_body;
    if (!body_) body_ = std::make_shared<StreamedBody>(StreamedBody{request.body, true});
    if (Status s = job_.admit(leading_integer<int64_t>(request.header("content-length"))); !s)
      return cancel(s.error());
    exchange.on_gone([self = shared_from_this()] {
      self->cancel(Error(Code::kUnavailable, "the client has gone"));
    });
    body_->on_more = [weak = weak_from_this()] {
      if (auto self = weak.lock()) self->advance();
    };
    advance();
  }

 private:
  void advance() {
    if (sending_ || !job_.done) return;
    silence_ = clock_.after(std::chrono::minutes(2), [this] {
      shared_from_this()->cancel(Error(Code::kTimeout, "no bytes have arrived for two minutes"));
    });
    bool last = body_->complete;
    if (!last && body_->bytes.size() < kMinPieceBytes) return;
    passed_ += std::ssize(body_->bytes);
    if (Status s = job_.admit(passed_); !s) return cancel(s.error());
    sending_ = true;
    std::string query = std::exchange(job_.first_query, "") + (last ? job_.last_query : "");
    servers_.send(job_.node, {"POST", job_.target + query, {}, body_->take()},
                  [self = shared_from_this(), last](const auto& reply, const std::string&) {
                    self->sending_ = false;
                    if (!reply && images::protocol_code_of(reply.error()).empty())
                      return self->cancel(reply.error());
                    !reply || last ? self->end(reply) : self->advance();
                  });
  }

  void cancel(const Error& why) {
    if (job_.done) servers_.send(job_.node, {"DELETE", job_.target}, [](auto&&...) {});
    end(why);
  }

  void end(const ImageServers::Reply& reply) {
    silence_.reset();
    if (auto done = std::exchange(job_.done, nullptr)) done(reply);
  }

  bus::Clock& clock_;
  ImageServers& servers_;
  UploadJob job_;
  std::shared_ptr<StreamedBody> body_;
  std::unique_ptr<bus::Timer> silence_;
  int64_t passed_ = 0;
  bool sending_ = false;
};

}  // namespace

void pass_body(bus::Clock& clock, ImageServers& servers, Exchange& exchange, UploadJob job) {
  std::make_shared<BodyPump>(clock, servers, std::move(job))->start(exchange);
}

}  // namespace kubus::gateway::registry
