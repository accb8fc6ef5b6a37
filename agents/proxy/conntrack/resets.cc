#include "agents/proxy/conntrack/resets.h"

#include <fmt/format.h>

#include "agents/proxy/nft/family.h"
#include "services/common/host/interface/machines.h"

namespace kubus::proxy {

std::vector<uint8_t> prompt_segment(const SocketAddress& server, const SocketAddress& client) {
  constexpr size_t kHeaderBytes = 20, kFlagsAt = 12, kChecksumAt = 16;
  constexpr uint32_t kTcp = 6, kFiveWordsSynAck = 0x5012;
  std::vector<uint8_t> out(kHeaderBytes);
  auto put = [&](size_t at, uint32_t word) {
    out[at] = static_cast<uint8_t>(word >> 8);
    out[at + 1] = static_cast<uint8_t>(word);
  };
  put(0, server.port);
  put(2, client.port);
  put(kFlagsAt, kFiveWordsSynAck);
  // The checksum also covers the addresses, the protocol and the length, in words of 16 bits.
  uint32_t sum = kTcp + kHeaderBytes;
  for (const auto& bytes : {ip::bytes_of(server.address), ip::bytes_of(client.address), out}) {
    for (size_t i = 0; i < bytes.size(); i += 2) sum += uint32_t{bytes[i]} << 8 | bytes[i + 1];
  }
  while (sum > UINT16_MAX) sum = (sum & UINT16_MAX) + (sum >> 16);
  put(kChecksumAt, ~sum);
  return out;
}

// After the tracking of connections, and before policies and firewalls. IPVS uses the hook input.
std::string reset_chains(ip::Family family, const std::string& pods) {
  std::string out = fmt::format(
      R"( chain question {{
 }}
 chain marked {{
  ct direction original ct mark {dead} meta l4proto tcp reject with tcp reset
  ct direction original ct mark {prompted} tcp flags & (psh | fin) != 0 ct mark set {asked}
  ct direction original ct mark {prompted} tcp flags == ack goto question
  ct direction reply ct mark != {dead} tcp flags & (syn | rst) == 0 ct mark set 0
 }}
)",
      fmt::arg("prompted", kPromptedMark), fmt::arg("asked", kAskedMark),
      fmt::arg("dead", kDeadMark));
  for (std::string_view hook : {"input", "forward", "output"}) {
    out += fmt::format(
        " chain reset_{0} {{\n  type filter hook {0} priority -140;\n"
        "  ct mark {{ {1}, {2}, {3} }} jump marked\n",
        hook, kPromptedMark, kAskedMark, kDeadMark);
    if (hook == "input") {
      out += fmt::format("  tcp dport {} {} daddr {} reject with tcp reset\n", agents::kProbePort,
                         nft_family(family), pods);
    }
    out += " }\n";
  }
  return out;
}

std::string early_reset_rules(ip::Family family, const std::string& table,
                              const std::string& bridge) {
  return fmt::format(
      R"(add chain {0} {1} reset_early {{ type filter hook prerouting priority -140; }}
add rule {0} {1} reset_early iifname "{2}" ct direction original ct mark {3} meta l4proto tcp reject with tcp reset
)",
      nft_family(family), table, bridge, kDeadMark);
}

// Only segments without data are changed: their length is that of the headers. A small step keeps
// the number in the window that firewalls accept.
std::string question_rules(ip::Family family, const std::string& table) {
  constexpr int kMinTcpWords = 5, kMaxTcpWords = 15;
  const int ip_header_bytes = family == ip::Family::kV6 ? 40 : 20;
  std::string out;
  for (int words = kMinTcpWords; words <= kMaxTcpWords; ++words) {
    for (std::string_view change :
         {"tcp sequence & 0xfff != 0 tcp sequence set tcp sequence & 0xfffff000",
          "tcp sequence set 0"}) {
      out += fmt::format(
          "add rule {} {} question tcp doff {} meta length {} {} ct mark set {} accept\n",
          nft_family(family), table, words, ip_header_bytes + 4 * words, change, kAskedMark);
    }
  }
  return out;
}

}  // namespace kubus::proxy
