// A schema in the form that is walked for each object. Private to this folder.
#pragma once

#include <atomic>
#include <boost/json/value.hpp>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/cel/cel.h"
#include "schemas/lib/schema/registry.h"

namespace re2 {
class RE2;
}

namespace kubus::structural {

namespace json = boost::json;

inline constexpr std::string_view kPreserveKey = "x-kubernetes-preserve-unknown-fields";
inline constexpr std::string_view kEmbeddedKey = "x-kubernetes-embedded-resource";
inline constexpr std::string_view kIntOrStringKey = "x-kubernetes-int-or-string";
inline constexpr std::string_view kListTypeKey = "x-kubernetes-list-type";
inline constexpr std::string_view kListKeysKey = "x-kubernetes-list-map-keys";
inline constexpr std::string_view kMapTypeKey = "x-kubernetes-map-type";
inline constexpr std::string_view kRulesKey = "x-kubernetes-validations";

// A value that is computed at its first use. Thread-safe.
template <class T>
class Lazy {
 public:
  bool ready() const { return ready_.load(std::memory_order_acquire); }
  template <class Compute>
  const T& get(Compute compute) const {
    if (ready()) return value_;
    std::call_once(once_, [&] {
      value_ = compute();
      ready_.store(true, std::memory_order_release);
    });
    return value_;
  }

 private:
  mutable T value_;
  mutable std::once_flag once_;
  mutable std::atomic<bool> ready_ = false;
};

enum class Type : uint8_t {
  kAny,
  kObject,
  kArray,
  kString,
  kInteger,
  kNumber,
  kBoolean,
  kIntOrString
};
std::string_view name_of(Type type);
// kAny for names that no type has.
Type type_named(std::string_view name);

struct Format {
  std::string_view name;
  Type type;
  bool (*accepts)(std::string_view text);  // null for formats of numbers
};
// Returns null if values of the type have no such format.
const Format* find_format(std::string_view name, Type type);

std::shared_ptr<const re2::RE2> compile_pattern(const std::string& text);

struct Pattern {
  std::string text;
  Lazy<std::shared_ptr<const re2::RE2>> compiled;

  const re2::RE2& program() const {
    return *compiled.get([&] { return compile_pattern(text); });
  }
};

struct Rule {
  std::string text, message, message_expression, reason, field_path;
  bool optional_old_self = false;
};

struct CompiledRule {
  cel::Compiled rule, message;
  bool uses_old_self = false;
};

// The type of a node's values in CEL. `type` is null if expressions can't access them.
struct Declared {
  cel::TypePtr type;
  uint64_t min_bytes = 0;  // of a value as JSON
};

struct Rules {
  std::vector<Rule> list;
  Lazy<Declared> self;
  Lazy<std::vector<CompiledRule>> compiled;
};

struct Node;

struct Bounds {
  std::optional<double> minimum, maximum, multiple_of;
  bool exclusive_minimum = false, exclusive_maximum = false;
  std::optional<int64_t> min_length, max_length, min_items, max_items;
  std::optional<int64_t> min_properties, max_properties;
};

struct Junctors {
  std::vector<Node> all_of, any_of, one_of;
  std::unique_ptr<Node> negated;
};

// What most nodes don't have.
struct Extras {
  json::value default_value;  // null: none
  json::array allowed;        // enum
  std::vector<std::string> required, list_keys;
  std::unique_ptr<Bounds> bounds;
  std::shared_ptr<const Pattern> pattern;
  std::unique_ptr<Junctors> junctors;
  std::unique_ptr<Rules> rules;
};

// What a node or one below it has. Walks skip the other nodes.
enum Feature : uint8_t { kDefaults = 1, kRules = 2, kListTypes = 4, kEmbedded = 8 };

struct Node {
  std::string name;              // of a property
  std::vector<Node> properties;  // sorted by name
  std::unique_ptr<Node> items;
  std::unique_ptr<Node> values;  // additionalProperties, if it is a schema
  std::unique_ptr<Extras> rare;
  const Format* format = nullptr;
  uint32_t number = 0;  // unique in its schema; 0 for the root
  uint32_t size = 1;    // nodes here and below
  Type type = Type::kAny;
  schema::ListType list_type = schema::ListType::kAtomic;
  std::optional<bool> additional;  // additionalProperties; true for a schema
  bool nullable = false, preserves = false, embedded = false, atomic = false;
  uint8_t features = 0;

  const Extras& extras() const;
  const Bounds& bounds() const;
  // Both return null if there is none. member() falls back to `values`.
  const Node* property(std::string_view key) const;
  const Node* member(std::string_view key) const;
  bool has(Feature feature) const { return (features & feature) != 0; }
  // Whether values have apiVersion, kind and metadata.
  bool is_resource() const { return embedded || number == 0; }
};

// Reads any JSON; what is malformed is ignored.
Node read_schema(const json::value& schema);

inline bool is_resource_field(std::string_view key) {
  return key == "apiVersion" || key == "kind" || key == "metadata";
}

// Gives numbers the form in which Kubernetes returns them: 1.0 is the integer 1, and integers
// beyond int64 are doubles.
void normalize_numbers(json::value& value);

}  // namespace kubus::structural
