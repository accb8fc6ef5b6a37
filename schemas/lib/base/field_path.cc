#include "schemas/lib/base/field_path.h"

#include <algorithm>

namespace kubus::field_path {
namespace {

bool starts_step(char c) {
  return c == '.' || c == '[';
}

}  // namespace

std::string_view take_name(std::string_view* rest) {
  std::string_view name(rest->begin(), std::ranges::find_if(*rest, starts_step));
  rest->remove_prefix(name.size());
  return name;
}

bool take_dot(std::string_view* rest) {
  if (!rest->starts_with('.')) return false;
  rest->remove_prefix(1);
  return true;
}

bool take_bracket(std::string_view* rest, std::string_view* inside) {
  if (!rest->starts_with('[')) return false;
  size_t end = rest->find(']');
  if (end == std::string_view::npos) return false;
  *inside = rest->substr(1, end - 1);
  rest->remove_prefix(end + 1);
  return true;
}

void skip_item(std::string_view* rest) {
  if (rest->starts_with('[')) rest->remove_prefix(std::min(rest->find("]."), rest->size() - 1) + 1);
}

std::string member(const std::string& path, std::string_view name) {
  auto special = [](char c) { return starts_step(c) || c == '/' || c == ']' || c == '"'; };
  if (name.empty() || std::ranges::any_of(name, special))
    return path + '[' + std::string(name) + ']';
  std::string out = path;
  if (!out.empty()) out += '.';
  out += name;
  return out;
}

bool within(std::string_view path, std::string_view field) {
  if (!path.starts_with(field)) return false;
  return field.empty() || path.size() == field.size() || starts_step(path[field.size()]);
}

std::string without_brackets(std::string_view path) {
  std::string out;
  int depth = 0;
  for (char c : path) {
    if (c == '[') ++depth;
    if (depth == 0) out += c;
    if (c == ']' && depth > 0) --depth;
  }
  return out;
}

}  // namespace kubus::field_path
