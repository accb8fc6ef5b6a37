// Combines Compose files, and services with those that they extend.
#pragma once

#include "cli/compose/node.h"

namespace kubus::cli::compose {

// Lays `later` over `base`: maps are merged, lists appended, and entries for the same variable or
// path replaced. Commands and scalars are replaced as a whole. "!reset" removes a value, and
// "!override" replaces it.
void merge_file(Node* base, const Node& later);
void merge_service(Node* base, const Node& later);
// Removes the values with "!reset" that had nothing to reset.
void drop_resets(Node* node);

// Returns a map, also of a list with entries "NAME=value" or "NAME".
Node as_map(const Node& node);

}  // namespace kubus::cli::compose
