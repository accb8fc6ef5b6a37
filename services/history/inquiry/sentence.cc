#include "services/history/inquiry/sentence.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/base/words.h"

namespace kubus::inquiry {
namespace {

constexpr std::string_view kZeroWidthSpace = "\u200b";

// Neither chat formats inside backticks, and Mattermost neither mentions nor links there. Slack
// still interprets <…> and finds URLs; notifications show the text without the backticks.
std::string code_span(std::string_view text) {
  std::string out = "`";
  for (size_t i = 0; i < text.size(); ++i) {
    char c = text[i];
    bool in_url = text.substr(i).starts_with("://") ||
                  (c == '.' && i >= 3 && to_lower(text.substr(i - 3, 3)) == "www");
    if (c == '&')
      out += "&amp;";
    else if (c == '<')
      out += "&lt;";
    else if (c == '>')
      out += "&gt;";
    else
      out += c == '`' ? '\'' : c;
    if (c == '@' || in_url) out += kZeroWidthSpace;
  }
  return out + (text.empty() ? "\"\"`" : "`");
}

}  // namespace

Sentence& Sentence::words(std::string_view text) {
  spans_.push_back({std::string(text), false});
  return *this;
}

Sentence& Sentence::value(std::string_view text, size_t max_bytes) {
  spans_.push_back(
      {clipped_to_bytes(printable(clipped_to_bytes(text, max_bytes)), max_bytes), true});
  return *this;
}

Sentence& Sentence::prose(std::string_view text) {
  value(text);
  // A dot before anything but a space can be part of a domain.
  bool harmless = text.empty() || consists_of_alnum_and(" ,;.'", text);
  for (size_t i = 1; i < text.size(); ++i) harmless &= text[i - 1] != '.' || text[i] == ' ';
  spans_.back().from_user = !harmless;
  return *this;
}

Sentence& Sentence::insert_before(std::string_view words, const Sentence& more) {
  const auto place = std::ranges::find_if(
      spans_, [&](const Span& span) { return !span.from_user && span.text == words; });
  spans_.insert(place, more.spans_.begin(), more.spans_.end());
  return *this;
}

std::string Sentence::plain() const {
  std::string out;
  for (const Span& span : spans_) out += span.text;
  return out;
}

Sentence& Sentence::replace_first(std::string_view words) {
  spans_.at(0) = {std::string(words), false};
  return *this;
}

std::string Sentence::chat() const {
  return marked(code_span, SIZE_MAX);
}

std::string Sentence::marked(const std::function<std::string(std::string)>& mark,
                             size_t max_bytes) const {
  std::string out;
  for (const Span& span : spans_) {
    std::string text = span.from_user ? mark(span.text) : span.text;
    if (out.size() + text.size() > max_bytes) return out + "…";
    out += text;
  }
  return out;
}

}  // namespace kubus::inquiry
