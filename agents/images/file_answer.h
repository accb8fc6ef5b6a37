// Sends a file, or a part of it, as the answer to a request, as fast as the client takes it.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "agents/images/range.h"
#include "services/common/net/http/http.h"

namespace kubus::images {

// Of one answer, while its client is slow.
constexpr size_t kMaxQueuedBytes = 1 << 20;

// Answers 404 if the file can't be read, and 416 if it ends before the range.
void answer_with_file(std::shared_ptr<http::Exchange> exchange, const std::string& path,
                      const Range& range, http::Headers headers);

}  // namespace kubus::images
