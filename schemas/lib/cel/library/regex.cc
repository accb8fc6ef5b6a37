// matches(), find() and findAll(), with RE2.
#include <fmt/format.h>
#include <re2/re2.h>

#include "schemas/lib/cel/functions.h"
#include "schemas/lib/cel/text.h"

namespace kubus::cel {
namespace {

RE2::Options quiet_options() {
  RE2::Options options;
  options.set_log_errors(false);
  options.set_never_capture(true);
  options.set_max_mem(2 << 20);
  return options;
}

// Go reads (?<name>…) as (?P<name>…); Debian 12's RE2 knows only the latter.
std::string with_old_group_names(std::string_view text) {
  std::string out;
  bool in_class = false;
  for (size_t i = 0; i < text.size(); ++i) {
    out += text[i];
    if (text[i] == '[' || text[i] == ']') in_class = text[i] == '[';
    if (text[i] == '\\' && i + 1 < text.size()) {
      out += text[++i];
    } else if (!in_class && text.substr(i).starts_with("(?<")) {
      out += "?P";
      ++i;
    }
  }
  return out;
}

struct Pattern : Opaque {
  explicit Pattern(std::string_view text) : regex({text.data(), text.size()}, quiet_options()) {}
  std::string_view type_name() const override { return "pattern"; }
  size_t size() const override { return static_cast<size_t>(regex.ProgramSize()); }

  RE2 regex;
};

// RE2 can't be interrupted, so the work of the worst case is counted before it starts.
Value pattern_of(const Call& c) {
  Value pattern = c.node.constant;
  if (!pattern.is(Kind::kOpaque)) {
    std::string_view text = c[1].text();
    bool expands = text.find('{') != text.npos || text.find("\\p") != text.npos ||
                   text.find("\\P") != text.npos;
    if (!c.meter.work(1000 + 100 * text.size() + (expands ? 250'000 : 0))) return c.meter.error();
    pattern = compile_pattern(text);
  }
  if (!pattern.is_error() && !c.meter.work(10 + c[0].text().size() * pattern.opaque().size() / 8))
    return c.meter.error();
  return pattern;
}

const RE2& regex_in(const Value& pattern) {
  return static_cast<const Pattern&>(pattern.opaque()).regex;
}

Value matches_pattern(const Call& c) {
  Value pattern = pattern_of(c);
  if (pattern.is_error()) return pattern;
  return Value::of_bool(
      RE2::PartialMatch({c[0].text().data(), c[0].text().size()}, regex_in(pattern)));
}

Value find_matches(const Call& c, uint64_t limit) {
  Value pattern = pattern_of(c);
  if (pattern.is_error()) return pattern;
  std::string_view text = c[0].text();
  std::vector<Value> out;
  re2::StringPiece match;
  for (size_t from = 0, last_end = text.npos; from <= text.size() && out.size() < limit;) {
    if (!c.meter.work(10 + (text.size() - from) / 16) || !c.meter.allocate_values(1) ||
        !regex_in(pattern).Match({text.data(), text.size()}, from, text.size(), RE2::UNANCHORED,
                                 &match, 1))
      break;
    auto start = static_cast<size_t>(match.data() - text.data());
    // An empty match directly after another match doesn't count.
    if (!match.empty() || start != last_end)
      out.push_back(c[0].substring(text.substr(start, match.size())));
    from = last_end = start + match.size();
    if (match.empty()) from += std::max<size_t>(offset_of_code_point(text.substr(from), 1), 1);
  }
  return Value::of_list(std::move(out));
}

Value find_first(const Call& c) {
  Value all = find_matches(c, 1);
  return all.is_error() ? all : all.size() > 0 ? all.at(0) : Value::of_string("");
}

}  // namespace

Value compile_pattern(std::string_view text) {
  Value pattern = make_opaque<Pattern>(text);
  if (!regex_in(pattern).ok() && text.find("(?<") != text.npos)
    pattern = make_opaque<Pattern>(with_old_group_names(text));
  if (regex_in(pattern).ok()) return pattern;
  return Value::error(fmt::format("error parsing regexp: {}", regex_in(pattern).error()));
}

void add_regex(Functions& f) {
  f.add("matches(string,string) bool", matches_pattern);
  f.add("string.matches(string) bool", matches_pattern, Cost::kMatches);
  f.add("string.find(string) string", find_first, Cost::kFind);
  f.add_for(
      "string string,int", "string.findAll($) list(string)",
      [](const Call& c) { return find_matches(c, c.size() > 2 ? c[2].as_uint() : kUnlimited); },
      Cost::kFind);
}

}  // namespace kubus::cel
