#include "services/common/kinds/nginx/directives.h"

#include <fmt/format.h>

namespace kubus::nginx {
namespace {

constexpr int kMaxBlockDepth = 5;
constexpr std::string_view kBlanks = " \t\r\n";

class DirectiveParser {
 public:
  explicit DirectiveParser(std::string_view text) : rest_(text) {}

  Status read_block(int depth, std::vector<Directive>* out) {
    if (depth > kMaxBlockDepth) return fail("blocks are nested too deeply");
    while (!at_lua_) {
      skip_blanks();
      if (rest_.empty()) return depth == 0 ? Status() : fail("a closing brace is missing");
      if (take('}')) return depth > 0 ? Status() : fail("this brace closes no block");
      if (Status s = read_directive(depth, &out->emplace_back()); !s) return s;
    }
    return {};
  }

 private:
  Status read_directive(int depth, Directive* out) {
    out->line = line_;
    Status s = read_word(&out->name);
    while (s) {
      skip_blanks();
      if (rest_.empty() || take(';')) break;
      if (take('{')) {
        out->has_block = true;
        at_lua_ = out->name.ends_with("_lua_block");
        return read_block(depth + 1, &out->block);
      }
      s = read_word(&out->arguments.emplace_back());
    }
    return s;
  }

  // As in nginx, quotes, '#' and '}' are special only at the start of a word.
  Status read_word(std::string* out) {
    if (is_at(";{}")) return fail(fmt::format("\"{}\" is out of place", rest_.front()));
    if (is_at("\"'")) {
      for (const char quote = next(); !take(quote); *out += next_unescaped()) {
        if (rest_.empty()) return fail("a closing quote is missing");
      }
      if (is_at("){")) return {};
    }
    while (!rest_.empty() && !is_at(kBlanks) && !is_at(";") && (!is_at("{") || out->ends_with('$')))
      *out += next_unescaped();
    return {};
  }

  // Other backslashes stay, because regular expressions need them.
  std::string next_unescaped() {
    constexpr std::string_view kEscaped = "\"'\\trn", kMeanings = "\"'\\\t\r\n";
    const char first = next();
    if (first != '\\' || rest_.empty()) return {first};
    const char second = next();
    if (size_t at = kEscaped.find(second); at != std::string_view::npos) return {kMeanings[at]};
    return {first, second};
  }

  void skip_blanks() {
    while (is_at(kBlanks) || is_at("#")) {
      if (next() != '#') continue;
      while (!rest_.empty() && !is_at("\n")) next();
    }
  }

  bool is_at(std::string_view characters) const {
    return !rest_.empty() && characters.find(rest_.front()) != std::string_view::npos;
  }

  bool take(char c) {
    if (!rest_.starts_with(c)) return false;
    next();
    return true;
  }

  char next() {
    const char c = rest_.front();
    rest_.remove_prefix(1);
    if (c == '\n') ++line_;
    return c;
  }

  Status fail(std::string_view what) const {
    return Error(Code::kInvalid, fmt::format("line {}: {}", line_, what));
  }

  std::string_view rest_;
  int line_ = 1;
  bool at_lua_ = false;
};

}  // namespace

Result<std::vector<Directive>> parse_directives(std::string_view text) {
  std::vector<Directive> out;
  if (Status s = DirectiveParser(text).read_block(0, &out); !s) return s.error();
  return out;
}

}  // namespace kubus::nginx
