// The node selectors of volumes and Pods. Pure.
#pragma once

#include "services/common/kinds/storage/storage.h"

namespace kubus::core::v1 {
struct NodeSelector;
}

namespace kubus::storage {

// Whether the node meets one of the terms. A null selector selects every node.
bool selects(const core::v1::NodeSelector* selector, const NodeView& node);

}  // namespace kubus::storage
