// The API types that a program knows. Everything generic — codec, validation, defaulting, patches,
// ownership, tables, OpenAPI — is driven by them.
//
// Each process has a registry in bus::Ports, which starts as builtin_registry(). Code
// finds a kind in it if the kind's name or number comes from outside: a request, an event, a file.
#pragma once

#include <boost/json/value.hpp>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "schemas/lib/base/ids.h"
#include "schemas/lib/base/result.h"

namespace kubus::schema {

namespace json = boost::json;

// How a field's value (or a list's element, or a map's value) looks in JSON and in the FlatBuffer.
enum class ValueKind : uint8_t {
  kBool,         // bool
  kInt32,        // number
  kInt64,        // number
  kDouble,       // number
  kString,       // string
  kQuantity,     // string or number in JSON; string in the FlatBuffer, canonical
  kTime,         // RFC 3339, seconds; int64 unix seconds in the FlatBuffer
  kMicroTime,    // RFC 3339, microseconds; int64 unix microseconds
  kIntOrString,  // table meta.v1.IntOrString
  kBytes,        // base64; [ubyte]
  kRawJson,      // any JSON; string holding JSON text
  kDecimal,      // string of digits in JSON (resourceVersion); ulong
  kFieldSet,     // fieldsV1 JSON; [ubyte] in FieldSet's compact form
  kTable,        // object; FieldInfo::type
};

enum class ListType : uint8_t { kAtomic, kSet, kMap };

struct TypeInfo;

struct FieldInfo {
  std::string name;     // JSON name: "podIP"
  std::string fb_name;  // schema name: "pod_ip"
  ValueKind kind = ValueKind::kString;
  bool is_list = false;
  bool is_map =
      false;  // JSON object of string → kind; FlatBuffer vector of {key, value}, sorted by key
  const TypeInfo* type = nullptr;   // kTable
  const TypeInfo* entry = nullptr;  // is_map: the entry table (field 0 key, field 1 value)
  uint16_t id = 0;                  // index in TypeInfo::fields
  uint16_t voffset = 0;             // 4 + 2 * its FlatBuffers id

  // Must be present and, for strings and lists, non-empty: a write without it is refused.
  bool required = false;
  // The published API (OpenAPI) lists it as required; an empty value may still pass.
  bool listed_required = false;
  bool always =
      false;  // shown in JSON even when empty: a struct that is no pointer there ("resources": {})
  bool keep_zero = false;     // a zero or "" survives (pointer fields); else it reads as absent
  bool immutable = false;     // once set by create it stays
  json::value default_value;  // null: none
  std::vector<std::string> enums;  // allowed values; empty: any
  std::string format;  // "dns1123-label", "qualified-name", "ip", "port-name", … ; empty: any
  std::optional<double> minimum, maximum;
  std::optional<uint32_t> max_length;
  bool patch_merge = false;  // strategic: merge lists by patch_key (lists of scalars: as a set)
  bool patch_retain_keys = false;
  std::string patch_key;
  ListType list_type = ListType::kAtomic;
  std::vector<std::string> list_keys;  // JSON names
  bool map_atomic = false;             // apply owns the map or struct as a whole
  uint32_t proto_number = 0;
  uint32_t proto_inside =
      0;  // in protobuf it lies in the embedded message of this number; 0: in the message itself
  std::string proto_type;  // as in generated.proto without "repeated": "int32", "ObjectMeta",
                           // "map<string, string>"
  std::string doc;
};

struct TypeInfo {
  std::string name;       // "PodSpec"
  std::string full_name;  // "kubus.core.v1.PodSpec"
  std::string doc;
  std::string api_version;        // of a kind's table; "" for parts of objects
  std::vector<FieldInfo> fields;  // by id
  bool needs_checks =
      false;  // some field here or below has a rule: lets validation skip whole subtrees

  // nullptr if there is no such field.
  const FieldInfo* find(std::string_view json_name) const;
  // The declared field name nearest to a misspelt one, or "".
  std::string_view nearest(std::string_view json_name) const;

