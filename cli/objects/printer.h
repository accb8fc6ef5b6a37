// Objects on standard output, in the format of -o.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "cli/command/verb.h"
#include "schemas/lib/jsonpath/jsonpath.h"
#include "schemas/lib/object.h"

namespace kubus::cli {

enum class Output : uint8_t { kTable, kWide, kYaml, kJson, kJsonPath, kName };

// -o
void add_output_option(Options* options);

// Returns the object as -o yaml shows it: with apiVersion and kind, and without managedFields.
boost::json::value document_of(const Object& object);

// Prints objects in one format, at once or as they change.
class ObjectPrinter {
 public:
  struct Columns {
    bool with_namespace = false;  // for kinds that have one
    bool with_kind = false;       // names are "pod/web"
    bool with_labels = false;
    bool with_headers = true;
  };
  // `format` must not be kJsonPath.
  ObjectPrinter(Output format, Columns columns) : format_(format), columns_(columns) {}
  // `format`: the value of -o. kBadRequest lists the formats.
  static Result<ObjectPrinter> create(const std::string& format, Columns columns);

  bool is_table() const { return format_ == Output::kTable || format_ == Output::kWide; }
  // Prints one document for all objects, their names, or a table for each run of one kind. A table
  // continues that of the previous call. `single`: a document has no list around its one object.
  Status print(const std::vector<Object>& objects, bool single, int64_t now_unix_seconds);
  // Continues the table, or starts one if its kind is another.
  void print_rows(const schema::KindInfo& kind, std::span<const Object> objects, int64_t now);

 private:
  Output format_ = Output::kTable;
  Columns columns_;
  jsonpath::Template template_;
  const schema::KindInfo* table_kind_ = nullptr;
  std::vector<size_t> widths_;  // of that table's columns
  bool printed_ = false;
};

// Prints a table, kTable or kWide, which has a heading even without objects.
void print_objects(const schema::KindInfo& kind, const std::vector<Object>& objects, Output output,
                   bool with_ns, int64_t now_unix_seconds);

// Returns a cell as a table shows it.
std::string cell_text(const boost::json::value& cell);

// Aligns cells in columns, three spaces apart. Counts code points of UTF-8.
std::string align(const std::vector<std::vector<std::string>>& rows);

}  // namespace kubus::cli
