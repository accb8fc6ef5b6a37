// Answers on the bus in place of one guest's kubelet. Destroying it ends its streams. Loop thread
// only.
#pragma once

#include <map>

#include "schemas/bus/envelope_generated.h"
#include "services/common/kinds/credentials/revocations.h"
#include "services/common/net/bytestream/bridge.h"
#include "services/common/net/reach/dialer.h"
#include "services/common/net/streaming/streaming.h"

namespace kubus::gateway {

class Guest {
 public:
  // They are read for each connection, because they are renewed and rotated.
  struct Files {
    std::string ca, certificate, key;
  };
  struct Parts {
    boost::asio::io_context& loop;
    bus::Ports ports;
    kit::Client& client;
    reach::Dialer& dialer;
    stream::StreamHost& host;
    const revocations::List& revoked;
    const Files& files;
  };

  Guest(Parts parts, const Object& guest_node);

 private:
  using Opened = std::unique_ptr<stream::Stream>;

  void open(streaming::Request request, const Lifetime& owner, streaming::Done done);
  Status check(const token::Certificate& certificate) const;
  void on_command(const bus::Message& message);
  void serve(const wire::StreamCommandT& command, Opened client);
  void on_question(const bus::Message& message);
  void measure();
  void read_summary(Opened summary);
  void on_summary(const std::string& text);
  void end_measurement(Result<boost::json::object> usage);

  Parts parts_;
  std::string name_, address_;
  std::map<std::string, Opened> opening_;          // clients, by ticket
  std::map<std::string, stream::Bridge> bridges_;  // by ticket
  Opened summary_;
  Result<boost::json::object> usage_ = Error(Code::kUnavailable, "not measured yet");
  std::unique_ptr<bus::Timer> timer_;  // the deadline of a measurement, or the start of the next
  std::unique_ptr<bus::Subscription> commands_, questions_;
  Lifetime lifetime_, measurement_;
};

}  // namespace kubus::gateway
