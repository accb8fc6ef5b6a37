// The protocol state of one end of a stream, independent of sockets: queues, credit, liveness.
// Frames arrive through on_frame() and leave through `send`. Loop thread only.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "bus/ports/ports.h"
#include "services/common/net/bytestream/frames.h"
#include "services/common/net/bytestream/stream.h"

namespace kubus::stream {

struct FlowOptions {
  bus::Duration ping_interval = std::chrono::seconds(5);
  bus::Duration max_silence = std::chrono::seconds(20);  // then the other end is considered gone
  bus::Duration open_timeout = std::chrono::seconds(30);
  std::string peer = "the other end";  // its name in errors
};

class Flow final : public std::enable_shared_from_this<Flow> {
 public:
  // Returns false if the other end can't be reached.
  using Send = std::function<bool(std::string frame)>;

  // `over` is called when nothing more is sent or received. It may destroy what `send` needs.
  Flow(bus::Clock& clock, FlowOptions options, Send send, std::function<void()> over);

  // Starts the connecting end. await(): without an open frame.
  void connect(std::string_view ticket);
  void await();
  // Starts the serving end with the credit of the received open frame.
  void accept(uint32_t credit);

  void on_frame(std::string_view message);
  // Ends the stream because its connection broke.
  void on_lost(Error why);

  void listen(Stream::Handlers handlers);
  void open();
  void write(Channel channel, std::string_view bytes);
  void close(Channel channel);
  size_t queued() const { return queued_; }
  void consumed(size_t bytes);
  void end(End end);
  // Ends the stream because this end's Stream was destroyed.
  void abandon();

 private:
  struct Piece {
    Channel channel;
    std::string bytes;
    bool close = false;
  };

  void on_data(const Frame& frame);
  void on_ping_timeout();
  void arm_ping();
  void pump();
  bool send_first();
  void send(std::string frame);
  void give_credit(size_t n);
  void fail(Error why);  // reports the error to both ends
  void finish(End end);  // reports the end to the owner
  void stop();

  bus::Clock& clock_;
  FlowOptions options_;
  Send send_;
  std::function<void()> over_;
  std::shared_ptr<Stream::Handlers> handlers_;
  std::deque<Piece> out_;
  size_t queued_ = 0;
  size_t credit_ = 0;       // bytes that may be sent
  size_t outstanding_ = 0;  // received bytes for which no credit was returned
  size_t returned_ = 0;     // the part of them that was consumed
  std::array<bool, kChannels> closed_in_{}, closed_out_{};
  std::optional<End> end_;  // sent after the queue
  bool connecting_ = false, opened_ = false, was_full_ = false, stopped_ = false;
  bus::Instant last_received_, started_;
  std::unique_ptr<bus::Timer> ping_timer_;
};

// A Stream on a Flow; its destruction abandons it.
std::unique_ptr<Stream> stream_on(std::shared_ptr<Flow> flow);

}  // namespace kubus::stream
