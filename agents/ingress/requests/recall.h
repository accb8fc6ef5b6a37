// Reads the figures that this node keeps, for a new leader of the controllers. Loop thread only.
#pragma once

#include <string>

#include "services/common/kinds/test_requests/exchange.h"

namespace kubus::ingress {

void recall_figures(bus::Ports ports, const std::string& directory, const std::string& node,
                    const test_requests::Recall& range, test_requests::RespondFigures respond);

}  // namespace kubus::ingress
