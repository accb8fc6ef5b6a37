#include "tests/kubernetes/cel/textproto.h"

#include <algorithm>

#include "schemas/lib/cel/text.h"

namespace kubus::cel {
namespace {

class TextReader {
 public:
  explicit TextReader(std::string_view text) : rest_(text) {}

  bool message(TextField* out, char end) {
    while (!accept(end)) {
      TextField& field = out->fields.emplace_back();
      field.name = word();
      if (field.name.empty()) return false;
      accept(':');
      if (accept('{')) {
        if (!message(&field, '}')) return false;
      } else if (peek() != '"' && peek() != '\'') {
        field.text = word();
      }
      while (peek() == '"' || peek() == '\'') string(&field.text);
      accept(',');
    }
    return true;
  }

 private:
  std::string_view take(size_t count) {
    std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(taken.size());
    return taken;
  }

  char peek() {
    for (take(rest_.find_first_not_of(" \t\n")); rest_.starts_with('#');
         take(rest_.find_first_not_of(" \t\n")))
      take(rest_.find('\n'));
    return rest_.empty() ? '\0' : rest_[0];
  }

  bool accept(char c) {
    if (peek() != c) return false;
    take(1);
    return true;
  }

  std::string_view word() { return take(rest_.find_first_of(" \t\n:{},")); }

  void string(std::string* out) {
    for (std::string_view quote = take(1), c; !(c = take(1)).empty() && c != quote;) {
      if (c == "\\" && !rest_.empty()) {
        escape(out);
      } else {
        *out += c;
      }
    }
  }

  void escape(std::string* out) {
    constexpr std::string_view kLetters = "abfnrtv", kMeanings = "\a\b\f\n\r\t\v";
    auto number = [&](size_t digits, int base) {
      return parse_integer<uint32_t>(take(digits), base).value_or(0);
    };
    if (is_digit(rest_[0])) {
      *out +=
          static_cast<char>(number(std::min<size_t>(3, rest_.find_first_not_of("01234567")), 8));
      return;
    }
    char c = take(1)[0];
    if (c == 'u' || c == 'U') return append_code_point(number(c == 'u' ? 4 : 8, 16), out);
    size_t letter = kLetters.find(c);
    *out += c == 'x'                  ? static_cast<char>(number(2, 16))
            : letter == kLetters.npos ? c
                                      : kMeanings[letter];
  }

  std::string_view rest_;
};

}  // namespace

const TextField* TextField::find(std::string_view wanted) const {
  auto found = std::ranges::find(fields, wanted, &TextField::name);
  return found == fields.end() ? nullptr : &*found;
}

const TextField& TextField::operator[](std::string_view wanted) const {
  static const TextField empty;
  const TextField* found = find(wanted);
  return found ? *found : empty;
}

std::optional<TextField> read_textproto(std::string_view text) {
  TextField root;
  if (!TextReader(text).message(&root, '\0')) return std::nullopt;
  return root;
}

}  // namespace kubus::cel
