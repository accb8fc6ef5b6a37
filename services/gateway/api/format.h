// The form in which a client wants objects, and writing them in it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

enum class Shape : uint8_t { kObject, kTable, kPartial };
// The part of an object that a Table's row includes.
enum class Include : uint8_t { kNone, kMetadata, kObject };

struct Format {
  const schema::KindInfo* kind = nullptr;  // with the version in which objects are written
  Shape shape = Shape::kObject;
  Include include = Include::kMetadata;
  bool beta = false;  // a Table is in meta.k8s.io/v1beta1
  friend auto operator<=>(const Format&, const Format&) = default;
};

// Chooses by the Accept header and includeObject. `kind` is that of the answer; null: it is no
// object. A client that accepts only protobuf gets JSON. kNotAcceptable if the client accepts
// nothing that can be written.
Result<Format> negotiate(const HttpRequest& request, const schema::KindInfo* kind);

// Returns true if the client prefers YAML to JSON. answer_json() converts; watches can't.
bool prefers_yaml(const HttpRequest& request);

// Returns "PodList" for Pods.
std::string list_kind_of(const schema::KindInfo& kind);

struct ListMeta {
  Revision revision;
  std::string continue_token;
  std::optional<uint64_t> remaining;
};

// Objects may be in any version of the format's kind.

// Writes the answer to a get or a write.
std::string write_object(const Object& object, const Format& format, int64_t now_unix_seconds);
// Writes the items of a list, separated by commas.
std::string write_items(const std::vector<Object>& items, const Format& format,
                        int64_t now_unix_seconds);
std::string write_list(const std::vector<Object>& items, const ListMeta& meta, const Format& format,
                       int64_t now_unix_seconds);
// The parts of a list as JSON: what stands before its items, and its metadata. Without `meta`, the
// metadata must follow the items.
std::string write_list_begin(const Format& format, const ListMeta* meta);
std::string write_list_meta(const ListMeta& meta);
// Writes the `object` of a watch event; a Table has column definitions only if `columns`.
std::string write_frame_object(const Object& object, const Format& format, bool columns,
                               int64_t now_unix_seconds);
// Writes the `object` of a bookmark. `initial_end`: marks the end of a watch's initial list.
std::string write_bookmark(Revision revision, bool initial_end, const Format& format);

}  // namespace kubus::gateway
