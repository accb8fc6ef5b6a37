// Connects a remote CLI's byte streams to kubelets, with the tickets that the store issued for
// requests of the same connection.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <vector>

#include "services/common/net/bytestream/bridge.h"
#include "services/common/net/bytestream/flow.h"
#include "services/common/net/bytestream/ports.h"
#include "services/gateway/remote/peer.h"

namespace kubus::gateway {

class StreamRelay {
 public:
  StreamRelay(const RemotePeer& peer, stream::StreamDialer& dialer)
      : peer_(peer), dialer_(dialer) {}
  ~StreamRelay();
  StreamRelay(const StreamRelay&) = delete;

  void keep(stream::Ticket ticket);
  void on_frame(uint32_t number, std::string_view bytes);

 private:
  Status open(uint32_t number, const stream::Frame& frame);
  void on_over(uint32_t number);

  struct Relayed {
    std::shared_ptr<stream::Flow> flow;  // to the client
    std::unique_ptr<stream::Bridge> bridge;
  };
  const RemotePeer& peer_;
  stream::StreamDialer& dialer_;
  std::deque<stream::Ticket> tickets_;  // the latest unused ones
  std::map<uint32_t, Relayed> streams_;
  std::vector<uint32_t> over_;
  std::unique_ptr<bus::Timer> erase_timer_;
};

}  // namespace kubus::gateway
