// A line of text for people, in plain and in chat form. Pure.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace kubus::inquiry {

// One printable line. It keeps users' text apart, so that a format can mark it as not its syntax.
class Sentence {
 public:
  // Appends our own words, which contain no markup.
  Sentence& words(std::string_view text);
  // Appends a name, value or command.
  Sentence& value(std::string_view text, size_t max_bytes = 400);
  // Appends text of users that is meant to be read as words.
  Sentence& prose(std::string_view text);
  // Replaces what the first call has appended.
  Sentence& replace_first(std::string_view words);
  // Inserts `more` before the words of an earlier call of words(), or else at the end.
  Sentence& insert_before(std::string_view words, const Sentence& more);

  std::string plain() const;
  // Returns the line for Slack and Mattermost. Users' text can't mention, link or format in either.
  std::string chat() const;
  // Passes users' text through `mark`. Parts beyond `max_bytes` are replaced by "…".
  std::string marked(const std::function<std::string(std::string)>& mark, size_t max_bytes) const;

 private:
  struct Span {
    std::string text;
    bool from_user = false;
  };
  std::vector<Span> spans_;
};

}  // namespace kubus::inquiry
