// A ZeroMQ socket on an Asio loop. Loop thread only.
#pragma once

#include <zmq.h>

#include <boost/asio/io_context.hpp>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus::stream {

// A ZeroMQ context with its thread. Must outlive its sockets.
class ZmqContext {
 public:
  ZmqContext();
  ~ZmqContext();
  ZmqContext(const ZmqContext&) = delete;
  void* get() const { return context_; }

 private:
  void* context_;
};

struct ZmqMessage {
  std::vector<std::string> parts;
  std::string user;  // the sender's authenticated identity, if any
};

class ZmqSocket {
 public:
  // `on_message` may destroy the socket.
  ZmqSocket(boost::asio::io_context& loop, ZmqContext& context, int type,
            std::function<void(ZmqMessage)> on_message);
  // Messages may still go out for up to a second.
  ~ZmqSocket();
  ZmqSocket(const ZmqSocket&) = delete;

  void set(int option, int value);
  void set(int option, std::string_view value);
  std::string text(int option) const;
  Status bind(const std::string& endpoint);
  Status connect(const std::string& endpoint);
  // Starts to deliver messages. Call it after bind() or connect().
  void start();
  // Delivers at once what has arrived.
  void drain();
  // Returns false if there is no peer to send to.
  bool send(const std::vector<std::string_view>& parts);
  void* get() const;

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace kubus::stream
