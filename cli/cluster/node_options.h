// The options of `up` and `join` that concern this machine's node.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "agents/machine/setup/places.h"
#include "cli/command/verb.h"

namespace kubus::cli {

// Whether the node runs when the command returns.
void declare_wait_option(Options* options);

std::optional<std::string> text_given(const Invocation& call, const char* option);
std::optional<uint16_t> port_given(const Invocation& call, const char* option);

RequestedIngress requested_ingress(const Invocation& call);

}  // namespace kubus::cli
