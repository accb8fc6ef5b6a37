// Passes a remote CLI's requests to the store, and their replies back. The client repeats requests,
// as on the bus, so any of them may be dropped.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "services/common/net/bytestream/ports.h"
#include "services/gateway/remote/peer.h"

namespace kubus::gateway {

class RequestRelay {
 public:
  // `on_ticket` gets the tickets of byte streams; the client gets only their ids. `on_room` is
  // called when full() may have become false.
  RequestRelay(const RemotePeer& peer, std::function<void(stream::Ticket)> on_ticket,
               std::function<void()> on_room);
  RequestRelay(const RequestRelay&) = delete;

  // Returns false if the bytes are no valid wire::Request, or one for a proxy or for metrics.
  bool relay(ByteView bytes);
  // Whether so many requests are unanswered that further ones are dropped.
  bool full() const;

 private:
  void on_replies(ByteView bytes);
  void withhold_tickets(const wire::Reply& reply, Buffer* message);
  void release(const std::string& id);

  const RemotePeer& peer_;
  std::function<void(stream::Ticket)> on_ticket_;
  std::function<void()> on_room_;
  std::string id_prefix_;
  bus::Subject reply_to_;
  struct Unanswered {
    bus::Instant sent;
    std::unique_ptr<bus::Timer> expiry;
  };
  std::map<std::string, Unanswered> unanswered_;  // by id
  std::unique_ptr<bus::Subscription> replies_;
};

}  // namespace kubus::gateway
