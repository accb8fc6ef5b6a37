// The links from messages to the dashboard. Pure.
#pragma once

#include <string>

#include "services/bridge/sinks/message.h"

namespace kubus::bridge {

// Links the message to the view of its object at its moment. `dashboard`: "https://HOST:PORT/ui/";
// "" for no link. Names add only unreserved characters and %XX, so a link needs no further
// escaping.
void add_link(const std::string& dashboard, const schema::Registry& kinds, Message* message);

// Returns the link to the difference that the messages from `first` to `last` report; "" if they
// have no links.
std::string link_between(const Message& first, const Message& last);

}  // namespace kubus::bridge
