#include "schemas/lib/base/strings.h"

#include <algorithm>
#include <cstdint>
#include <cstring>

#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/json_appender.h"

namespace kubus {
namespace {

bool needs_escape(char c) {
  return static_cast<unsigned char>(c) < 0x20 || c == '"' || c == '\\';
}

// Returns whether one of eight characters needs an escape.
bool any_needs_escape(const char* eight) {
  uint64_t word = 0;
  std::memcpy(&word, eight, sizeof word);
  return any_needs_json_escape(word);
}

void append_escape(char c, std::string* out) {
  switch (c) {
    case '"':
    case '\\':
      *out += '\\';
      *out += c;
      return;
    case '\n':
      *out += "\\n";
      return;
    case '\r':
      *out += "\\r";
      return;
    case '\t':
      *out += "\\t";
      return;
    default:
      append_hex("\\u00", static_cast<uint8_t>(c), out);
  }
}

}  // namespace

std::string to_lower(std::string_view text) {
  std::string out(text);
  for (char& c : out) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  return out;
}

void append_json_escaped(std::string_view text, std::string* out) {
  constexpr size_t kWord = sizeof(uint64_t);
  size_t begin = 0, at = 0;
  while (at < text.size()) {
    if (at + kWord <= text.size() && !any_needs_escape(text.data() + at)) {
      at += kWord;
      continue;
    }
    for (size_t end = std::min(at + kWord, text.size()); at < end; ++at) {
      if (!needs_escape(text[at])) continue;
      out->append(text, begin, at - begin);
      append_escape(text[at], out);
      begin = at + 1;
    }
  }
  out->append(text, begin, text.size() - begin);
}

std::vector<std::string> split(const std::string& text, char separator) {
  std::vector<std::string> out;
  for (std::string_view rest = text; !rest.empty();) out.emplace_back(take_until(&rest, separator));
  return out;
}

std::vector<std::string_view> split_text(std::string_view text, char separator, size_t max_parts) {
  std::vector<std::string_view> parts;
  for (size_t at; parts.size() + 1 < max_parts && (at = text.find(separator)) != text.npos;) {
    parts.push_back(text.substr(0, at));
    text.remove_prefix(at + 1);
  }
  parts.push_back(text);
  return parts;
}

std::string_view trimmed(std::string_view text, std::string_view blanks) {
  text.remove_prefix(std::min(text.find_first_not_of(blanks), text.size()));
  return text.substr(0, text.find_last_not_of(blanks) + 1);
}

}  // namespace kubus
