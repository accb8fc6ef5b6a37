// Field paths such as "spec.containers[name=web].image" and "metadata.labels[example.com/app]".
// The meaning of a step depends on the field before it, so callers take one step at a time from the
// start of `rest` while they walk a schema or a value. Any text is safe to pass.
#pragma once

#include <string>
#include <string_view>

namespace kubus::field_path {

// Takes the text before the next "." or "[". It can be empty.
std::string_view take_name(std::string_view* rest);
// Takes a ".". Returns false if there is none.
bool take_dot(std::string_view* rest);
// Takes "[…]" up to the first "]". Returns false, and changes nothing, if a bracket is missing.
bool take_bracket(std::string_view* rest, std::string_view* inside);
// Takes the "[…]" of a list's item, if any. Its key can contain "]", so it ends only at "]." or
// with the path.
void skip_item(std::string_view* rest);

// Appends a member in the form that events use: after a dot if the name is plain, else in brackets.
std::string member(const std::string& path, std::string_view name);
// Returns whether `path` is `field` or a field in it. Every path is within "".
bool within(std::string_view path, std::string_view field);
// "containers[0].image" → "containers.image"
std::string without_brackets(std::string_view path);

}  // namespace kubus::field_path
