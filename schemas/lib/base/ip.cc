#include "schemas/lib/base/ip.h"

#include <arpa/inet.h>

#include <algorithm>

#include "schemas/lib/base/numbers.h"

namespace kubus::ip {

std::string_view name_of(Family family) {
  return family == Family::kV6 ? "IPv6" : "IPv4";
}

Family family_named(std::string_view name) {
  return name == "IPv6" ? Family::kV6 : Family::kV4;
}

Family family_of(std::string_view text) {
  return text.find(':') == std::string_view::npos ? Family::kV4 : Family::kV6;
}

uint8_t socket_family(Family family) {
  return family == Family::kV6 ? AF_INET6 : AF_INET;
}

int bits_of(Family family) {
  return family == Family::kV6 ? 128 : 32;
}

std::optional<Address> parse_address(std::string_view text) {
  // inet_pton() stops at a zero byte.
  if (text.find('\0') != std::string_view::npos) return std::nullopt;
  Family family = family_of(text);
  in6_addr bytes{};
  if (::inet_pton(socket_family(family), std::string(text).c_str(), &bytes) != 1)
    return std::nullopt;
  return from_bytes(&bytes, static_cast<size_t>(bits_of(family) / 8));
}

std::optional<Range> parse_range(std::string_view cidr) {
  size_t slash = cidr.find('/');
  auto address = parse_address(cidr.substr(0, slash));
  if (!address || slash == std::string_view::npos) return std::nullopt;
  int bits = parse_integer<int>(cidr.substr(slash + 1)).value_or(-1);
  if (bits < 0 || bits > bits_of(address->family)) return std::nullopt;
  return network_of(*address, bits);
}

Range network_of(const Address& address, int bits) {
  int host_bits = bits_of(address.family) - bits;
  Number host = host_bits == 0 ? 0 : ~Number{0} >> (bits_of(Family::kV6) - host_bits);
  return {{address.family, address.number & ~host}, {address.family, address.number | host}};
}

std::string text_of(const Address& address) {
  char out[INET6_ADDRSTRLEN];
  return ::inet_ntop(socket_family(address.family), bytes_of(address).data(), out, sizeof out);
}

std::string canonical(std::string_view text, Family family) {
  auto address = parse_address(text);
  if (!address || address->family != family) return "";
  return family == Family::kV4 ? std::string(text) : text_of(*address);  // IPv4 has one spelling
}

std::string with_port(const std::string& address, int port) {
  return (family_of(address) == Family::kV6 ? "[" + address + "]" : address) + ":" +
         std::to_string(port);
}

std::string cidr_of(const Range& range) {
  return text_of(range.first) + "/" + std::to_string(bits_of(range));
}

int bits_of(const Range& range) {
  int bits = bits_of(range.family());
  for (Number host = range.first.number ^ range.last.number; host != 0; host >>= 1) --bits;
  return bits;
}

std::vector<uint8_t> bytes_of(const Address& address) {
  std::vector<uint8_t> out(static_cast<size_t>(bits_of(address.family) / 8));
  for (size_t i = 0; i < out.size(); ++i)
    out[i] = static_cast<uint8_t>(address.number >> 8 * (out.size() - 1 - i));
  return out;
}

Address from_bytes(const void* bytes, size_t size) {
  if (size != sizeof(in_addr) && size != sizeof(in6_addr)) return {};
  Address out{size == sizeof(in_addr) ? Family::kV4 : Family::kV6, 0};
  for (size_t i = 0; i < size; ++i)
    out.number = out.number << 8 | static_cast<const uint8_t*>(bytes)[i];
  return out;
}

std::vector<Range> merged(std::vector<Range> ranges) {
  std::sort(ranges.begin(), ranges.end());
  std::vector<Range> out;
  for (const Range& r : ranges) {
    if (!out.empty() && (r.first <= out.back().last || r.first == out.back().last + 1)) {
      out.back().last = std::max(out.back().last, r.last);
    } else {
      out.push_back(r);
    }
  }
  return out;
}

std::vector<Range> without(const Range& whole, std::vector<Range> parts) {
  std::vector<Range> out;
  Address next = whole.first;
  for (const Range& part : merged(std::move(parts))) {
    if (part.last < next) continue;
    if (part.first > whole.last) break;
    if (part.first > next) out.push_back({next, part.first - 1});
    if (part.last >= whole.last) return out;
    next = part.last + 1;
  }
  out.push_back({next, whole.last});
  return out;
}

}  // namespace kubus::ip
