// The options of `up` and `join` that concern this machine's node.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "agents/machine/interface/commands.h"
#include "agents/machine/setup/places.h"

namespace kubus::machine::commands {

std::optional<std::string> text_given(const Command& call, const char* option);
std::optional<uint16_t> port_given(const Command& call, const char* option);

RequestedIngress requested_ingress(const Command& call);

}  // namespace kubus::machine::commands
