#include "agents/ingress/routing/pattern.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <memory>

namespace kubus::ingress {
namespace {

struct FreeCode {
  void operator()(pcre2_code* code) const { pcre2_code_free(code); }
};

std::string message_of(int error) {
  std::array<unsigned char, 256> text{};
  pcre2_get_error_message(error, text.data(), text.size());
  return reinterpret_cast<const char*>(text.data());
}

std::unique_ptr<pcre2_code, FreeCode> compile(const std::string& text, uint32_t options,
                                              int* error) {
  size_t at = 0;
  return std::unique_ptr<pcre2_code, FreeCode>(pcre2_compile(
      reinterpret_cast<PCRE2_SPTR>(text.data()), text.size(), options, error, &at, nullptr));
}

// Whether the expression may have a '|' outside of all groups. Escapes and classes can hide
// parentheses.
bool may_have_branches(const std::string& pattern) {
  if (pattern.find('|') == pattern.npos) return false;
  int depth = 0;
  for (size_t at = 0; at < pattern.size(); ++at) {
    const char c = pattern[at];
    if (c == '\\' && std::ispunct(static_cast<unsigned char>(pattern[at + 1])) != 0) {
      ++at;
      continue;
    }
    if (c == '\\' || c == '[' || (c == '|' && depth <= 0)) return true;
    if (c == '(') ++depth;
    if (c == ')') --depth;
  }
  return false;
}

}  // namespace

std::string whole(const std::string& pattern) {
  return "^(?:" + pattern + ")$";
}

// PCRE2 counts the steps again for each start, so this has only one. An expression that begins with
// ".*" skips the rest of a line by itself, and would take quadratic time after another ".*".
std::string anywhere(const std::string& pattern) {
  std::string_view start = pattern;
  if (start.starts_with("(?i)")) start.remove_prefix(std::string_view("(?i)").size());
  const bool skips_itself = (start.starts_with(".*") || start.starts_with("(.*)")) &&
                            !may_have_branches(pattern) && pattern.find("\\1") == pattern.npos;
  return (skips_itself ? R"(^(?:(?s:.*?)\n)??(?:)" : "^(?s:.*?)(?:") + pattern + ")";
}

std::string bounded(const std::string& pattern) {
  return "(*LIMIT_MATCH=200000)" + pattern;
}

std::string decidable(const std::string& pattern) {
  return "(*LIMIT_MATCH=100000)" + pattern + "|^";
}

std::string check_pattern(const std::string& pattern) {
  // A pattern with unbalanced parentheses could be valid only between those of whole(). haproxy
  // captures groups for rewrites, and not for conditions.
  for (const std::string& text : {pattern, whole(pattern)}) {
    for (uint32_t options : {PCRE2_NO_AUTO_CAPTURE, 0u}) {
      int error = 0;
      auto code = compile(text, options, &error);
      if (!code) return message_of(error);
      error = pcre2_jit_compile(code.get(), PCRE2_JIT_COMPLETE);
      if (error != 0 && error != PCRE2_ERROR_JIT_BADOPTION) return message_of(error);
    }
  }
  return "";
}

std::string rough_pattern(const std::string& path, bool is_pattern) {
  constexpr size_t kMaxStart = 200;
  constexpr const char* kLiteral =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/-_~";
  if (is_pattern && may_have_branches(path)) return "(?s).*";
  const std::string text = path.substr(is_pattern && path.starts_with('^') ? 1 : 0);
  size_t end =
      std::min({text.find_first_not_of(kLiteral), text.find("//"), text.size(), kMaxStart});
  bool last_is_optional = is_pattern && end > 0 && text.find_first_of("*?{", end) == end;
  std::string start = text.substr(0, last_is_optional ? end - 1 : end);
  if (start.ends_with('/')) return "(?is)" + start.substr(0, start.size() - 1) + "(?:/.*)?";
  return "(?is)" + start + ".*";
}

Pattern::Pattern(const std::string& pattern) {
  int error = 0;
  code_ = compile(whole(pattern), PCRE2_DOLLAR_ENDONLY, &error);
}

bool Pattern::matches(const std::string& text) const {
  pcre2_match_data* data = pcre2_match_data_create(1, nullptr);
  int found =
      pcre2_match(static_cast<const pcre2_code*>(code_.get()),
                  reinterpret_cast<PCRE2_SPTR>(text.data()), text.size(), 0, 0, data, nullptr);
  pcre2_match_data_free(data);
  return found >= 0;
}

}  // namespace kubus::ingress
