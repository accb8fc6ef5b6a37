#include "schemas/lib/cel/type.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "schemas/lib/cel/lexer.h"
#include "schemas/lib/cel/text.h"

namespace kubus::cel {
namespace {

constexpr std::pair<std::string_view, std::string_view> kFieldEscapes[] = {
    {"__", "__underscores__"}, {".", "__dot__"}, {"-", "__dash__"}, {"/", "__slash__"}};

TypePtr share(Type type) {
  return std::make_shared<const Type>(std::move(type));
}

std::string replace_escapes(std::string_view text, bool escape) {
  std::string out;
  while (!text.empty()) {
    std::string_view from = text.substr(0, 1), to = from;
    for (auto [plain, escaped] : kFieldEscapes) {
      if (!text.starts_with(escape ? plain : escaped)) continue;
      from = escape ? plain : escaped;
      to = escape ? escaped : plain;
    }
    out += to;
    text.remove_prefix(from.size());
  }
  return out;
}

}  // namespace

const TypePtr& simple_type(Kind kind) {
  static const auto types = [] {
    std::array<TypePtr, static_cast<size_t>(Kind::kParameter)> all;
    for (size_t i = 0; i < all.size(); ++i) all[i] = share({.kind = static_cast<Kind>(i)});
    return all;
  }();
  return types.at(static_cast<size_t>(kind));
}

TypePtr sized_type(Kind kind, uint64_t max_size) {
  return share({.kind = kind, .max_size = max_size});
}

TypePtr list_type(TypePtr element, std::optional<uint64_t> max_size) {
  return share({.kind = Kind::kList, .element = std::move(element), .max_size = max_size});
}

TypePtr map_type(TypePtr key, TypePtr element, std::optional<uint64_t> max_size) {
  return share({.kind = Kind::kMap,
                .key = std::move(key),
                .element = std::move(element),
                .max_size = max_size});
}

TypePtr optional_type(TypePtr element) {
  return share({.kind = Kind::kOptional, .element = std::move(element)});
}

TypePtr opaque_type(std::string name) {
  return share({.kind = Kind::kOpaque, .name = std::move(name)});
}

TypePtr object_type(std::string name, std::vector<Field> fields) {
  Type type{.kind = Kind::kObject, .name = std::move(name)};
  for (Field& field : fields) {
    if (auto identifier = escape_field(field.json_name))
      type.fields.emplace(std::move(*identifier), std::move(field));
  }
  return share(std::move(type));
}

std::string type_name(const Type& type) {
  constexpr const char* kNames[] = {
      "null",          "bool",     "int",       "uint",    "double", "string",
      "bytes",         "duration", "timestamp", "list",    "map",    "",
      "optional_type", "type",     "",          "!error!", "dyn",    ""};
  if (!type.name.empty() && !type.element) return type.name;
  const char* name = kNames[static_cast<size_t>(type.kind)];
  if (!type.element) return name;
  if (!type.key) return fmt::format("{}({})", name, type_name(*type.element));
  return fmt::format("{}({}, {})", name, type_name(*type.key), type_name(*type.element));
}

std::optional<std::string> escape_field(std::string_view json_name) {
  if (json_name.empty() || is_digit(json_name[0])) return std::nullopt;
  if (is_reserved_word(json_name)) return fmt::format("__{}__", json_name);
  if (std::ranges::all_of(json_name, is_letter)) return std::string(json_name);
  std::string out = replace_escapes(json_name, true);
  if (!std::ranges::all_of(out, is_word_character)) return std::nullopt;
  return out;
}

std::string unescape_field(std::string_view identifier) {
  if (identifier.size() > 4 && identifier.starts_with("__") && identifier.ends_with("__")) {
    std::string_view word = identifier.substr(2, identifier.size() - 4);
    if (is_reserved_word(word)) return std::string(word);
  }
  return replace_escapes(identifier, false);
}

const Field* find_field(const Type& object, std::string_view identifier) {
  auto found = object.fields.find(identifier);
  if (found == object.fields.end() && is_reserved_word(identifier))
    found = object.fields.find(fmt::format("__{}__", identifier));
  return found == object.fields.end() ? nullptr : &found->second;
}

}  // namespace kubus::cel
