// Small text helpers that every layer shares.
#pragma once

#include <flatbuffers/string.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace kubus {

// Returns the text of a FlatBuffers string, empty if the field is absent. The view lives as long as
// the buffer.
inline std::string_view text_of(const flatbuffers::String* s) {
  return s ? std::string_view(s->c_str(), s->size()) : std::string_view();
}
inline std::string string_of(const flatbuffers::String* s) {
  return std::string(text_of(s));
}

// Returns the texts of a vector of FlatBuffers strings, none if the field is absent.
template <class List>
std::vector<std::string> strings_of(const List* list) {
  std::vector<std::string> out;
  if (!list) return out;
  out.reserve(list->size());
  for (const auto* s : *list) out.push_back(s->str());
  return out;
}

// Lower case for ASCII letters; other bytes stay as they are.
std::string to_lower(std::string_view text);

// "a,b" → "a", "b". An empty last part is left out.
std::vector<std::string> split(const std::string& text, char separator);
// Splits at each separator, into up to `max_parts` parts. Empty parts are kept.
std::vector<std::string_view> split_text(std::string_view text, char separator,
                                         size_t max_parts = std::string_view::npos);
// Removes the first part and its separator from `rest`, and returns the part.
inline std::string_view take_until(std::string_view* rest, char separator) {
  std::string_view part = rest->substr(0, rest->find(separator));
  rest->remove_prefix(std::min(part.size() + 1, rest->size()));
  return part;
}

// Returns the text without `blanks` at its start and end.
std::string_view trimmed(std::string_view text, std::string_view blanks = " \t\n\v\f\r");

// Appends the text as a JSON string contains it, without the quotes around it.
void append_json_escaped(std::string_view text, std::string* out);

}  // namespace kubus
