// Splits an expression into tokens.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace kubus::cel {

bool is_reserved_word(std::string_view word);
// Returns whether expressions can use the text as a name.
bool is_identifier(std::string_view text);

struct Token {
  enum class Class : uint8_t {
    kEnd,
    kError,
    kSymbol,
    kWord,
    kQuotedWord,  // `a-b`
    kInt,
    kUint,
    kDouble,
    kString,
    kBytes,
  };

  Class type = Class::kEnd;
  uint32_t offset = 0;
  std::string_view source;
  std::string text;  // the content of a string or of bytes; the message of an error
};

class Lexer {
 public:
  explicit Lexer(std::string_view source) : source_(source) {}
  Token next();

 private:
  char peek(size_t ahead = 0) const {
    return at_ + ahead < source_.size() ? source_[at_ + ahead] : '\0';
  }
  void skip_spaces();
  Token::Class scan(std::string* text);
  Token::Class scan_number();
  bool scan_quoted(bool raw, bool bytes, std::string* text);
  bool scan_escape(bool bytes, std::string* text);

  std::string_view source_;
  size_t at_ = 0;
};

}  // namespace kubus::cel
