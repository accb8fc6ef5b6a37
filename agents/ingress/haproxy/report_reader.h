// The socket to which haproxy sends its reports of requests. haproxy never waits for it: it holds
// some megabytes, and drops the rest. While nobody listens, haproxy 2.6 tries to connect without a
// pause, which takes a whole processor. Loop thread only.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <string>

#include "bus/nats/nats_bus.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/result.h"

namespace kubus::ingress {

class ReportReader {
 public:
  using OnLines = std::function<void(std::string_view whole_lines)>;
  ReportReader(bus::Clock& clock, bus::WatchSocket watch, OnLines on_lines)
      : clock_(clock), watch_(std::move(watch)), on_lines_(std::move(on_lines)) {}
  ReportReader(const ReportReader&) = delete;
  ~ReportReader();

  // `directory`: haproxy's. Does nothing if it listens already.
  Status listen(const std::string& directory);
  // Begins to pass lines on. Until then they wait in the socket and in haproxy.
  void start();

 private:
  struct Connection {
    int descriptor = -1;
    std::string rest;  // the start of a line
    std::unique_ptr<bus::SocketWatch> watch;
    std::unique_ptr<bus::Timer> timer;
  };
  void read(std::list<Connection>::iterator connection);

  bus::Clock& clock_;
  bus::WatchSocket watch_;
  OnLines on_lines_;
  int socket_ = -1;  // belongs to `listener_` once there is one
  std::unique_ptr<bus::SocketWatch> listener_;
  std::list<Connection> connections_;  // two for a moment after a reload
};

}  // namespace kubus::ingress
