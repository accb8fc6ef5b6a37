// Answers clients over UDP and TCP on one address. Loop thread only.
#pragma once

#include <sys/types.h>

#include <boost/asio/io_context.hpp>
#include <cstdint>
#include <memory>
#include <string>

#include "agents/dns/forward/responder.h"
#include "schemas/lib/base/result.h"

namespace kubus::dns {

class Server {
 public:
  // Listens until it is destroyed. kUnavailable: it can't, with the reason.
  // `docker_clients`: the path of containers::kDockerClientsDirectory; may be "".
  // `holder`: if the port is in use by this process, both answer on its sockets; 0: none.
  static Result<std::unique_ptr<Server>> open(boost::asio::io_context& loop, Responder& responder,
                                              const std::string& address, uint16_t port,
                                              std::string docker_clients = "", pid_t holder = 0);
  ~Server();
  uint16_t port() const;

 private:
  struct Impl;
  explicit Server(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
  std::shared_ptr<Impl> impl_;
};

}  // namespace kubus::dns
