// One end of a byte stream between two processes: several channels in each direction, flow control,
// and a result at the end. Adapters: encrypted over ZeroMQ (server.h, client.h), the container
// runtime's (agents/kubelet/cri) and a pair in memory (pair.h). Loop thread only.
//
// Guarantees: bytes of a channel arrive once and in order; the close of a channel arrives after its
// bytes; `ended` is called exactly once, last, unless this end was destroyed or ended the stream
// itself. Handlers may destroy the Stream that calls them.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

#include "schemas/lib/base/result.h"

namespace kubus::stream {

enum class Channel : uint8_t {
  kIn = 0,      // to the container
  kOut = 1,     // from the container; logs and forwarded ports have only this one
  kErr = 2,     // from the container
  kResize = 3,  // to the container: {"Width":80,"Height":24} and a newline
};
constexpr size_t kChannels = 4;

// The result of a stream: an error for the user, or the exit code of the process.
struct End {
  Status status;
  int exit_code = 0;
};

class Stream {
 public:
  struct Handlers {
    std::function<void()> opened;  // the serving end is ready; called on the connecting end only
    std::function<void(Channel, std::string_view)> data;
    std::function<void(Channel)> closed;  // the other end has closed that channel
    std::function<void()> room;           // queued() has fallen below kRoomBytes
    std::function<void(const End&)> ended;
  };

  // Destroying it without end() reports to the other end that this one has gone.
  virtual ~Stream() = default;
  // Must be called by whoever receives the stream before it returns to the event loop.
  virtual void listen(Handlers handlers) = 0;
  // Reports that the serving end is ready. Until then, written bytes are queued.
  virtual void open() = 0;
  // Never blocks and never fails: bytes are queued until the other end accepts them. Producers
  // pause while queued() is at least kRoomBytes and resume when `room` is called.
  virtual void write(Channel channel, std::string_view bytes) = 0;
  virtual void close(Channel channel) = 0;
  virtual size_t queued() const = 0;
  // Reports that `bytes` of `data` were processed. The other end can be at most kWindowBytes ahead.
  virtual void consumed(size_t bytes) = 0;
  // Ends the stream after all queued bytes.
  virtual void end(End end) = 0;
};

constexpr size_t kRoomBytes = 128 << 10;
// Bytes that may be in flight to an end that doesn't process them.
constexpr size_t kWindowBytes = 256 << 10;

}  // namespace kubus::stream
