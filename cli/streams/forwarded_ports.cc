#include "cli/streams/forwarded_ports.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/numbers.h"

namespace kubus::cli {
namespace {

const boost::json::value* tcp_port_in(const boost::json::array& ports,
                                      const boost::json::value& wanted) {
  const auto* found = std::ranges::find_if(ports, [&](const boost::json::value& port) {
    std::string_view protocol = text_in(port, "protocol");
    return (protocol.empty() || protocol == "TCP") &&
           value_in(port, wanted.is_string() ? "name" : "port") == wanted;
  });
  return found == ports.end() ? nullptr : found;
}

Result<uint16_t> container_port(const boost::json::value& pod, const boost::json::value& name) {
  for (const char* list : {"containers", "initContainers"}) {
    for (const boost::json::value& container : array_in(object_in(pod, "spec"), list)) {
      if (const auto* port = tcp_port_in(array_in(container, "ports"), name))
        return static_cast<uint16_t>(number_in(port, "containerPort"));
    }
  }
  return Error(Code::kBadRequest,
               fmt::format("pod/{} has no TCP port named \"{}\"",
                           text_in(object_in(pod, "metadata"), "name"), name.get_string().c_str()));
}

}  // namespace

Result<PortArgument> parse_port_argument(const std::string& text) {
  size_t colon = text.find(':');
  std::string remote = colon == std::string::npos ? text : text.substr(colon + 1);
  Error invalid(Code::kBadRequest, fmt::format("\"{}\" must be LOCAL:REMOTE or a port", text));
  PortArgument out;
  if (colon != std::string::npos) {
    out.local = colon == 0 ? uint16_t{0} : parse_integer<uint16_t>(text.substr(0, colon));
    if (!out.local) return invalid;
  }
  if (std::ranges::any_of(remote, [](unsigned char c) { return std::isalpha(c) != 0; })) {
    out.remote = remote;
    return out;
  }
  int64_t number = parse_integer<uint16_t>(remote).value_or(0);
  if (number == 0) return invalid;
  out.remote = number;
  return out;
}

Result<PortPair> resolve_ports(const PortArgument& argument, const boost::json::value& service,
                               const std::function<Result<boost::json::value>()>& pod) {
  const boost::json::object& spec = object_in(service, "spec");
  boost::json::value target = argument.remote;
  std::optional<uint16_t> local = argument.local;
  if (const auto* port = tcp_port_in(array_in(spec, "ports"), argument.remote)) {
    local = local.value_or(static_cast<uint16_t>(number_in(port, "port")));
    // Clients of a headless Service connect to the Pod with the Service's number.
    bool direct = text_in(spec, "clusterIP") == "None" || value_in(port, "targetPort").is_null();
    target = value_in(port, direct ? "port" : "targetPort");
  }
  if (target.is_string()) {
    auto whole = pod();
    if (!whole) return whole.error();
    auto number = container_port(*whole, target);
    if (!number) return number.error();
    target = *number;
  }
  auto remote = static_cast<uint16_t>(target.to_number<int64_t>());
  return PortPair{local.value_or(remote), remote};
}

}  // namespace kubus::cli
