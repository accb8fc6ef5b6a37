// A node's answers to kept::kRequests and kept::kAccessLog, from its files. Blocks on the disk.
#pragma once

#include "services/common/kinds/request_files/files.h"

namespace kubus::requests {

struct Inquiry {
  std::string ns;  // "": all
  kept::Query query;
  int64_t since_ns = 0;
  std::optional<int64_t> tail_lines;
};

// Returns records with the sums of the intervals that start in the range. If they would take more
// than 3 MiB, their steps are longer than the query's.
std::string read_figures(const std::string& dir, const Inquiry& inquiry);
// Returns the first page of the lines after `since_ns`; "": there are none. With `tail_lines`, it
// starts so many lines before the end of the range.
std::string read_access_log(const std::string& dir, const Inquiry& inquiry);

}  // namespace kubus::requests
