// The part of SPDY/3.1 that Kubernetes' streams use, independent of sockets. No flow control (its
// peers here have none), priorities or push.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "schemas/lib/base/result.h"

namespace kubus::stream {

class SpdySession {
 public:
  using Headers = std::map<std::string, std::string>;  // names in lower case
  enum class Side : uint8_t { kClient, kServer };

  struct Handlers {
    std::function<void(std::string)> send;                    // bytes for the connection
    std::function<void(uint32_t id, const Headers&)> opened;  // by the other side
    std::function<void(uint32_t id)> replied;                 // to open(): data may be sent now
    std::function<void(uint32_t id, std::string_view)> data;
    std::function<void(uint32_t id)> finished;  // by the other side, or reset
  };

  SpdySession(Side side, Handlers handlers);
  ~SpdySession();
  SpdySession(const SpdySession&) = delete;

  // Reads bytes of the connection, split anywhere. Returns kBadRequest for malformed SPDY, after
  // which the connection is unusable.
  // A handler may destroy the session.
  Status feed(std::string_view bytes);

  // Opens a stream. `finish`: nothing will be sent on it.
  uint32_t open(const Headers& headers, bool finish);
  void reply(uint32_t id);
  void send(uint32_t id, std::string_view bytes);
  void finish(uint32_t id);
  void reset(uint32_t id);

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace kubus::stream
