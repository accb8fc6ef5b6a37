// The WebSockets of remote CLIs (services/common/net/remote). Loop thread only.
#pragma once

#include <functional>
#include <list>
#include <memory>

#include "bus/kit/client.h"
#include "services/common/net/bytestream/ports.h"
#include "services/common/net/http/http.h"

namespace kubus::gateway {

class RemoteClients {
 public:
  RemoteClients(bus::Ports ports, kit::Client& client, stream::StreamDialer& dialer);
  ~RemoteClients();
  RemoteClients(const RemoteClients&) = delete;

  // Serves the socket until it is gone or sends something malformed. Every request gets the user,
  // the impersonated user and the source of `identity`.
  void serve(std::shared_ptr<http::WebSocket> socket, const wire::RequestT& identity);

 private:
  class Connection;
  bus::Ports ports_;
  kit::Client& client_;
  stream::StreamDialer& dialer_;
  std::list<Connection> connections_;
  std::unique_ptr<bus::Timer> erase_timer_;
};

}  // namespace kubus::gateway
