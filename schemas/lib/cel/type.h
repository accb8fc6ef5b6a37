// The types of CEL. A type also describes how JSON is read as a value, and how large it can be.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace kubus::cel {

enum class Kind : uint8_t {
  kNull,
  kBool,
  kInt,
  kUint,
  kDouble,  // from any JSON number
  kString,
  kBytes,      // from a JSON string in base64
  kDuration,   // from a JSON string such as "1h30m"
  kTimestamp,  // from a JSON string: RFC 3339, or a date
  kList,
  kMap,
  kObject,
  kOptional,
  kType,
  kOpaque,  // a library's type, such as kubernetes.Quantity
  kError,
  kDyn,        // only of types: known at run time
  kParameter,  // only of types: T in list(T)
};

struct Type;
using TypePtr = std::shared_ptr<const Type>;

struct Field {
  std::string json_name;
  TypePtr type;
};

struct Type {
  // Sets and maps are equal in any order, and `+` merges them (x-kubernetes-list-type).
  enum class ListKind : uint8_t { kAtomic, kSet, kMap };

  Kind kind = Kind::kDyn;
  std::string name;  // of an object, opaque type or parameter. Objects with equal names are equal
  TypePtr key;       // of a map
  TypePtr element;   // of a list, map, optional or type
  std::map<std::string, Field, std::less<>> fields;  // by escape_field(json_name)
  bool open = false;  // an object that has any other field too, as dyn
  // For cost estimates: the maximum of elements, entries or bytes (Kubernetes' MaxElements).
  // If it is not set, lists, maps, strings, bytes and dyn are unbounded.
  std::optional<uint64_t> max_size;
  ListKind list_kind = ListKind::kAtomic;
  std::vector<std::string> list_keys;  // JSON names
};

// Returns the shared type of a kind without parameters: kNull to kTimestamp, kDyn, kError.
const TypePtr& simple_type(Kind kind);
// Returns a type without parameters that has a `max_size`.
TypePtr sized_type(Kind kind, uint64_t max_size);
TypePtr list_type(TypePtr element, std::optional<uint64_t> max_size = {});
TypePtr map_type(TypePtr key, TypePtr element, std::optional<uint64_t> max_size = {});
TypePtr optional_type(TypePtr element);
TypePtr opaque_type(std::string name);
// Returns an object type. It leaves out fields whose names can't be escaped.
TypePtr object_type(std::string name, std::vector<Field> fields);

// Returns the name as in error messages: "list(string)".
std::string type_name(const Type& type);

// Returns the identifier by which expressions select a property: "x__dash__y" for "x-y",
// "__namespace__" for "namespace". Returns nothing for names that expressions can't select.
// Expressions may also use reserved words unescaped.
std::optional<std::string> escape_field(std::string_view json_name);
std::string unescape_field(std::string_view identifier);
// Returns the field that `identifier` selects, or null.
const Field* find_field(const Type& object, std::string_view identifier);

}  // namespace kubus::cel
