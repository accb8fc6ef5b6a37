#include "cli/cluster/node_options.h"

#include <filesystem>

#include "schemas/lib/base/range_list.h"

namespace kubus::cli {
namespace {

// The setting can't be corrected once the cluster exists.
Status check_runtime_endpoint(const std::string& endpoint) {
  if (endpoint.empty()) return {};
  if (!endpoint.starts_with("unix:///"))
    return Error(Code::kBadRequest,
                 "--runtime-endpoint takes unix:///path, not \"" + endpoint + "\"");
  std::string path = endpoint.substr(std::string_view("unix://").size());
  std::error_code code;
  if (std::filesystem::is_socket(path, code)) return {};
  return Error(Code::kBadRequest,
               "--runtime-endpoint: there is no socket " + path + "; start the runtime first");
}

}  // namespace

void declare_node_options(Options* options) {
  options->text("node", "NAME", "Name of this machine's node (default: the host name)");
  options->text("ingress", "on|off",
                "Whether this node serves Ingresses (default: if haproxy is installed and the "
                "ports are free at first)");
  options->number("ingress-http-port", "PORT", "Port of the node for Ingresses over HTTP", 80)
      .range(0, UINT16_MAX);
  options->number("ingress-https-port", "PORT", "Port of the node for Ingresses over HTTPS", 443)
      .range(0, UINT16_MAX);
  options->text("ingress-trusted-proxies", "CIDR,…",
                "Proxies in front of this node whose X-Forwarded headers name the client and its "
                "scheme (default: none)");
  options->text("proxy-mode", "MODE",
                "How the node forwards packets to Services: nftables; iptables for kernels and "
                "tools that need it; ipvs, which lacks some features",
                "nftables");
  options->text("network", "MODE",
                "How Pods reach those of other machines: auto (directly on one segment, else over "
                "VXLAN), vxlan, or none to install a CNI plugin of your choice",
                "auto");
  options->text("runtime-endpoint", "ENDPOINT",
                "CRI socket of an existing container runtime (default: a private containerd)");
  options->list("kubelet-arg", "NAME=VALUE",
                "Another option for this machine's kubelet, such as image-gc-high-threshold=90; "
                "can be repeated. `kubus-kubelet --help` lists them");
}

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
          .https_port = port_given(call, "ingress-https-port")};
}

Status check_ingress(const Invocation& call, bool node) {
  std::string proxies = text_given(call, "ingress-trusted-proxies").value_or("");
  if (!proxies.empty() && (!ip::parse_range_list(proxies) || proxies.find('-') != proxies.npos))
    return Error(Code::kBadRequest,
                 "--ingress-trusted-proxies takes networks such as "
                 "10.0.0.0/8,192.0.2.1/32, not \"" +
                     proxies + "\"");
  std::optional<std::string> on = text_given(call, "ingress");
  if (on && *on != "on" && *on != "off")
    return Error(Code::kBadRequest, "--ingress takes on or off, not \"" + *on + "\"");
  if (on != "on" || node) return {};
  return Error(Code::kBadRequest, "--ingress on needs a node, but this machine runs no Pods");
}

Status take_node_options(const Invocation& call, ClusterConfig* config) {
  if (Status s = check_proxy_mode(call.options.text("proxy-mode")); !s)
    return Error(Code::kBadRequest, "--proxy-mode " + s.error().message);
  if (Status s = check_network(call.options.text("network")); !s)
    return Error(Code::kBadRequest, "--network " + s.error().message);
  config->proxy_mode = call.options.text("proxy-mode");
  config->network = call.options.text("network");
  config->runtime_endpoint = call.options.text("runtime-endpoint");
  if (Status s = check_runtime_endpoint(config->runtime_endpoint); !s) return s;
  config->ingress_trusted_proxies = text_given(call, "ingress-trusted-proxies").value_or("");
  config->kubelet_args = call.options.list("kubelet-arg");
  return {};
}

}  // namespace kubus::cli
