// Connections from the control plane to Services, Pods and hosts: direct where this machine has a
// route, else as a byte stream through the Pod's node. Loop thread only.
#pragma once

#include <memory>

#include "bus/kit/client.h"
#include "services/common/net/bytestream/ports.h"
#include "services/common/net/reach/https.h"

namespace boost::asio {
class io_context;
}

namespace kubus::reach {

class Dialer {
 public:
  virtual ~Dialer() = default;  // must outlive its streams
  // Connects to the host, or to a ready endpoint of the Service. Channel kIn is sent, from `opened`
  // on, and kOut is received. Errors are reported through `ended`, never before this has returned.
  virtual std::unique_ptr<stream::Stream> dial(const Destination& to,
                                               stream::Stream::Handlers handlers) = 0;
};

// The client's actor needs the permissions to get Services and Nodes, to list EndpointSlices, and
// to get pods/proxy.
std::unique_ptr<Dialer> make_dialer(boost::asio::io_context& loop, bus::Ports ports,
                                    kit::Client& client, stream::StreamDialer& streams);

}  // namespace kubus::reach
