// Objects on standard output, in the format of -o.
#pragma once

#include <string>
#include <vector>

#include "cli/command/verb.h"
#include "schemas/lib/object.h"

namespace kubus::cli {

enum class Output : uint8_t { kTable, kWide, kYaml, kJson, kName };

// -o; kBadRequest lists the formats.
void add_output_option(Options* options);
Result<Output> output_of(const Invocation& call);

// Prints objects of one kind as a table or names.
void print_objects(const schema::KindInfo& kind, const std::vector<Object>& objects, Output output,
                   bool with_ns, int64_t now_unix_seconds);
// YAML or JSON: one document for objects of any kinds.
bool is_document(Output output);
// `single`: the user named one object, which is printed without a list around it.
void print_document(const std::vector<Object>& objects, Output output, bool single);

// Aligns cells in columns, three spaces apart. Counts code points of UTF-8.
std::string align(const std::vector<std::vector<std::string>>& rows);

}  // namespace kubus::cli
