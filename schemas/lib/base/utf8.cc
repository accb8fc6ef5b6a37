#include "schemas/lib/base/utf8.h"

#include <algorithm>
#include <cstdint>
#include <cstring>

namespace kubus {
namespace {

// Bytes of the well-formed sequence that `text` begins with; 0: it begins with none.
size_t utf8_length(std::string_view text) {
  auto byte = [&](size_t i) { return static_cast<unsigned char>(text[i]); };
  unsigned char first = byte(0);
  if (first < 0x80) return 1;
  size_t length = first >= 0xF0 ? 4 : first >= 0xE0 ? 3 : 2;
  if (first < 0xC2 || first > 0xF4 || text.size() < length) return 0;
  for (size_t i = 1; i < length; ++i) {
    if ((byte(i) & 0xC0) != 0x80) return 0;
  }
  // Overlong forms, surrogates and what lies beyond the last code point show in the second byte.
  unsigned char second = byte(1);
  bool wrong = (first == 0xE0 && second < 0xA0) || (first == 0xED && second > 0x9F) ||
               (first == 0xF0 && second < 0x90) || (first == 0xF4 && second > 0x8F);
  return wrong ? 0 : length;
}

// Nearly all text is ASCII, so this reads whole words, of which the last two may overlap.
bool is_ascii(std::string_view text) {
  uint64_t all = 0;
  auto add_word = [&](size_t offset) {
    uint64_t word = 0;
    std::memcpy(&word, text.data() + offset, sizeof word);
    all |= word;
  };
  size_t i = 0;
  if (text.size() < sizeof all) {
    for (char byte : text) all |= static_cast<unsigned char>(byte);
  } else {
    for (; i + 4 * sizeof all <= text.size(); i += 4 * sizeof all) {
      add_word(i);
      add_word(i + sizeof all);
      add_word(i + 2 * sizeof all);
      add_word(i + 3 * sizeof all);
    }
    for (; i + sizeof all < text.size(); i += sizeof all) add_word(i);
    add_word(text.size() - sizeof all);
  }
  return (all & 0x8080808080808080u) == 0;
}

// Returns the offset of the first invalid byte at or after `i`; the text's size if there is none.
size_t find_invalid(std::string_view text, size_t i) {
  while (i < text.size()) {
    uint64_t eight = 0;
    if (i + sizeof eight <= text.size()) {
      std::memcpy(&eight, text.data() + i, sizeof eight);
      if ((eight & 0x8080808080808080u) == 0) {
        i += sizeof eight;
        continue;
      }
    }
    size_t length = utf8_length(text.substr(i));
    if (length == 0) break;
    i += length;
  }
  return i;
}

}  // namespace

bool valid_utf8(std::string_view text) {
  return is_ascii(text) || find_invalid(text, 0) == text.size();
}

size_t count_code_points(std::string_view text) {
  return text.size() - static_cast<size_t>(std::ranges::count_if(text, is_continuation));
}

size_t offset_of_code_point(std::string_view text, size_t index) {
  for (size_t i = 0; i < text.size(); ++i) {
    if (!is_continuation(text[i]) && index-- == 0) return i;
  }
  return text.size();
}

std::string_view utf8_prefix(std::string_view text, size_t max_bytes) {
  if (text.size() <= max_bytes) return text;
  // A longer run of continuation bytes is no character, and must not cost the text before it.
  constexpr size_t kMaxContinuations = 3;
  for (size_t back = 0; back <= std::min(max_bytes, kMaxContinuations); ++back) {
    if (!is_continuation(text[max_bytes - back])) return text.substr(0, max_bytes - back);
  }
  return text.substr(0, max_bytes);
}

std::string clipped_to_bytes(std::string_view text, size_t max_bytes) {
  std::string out(utf8_prefix(text, max_bytes));
  if (out.size() < text.size()) out += "…";
  return out;
}

void repair_utf8(std::span<char> text) {
  std::string_view view(text.data(), text.size());
  if (is_ascii(view)) return;
  for (size_t i = find_invalid(view, 0); i < view.size(); i = find_invalid(view, i)) text[i] = '?';
}

std::string repaired_utf8(std::string_view text) {
  std::string out(text);
  repair_utf8(out);
  return out;
}

}  // namespace kubus
