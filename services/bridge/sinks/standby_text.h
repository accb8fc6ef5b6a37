// What messages about Problems say of standbys and failovers. Pure.
#pragma once

#include <optional>
#include <vector>

#include "services/bridge/sinks/message.h"
#include "services/bridge/sinks/targets.h"

namespace kubus::bridge {

// For a lost node: appends which claims fail over by themselves, and the command for the others,
// with the ages of their copies. Claims of hidden namespaces get no name.
void add_standbys(const std::vector<Object>& all, const TargetContext& context, Message* message);

// Returns the VolumeStandby or VolumeMove that has the details of the message's Problem.
std::optional<ObjectKey> storage_witness_of(const Message& message);
// Inserts those details.
void add_storage_details(const Object& witness, int64_t now_ns, Message* message);

}  // namespace kubus::bridge
