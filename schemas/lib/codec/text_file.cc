#include "schemas/lib/codec/text_file.h"

#include <algorithm>
#include <boost/locale/encoding_utf.hpp>

#include "schemas/lib/codec/scalars.h"

namespace kubus::codec {
namespace {

using std::string_view_literals::operator""sv;

constexpr std::string_view kUtf8Mark = "\xEF\xBB\xBF";

// Reads units of sizeof(Unit) bytes and converts them to UTF-8.
template <class Unit>
Result<std::string> from_units(std::string_view bytes, bool big_endian, const char* encoding) {
  Error malformed(Code::kBadRequest, std::string("the file is not valid ") + encoding);
  if (bytes.size() % sizeof(Unit) != 0) return malformed;
  std::basic_string<Unit> units(bytes.size() / sizeof(Unit), 0);
  for (size_t i = 0; i < bytes.size(); ++i) {
    size_t place = i % sizeof(Unit);
    if (big_endian) place = sizeof(Unit) - 1 - place;
    units[i / sizeof(Unit)] |=
        static_cast<Unit>(static_cast<Unit>(static_cast<uint8_t>(bytes[i])) << (8 * place));
  }
  try {
    return boost::locale::conv::utf_to_utf<char>(units, boost::locale::conv::stop);
  } catch (const boost::locale::conv::conversion_error&) {
    return malformed;
  }
}

Result<std::string> to_utf8(std::string_view bytes) {
  // The marks of UTF-32 begin with those of UTF-16.
  if (bytes.starts_with("\xFF\xFE\0\0"sv))
    return from_units<char32_t>(bytes.substr(4), false, "UTF-32");
  if (bytes.starts_with("\0\0\xFE\xFF"sv))
    return from_units<char32_t>(bytes.substr(4), true, "UTF-32");
  if (bytes.starts_with("\xFF\xFE")) return from_units<char16_t>(bytes.substr(2), false, "UTF-16");
  if (bytes.starts_with("\xFE\xFF")) return from_units<char16_t>(bytes.substr(2), true, "UTF-16");
  return std::string(bytes);
}

// The first line that isn't UTF-8, from 1; 0: all are.
size_t malformed_line(std::string_view text) {
  if (valid_utf8(text)) return 0;
  for (size_t line = 1;; ++line) {
    size_t end = text.find('\n');
    if (end == std::string_view::npos || !valid_utf8(text.substr(0, end))) return line;
    text.remove_prefix(end + 1);
  }
}

std::string without_marks(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  while (true) {
    if (text.starts_with(kUtf8Mark)) text.remove_prefix(kUtf8Mark.size());
    size_t end = text.find('\n');
    out += text.substr(0, end == std::string_view::npos ? end : end + 1);
    if (end == std::string_view::npos) return out;
    text.remove_prefix(end + 1);
  }
}

// YAML also ends lines with a bare CR, which yaml-cpp doesn't read.
void replace_bare_returns(std::string* text) {
  for (size_t at = text->find('\r'); at != std::string::npos; at = text->find('\r', at + 1)) {
    if ((*text)[at + 1] != '\n') (*text)[at] = '\n';
  }
}

}  // namespace

Result<std::string> decode_text(std::string_view bytes) {
  auto text = to_utf8(bytes);
  if (!text) return text;
  replace_bare_returns(&*text);
  if (size_t line = malformed_line(*text)) {
    return Error(Code::kBadRequest, "line " + std::to_string(line) +
                                        ": the text is not valid UTF-8; save the file as UTF-8");
  }
  if (size_t zero = text->find('\0'); zero != std::string::npos) {
    auto line = 1 + std::count(text->begin(), text->begin() + static_cast<long>(zero), '\n');
    return Error(Code::kBadRequest,
                 "line " + std::to_string(line) + ": the text has a NUL byte; save it as UTF-8");
  }
  return text->find(kUtf8Mark) == std::string::npos ? text : without_marks(*text);
}

}  // namespace kubus::codec
