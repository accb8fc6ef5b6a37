#include "services/common/host/sockets/listeners.h"

#include <array>
#include <charconv>
#include <fstream>
#include <optional>
#include <sstream>

namespace kubus::sockets {
namespace {

template <class Number>
bool read_hex(std::string_view text, Number* out) {
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), *out, 16);
  return error == std::errc() && end == text.data() + text.size();
}

// The kernel prints each 32 bits of an address as a number in the machine's byte order.
std::optional<ip::Address> socket_table_address(std::string_view hex) {
  constexpr size_t kDigits = 8;
  std::array<uint32_t, 4> words{};
  size_t count = hex.size() / kDigits;
  if (hex.size() != kDigits && hex.size() != kDigits * words.size()) return std::nullopt;
  for (size_t i = 0; i < count; ++i) {
    if (!read_hex(hex.substr(i * kDigits, kDigits), &words.at(i))) return std::nullopt;
  }
  ip::Address address = ip::from_bytes(words.data(), count * sizeof(uint32_t));
  bool mapped = address.number >> 32U == UINT16_MAX;
  return mapped ? ip::from_bytes(&words.back(), sizeof(uint32_t)) : address;
}

}  // namespace

std::vector<Listener> parse_listeners(std::istream& table, const std::string& protocol) {
  constexpr std::string_view kListening = "0A", kUnconnected = "07";
  bool tcp = protocol == "TCP";
  std::vector<Listener> out;
  for (std::string line; std::getline(table, line);) {
    std::string slot, local, remote, state;
    std::istringstream(line) >> slot >> local >> remote >> state;
    size_t colon = local.find(':');
    uint16_t port = 0;
    if (colon == std::string::npos || !read_hex(local.substr(colon + 1), &port)) continue;
    // Listening sockets come first, and there may be very many connections.
    if (tcp && state != kListening) break;
    auto address = socket_table_address(local.substr(0, colon));
    if (address && (tcp || state == kUnconnected)) out.push_back({*address, port, protocol});
  }
  return out;
}

std::vector<Listener> own_listeners() {
  std::vector<Listener> out;
  for (std::string_view name : {"tcp", "tcp6", "udp", "udp6"}) {
    std::ifstream table("/proc/net/" + std::string(name));
    for (Listener& l : parse_listeners(table, name.starts_with("tcp") ? "TCP" : "UDP"))
      out.push_back(std::move(l));
  }
  return out;
}

}  // namespace kubus::sockets
