// The option of programs that run on each machine of a replicated control plane, and elect one
// instance that works.
#pragma once

#include "bus/host/program.h"

namespace kubus::bus {

inline void declare_member_option(HostProgram* program) {
  program->options.text("member", "NAME", "Name of this machine in a replicated control plane");
}

// Sets `identity` of a component's options, and either `expects_no_rival` or, if others can take
// over, a shorter `lease_ttl`.
template <class ComponentOptions>
ComponentOptions as_candidate(const HostProgram& program, ComponentOptions options) {
  const std::string& member = program.values().text("member");
  options.identity = program.credentials().actor;
  options.expects_no_rival = member.empty();
  if (member.empty()) return options;
  options.identity += "@" + member;
  options.lease_ttl = std::chrono::seconds(6);
  return options;
}

}  // namespace kubus::bus
