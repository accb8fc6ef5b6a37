// Texts of objects as words of haproxy's configuration. Pure.
#pragma once

#include <string>
#include <string_view>

namespace kubus::ingress {

// Writes all characters but letters, digits and `others` as `mark` and two hexadecimal digits.
std::string encode(std::string_view text, std::string_view others, std::string_view mark);

// One word that haproxy reads as this text.
std::string word(std::string_view text);
// The same where haproxy expands variables, which the text has none of.
std::string format(std::string_view text);

// As clients send it in requests.
std::string encode_path(std::string_view path);
// One spelling for all that backends take as the same path: slashes are merged, and all but
// unreserved characters are percent-encoded.
std::string normalize_path(std::string_view path);

// The name of one of a Model's backends or choices in haproxy.
std::string proxy_name(std::string_view backend);

}  // namespace kubus::ingress
