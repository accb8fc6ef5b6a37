#include "schemas/lib/cel/text.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <cstdlib>

namespace kubus::cel {
namespace {

constexpr std::string_view kBase64Digits =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

}  // namespace

void append_code_point(char32_t code, std::string* out) {
  constexpr unsigned kMarks[] = {0, 0xC0, 0xE0, 0xF0};
  int more = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  *out += static_cast<char>(kMarks[more] | code >> (6 * more));
  while (more-- > 0) *out += static_cast<char>(0x80 | (code >> (6 * more) & 0x3F));
}

std::string in_quotes(std::string_view text) {
  constexpr std::string_view kSpecial = "\a\b\f\n\r\t\v\\\"", kEscapes = "abfnrtv\\\"";
  std::string out(1, '"');
  for (char c : text) {
    size_t at = kSpecial.find(c);
    if (at != kSpecial.npos) out += '\\';
    out += at == kSpecial.npos ? c : kEscapes[at];
  }
  out += '"';
  return out;
}

std::optional<double> parse_double(std::string_view text) {
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  double out = 0;
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), out);
  if (error == std::errc::invalid_argument || end != text.data() + text.size()) return std::nullopt;
  if (error == std::errc()) return out;
  // Too small is zero; too large is an error.
  out = std::strtod(std::string(text).c_str(), nullptr);
  return std::isinf(out) ? std::nullopt : std::optional(out);
}

std::string double_text(double value) {
  if (std::isnan(value)) return "NaN";
  if (std::isinf(value)) return value > 0 ? "+Inf" : "-Inf";
  double size = std::abs(value);
  bool fixed = size == 0 || (size >= 1e-4 && size < 1e6);
  char buffer[40];
  auto written = std::to_chars(buffer, buffer + sizeof buffer, value,
                               fixed ? std::chars_format::fixed : std::chars_format::scientific);
  return {buffer, written.ptr};
}

std::optional<std::string> decode_base64(std::string_view text) {
  if (text.size() % 4 != 0) return std::nullopt;
  for (int i = 0; i < 2 && text.ends_with('='); ++i) text.remove_suffix(1);
  std::string out;
  uint32_t bits = 0, count = 0;
  for (char c : text) {
    size_t digit = kBase64Digits.find(c == '-' ? '+' : c == '_' ? '/' : c);
    if (digit == kBase64Digits.npos) return std::nullopt;
    bits = bits << 6 | static_cast<uint32_t>(digit);
    count += 6;
    if (count >= 8) out += static_cast<char>(bits >> (count -= 8));
  }
  return out;
}

std::string encode_base64(std::string_view bytes) {
  std::string out;
  uint32_t bits = 0, count = 0;
  for (char c : bytes) {
    bits = bits << 8 | static_cast<unsigned char>(c);
    for (count += 8; count >= 6;) out += kBase64Digits[bits >> (count -= 6) & 63];
  }
  if (count > 0) out += kBase64Digits[bits << (6 - count) & 63];
  out.append((4 - out.size() % 4) % 4, '=');
  return out;
}

}  // namespace kubus::cel
