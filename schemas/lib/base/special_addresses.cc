#include "schemas/lib/base/special_addresses.h"

#include <algorithm>

#include "schemas/lib/base/range_list.h"

namespace kubus::ip {
namespace {

bool is_in(const std::vector<Range>& ranges, const Address& address) {
  return std::ranges::any_of(ranges, [&](const Range& r) { return r.contains(address); });
}

std::vector<Range> known_ranges(std::string_view text) {
  return parse_range_list(text).value_or(std::vector<Range>());
}

}  // namespace

Address unmapped(const Address& address) {
  static const auto kAtEnd = known_ranges("::/96,64:ff9b::/96,64:ff9b:1::/48");
  static const auto k6to4 = known_ranges("2002::/16");
  constexpr Number kIpv4Bits = 0xFFFF'FFFF, kMapped = 0xFFFF, kTranslated = 0xFFFF'0000;
  if (address.family == Family::kV4 || address.number <= 1) return address;
  Number head = address.number >> 32;
  if (head == kMapped || head == kTranslated || is_in(kAtEnd, address))
    return {Family::kV4, address.number & kIpv4Bits};
  if (is_in(k6to4, address)) return {Family::kV4, (address.number >> 80) & kIpv4Bits};
  return address;
}

std::string_view special_use_of(const Address& address) {
  static const auto kLoopback = known_ranges("127.0.0.0/8,::1/128");
  static const auto kLinkLocal = known_ranges(kLinkLocalRanges);
  static const auto kNoHost = known_ranges("0.0.0.0/8,::/128,224.0.0.0/3,ff00::/8");
  if (is_in(kLoopback, address)) return kLoopbackUse;
  if (is_in(kLinkLocal, address)) return kLinkLocalUse;
  return is_in(kNoHost, address) ? "an unspecified or multicast address" : "";
}

}  // namespace kubus::ip
