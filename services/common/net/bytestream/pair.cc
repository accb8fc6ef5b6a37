#include "services/common/net/bytestream/pair.h"

#include <deque>

#include "services/common/net/bytestream/flow.h"

namespace kubus::stream {
namespace {

// One direction: frames arrive in order, in a later turn of the event loop.
struct Pipe : std::enable_shared_from_this<Pipe> {
  explicit Pipe(bus::Clock& c) : clock(c) {}

  void send(std::string frame) {
    waiting.push_back(std::move(frame));
    if (timer) return;
    // Frames in flight arrive even if their sender is gone.
    timer =
        clock.after({}, [self = shared_from_this()] { std::shared_ptr<Pipe>(self)->deliver(); });
  }

  void deliver() {
    timer.reset();
    auto frames = std::exchange(waiting, {});
    auto to = target;
    for (const std::string& f : frames) {
      if (to) to->on_frame(f);
    }
  }

  bus::Clock& clock;
  std::deque<std::string> waiting;
  std::shared_ptr<Flow> target;  // until it is over
  std::unique_ptr<bus::Timer> timer;
};

std::shared_ptr<Flow> flow_on(bus::Clock& clock, std::shared_ptr<Pipe> out,
                              const std::shared_ptr<Pipe>& in) {
  auto flow = std::make_shared<Flow>(
      clock, FlowOptions{},
      [out](std::string frame) {
        out->send(std::move(frame));
        return true;
      },
      [weak = std::weak_ptr<Pipe>(in)] {
        if (auto pipe = weak.lock()) pipe->target.reset();
      });
  in->target = flow;
  return flow;
}

}  // namespace

std::pair<std::unique_ptr<Stream>, std::unique_ptr<Stream>> make_pair(bus::Clock& clock) {
  auto requests = std::make_shared<Pipe>(clock), answers = std::make_shared<Pipe>(clock);
  auto client = flow_on(clock, requests, answers), server = flow_on(clock, answers, requests);
  server->accept(kWindowBytes);
  // Both ends exist already: no open frame is needed.
  client->await();
  return {stream_on(client), stream_on(server)};
}

}  // namespace kubus::stream
