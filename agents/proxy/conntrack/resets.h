// The packets and rules that end TCP connections to Pods that are gone. Pure.
//
// A client that waits for an answer sends nothing, and only accepts a reset with the exact sequence
// number, which the node doesn't know. So the node prompts it with a SYN-ACK in the server's name.
// The client keeps its connection, and sends an acknowledgement (RFC 5961). The node's rules lower
// its sequence number, so that a living server answers it like a keepalive. These packets take the
// connection's own path, so a firewall that only drops the probes of machines causes no reset. If
// the server never answers, the rules reset the client's next packet.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "agents/proxy/conntrack/stale.h"

namespace kubus::proxy {

// The marks of connections. The server's answer removes the first two.
inline constexpr uint32_t kPromptedMark = 0x6b756276;  // the client has sent nothing since
inline constexpr uint32_t kAskedMark = 0x6b756277;     // the server owes an answer
inline constexpr uint32_t kDeadMark = 0x6b756278;

// Returns the TCP segment of the prompt.
std::vector<uint8_t> prompt_segment(const SocketAddress& server, const SocketAddress& client);

// Returns chains for a table of nftables. They handle marked connections, and answer the probes of
// other machines. `pods`: the cluster's nft_networks() of that family.
std::string reset_chains(ip::Family family, const std::string& pods);
// Returns the commands that add the rules which lower the sequence number. In a user namespace the
// kernel may refuse them. Then only clients that send data are reset.
std::string question_rules(ip::Family family, const std::string& table);
// Returns the commands that add a chain which resets Pods before a Service's address is translated.
// A later reset leaves the bridge untranslated, so the Pod ignores it. Old kernels refuse the
// chain.
std::string early_reset_rules(ip::Family family, const std::string& table,
                              const std::string& bridge);

}  // namespace kubus::proxy
