// This machine's name, addresses and ports.
#pragma once

#include <cstdint>
#include <string>

namespace kubus {

// Returns a free port on `address`: `preferred` if it is free, else one that the kernel picks; 0 if
// `address` isn't one of this machine.
uint16_t free_port(const std::string& address, uint16_t preferred);
// The same for a port that is free on both addresses.
uint16_t free_port(const std::string& a, const std::string& b, uint16_t preferred);

// Whether it is free on all addresses.
bool is_free_udp_port(uint16_t port);
// Whether the TCP port is free on all IPv6 addresses. Returns false if the kernel has no IPv6.
bool is_free_on_ipv6(uint16_t port);

// Whether a program listens there.
bool listens(const std::string& address, uint16_t port);

// The address from which this machine would reach another IPv4 address; "" if there is no route.
std::string address_towards(const std::string& other);
// The source address of this machine's default IPv4 route; "" if it has none.
std::string primary_address();
// This machine's host name, as the name of its node.
std::string host_name();

}  // namespace kubus
