// Functions of strings. Indexes count code points.
#include <fmt/format.h>

#include <algorithm>
#include <cstring>

#include "schemas/lib/cel/functions.h"
#include "schemas/lib/cel/text.h"

namespace kubus::cel {
namespace {

constexpr size_t kNowhere = std::string_view::npos;

// Takes linear time, unlike string_view::find.
size_t search_text(std::string_view text, std::string_view part, size_t from = 0) {
  if (part.empty()) return from;
  if (text.size() - from < part.size()) return kNowhere;
  const void* found = memmem(text.data() + from, text.size() - from, part.data(), part.size());
  return found ? static_cast<size_t>(static_cast<const char*>(found) - text.data()) : kNowhere;
}

// Returns nothing if the index is beyond the end.
std::optional<size_t> offset_at(std::string_view text, const Value& index) {
  if (index.as_uint() > count_code_points(text)) return std::nullopt;
  return offset_of_code_point(text, index.as_uint());
}

Value out_of_range(const Value& index) {
  return Value::error(fmt::format("index out of range: {}", index.as_int()));
}

Value char_at(const Call& c) {
  auto offset = offset_at(c[0].text(), c[1]);
  if (!offset) return out_of_range(c[1]);
  std::string_view rest = c[0].text().substr(*offset);
  return c[0].substring(rest.substr(0, offset_of_code_point(rest, 1)));
}

template <bool kLast>
Value index_of_text(const Call& c) {
  std::string_view text = c[0].text(), part = c[1].text();
  if (c.size() > 2 && part.empty() && c.kubernetes) return c[2];
  std::optional<size_t> from = c.size() > 2 ? offset_at(text, c[2]) : kLast ? text.size() : 0;
  if (!from && (c[2].as_int() < 0 || !c.kubernetes)) return out_of_range(c[2]);
  if (!from || (c.size() > 2 && *from == text.size() && !part.empty())) return Value::of_int(-1);
  size_t found = kNowhere;
  if (kLast) {
    text = text.substr(0, *from + part.size());
    found = search_text(std::string(text.rbegin(), text.rend()),
                        std::string(part.rbegin(), part.rend()));
    if (found != kNowhere) found = text.size() - found - part.size();
  } else {
    found = search_text(text, part, *from);
  }
  return Value::of_int(
      found == kNowhere ? -1 : static_cast<int64_t>(count_code_points(text.substr(0, found))));
}

Value substring_of(const Call& c) {
  std::string_view text = c[0].text();
  if (c.size() > 2 && c[1].as_int() > c[2].as_int())
    return Value::error(
        fmt::format("invalid substring range. start: {}, end: {}", c[1].as_int(), c[2].as_int()));
  std::optional<size_t> start = offset_at(text, c[1]),
                        end = c.size() > 2 ? offset_at(text, c[2]) : text.size();
  if (!start || !end) return out_of_range(c[start ? 2 : 1]);
  return c[0].substring(text.substr(*start, *end - *start));
}

template <char kFrom, char kTo>
Value change_case(const Call& c) {
  if (!c.meter.allocate(c[0].text().size())) return {};
  std::string out(c[0].text());
  for (char& letter : out) {
    if (letter >= kFrom && letter < kFrom + 26) letter = static_cast<char>(letter - kFrom + kTo);
  }
  return Value::of_string(std::move(out));
}

Value trim_spaces(const Call& c) {
  constexpr std::string_view kSpaces =
      " \t\n\v\f\r\u0085\u00a0\u1680\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2007\u2008\u2009"
      "\u200a\u2028\u2029\u202f\u205f\u3000";
  std::string_view text = c[0].text();
  auto is_space = [&](std::string_view one) {
    return c.meter.work(1) && kSpaces.find(one) != kNowhere;
  };
  while (!text.empty() && is_space(text.substr(0, offset_of_code_point(text, 1))))
    text.remove_prefix(offset_of_code_point(text, 1));
  while (!text.empty()) {
    size_t last = text.size() - 1;
    while (last > 0 && is_continuation(text[last])) --last;
    if (!is_space(text.substr(last))) break;
    text = text.substr(0, last);
  }
  return c[0].substring(text);
}

// Calls `piece` with the text before each of up to `limit` separators, and returns the rest. An
// empty separator is between all code points.
template <class Piece>
std::string_view cut_pieces(std::string_view text, std::string_view separator, uint64_t limit,
                            Meter& meter, Piece piece) {
  for (; limit > 0 && meter.work(2); --limit) {
    size_t at = separator.empty() ? offset_of_code_point(text, 1) : search_text(text, separator);
    if (at >= text.size()) break;
    piece(text.substr(0, at));
    text.remove_prefix(at + separator.size());
  }
  return text;
}

Value split_string(const Call& c) {
  uint64_t limit = c.size() > 2 ? c[2].as_uint() : kUnlimited;
  std::vector<Value> out;
  if (limit == 0 || (c[0].text().empty() && c[1].text().empty())) return Value::of_list({});
  auto add = [&](std::string_view part) {
    if (c.meter.allocate_values(1)) out.push_back(c[0].substring(part));
  };
  add(cut_pieces(c[0].text(), c[1].text(), limit - 1, c.meter, add));
  return Value::of_list(std::move(out));
}

Value replace_in(const Call& c) {
  uint64_t limit = c.size() > 3 ? c[3].as_uint() : kUnlimited;
  std::string out;
  auto add = [&](std::string_view before) {
    --limit;
    if (c.meter.allocate(before.size() + c[2].text().size()))
      out.append(before).append(c[2].text());
  };
  bool everywhere = c[1].text().empty();  // also at both ends
  if (everywhere && limit > 0) add("");
  std::string_view rest = cut_pieces(c[0].text(), c[1].text(), limit, c.meter, add);
  if (everywhere && limit > 0 && !rest.empty()) {
    add(rest);
  } else if (c.meter.allocate(rest.size())) {
    out += rest;
  }
  return Value::of_string(std::move(out));
}

Value join_strings(const Call& c) {
  std::string_view separator = c.size() > 1 ? c[1].text() : "";
  std::string out;
  for (size_t i = 0; i < c[0].size(); ++i) {
    Value part = c[0].at(i);
    if (!part.is(Kind::kString))
      return Value::error(fmt::format("join: invalid input: {}", part.type_name()));
    if (!c.meter.work(1) || !c.meter.allocate(separator.size() + part.text().size())) break;
    out.append(i > 0 ? separator : "").append(part.text());
  }
  return Value::of_string(std::move(out));
}

Value reverse_string(const Call& c) {
  if (!c.meter.allocate(c[0].text().size())) return {};
  std::string out(c[0].text().rbegin(), c[0].text().rend());
  for (auto start = out.begin(); start != out.end();) {
    auto end = std::find_if_not(start, out.end() - 1, is_continuation) + 1;
    std::reverse(std::exchange(start, end), end);
  }
  return Value::of_string(std::move(out));
}

Value escape_pointer_key(const Call& c) {
  if (!c.meter.allocate(2 * c[0].text().size())) return {};
  std::string out;
  for (const char& one : c[0].text())
    out += one == '~' ? "~0" : one == '/' ? "~1" : std::string_view(&one, 1);
  return Value::of_string(std::move(out));
}

}  // namespace

void add_strings(Functions& f) {
  f.add(
      "string.contains(string) bool",
      [](const Call& c) {
        return Value::of_bool(search_text(c[0].text(), c[1].text()) != kNowhere);
      },
      Cost::kContains);
  f.add(
      "string.startsWith(string) bool",
      [](const Call& c) { return Value::of_bool(c[0].text().starts_with(c[1].text())); },
      Cost::kAffix);
  f.add(
      "string.endsWith(string) bool",
      [](const Call& c) { return Value::of_bool(c[0].text().ends_with(c[1].text())); },
      Cost::kAffix);
  f.add("string.charAt(int) string", char_at);
  f.add_for("string string,int", "string.indexOf($) int", index_of_text<false>, Cost::kTraverse);
  f.add_for("string string,int", "string.lastIndexOf($) int", index_of_text<true>, Cost::kTraverse);
  f.add_for("int int,int", "string.substring($) string", substring_of, Cost::kTransform);
  f.add("string.lowerAscii() string", change_case<'A', 'a'>, Cost::kTransform);
  f.add("string.upperAscii() string", change_case<'a', 'A'>, Cost::kTransform);
  f.add("string.trim() string", trim_spaces, Cost::kTransform);
  f.add_for("string string,int", "string.split($) list(string)", split_string, Cost::kSplit);
  f.add_for("string string,int", "string.replace(string,$) string", replace_in, Cost::kReplace);
  f.add_for("() (string)", "list(string).join$ string", join_strings, Cost::kJoin);
  f.add(
      "strings:quote(string) string",
      [](const Call& c) {
        return c.meter.allocate(4 * c[0].text().size()) ? Value::of_string(in_quotes(c[0].text()))
                                                        : Value();
      },
      Cost::kQuote);
  f.add("string.reverse() string", reverse_string, Cost::kTransform).scope =
      Overload::Scope::kSpecification;
  f.add("jsonpatch:escapeKey(string) string", escape_pointer_key, Cost::kTransform).scope =
      Overload::Scope::kMutation;
}

}  // namespace kubus::cel
