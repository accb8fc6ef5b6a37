// Removes credentials from logs and settings. Pure.
#pragma once

#include <string>
#include <vector>

namespace kubus::cli {

// Replaces `passwords`, the user and password of URLs, bearer tokens, JSON web tokens and private
// keys by "[redacted]".
std::string redacted_text(std::string text, const std::vector<std::string>& passwords);

}  // namespace kubus::cli
