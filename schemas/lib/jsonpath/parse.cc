#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <charconv>

#include "schemas/lib/jsonpath/jsonpath.h"
#include "schemas/lib/jsonpath/syntax.h"

namespace kubus::jsonpath {
namespace {

constexpr int kMaxNesting = 16;
constexpr std::string_view kEndsKey = " \t\r\n.,[]{}$@", kEndsKeyInFilter = "()=!<>";

// Splits "a.b\.c" into "a" and "b.c".
std::vector<std::string> keys_of(std::string_view text) {
  std::vector<std::string> out(1);
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '.') {
      out.emplace_back();
    } else {
      out.back() += text[i] == '\\' && i + 1 < text.size() ? text[++i] : text[i];
    }
  }
  return out;
}

// Recursive descent. The first error moves it to the end of the text, which ends every loop.
class Parser {
 public:
  explicit Parser(std::string_view text) : text_(text) {}

  Steps path() {
    Steps out;
    if (!take("$")) take("@");
    while (true) {
      if (take("..")) {
        out.list.push_back({Descendants{}});
        if (peek() == '.') fail("a key");
        add_member(&out);
      } else if (take(".")) {
        add_member(&out);
      } else if (take("[")) {
        out.list.push_back(bracket());
      } else {
        return out;
      }
    }
  }

  // Reads up to the end of the text or, in a range, its {end}. Like kubectl, needs no last {end}.
  Pieces pieces() {
    Pieces out;
    while (!ended()) {
      if (!take("{")) {
        out.list.emplace_back().what = std::string(take_until("{"));
        continue;
      }
      skip_spaces();
      if (depth_ > 0 && take("end")) {
        expect("}");
        break;
      }
      out.list.push_back(action());
    }
    return out;
  }

  Status finish() {
    if (!ended()) fail("\".\" or \"[\"");
    return status_;
  }

 private:
  Piece action() {
    if (take("range")) {
      skip_spaces();
      Range range{path(), {}};
      expect("}");
      if (descend()) range.body = pieces();
      --depth_;
      return {std::move(range)};
    }
    Piece out = at_quote() ? Piece{string_literal()} : Piece{path()};
    expect("}");
    return out;
  }

  void add_member(Steps* steps) {
    if (take("*")) return steps->list.push_back({Wildcard{}});
    std::string key;
    while (!ended() && kEndsKey.find(peek()) == std::string_view::npos &&
           (filters_ == 0 || kEndsKeyInFilter.find(peek()) == std::string_view::npos)) {
      if (take("\\") && ended()) break;
      key += text_[at_++];
    }
    if (!key.empty()) steps->list.push_back({Member{std::move(key)}});
  }

  Step bracket() {
    if (take("?(")) return {filter()};
    Union all;
    do {
      skip_spaces();
      all.choices.list.push_back(choice());
      skip_spaces();
    } while (take(","));
    expect("]");
    if (all.choices.list.size() == 1) return std::move(all.choices.list[0]);
    return {std::move(all)};
  }

  Step choice() {
    if (take("*")) return {Slice{}};
    if (at_quote()) {
      std::string quote(1, text_[at_++]);
      std::string_view key = take_until(quote);
      expect(quote);
      return {Member{std::string(key), keys_of(key)}};
    }
    std::optional<int64_t> first = integer();
    if (take(":")) {
      Slice slice{first, integer()};
      if (take(":")) slice.stride = integer().value_or(1);
      if (slice.stride <= 0) fail("a step above 0");
      return {slice};
    }
    if (first || peek() == ']') return {Index{first.value_or(0)}};
    std::string_view key = take_until(",]");
    if (key.empty()) fail("an index or a key");
    return {Member{std::string(key)}};
  }

  Filter filter() {
    Filter out;
    ++filters_;
    if (descend()) out.left = operand();
    for (const char* comparison : {"==", "!=", "<=", ">=", "<", ">"}) {
      if (!take(comparison)) continue;
      out.comparison = comparison;
      out.right = operand();
      break;
    }
    --depth_;
    --filters_;
    expect(")");
    expect("]");
    return out;
  }

  Filter::Operand operand() {
    Filter::Operand out;
    skip_spaces();
    if (at_quote()) {
      out = boost::json::value(string_literal());
    } else if (peek() == '@' || peek() == '$' || peek() == '.') {
      out = path();
    } else {
      size_t start = at_;
      boost::system::error_code bad;
      boost::json::value value = boost::json::parse(take_until(" )=!<>"), bad);
      if (bad || !(value.is_number() || value.is_bool())) {
        at_ = start;
        fail("a path, a string in quotes, a number, true or false");
      }
      out = std::move(value);
    }
    skip_spaces();
    return out;
  }

  std::string string_literal() {
    constexpr std::string_view kEscapes = "ntr\\\"'", kMeanings = "\n\t\r\\\"'";
    char quote = text_[at_++];
    std::string out;
    while (!ended() && peek() != quote) {
      if (!take("\\")) {
        out += text_[at_++];
      } else if (size_t i = kEscapes.find(peek()); i != std::string_view::npos) {
        out += kMeanings[i];
        ++at_;
      } else {
        fail("n, t, r, a quote or a backslash");
      }
    }
    expect(std::string(1, quote));
    return out;
  }

  std::optional<int64_t> integer() {
    int32_t out = 0;  // sums of two can't overflow
    auto [end, code] = std::from_chars(text_.data() + at_, text_.data() + text_.size(), out);
    if (code == std::errc::result_out_of_range) fail("a smaller number");
    if (code != std::errc()) return std::nullopt;
    at_ = static_cast<size_t>(end - text_.data());
    return out;
  }

  bool descend() {
    if (++depth_ > kMaxNesting) fail("less nesting");
    return depth_ <= kMaxNesting;
  }
  bool ended() const { return at_ == text_.size(); }
  char peek() const { return ended() ? '\0' : text_[at_]; }
  bool at_quote() const { return peek() == '"' || peek() == '\''; }
  void skip_spaces() { at_ = std::min(text_.find_first_not_of(" \t", at_), text_.size()); }
  bool take(std::string_view token) {
    if (!text_.substr(at_).starts_with(token)) return false;
    at_ += token.size();
    return true;
  }
  std::string_view take_until(std::string_view any_of) {
    size_t start = at_;
    at_ = std::min(text_.find_first_of(any_of, at_), text_.size());
    return text_.substr(start, at_ - start);
  }
  void expect(std::string_view token) {
    skip_spaces();
    if (!take(token)) fail(fmt::format("\"{}\"", token));
  }
  void fail(std::string_view expected) {
    if (status_) {
      status_ = Error(Code::kBadRequest,
                      fmt::format("JSONPath, column {}: expected {}", at_ + 1, expected));
    }
    at_ = text_.size();
  }

  std::string_view text_;
  size_t at_ = 0;
  int depth_ = 0, filters_ = 0;
  Status status_;
};

}  // namespace

Result<Path> Path::parse(std::string_view text) {
  Parser parser(text);
  Path out;
  out.steps_ = std::make_shared<Steps>(parser.path());
  if (Status s = parser.finish(); !s) return s.error();
  return out;
}

Result<Template> Template::parse(std::string_view text) {
  Parser parser(text);
  Template out;
  out.pieces_ = std::make_shared<Pieces>(parser.pieces());
  if (Status s = parser.finish(); !s) return s.error();
  return out;
}

}  // namespace kubus::jsonpath
