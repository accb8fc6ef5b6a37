// Asks the nodes for the logs, requests, calls and usage of a range, with one reader's rights.
// Blocks.
#pragma once

#include <set>
#include <string>

#include "services/history/inquiry/exported_output.h"
#include "services/history/kept/gauges.h"
#include "services/history/records/file/file.h"

namespace kubus::recording {

struct RecorderOptions {
  std::string ns;  // "": all, and the usage of the nodes too
  inquiry::EventSpan revisions;
  int64_t since_ns = 0, until_ns = 0;
  inquiry::SecretMasks* masks = nullptr;  // null: no logs are recorded
};

struct Recorded {
  archive::Attachments attachments;
  std::set<std::string> missing;  // a line for each node, Pod or right that is missing from them
};

// kBadRequest: the range has too much of them.
Result<Recorded> record_nodes(inquiry::Source& source, kept::Fetch fetch,
                              const RecorderOptions& options);

}  // namespace kubus::recording
