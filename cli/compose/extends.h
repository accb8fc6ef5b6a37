// Completes services with the services that they extend.
#pragma once

#include <functional>
#include <string>

#include "cli/compose/node.h"

namespace kubus::cli::compose {

// Returns the content of a Compose file, with its variables replaced.
using ReadFile = std::function<Result<Node>(const std::string& path)>;

// Resolves `extends` in the services of a file. Names are looked up in that file, then in
// `earlier`, the files before it. Relative paths of a service from another folder keep their
// meaning.
Status extend_services(Node* file, const Node& earlier, const std::string& directory,
                       const ReadFile& read);

}  // namespace kubus::cli::compose
