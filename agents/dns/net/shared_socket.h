// Shares the socket of another process, so that it stays open when that process ends.
#pragma once

#include <sys/types.h>

#include <boost/asio/ip/tcp.hpp>

namespace kubus::dns {

// Returns a new descriptor for the socket on which the process serves this address and port, or -1.
// `type`: SOCK_STREAM or SOCK_DGRAM. It needs the right to trace the process, and Linux 5.6.
int copy_server_socket(pid_t process, int type, const boost::asio::ip::tcp::endpoint& at);

}  // namespace kubus::dns
