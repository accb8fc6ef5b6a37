// The audit log's rows: written to the tables beside batches, and not part of the history.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/result.h"

namespace kubus::store {

struct AuditPut {
  std::string key;
  Buffer value;  // empty: erased
};

// Read with every write of the tables and by State::flush(). A process that is killed may lose the
// last rows.
struct AuditSource {
  std::function<std::vector<AuditPut>()> take;
  std::function<bool()> has_puts;
  // Whether replies wait for rows, which are then written at once.
  std::function<bool()> is_urgent = {};
  // Gets the result of the write that has the rows of the last take().
  std::function<void(const Status&)> on_written = {};
};

}  // namespace kubus::store
