#include "schemas/lib/cel/lexer.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

#include "schemas/lib/cel/text.h"

namespace kubus::cel {

bool is_reserved_word(std::string_view word) {
  constexpr std::string_view kWords[] = {
      "as",       "break",   "const",  "continue", "else", "false", "for",
      "function", "if",      "import", "in",       "let",  "loop",  "namespace",
      "null",     "package", "return", "true",     "var",  "void",  "while"};
  return std::ranges::binary_search(kWords, word);
}

bool is_identifier(std::string_view text) {
  return !text.empty() && !is_digit(text[0]) && std::ranges::all_of(text, is_word_character) &&
         !is_reserved_word(text);
}

Token Lexer::next() {
  skip_spaces();
  Token token{.offset = static_cast<uint32_t>(at_)};
  if (at_ < source_.size()) token.type = scan(&token.text);
  token.source = source_.substr(token.offset, at_ - token.offset);
  if (token.type == Token::Class::kError) {
    while (is_continuation(peek())) ++at_;
    token.text = fmt::format("token recognition error at: '{}'",
                             source_.substr(token.offset, at_ - token.offset));
  }
  return token;
}

void Lexer::skip_spaces() {
  for (; at_ < source_.size(); ++at_) {
    if (peek() == '/' && peek(1) == '/') {
      at_ = std::min(source_.find('\n', at_), source_.size() - 1);
    } else if (std::string_view(" \t\n\r\f").find(peek()) == std::string_view::npos) {
      return;
    }
  }
}

Token::Class Lexer::scan(std::string* text) {
  using enum Token::Class;
  bool bytes = peek() == 'b' || peek() == 'B', raw = peek(bytes) == 'r' || peek(bytes) == 'R';
  if (char quote = peek(bytes + raw); quote == '"' || quote == '\'') {
    at_ += bytes + raw;
    return !scan_quoted(raw, bytes, text) ? kError : bytes ? kBytes : kString;
  }
  if (is_digit(peek()) || (peek() == '.' && is_digit(peek(1)))) return scan_number();
  if (is_word_character(peek())) {
    while (is_word_character(peek())) ++at_;
    return kWord;
  }
  char first = source_[at_++];
  if (first == '`') {
    while (is_word_character(peek()) || std::string_view(".-/ ").find(peek()) != text->npos)
      *text += source_[at_++];
    if (text->empty() || peek() != '`') return kError;
    ++at_;
    return kQuotedWord;
  }
  for (std::string_view pair : {"==", "!=", "<=", ">=", "&&", "||"}) {
    if (first != pair[0] || peek() != pair[1]) continue;
    ++at_;
    return kSymbol;
  }
  return std::string_view("()[]{}.,:?!+-*/%<>").find(first) == text->npos ? kError : kSymbol;
}

Token::Class Lexer::scan_number() {
  auto is_hex = [](char c) { return std::isxdigit(static_cast<unsigned char>(c)) != 0; };
  auto skip_digits = [&] {
    while (is_digit(peek())) ++at_;
  };
  if (peek() == '0' && peek(1) == 'x' && is_hex(peek(2))) {
    for (at_ += 2; is_hex(peek());) ++at_;
  } else {
    skip_digits();
    size_t end_of_integer = at_;
    if (peek() == '.' && is_digit(peek(1))) ++at_;
    skip_digits();
    bool sign = peek(1) == '+' || peek(1) == '-';
    if ((peek() == 'e' || peek() == 'E') && is_digit(peek(1 + sign))) at_ += 1 + sign;
    skip_digits();
    if (at_ != end_of_integer) return Token::Class::kDouble;
  }
  if (peek() != 'u' && peek() != 'U') return Token::Class::kInt;
  ++at_;
  return Token::Class::kUint;
}

bool Lexer::scan_quoted(bool raw, bool bytes, std::string* text) {
  std::string_view quote = source_.substr(at_, peek() == peek(1) && peek() == peek(2) ? 3 : 1);
  at_ += quote.size();
  while (!source_.substr(at_).starts_with(quote)) {
    if (at_ == source_.size() || (quote.size() == 1 && (peek() == '\n' || peek() == '\r')))
      return false;
    char c = source_[at_++];
    if (c == '\\' && !raw) {
      if (!scan_escape(bytes, text)) return false;
    } else if (c != '\r' || peek() != '\n') {
      *text += c == '\r' ? '\n' : c;
    }
  }
  at_ += quote.size();
  return true;
}

bool Lexer::scan_escape(bool bytes, std::string* text) {
  constexpr std::string_view kEscapes = "abfnrtv\\'\"`?", kMeanings = "\a\b\f\n\r\t\v\\'\"`?";
  char c = peek();
  if (size_t index = kEscapes.find(c); index != kEscapes.npos) {
    *text += kMeanings[index];
    ++at_;
    return true;
  }
  bool octal = c >= '0' && c <= '3';
  size_t digits = octal ? 3 : c == 'x' || c == 'X' ? 2 : c == 'u' ? 4 : c == 'U' ? 8 : 0;
  size_t start = at_ + !octal;
  if (digits == 0 || (bytes && digits > 3) || start + digits > source_.size()) return false;
  auto code = parse_integer<uint32_t>(source_.substr(start, digits), octal ? 8 : 16);
  if (!code || *code > 0x10FFFF || (*code >= 0xD800 && *code < 0xE000)) return false;
  at_ = start + digits;
  if (bytes) {
    *text += static_cast<char>(*code);
  } else {
    append_code_point(*code, text);
  }
  return true;
}

}  // namespace kubus::cel
