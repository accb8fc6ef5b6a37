#include "agents/machine/commands/cluster/node_options.h"

namespace kubus::machine::commands {

std::optional<std::string> text_given(const Command& call, const char* option) {
  if (!call.options.given(option)) return std::nullopt;
  return call.options.text(option);
}

std::optional<uint16_t> port_given(const Command& call, const char* option) {
  if (!call.options.given(option)) return std::nullopt;
  return static_cast<uint16_t>(call.options.number(option));
}

RequestedIngress requested_ingress(const Command& call) {
  std::optional<std::string> on = text_given(call, "ingress");
  return {.on = on ? std::optional(*on == "on") : std::nullopt,
          .http_port = port_given(call, "ingress-http-port"),
          .https_port = port_given(call, "ingress-https-port"),
          .all_addresses = text_given(call, "ingress-on-all-addresses") == "on",
          .decides_ipv6 = call.options.given("ingress-ipv6")};
}

}  // namespace kubus::machine::commands
