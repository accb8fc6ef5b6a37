#include "services/common/net/remote/first_dial.h"

#include <optional>
#include <utility>

namespace kubus::remote {
namespace {

class DialRace {
 public:
  DialRace(bus::Clock& clock, std::vector<Dial> dials, http::WebSocketDialed done)
      : clock_(clock), dials_(std::move(dials)), done_(std::move(done)) {}

  void start_next() {
    size_t at = attempts_.size();
    if (at == dials_.size()) return;
    attempts_.push_back(
        dials_[at]([this, at](Dialed socket) { on_dialed(at, std::move(socket)); }));
    next_ = clock_.after(std::chrono::seconds(1), [this] { start_next(); });
  }

 private:
  using Dialed = Result<std::shared_ptr<http::WebSocket>>;

  void on_dialed(size_t at, Dialed socket) {
    if (socket || socket.error().code == Code::kUnauthorized) return finish(std::move(socket));
    if (at == 0) first_error_ = socket.error();
    if (++failed_ == dials_.size()) return finish(first_error_.value_or(socket.error()));
    start_next();
  }

  void finish(Dialed socket) {
    attempts_.clear();
    next_.reset();
    std::exchange(done_, nullptr)(std::move(socket));  // it may destroy this
  }

  bus::Clock& clock_;
  std::vector<Dial> dials_;
  http::WebSocketDialed done_;
  std::vector<std::shared_ptr<void>> attempts_;
  std::unique_ptr<bus::Timer> next_;
  size_t failed_ = 0;
  std::optional<Error> first_error_;
};

}  // namespace

std::shared_ptr<void> dial_first(bus::Clock& clock, std::vector<Dial> dials,
                                 http::WebSocketDialed done) {
  auto race = std::make_shared<DialRace>(clock, std::move(dials), std::move(done));
  race->start_next();
  return race;
}

}  // namespace kubus::remote
