#include "cli/output/redacted_text.h"

#include <algorithm>
#include <string_view>

namespace kubus::cli {
namespace {

// Replaces each `start` and what follows it by `with`. `length` gets the text behind `start` and
// returns how much of it belongs to the credential, or npos if this is none.
template <class Length>
std::string without(std::string_view text, std::string_view start, std::string_view with,
                    Length length) {
  std::string out;
  for (size_t at; (at = text.find(start)) != text.npos;) {
    out += text.substr(0, at);
    text.remove_prefix(at + start.size());
    size_t more = length(text);
    out += more == text.npos ? start : with;
    if (more != text.npos) text.remove_prefix(more);
  }
  return out.append(text);
}

size_t length_of_token(std::string_view text) {
  return std::min(text.find_first_of(" \t\n\"',\\"), text.size());
}

size_t length_of_login(std::string_view text) {
  return text.substr(0, text.find_first_of("/ \n\"")).rfind('@');
}

size_t length_of_key(std::string_view text) {
  constexpr std::string_view kEnd = "PRIVATE KEY-----";
  size_t end = text.find(kEnd);
  return end == text.npos ? text.size() : end + kEnd.size();
}

}  // namespace

std::string redacted_text(std::string text, const std::vector<std::string>& passwords) {
  for (const std::string& password : passwords) {
    if (!password.empty())
      text = without(text, password, "[redacted]", [](auto) { return size_t{0}; });
  }
  text = without(text, "PRIVATE KEY-----", "[redacted]", length_of_key);
  text = without(text, "://", "://[redacted]", length_of_login);
  text = without(text, "Bearer ", "Bearer [redacted]", length_of_token);
  return without(text, "eyJ", "[redacted]", length_of_token);  // {" in base64
}

}  // namespace kubus::cli
