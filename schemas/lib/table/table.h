// Printer columns: one row of cells per object, as Kubernetes' server prints them. Used by the
// gateway (meta.v1 Table) and by the command line. Column definitions are KindInfo::columns.
#pragma once

#include <boost/json/array.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "schemas/lib/jsonpath/jsonpath.h"
#include "schemas/lib/object.h"

namespace kubus::table {

class Row;

// Creates the rows of one table.
class RowBuilder {
 public:
  // Ages are counted to this time.
  explicit RowBuilder(int64_t now_unix_seconds) : now_(now_unix_seconds) {}

  // The cells of `object`, one per KindInfo::columns, in that order: strings, integers and
  // booleans. Reads only the fields that the columns need. Rows of one kind in sequence are faster.
  boost::json::array cells(const Object& object);

 private:
  int64_t now_;
  const schema::KindInfo* kind_ = nullptr;  // of the last object
  void (*fill_)(Row&) = nullptr;            // sets its computed cells
  // The fields on the way to that of each column; none: the cell is computed.
  std::vector<std::vector<const schema::FieldInfo*>> steps_;
  // Of a custom kind, the path of each column; nullopt: it is malformed.
  std::vector<std::optional<jsonpath::Path>> paths_;
};

// "5s", "12m", "3h20m", "2d4h", "3y": as kubectl shows durations.
std::string human_duration(int64_t seconds);

}  // namespace kubus::table
