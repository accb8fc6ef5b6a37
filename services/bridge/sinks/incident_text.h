// The words of the messages about an incident. Pure.
#pragma once

#include "services/bridge/sinks/incident.h"
#include "services/bridge/sinks/message.h"

namespace kubus::bridge {

// `latest` is the message for the latest event of the incident's Problem.
Message worded(Message latest, News news, const Incident& incident);

}  // namespace kubus::bridge
