#include "services/gateway/api/format.h"

#include <algorithm>
#include <boost/json.hpp>
#include <string_view>

#include "schemas/lib/base/strings.h"
#include "schemas/lib/schema/custom_info.h"
#include "schemas/lib/writer/object_writer.h"

namespace kubus::gateway {
namespace {

namespace json = boost::json;

std::vector<std::string_view> split_views(std::string_view text, char by) {
  std::vector<std::string_view> out;
  while (!text.empty()) {
    std::string_view part = trimmed(take_until(&text, by), " ");
    if (!part.empty()) out.push_back(part);
  }
  return out;
}

constexpr std::string_view kYaml = "application/yaml";

bool is_json(std::string_view type) {
  return type == "application/json" || type == "*/*" || type == "application/*";
}

// Returns the format for one media range of an Accept header; nullopt if it is not supported.
std::optional<Format> format_for(std::string_view range, Format format, bool even_protobuf) {
  std::vector<std::string_view> parts = split_views(range, ';');
  if (parts.empty()) return std::nullopt;
  bool protobuf = even_protobuf && parts[0] == "application/vnd.kubernetes.protobuf";
  if (!is_json(parts[0]) && parts[0] != kYaml && !protobuf) return std::nullopt;
  std::string_view as, group, version;
  for (size_t i = 1; i < parts.size(); ++i) {
    if (parts[i].starts_with("as=")) as = parts[i].substr(3);
    if (parts[i].starts_with("g=")) group = parts[i].substr(2);
    if (parts[i].starts_with("v=")) version = parts[i].substr(2);
  }
  if (as.empty()) return format;
  bool table = as == "Table" && !protobuf;
  if (!table && as != "PartialObjectMetadata" && as != "PartialObjectMetadataList")
    return std::nullopt;
  format.shape = table ? Shape::kTable : Shape::kPartial;
  format.beta = table && version == "v1beta1";
  if (group != "meta.k8s.io" || (version != "v1" && !format.beta)) return std::nullopt;
  return format;
}

std::string columns_json(const schema::KindInfo& kind) {
  json::array out;
  for (const schema::Column& c : kind.columns) {
    out.push_back(json::object{{"name", c.name},
                               {"type", c.type},
                               {"format", c.format},
                               {"description", c.description},
                               {"priority", c.priority}});
  }
  return json::serialize(out);
}

std::string list_head(const std::string& kind, const std::string& api_version,
                      const ListMeta* meta) {
  return "{\"kind\":\"" + kind + "\",\"apiVersion\":\"" + api_version + "\"," +
         (meta ? "\"metadata\":" + write_list_meta(*meta) + "," : "");
}

std::string table_begin(const Format& format, bool columns, const ListMeta* meta) {
  return list_head("Table", format.beta ? "meta.k8s.io/v1beta1" : "meta.k8s.io/v1", meta) +
         "\"columnDefinitions\":" + (columns ? columns_json(*format.kind) : "null") + ",\"rows\":[";
}

// The Table of one object.
std::string table_json(const Format& format, bool columns, Revision revision,
                       const std::string& row) {
  ListMeta meta{revision, "", {}};
  return table_begin(format, columns, &meta) + row + "]}";
}

writer::ObjectWriter writer_of(const Format& format, int64_t now) {
  using writer::Form, writer::RowObject;
  Form form = format.shape == Shape::kTable     ? Form::kRow
              : format.shape == Shape::kPartial ? Form::kMetadata
                                                : Form::kObject;
  RowObject included = format.include == Include::kNone     ? RowObject::kNone
                       : format.include == Include::kObject ? RowObject::kWhole
                                                            : RowObject::kMetadata;
  return {*format.kind, form, included, now};
}

}  // namespace

Result<Format> negotiate(const HttpRequest& request, const schema::KindInfo* kind) {
  bool has_table = kind && !kind->columns.empty();
  Format format{.kind = kind};
  std::string include = request.query_value("includeObject");
  if (include == "None") format.include = Include::kNone;
  if (include == "Object") format.include = Include::kObject;
  std::string accept = request.header("accept");
  if (accept.empty()) return format;
  // Go clients decode an answer by its Content-Type, so JSON serves those that ask for protobuf.
  for (bool even_protobuf : {false, true}) {
    for (std::string_view range : split_views(accept, ',')) {
      auto chosen = format_for(range, format, even_protobuf);
      if (chosen && (chosen->shape != Shape::kTable || has_table)) return *chosen;
    }
  }
  return Error(Code::kNotAcceptable,
               "only the following media types are accepted: application/json, application/yaml" +
                   std::string(has_table ? ", also as Table or PartialObjectMetadata" : "") +
                   "; the request accepts \"" + accept + "\"");
}

std::string list_kind_of(const schema::KindInfo& kind) {
  return kind.custom ? kind.custom->list_kind : kind.kind + "List";
}

bool prefers_yaml(const HttpRequest& request) {
  std::string accept = request.header("accept");
  for (std::string_view range : split_views(accept, ',')) {
    std::string_view type = range.substr(0, range.find(';'));
    if (type == kYaml || is_json(type)) return type == kYaml;
  }
  return false;
}

std::string write_object(const Object& object, const Format& format, int64_t now) {
  return write_frame_object(object, format, true, now);
}

std::string write_items(const std::vector<Object>& items, const Format& format, int64_t now) {
  std::string out;
  writer::ObjectWriter writer = writer_of(format, now);
  for (const Object& item : items) {
    if (!out.empty()) out += ',';
    writer.write(item, &out);
  }
  return out;
}

std::string write_list(const std::vector<Object>& items, const ListMeta& meta, const Format& format,
                       int64_t now) {
  return write_list_begin(format, &meta) + write_items(items, format, now) + "]}";
}

std::string write_list_begin(const Format& format, const ListMeta* meta) {
  if (format.shape == Shape::kTable) return table_begin(format, true, meta);
  bool partial = format.shape == Shape::kPartial;
  return list_head(partial ? "PartialObjectMetadataList" : list_kind_of(*format.kind),
                   partial ? "meta.k8s.io/v1" : format.kind->api_version(), meta) +
         "\"items\":[";
}

std::string write_list_meta(const ListMeta& meta) {
  json::object o{{"resourceVersion", std::to_string(meta.revision.value())}};
  if (!meta.continue_token.empty()) o["continue"] = meta.continue_token;
  if (meta.remaining) o["remainingItemCount"] = *meta.remaining;
  return json::serialize(o);
}

std::string write_frame_object(const Object& object, const Format& format, bool columns,
                               int64_t now) {
  std::string text;
  writer_of(format, now).write(object, &text);
  if (format.shape != Shape::kTable) return text;
  return table_json(format, columns, object.revision(), text);
}

std::string write_bookmark(Revision revision, bool initial_end, const Format& format) {
  json::object metadata{{"resourceVersion", std::to_string(revision.value())}};
  if (initial_end) metadata["annotations"] = {{"k8s.io/initial-events-end", "true"}};
  json::object body{{"metadata", metadata}};
  if (format.shape == Shape::kPartial) {
    body["kind"] = "PartialObjectMetadata";
    body["apiVersion"] = "meta.k8s.io/v1";
  } else {
    body["kind"] = format.kind->kind;
    body["apiVersion"] = format.kind->api_version();
  }
  if (format.shape != Shape::kTable) return json::serialize(body);
  std::string row = "{\"cells\":[],\"object\":" + json::serialize(body) + "}";
  return table_json(format, false, revision, row);
}

}  // namespace kubus::gateway
