#include "services/common/host/node/pod_network/wireguard.h"

#include <algorithm>

#include "schemas/lib/base/numbers.h"

namespace kubus::pod_network {
namespace {

// 32 bytes in base64, in their only spelling: equal keys have equal texts.
bool is_wireguard_key(std::string_view text) {
  constexpr std::string_view kDigits =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  constexpr size_t kLength = 44;
  return text.size() == kLength && text.back() == '=' &&
         text.find_first_not_of(kDigits) == kLength - 1 && kDigits.find(text[kLength - 2]) % 4 == 0;
}

}  // namespace

bool is_wireguard_annotation(std::string_view key) {
  return key == kUnreachedAnnotation || std::ranges::count(kPeerAnnotations, key) > 0;
}

WireguardPeer parse_wireguard_peer(std::string_view key, std::string_view port,
                                   std::string_view tunnel_address,
                                   std::string_view local_address) {
  WireguardPeer out{std::string(key), parse_integer<uint16_t>(port).value_or(0),
                    ip::parse_address(tunnel_address), ip::parse_address(local_address)};
  bool in_range = out.tunnel_address && tunnel_range().contains(*out.tunnel_address);
  bool is_ipv4 = out.local_address && out.local_address->family == ip::Family::kV4;
  bool valid = is_wireguard_key(key) && out.port != 0 && (tunnel_address.empty() || in_range) &&
               (local_address.empty() || (is_ipv4 && in_range));
  return valid ? out : WireguardPeer();
}

WireguardPeer wireguard_peer_of(const Object& node) {
  auto text = [&](const char* key) { return node.annotation(key).value_or(""); };
  if (!node.annotation(kWireguardKeyAnnotation)) return {};
  return parse_wireguard_peer(text(kWireguardKeyAnnotation), text(kWireguardPortAnnotation),
                              text(kTunnelAddressAnnotation), text(kLocalAddressAnnotation));
}

ip::Range tunnel_range() {
  static const ip::Range kRange = ip::parse_range("198.19.0.0/16").value();
  return kRange;
}

}  // namespace kubus::pod_network
