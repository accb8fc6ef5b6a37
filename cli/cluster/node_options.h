// The options of `up` and `join` that concern this machine's node.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "agents/machine/setup/places.h"
#include "cli/command/verb.h"

namespace kubus::cli {

void declare_node_options(Options* options);
// Whether the node runs when the command returns.
void declare_wait_option(Options* options);

std::optional<std::string> text_given(const Invocation& call, const char* option);
std::optional<uint16_t> port_given(const Invocation& call, const char* option);

// kBadRequest: --ingress is neither on nor off, or on although there is no `node`.
Status check_ingress(const Invocation& call, bool node);
RequestedIngress requested_ingress(const Invocation& call);

// Sets the options that only the node's own programs use. kBadRequest names the malformed one.
Status take_node_options(const Invocation& call, ClusterConfig* config);

}  // namespace kubus::cli
