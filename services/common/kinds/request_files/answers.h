// A node's answers to kept::kRequests, kept::kCalls and kept::kAccessLog, from its files. Blocks on
// the disk.
#pragma once

#include "services/common/kinds/calls/figures.h"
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
// The same for calls, by namespace and with up to 8 MiB. The query's owner is the calling workload
// or Pod, or the called Service.
std::string read_calls(const std::string& dir, const Inquiry& inquiry);
// The same for the records of earlier answers, in place of files.
std::string sum_figures(std::string_view records, const Inquiry& inquiry);
std::string sum_calls(std::string_view records, const Inquiry& inquiry);
// Returns the row to which a sum adds that place. Beyond 64 rows, a Pod's addresses share one.
calls::Tally& row_for(calls::Place place, calls::Figures* sum);
// Returns the first page of the lines after `since_ns`; "": there are none. With `tail_lines`, it
// starts so many lines before the end of the range.
std::string read_access_log(const std::string& dir, const Inquiry& inquiry);

}  // namespace kubus::requests
