// What the parts of a remote CLI's connection share: the user, and the way back to the client.
#pragma once

#include <functional>

#include "bus/kit/client.h"
#include "schemas/bus/envelope_generated.h"
#include "services/common/net/remote/frames.h"

namespace kubus::gateway {

struct RemotePeer {
  // Nothing more is read from or for a client while this much is queued for it.
  static constexpr size_t kMaxQueuedBytes = 1 << 20;

  bus::Ports ports;
  kit::Client& client;
  wire::RequestT identity;  // has only on_behalf_of, impersonate and source
  std::function<void(remote::FrameType, uint32_t number, std::string_view body)> send;
  std::function<size_t()> queued_bytes;

  bool has_room() const { return queued_bytes() < kMaxQueuedBytes; }
  // Sends the operations of one of the gateway's own requests on behalf of the user.
  void call(wire::RequestT request, kit::Client::Done<kit::Answer> done) const {
    wire::RequestT sent = identity;
    sent.operations = std::move(request.operations);
    client.call(std::move(sent), std::move(done));
  }
};

}  // namespace kubus::gateway
