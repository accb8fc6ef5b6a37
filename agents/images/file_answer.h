// Sends a file, or a part of it, as the answer to a request, as fast as the client takes it.
#pragma once

#include <memory>
#include <string>

#include "services/common/kinds/registry/range.h"
#include "services/common/net/http/http.h"

namespace kubus::images {

// Answers 404 if the file can't be read, and 416 if it ends before the range.
void answer_with_file(std::shared_ptr<http::Exchange> exchange, const std::string& path,
                      Range range, http::Headers headers);

}  // namespace kubus::images
