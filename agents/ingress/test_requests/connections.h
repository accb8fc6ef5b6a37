// The sockets of test requests. Each function calls `done` once, on the loop and after it has
// returned.
#pragma once

#include <functional>
#include <string>

#include "agents/ingress/routing/model.h"
#include "bus/ports/clock.h"
#include "services/common/kinds/test_requests/test_requests.h"

namespace boost::asio {
class io_context;
}

namespace kubus::ingress {

// Opens a TCP connection, and closes it without sending a byte.
void try_connection(boost::asio::io_context& loop, const Endpoint& to,
                    std::function<void(test_requests::Reply::Kind)> done);

// All that is kept of a response.
struct TestResponse {
  test_requests::Reply reply;  // without the Pod
  std::string target;          // as in a Report; empty if haproxy hasn't named one
  std::string location;        // of a redirect, unless that sets a cookie
  size_t bytes = 0;
  std::chrono::milliseconds latency{};
};

// Writes the request to a connected Unix socket, which it closes. Searches the first MiB of the
// body for the text.
void try_request(boost::asio::io_context& loop, bus::Clock& clock, int socket, std::string request,
                 std::string text, std::function<void(TestResponse)> done);

}  // namespace kubus::ingress