  // Prepares find(). Call it once `fields` is complete.
  void index_names();

  // A hash table with linear probing: an index into `fields` plus one, or 0 in a free slot.
  std::vector<uint32_t> by_name;
  // Of each field what says whether it is there, close together: most fields of most tables are
  // not.
  struct Place {
    uint16_t voffset = 0;
    bool always = false;
  };
  std::vector<Place> places;

  // Of a table that can hold a custom object: the voffsets of its apiVersion, kind and FlexBuffer.
  // They aren't among `fields`. 0: it has none.
  uint16_t written_version = 0, written_kind = 0, body = 0;
  // The type of a custom kind without its schema: metadata, and any other fields.
  bool generic() const { return body != 0 && fields.size() == 1; }
  // Only in the types that patches use for custom kinds: describes the members that `fields`
  // doesn't list. In such a type, null is a value.
  const FieldInfo* others = nullptr;
};

struct Column {
  std::string name;
  std::string type = "string";
  std::string format;
  int priority = 0;
  std::string path;    // of its field, ".spec.type"; "" : computed in schemas/lib/table
  std::string absent;  // shown for an empty field
  std::string description;
};

// Built-in kinds have lower numbers.
inline constexpr uint16_t kFirstCustomNumber = 1024;

struct CustomInfo;  // custom_info.h

// A version of a kind. Objects are stored and travel on the bus in one version of their kind, the
// storage version. The others exist at the edge only: schemas/lib/versions converts.
//
// A KindInfo never changes, except for two numbers in its CustomInfo; new names, versions or
// columns give new ones. So a kind is its number, not an address: compare with ==.
struct KindInfo {
  std::string group;     // "" = core
  std::string version;   // "v1"
  std::string kind;      // "Pod"
  std::string resource;  // "pods"
  std::string singular;
  std::vector<std::string> short_names;
  std::vector<std::string> categories;
  std::vector<std::string> verbs;
  struct Subresource {
    std::string name;                  // "scale"
    std::string group, version, kind;  // of its body: autoscaling/v1 Scale
    std::vector<std::string> verbs;
    const KindInfo* body = nullptr;  // null: unknown to the registry
  };
  std::vector<Subresource> subresources;
  bool namespaced = true;
  bool confidential = false;  // content never rides on an event
  // The storage version. Not stored are other versions, bodies of subresources (Scale, Binding) and
  // transient kinds.
  bool stored = true;
  // Objects are only created, and answered rather than kept: SubjectAccessReview.
  bool transient = false;
  bool has_status = false;  // has the subresource status
  std::vector<std::string>
      selectable;  // field-selector paths besides metadata.name and metadata.namespace
  std::vector<Column> columns;
  // Its fields. A custom kind of a registry has only `metadata` here. Who has compiled its schema
  // may work with a copy of the KindInfo that has another type.
  const TypeInfo* type = nullptr;
  // Of a custom kind: the table of its FlatBuffers.
  const TypeInfo* table = nullptr;
  // Set if a CustomResourceDefinition defines the kind, or has taken over a built-in one.
  std::shared_ptr<const CustomInfo> custom;
  bool hidden = false;  // a version that its definition doesn't serve
  // Stable: part of the store's keys; given in the schema. All versions have the same.
  uint16_t number = 0;

