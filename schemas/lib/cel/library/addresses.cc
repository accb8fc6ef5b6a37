// IP addresses and CIDR ranges.
#include <arpa/inet.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "schemas/lib/cel/functions.h"
#include "schemas/lib/cel/text.h"

namespace kubus::cel {
namespace {

// An address, or with `range` a CIDR.
struct Network : Opaque {
  std::string_view type_name() const override { return range ? "net.CIDR" : "net.IP"; }
  bool equals(const Opaque& other) const override {
    const auto& o = static_cast<const Network&>(other);
    return v6 == o.v6 && bits == o.bits && octets == o.octets;
  }
  size_t size() const override { return (bits + 7) / 8; }
  unsigned width() const { return v6 ? 128 : 32; }

  Network masked(unsigned length) const {
    Network out = *this;
    for (unsigned bit = length; bit < 128; ++bit)
      out.octets[bit / 8] &= static_cast<uint8_t>(~(0x80 >> bit % 8));
    return out;
  }

  bool contains(const Network& other) const {
    return v6 == other.v6 && bits <= other.bits && masked(bits).octets == other.masked(bits).octets;
  }

  std::array<uint8_t, 16> octets{};
  bool v6 = false, range = false;
  unsigned bits = 0;
};

const Network& network_in(const Value& value) {
  return static_cast<const Network&>(value.opaque());
}

Value parse_address(std::string_view text, bool kubernetes) {
  constexpr std::array<uint8_t, 12> kMapped{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xFF, 0xFF};
  Network out;
  out.v6 = text.find(':') != text.npos;
  if (out.v6 && text.find('%') != text.npos)
    return Value::error(
        fmt::format("IP address {} with zone value is not allowed", in_quotes(text)));
  if (text.find('\0') != text.npos ||
      inet_pton(out.v6 ? AF_INET6 : AF_INET, std::string(text).c_str(), out.octets.data()) != 1)
    return Value::error(
        fmt::format("IP Address {} parse error during conversion from string", in_quotes(text)));
  if (out.v6 && std::equal(kMapped.begin(), kMapped.end(), out.octets.begin())) {
    if (kubernetes || text.find('.') != text.npos)
      return Value::error(
          fmt::format("IPv4-mapped IPv6 address {} is not allowed", in_quotes(text)));
    out.octets = {out.octets[12], out.octets[13], out.octets[14], out.octets[15]};
    out.v6 = false;
  }
  out.bits = out.width();
  return make_opaque<Network>(out);
}

Value parse_range(std::string_view text) {
  auto parts = split_text(text, '/', 2);
  Value address = parse_address(parts[0], true);
  auto bits = parts.size() == 2 ? parse_integer<uint8_t>(parts[1]) : std::nullopt;
  if (address.is_error() || !bits || *bits > network_in(address).width() ||
      std::to_string(*bits) != parts[1]) {
    return Value::error(fmt::format("network address parse error during conversion from string: {}",
                                    address.is_error() ? address.text() : "invalid prefix length"));
  }
  Network out = network_in(address);
  out.range = true;
  out.bits = *bits;
  return make_opaque<Network>(out);
}

std::string network_text(const Network& network) {
  char buffer[INET6_ADDRSTRLEN] = {};
  inet_ntop(network.v6 ? AF_INET6 : AF_INET, network.octets.data(), buffer, sizeof buffer);
  std::string text = buffer;
  const auto& o = network.octets;
  // The C library writes "::1.2.3.4".
  if (network.v6 && text.find('.') != text.npos)
    text = fmt::format("::{:x}:{:x}", o[12] << 8 | o[13], o[14] << 8 | o[15]);
  return network.range ? fmt::format("{}/{}", text, network.bits) : text;
}

Value has_scope(const Call& c) {
  const Network& ip = c.opaque<Network>();
  const auto& o = ip.octets;
  using Octets = std::array<uint8_t, 16>;
  bool unspecified = o == Octets{};
  bool loopback = ip.v6 ? ip.masked(120).octets == Octets{} && o[15] == 1 : o[0] == 127;
  bool link_local = ip.v6 ? o[0] == 0xFE && (o[1] & 0xC0) == 0x80 : o[0] == 169 && o[1] == 254;
  bool multicast = ip.v6 ? o[0] == 0xFF : (o[0] & 0xF0) == 0xE0;
  bool broadcast = !ip.v6 && o == Octets{255, 255, 255, 255};
  const std::string& name = c.node.name;
  if (name == "isUnspecified") return Value::of_bool(unspecified);
  if (name == "isLoopback") return Value::of_bool(loopback);
  if (name == "isLinkLocalUnicast") return Value::of_bool(link_local);
  if (name == "isLinkLocalMulticast")
    return Value::of_bool(multicast &&
                          (ip.v6 ? (o[1] & 0x0F) == 2 : o[0] == 224 && o[1] == 0 && o[2] == 0));
  return Value::of_bool(!unspecified && !loopback && !link_local && !multicast && !broadcast);
}

Value range_contains(const Call& c) {
  Value other = c[1];
  if (other.is(Kind::kString))
    other = c.node.name == "containsIP" ? parse_address(other.text(), c.kubernetes)
                                        : parse_range(other.text());
  return other.is_error() ? other : Value::of_bool(c.opaque<Network>().contains(network_in(other)));
}

}  // namespace

void add_addresses(Functions& f) {
  f.add(
      "ip(string) net:IP", [](const Call& c) { return parse_address(c[0].text(), c.kubernetes); },
      Cost::kParse);
  f.add(
      "isIP(string) bool",
      [](const Call& c) {
        return Value::of_bool(!parse_address(c[0].text(), c.kubernetes).is_error());
      },
      Cost::kParse);
  f.add(
      "ip:isCanonical(string) bool",
      [](const Call& c) {
        Value ip = parse_address(c[0].text(), c.kubernetes);
        return ip.is_error() ? ip : Value::of_bool(network_text(network_in(ip)) == c[0].text());
      },
      Cost::kParseTwice);
  f.add("net:IP.family() int",
        [](const Call& c) { return Value::of_int(c.opaque<Network>().v6 ? 6 : 4); });
  f.add_for("Unspecified Loopback LinkLocalUnicast LinkLocalMulticast GlobalUnicast",
            "net:IP.is$() bool", has_scope);
  f.add_for("net:IP net:CIDR", "string($) string",
            [](const Call& c) { return Value::of_string(network_text(c.opaque<Network>())); });
  f.add(
      "cidr(string) net:CIDR", [](const Call& c) { return parse_range(c[0].text()); },
      Cost::kParse);
  f.add(
      "isCIDR(string) bool",
      [](const Call& c) { return Value::of_bool(!parse_range(c[0].text()).is_error()); },
      Cost::kParse);
  f.add_for("string net:IP", "net:CIDR.containsIP($) bool", range_contains, Cost::kContainsIp);
  f.add_for("string net:CIDR", "net:CIDR.containsCIDR($) bool", range_contains,
            Cost::kContainsCidr);
  f.add("net:CIDR.prefixLength() int",
        [](const Call& c) { return Value::of_int(c.opaque<Network>().bits); });
  f.add("net:CIDR.masked() net:CIDR", [](const Call& c) {
    return make_opaque<Network>(c.opaque<Network>().masked(c.opaque<Network>().bits));
  });
  f.add("net:CIDR.isMask() bool", [](const Call& c) {
    const Network& network = c.opaque<Network>();
    return Value::of_bool(network.masked(network.bits).octets == network.octets);
  });
  f.add("net:CIDR.ip() net:IP", [](const Call& c) {
    Network ip = c.opaque<Network>();
    ip.range = false;
    ip.bits = ip.width();
    return make_opaque<Network>(ip);
  });
}

}  // namespace kubus::cel
