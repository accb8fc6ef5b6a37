#include "services/common/net/bytestream/pair.h"

#include <deque>

#include "services/common/net/bytestream/flow.h"

namespace kubus::stream {
namespace {

// One direction: frames arrive in order, in a later turn of the event loop.
struct Pipe {
  explicit Pipe(bus::Clock& c) : clock(c) {}

  void send(std::string frame) {
    waiting.push_back(std::move(frame));
    if (!timer) timer = clock.after({}, [this] { deliver(); });
  }

  // A frame's handler may destroy this Pipe.
  void deliver() {
    timer.reset();
    auto frames = std::exchange(waiting, {});
    auto to = target.lock();
    for (const std::string& f : frames) {
      if (to) to->on_frame(f);
    }
  }

  bus::Clock& clock;
  std::deque<std::string> waiting;
  std::weak_ptr<Flow> target;
  std::unique_ptr<bus::Timer> timer;
};

std::shared_ptr<Flow> flow_on(bus::Clock& clock, const std::shared_ptr<Pipe>& out, Pipe& in) {
  auto send = [out](std::string frame) {
    out->send(std::move(frame));
    return true;
  };
  auto flow = std::make_shared<Flow>(clock, FlowOptions{}, send, nullptr);
  in.target = flow;
  return flow;
}

}  // namespace

std::pair<std::unique_ptr<Stream>, std::unique_ptr<Stream>> make_pair(bus::Clock& clock) {
  auto requests = std::make_shared<Pipe>(clock), answers = std::make_shared<Pipe>(clock);
  auto client = flow_on(clock, requests, *answers), server = flow_on(clock, answers, *requests);
  server->accept(kWindowBytes);
  // Both ends exist already: no open frame is needed.
  client->await();
  // Each Stream keeps both ends, so what was written arrives even if its writer is gone.
  auto both = std::make_shared<std::array<std::shared_ptr<Flow>, 2>>(std::array{client, server});
  return {stream_on({both, client.get()}), stream_on({both, server.get()})};
}

}  // namespace kubus::stream
