#include "cli/cluster/node_options.h"

namespace kubus::cli {

void declare_wait_option(Options* options) {
  options
      ->number("wait", "SECONDS", "Seconds to wait until the cluster is ready; 0: don't wait", 60)
      .range(0, INT32_MAX);
}

std::optional<std::string> text_given(const Invocation& call, const char* option) {
  if (!call.options.given(option)) return std::nullopt;
  return call.options.text(option);
}

std::optional<uint16_t> port_given(const Invocation& call, const char* option) {
  if (!call.options.given(option)) return std::nullopt;
  return static_cast<uint16_t>(call.options.number(option));
}

RequestedIngress requested_ingress(const Invocation& call) {
  std::optional<std::string> on = text_given(call, "ingress");
  return {.on = on ? std::optional(*on == "on") : std::nullopt,
          .http_port = port_given(call, "ingress-http-port"),
          .https_port = port_given(call, "ingress-https-port"),
          .all_addresses = text_given(call, "ingress-on-all-addresses") == "on"};
}

}  // namespace kubus::cli
