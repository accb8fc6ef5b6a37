#include "agents/ingress/config/text.h"

#include <algorithm>
#include <charconv>

#include "schemas/lib/base/hex.h"

namespace kubus::ingress {
namespace {

constexpr std::string_view kPlain = "-._~/:";

bool is_alphanumeric(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

}  // namespace

std::string encode(std::string_view text, std::string_view others, std::string_view mark) {
  std::string out;
  for (char c : text) {
    if (is_alphanumeric(c) || others.find(c) != others.npos) {
      out += c;
    } else {
      append_hex(mark, static_cast<uint8_t>(c), &out, HexCase::kUpper);
    }
  }
  return out;
}

std::string word(std::string_view text) {
  return encode(text, kPlain, "\\x");
}

std::string format(std::string_view text) {
  if (text.empty()) return "%[str()]";  // haproxy takes no empty word
  std::string out;
  for (char c : text) out += c == '%' ? "%%" : word({&c, 1});
  return out;
}

std::string encode_path(std::string_view path) {
  return encode(path, "/-._~!$&'()*+,;=:@%", "%");
}

std::string normalize_path(std::string_view path) {
  std::string plain;
  for (size_t i = 0; i < path.size(); ++i) {
    auto byte = static_cast<unsigned char>(path[i]);
    if (byte == '%' && i + 2 < path.size()) {
      const char* digits = path.data() + i + 1;
      unsigned char value = 0;
      if (std::from_chars(digits, digits + 2, value, 16).ptr == digits + 2) {
        byte = value;
        i += 2;
      }
    }
    if (byte != '/' || !plain.ends_with('/')) plain += static_cast<char>(byte);
  }
  return encode(plain, "/-._~", "%");
}

std::string proxy_name(std::string_view backend) {
  std::string out(backend);
  std::replace(out.begin(), out.end(), '/', ':');
  return encode(out, ".-:", "_");
}

}  // namespace kubus::ingress