  std::string api_version() const { return group.empty() ? version : group + "/" + version; }
  // "pods" or "deployments.apps", as error messages say it.
  std::string qualified_resource() const {
    return group.empty() ? resource : resource + "." + group;
  }
  // What code compares with names that it knows: "pods" and "Pod". Both are empty for a kind that
  // only shares its name with such a one, as nodes.longhorn.io or the Pods of the metrics API.
  std::string_view builtin_resource() const {
    return owns_name() ? std::string_view(resource) : "";
  }
  std::string_view builtin_name() const { return owns_name() ? std::string_view(kind) : ""; }
  bool owns_name() const { return number < kFirstCustomNumber && group != "metrics.k8s.io"; }
  const Subresource* subresource(std::string_view name) const;
  // The kind of the objects that requests to a subresource send and receive: this one for "",
  // "status" and unknown ones.
  const KindInfo& body_of(std::string_view subresource) const;
  // Has a path in the API; false for bodies of subresources and hidden versions.
  bool served() const { return !resource.empty() && !hidden; }
  // The table of its FlatBuffers.
  const TypeInfo& layout() const { return table != nullptr ? *table : *type; }
  // The same kind, in any version and at any time.
  friend bool operator==(const KindInfo& a, const KindInfo& b) { return a.number == b.number; }
};

// As ==; null is the same only as null.
inline bool same_kind(const KindInfo* a, const KindInfo* b) {
  return a != nullptr && b != nullptr ? *a == *b : a == b;
}

// Kinds and the types that they consist of.
struct Schemas {
  std::vector<std::unique_ptr<KindInfo>> kinds;
  std::unordered_map<std::string, std::unique_ptr<TypeInfo>> types;  // by full name
};

// Thread-safe. References to kinds and types stay valid as long as a registry that has or had them.
class Registry {
 public:
  Registry();
  // Starts with the kinds and types of the other one, and shares them. Cheap.
  Registry(const Registry& other);
  Registry& operator=(const Registry&) = delete;
  ~Registry();

  // Adds kinds. kConflict, and none is added: the name or number of one is in use.
  Status add(Schemas schemas);
  // Adds the versions of a custom kind, in place of whatever has their number or resource. Exactly
  // one of them is stored, and is returned.
  const KindInfo& put(std::vector<KindInfo> versions);
  // Removes a kind in all its versions. by_number(), ever_by_resource() and by_user_word() still
  // find it: history has its objects. A built-in kind that it had taken over returns.
  void remove(const KindInfo& kind);

  // The lookups return nullptr if there is no such kind or type.
  // The storage version.
  const KindInfo* by_resource(std::string_view group, std::string_view resource) const;
  // The same, also after the kind was removed.
  const KindInfo* ever_by_resource(std::string_view group, std::string_view resource) const;
  // A resource in one of the versions in which it is served.
  const KindInfo* by_path(std::string_view group, std::string_view version,
                          std::string_view resource) const;
  // Also finds hidden versions.
  const KindInfo* by_kind(std::string_view group, std::string_view version,
                          std::string_view kind) const;
  // apiVersion "apps/v1" and kind "Deployment".
  const KindInfo* by_api_version(std::string_view api_version, std::string_view kind) const;
  // The storage version, or the body of a subresource.
  const KindInfo* by_number(uint16_t number) const;
  // What a user may type: plural, singular, short name, kind in any case, optionally ".group"
  // behind. The storage version. Built-in kinds come first, removed ones last.
  const KindInfo* by_user_word(std::string_view word) const;
  // By full name ("kubus.meta.v1.ObjectMeta").
  const TypeInfo* type(std::string_view full_name) const;

  // The storage version of `kind`.
  const KindInfo& storage_version(const KindInfo& kind) const;
  // All versions of all kinds by number, the storage version first.
  std::vector<const KindInfo*> kinds() const;
  // The storage versions of the kinds that were removed, by number.
  std::vector<const KindInfo*> removed() const;
  // How often kinds were added or removed: what is derived from them is valid until it changes.
  uint64_t changes() const;

 private:
  struct Tables;
  std::unique_ptr<Tables> tables_;
};

// The schemas built into the program. Built at first use (about a millisecond), then constant.
const Registry& builtin_registry();

// A kind or type that the code names, and that is built in: its storage version by resource
// ("pods") or kind ("Pod", "Binding").
const KindInfo& builtin_kind(std::string_view group, std::string_view name);
const TypeInfo& builtin_type(std::string_view full_name);

}  // namespace kubus::schema
