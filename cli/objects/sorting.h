// The order of `get --sort-by`. Pure.
#pragma once

#include <string>
#include <vector>

#include "schemas/lib/jsonpath/jsonpath.h"
#include "schemas/lib/object.h"

namespace kubus::cli {

// Accepts "{.metadata.name}", also without the braces or the first dot.
Result<jsonpath::Path> parse_sort_field(std::string text);

// Sorts each run of one kind by the field's first value. Objects without it come first. Numbers and
// quantities are compared by their amount, and so are the digits within texts: web-2 precedes
// web-10. Returns false if there are objects and none has the field. kInvalid: it is a list or a
// map.
Result<bool> sort_objects(const jsonpath::Path& field, std::vector<Object>* objects);

}  // namespace kubus::cli
