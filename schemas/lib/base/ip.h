// IPv4 and IPv6 addresses and ranges as numbers. Pure.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace kubus::ip {

enum class Family : uint8_t { kV4, kV6 };
inline constexpr Family kFamilies[] = {Family::kV4, Family::kV6};

// "IPv4" or "IPv6", as in the API. Other names count as IPv4.
std::string_view name_of(Family family);
Family family_named(std::string_view name);
// The family of the text of a valid address or range.
Family family_of(std::string_view text);
// AF_INET or AF_INET6.
uint8_t socket_family(Family family);
// The length of an address: 32 or 128.
int bits_of(Family family);

__extension__ using Number = unsigned __int128;

// IPv4 addresses sort before IPv6 addresses.
struct Address {
  Family family = Family::kV4;
  Number number = 0;
  Address operator+(Number n) const { return {family, number + n}; }
  Address operator-(Number n) const { return {family, number - n}; }
  friend auto operator<=>(const Address&, const Address&) = default;
};

// Both ends have the same family.
struct Range {
  Address first, last;
  Family family() const { return first.family; }
  bool contains(const Address& address) const { return first <= address && address <= last; }
  bool contains(const Range& other) const { return first <= other.first && other.last <= last; }
  bool overlaps(const Range& other) const { return first <= other.last && other.first <= last; }
  friend auto operator<=>(const Range&, const Range&) = default;
};

// nullopt: the text isn't an address ("10.0.0.1") or a range in CIDR notation ("fd00::/8").
std::optional<Address> parse_address(std::string_view text);
std::optional<Range> parse_range(std::string_view cidr);
// The addresses that have the same first `bits`.
Range network_of(const Address& address, int bits);

std::string text_of(const Address& address);
// The usual spelling of an address; "" if the text isn't an address of that family.
std::string canonical(std::string_view text, Family family);
// "10.0.0.1:80" or "[fd00::1]:80".
std::string with_port(const std::string& address, int port);
// For networks: CIDR notation, and the number behind the slash.
std::string cidr_of(const Range& range);
int bits_of(const Range& range);

// The 4 or 16 bytes of an address in network order.
std::vector<uint8_t> bytes_of(const Address& address);
// 0.0.0.0 for other sizes.
Address from_bytes(const void* bytes, size_t size);

// Returns the same addresses as sorted ranges with gaps between them.
std::vector<Range> merged(std::vector<Range> ranges);
// Returns the addresses of `whole` that are in none of `parts`.
std::vector<Range> without(const Range& whole, std::vector<Range> parts);

}  // namespace kubus::ip
