#include "cli/objects/printer.h"

#include <unistd.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cctype>
#include <cstdio>
#include <iostream>
#include <map>

#include "cli/objects/resources.h"
#include "cli/output/pretty_json.h"
#include "cli/output/safe_output.h"
#include "schemas/lib/base/ascii.h"
#include "schemas/lib/base/json_reading.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/yaml.h"
#include "schemas/lib/schema/custom_info.h"
#include "schemas/lib/table/table.h"

namespace kubus::cli {
namespace {

namespace json = boost::json;

// Whether only a webhook could show the object in the version of its kind.
bool is_unconverted(const Object& object) {
  const schema::KindInfo& kind = object.kind();
  return kind.custom && kind.custom->conversion && object.api_version() != kind.api_version();
}

std::string labels_cell(const Object& object) {
  json::value metadata = codec::part_to_value(object.kind(), object.bytes(), "metadata");
  std::map<std::string, std::string> sorted;
  for (const auto& [key, value] : object_in(metadata, "labels"))
    sorted.emplace(key, bare_text(value));
  std::string out;
  for (const auto& [key, value] : sorted)
    out.append(out.empty() ? "" : ",").append(key).append("=").append(value);
  return out.empty() ? "<none>" : out;
}

json::value document(const std::vector<Object>& objects, bool single) {
  if (single && objects.size() == 1) return document_of(objects[0]);
  json::array items;
  for (const Object& o : objects) items.push_back(document_of(o));
  return json::object{{"apiVersion", "v1"}, {"kind", "List"}, {"items", std::move(items)}};
}

// Widens `widths` as needed.
std::string aligned(std::vector<std::vector<std::string>> rows, std::vector<size_t>* widths) {
  for (auto& row : rows) {
    for (std::string& cell : row) cell = printable(cell);
    widths->resize(std::max(widths->size(), row.size()));
    for (size_t i = 0; i < row.size(); ++i)
      (*widths)[i] = std::max((*widths)[i], count_code_points(row[i]));
  }
  std::string out;
  for (const auto& row : rows) {
    for (size_t i = 0; i < row.size(); ++i) {
      out += row[i];
      if (i + 1 < row.size()) out.append((*widths)[i] - count_code_points(row[i]) + 3, ' ');
    }
    out += '\n';
  }
  return out;
}

}  // namespace

json::value document_of(const Object& object) {
  std::string version = is_unconverted(object) ? object.api_version() : object.kind().api_version();
  json::object o{{"apiVersion", version}, {"kind", object.kind().kind}};
  json::value fields = codec::to_value(object.kind(), object.bytes());
  for (auto& member : fields.as_object())
    o.insert_or_assign(member.key(), std::move(member.value()));
  // `kubus history` shows better who changed which field.
  if (json::value* m = o.if_contains("metadata"); m && m->is_object())
    m->as_object().stable_erase("managedFields");
  return o;
}

std::string cell_text(const json::value& cell) {
  return cell.is_null() ? "<none>" : bare_text(cell);
}

void add_output_option(Options* options) {
  options->text("output,o", "FORMAT", "table, wide, yaml, json, name or jsonpath=TEMPLATE",
                "table");
}

Result<ObjectPrinter> ObjectPrinter::create(const std::string& format, Columns columns) {
  static const std::map<std::string, Output> kFormats = {
      {"", Output::kTable},    {"table", Output::kTable}, {"wide", Output::kWide},
      {"yaml", Output::kYaml}, {"json", Output::kJson},   {"name", Output::kName}};
  constexpr std::string_view kJsonPath = "jsonpath=";
  ObjectPrinter out(Output::kJsonPath, columns);
  if (auto known = kFormats.find(format); known != kFormats.end()) {
    out.format_ = known->second;
    return out;
  }
  if (!format.starts_with(kJsonPath) || format == kJsonPath) {
    return Error(
        Code::kBadRequest,
        "-o must be table, wide, yaml, json, name or jsonpath=TEMPLATE, not \"" + format + "\"");
  }
  auto parsed = jsonpath::Template::parse(format.substr(kJsonPath.size()));
  if (!parsed) return parsed.error();
  out.template_ = *std::move(parsed);
  return out;
}

Status ObjectPrinter::print(const std::vector<Object>& objects, bool single, int64_t now) {
  bool again = std::exchange(printed_, true);
  if (format_ == Output::kYaml) {
    std::cout << (again ? "---\n" : "") << codec::to_yaml(document(objects, single));
  } else if (format_ == Output::kJson) {
    std::cout << pretty_json(document(objects, single)) << "\n";
  } else if (format_ == Output::kJsonPath) {
    auto text = template_.render(document(objects, single));
    if (!text) return text.error();
    // Scripts write values to files this way.
    if (::isatty(STDOUT_FILENO) == 1) {
      std::cout << *text;
    } else {
      write_unescaped(stdout, *text);
    }
  } else if (format_ == Output::kName) {
    for (const Object& o : objects) std::cout << display_name(o.kind(), o.name()) << "\n";
  } else {
    for (auto first = objects.begin(); first != objects.end();) {
      auto end = std::find_if(first, objects.end(),
                              [&](const Object& o) { return o.kind() != first->kind(); });
      print_rows(first->kind(), {first, end}, now);
      first = end;
    }
  }
  return {};
}

void ObjectPrinter::print_rows(const schema::KindInfo& kind, std::span<const Object> objects,
                               int64_t now) {
  bool with_ns = columns_.with_namespace && kind.namespaced;
  auto shown = [&](const schema::Column& c) { return format_ == Output::kWide || c.priority == 0; };
  std::vector<std::vector<std::string>> rows;
  if (!schema::same_kind(table_kind_, &kind)) {
    if (std::exchange(table_kind_, &kind) != nullptr && columns_.with_headers) std::cout << "\n";
    widths_.clear();
    std::vector<std::string>& head = rows.emplace_back();
    if (with_ns) head.emplace_back("NAMESPACE");
    for (const schema::Column& c : kind.columns) {
      if (shown(c)) head.push_back(to_upper(c.name));
    }
    if (columns_.with_labels) head.emplace_back("LABELS");
    if (!columns_.with_headers) rows.clear();
  }
  table::RowBuilder builder(now);
  for (const Object& o : objects) {
    json::array cells = builder.cells(o);
    std::vector<std::string>& row = rows.emplace_back();
    if (with_ns) row.emplace_back(o.ns());
    for (size_t i = 0; i < cells.size() && i < kind.columns.size(); ++i) {
      if (!shown(kind.columns[i])) continue;
      bool prefixed = columns_.with_kind && kind.columns[i].name == "Name";
      if (is_unconverted(o) && !kind.columns[i].path.starts_with(".metadata."))
        cells[i] = "<unknown>";
      row.push_back(prefixed ? display_name(kind, o.name()) : cell_text(cells[i]));
    }
    if (columns_.with_labels) row.push_back(labels_cell(o));
  }
  std::cout << aligned(std::move(rows), &widths_);
  if (std::ranges::any_of(objects, is_unconverted)) {
    std::cerr << "note: some objects aren't stored as " << kind.api_version()
              << "; `-o yaml` shows them as they are stored, and `kubectl get` converts them\n";
  }
}

void print_objects(const schema::KindInfo& kind, const std::vector<Object>& objects, Output output,
                   bool with_ns, int64_t now) {
  ObjectPrinter(output, {.with_namespace = with_ns}).print_rows(kind, objects, now);
}

std::string align(const std::vector<std::vector<std::string>>& rows) {
  std::vector<size_t> widths;
  return aligned(rows, &widths);
}

}  // namespace kubus::cli
