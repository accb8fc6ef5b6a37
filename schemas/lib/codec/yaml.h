// YAML and JSON files of manifests ⇄ values. Plain scalars are read as kubectl reads them, with the
// booleans of YAML 1.1; anchors and merge keys are resolved; a file may hold many documents.
#pragma once

#include <boost/json/value.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/result.h"
#include "schemas/lib/codec/codec.h"

namespace kubus::codec {

struct Document {
  json::value value;
  int line = 1;                   // where the document starts, from 1
  std::vector<Problem> problems;  // duplicate keys, with line
};

// Parses a file as it was saved: see decode_text(). Omits empty documents. kBadRequest "line 3,
// column 7: …" or "line 3: …" for malformed text. kTooLarge names the limit if an object, with its
// aliases expanded, is larger than a request or is nested too deeply.
Result<std::vector<Document>> parse_yaml(std::string_view bytes);
std::string to_yaml(const json::value& value);

}  // namespace kubus::codec
