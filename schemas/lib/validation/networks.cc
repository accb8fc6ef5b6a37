// Addresses and networks as numbers.
#include "schemas/lib/base/ip.h"
#include "schemas/lib/validation/validation.h"

namespace kubus::validation {
namespace {

std::optional<ip::Range> parse_network(std::string_view text) {
  return check_cidr(text).empty() ? ip::parse_range(text) : std::nullopt;
}

}  // namespace

std::string canonical_ip(std::string_view s) {
  return ip::canonical(s, ip::family_of(s));
}

std::string canonical_cidr(std::string_view s) {
  auto network = parse_network(s);
  return network ? ip::cidr_of(*network) : "";
}

bool is_part_of(std::string_view part, std::string_view whole) {
  auto inner = parse_network(part), outer = parse_network(whole);
  return inner && outer && inner != outer && outer->contains(*inner);
}

}  // namespace kubus::validation
