#include "schemas/lib/base/strings.h"

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <sstream>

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
  std::istringstream in(text);
  for (std::string part; std::getline(in, part, separator);) out.push_back(part);
  return out;
}

}  // namespace kubus
