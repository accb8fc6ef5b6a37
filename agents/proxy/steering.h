// Keeps new connections away from dead machines, also after a start without a bus. Pure.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "agents/proxy/rules.h"

namespace kubus::proxy {

// Returns the frontends without the endpoints on these machines, except where none would remain.
std::vector<Frontend> avoiding(const std::set<ip::Range>& machines,
                               std::vector<Frontend> frontends);

using FrontendsByService = std::map<std::string, std::vector<Frontend>>;

// The copy on disk, in JSON. Reading returns nothing if the text isn't one.
std::string to_text(const FrontendsByService& all);
FrontendsByService frontends_from_text(std::string_view text);

}  // namespace kubus::proxy
