// TLS connections to servers, kept for later requests. Loop thread only.
#pragma once

#include <list>
#include <map>
#include <memory>

#include "services/common/net/bytestream/tls.h"
#include "services/common/net/reach/dialer.h"

namespace kubus::reach {

struct Connection {
  std::unique_ptr<stream::Stream> stream;
  bus::Instant dialed;
  bool was_kept = false;  // the server may have closed it meanwhile
};

// A connection is used for a minute at most, so that requests follow a Service's endpoints.
class Connections {
 public:
  Connections(bus::Clock& clock, Dialer& dialer) : clock_(clock), dialer_(dialer) {}
  Connections(const Connections&) = delete;
  Connections& operator=(const Connections&) = delete;

  // Returns a kept connection, or a new one. Both accept writes at once. Returns kUnavailable for
  // malformed certificates.
  Result<Connection> take(const Server& server, stream::Stream::Handlers handlers);
  // Keeps a connection on which an answer has ended. All its bytes must have been consumed.
  void keep(const Server& server, Connection connection);
  // Closes the kept connections: after one has failed, the others are suspect.
  void drop(const Server& server);

 private:
  struct Pool {
    stream::TlsClient tls;
    std::list<Connection> idle;  // the last one was used most recently
    bool used = true;            // since the last sweep
  };
  void sweep();

  bus::Clock& clock_;
  Dialer& dialer_;
  std::map<Server, Pool> pools_;
  std::unique_ptr<bus::Timer> sweep_;  // while there are pools
};

}  // namespace kubus::reach
