#include "services/gateway/remote/stream_relay.h"

#include <algorithm>

namespace kubus::gateway {
namespace {

constexpr size_t kMaxStreams = 256;

}  // namespace

// Streams report their end while the other members still exist.
StreamRelay::~StreamRelay() {
  streams_.clear();
}

void StreamRelay::keep(stream::Ticket ticket) {
  if (tickets_.size() == kMaxStreams) tickets_.pop_front();
  tickets_.push_back(std::move(ticket));
}

void StreamRelay::on_frame(uint32_t number, std::string_view bytes) {
  if (auto found = streams_.find(number); found != streams_.end())
    return found->second.flow->on_frame(bytes);
  auto frame = stream::parse_frame(bytes);
  if (!frame || frame->type != stream::FrameType::kOpen) return;  // the stream has ended
  if (Status s = open(number, *frame); !s)
    peer_.send(remote::FrameType::kStream, number, stream::end_frame({s}));
}

Status StreamRelay::open(uint32_t number, const stream::Frame& frame) {
  auto ticket = std::ranges::find(tickets_, frame.bytes, &stream::Ticket::id);
  if (ticket == tickets_.end())
    return Error(Code::kForbidden, "the gateway issued no such ticket on this connection");
  if (streams_.size() >= kMaxStreams)
    return Error(Code::kTooManyRequests, "a connection to the gateway has up to 256 streams");
  auto flow = std::make_shared<stream::Flow>(
      peer_.ports.clock, stream::FlowOptions{.peer = "the client"},
      [this, number](const std::string& bytes) {
        peer_.send(remote::FrameType::kStream, number, bytes);
        return true;
      },
      [this, number] { on_over(number); });
  flow->accept(frame.credit);
  streams_[number] = {flow, std::make_unique<stream::Bridge>(
                                stream::stream_on(flow), dialer_.connect(*ticket, {}), nullptr)};
  tickets_.erase(ticket);
  flow->open();
  return {};
}

// The bridge is the caller, or has yet to pass the end on.
void StreamRelay::on_over(uint32_t number) {
  over_.push_back(number);
  erase_timer_ = peer_.ports.clock.after({}, [this] {
    for (uint32_t ended : std::exchange(over_, {})) streams_.erase(ended);
  });
}

}  // namespace kubus::gateway
