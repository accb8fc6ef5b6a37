// The packets and rules that end TCP connections to Pods that are gone. Pure.
//
// A client that waits for an answer sends nothing, and only accepts a reset with the exact sequence
// number, which the node doesn't know. So the node prompts it with a SYN-ACK in the server's name.
// The client keeps its connection, and sends an acknowledgement (RFC 5961). A living server ignores
// that, and one that has booted resets the connection. For a dead one, the node's rules do.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "agents/proxy/conntrack/stale.h"

namespace kubus::proxy {

// The mark of connections that the rules reset.
inline constexpr uint32_t kDeadMark = 0x6b756278;

// Returns the TCP segment of the prompt.
std::vector<uint8_t> prompt_segment(const SocketAddress& server, const SocketAddress& client);

// Returns chains for a table of nftables. They reset marked connections, and answer the probes of
// other machines. `pods`: the cluster's nft_networks() of that family.
std::string reset_chains(ip::Family family, const std::string& pods);

}  // namespace kubus::proxy
