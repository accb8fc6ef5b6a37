#include "schemas/lib/base/printable.h"

#include <algorithm>
#include <boost/locale/utf.hpp>

#include "schemas/lib/base/hex.h"

namespace kubus {
namespace {

namespace utf = boost::locale::utf;

// Returns the number of bytes read. With `lines`, stops before a character that is cut off.
size_t append_printable(std::string_view text, bool lines, std::string* out) {
  for (const char *at = text.data(), *end = at + text.size(); at != end;) {
    const char* start = at;
    utf::code_point c = utf::utf_traits<char>::decode(at, end);
    if (c == utf::incomplete && lines) return static_cast<size_t>(start - text.data());
    bool control = c < 0x20 || (c >= 0x7f && c < 0xa0);
    if (c == utf::illegal || c == utf::incomplete) {
      append_hex("\\x", static_cast<unsigned char>(*start), out);
      at = start + 1;
    } else if (!control || (lines && (c == '\n' || c == '\t'))) {
      out->append(start, at);
    } else if (c == '\n' || c == '\r' || c == '\t') {
      out->append(c == '\n' ? "\\n" : c == '\r' ? "\\r" : "\\t");
    } else {
      append_hex("\\u00", static_cast<uint8_t>(c), out);
    }
  }
  return text.size();
}

}  // namespace

std::string printable(std::string_view text) {
  if (std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; }))
    return std::string(text);
  std::string out;
  append_printable(text, false, &out);
  return out;
}

std::string PrintableLines::add(std::string_view piece) {
  std::string out;
  rest_ += piece;
  rest_.erase(0, append_printable(rest_, true, &out));
  return out;
}

}  // namespace kubus
