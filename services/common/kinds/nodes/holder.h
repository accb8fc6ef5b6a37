// The annotations with which machines agree on which of them runs as a node. A clone of a disk has
// the node's credentials, so the bus and the store can't tell it from the original. Pure.
#pragma once

#include <string_view>

namespace kubus::nodes {

// These three name a machine as ADDRESS/BOOT-ID. The holder runs as the node. A candidate has
// started as the same node, and waits for the holder's answer, which makes it the refused machine.
inline constexpr const char* kHolder = "kubus.io/holder";
inline constexpr const char* kCandidate = "kubus.io/holder-candidate";
inline constexpr const char* kRefusedMachine = "kubus.io/refused-machine";
// The start of the node's outage during which the holder took over, in Unix seconds.
inline constexpr const char* kHolderOutage = "kubus.io/holder-outage";

inline std::string_view address_of_machine(std::string_view machine) {
  return machine.substr(0, machine.find('/'));
}

}  // namespace kubus::nodes
