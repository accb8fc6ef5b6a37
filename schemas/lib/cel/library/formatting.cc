// "%s has %d".format([a, b]). Kubernetes has an earlier version than CEL's specification: it quotes
// strings in lists and maps, groups the digits of %f, and accepts fewer types.
#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "schemas/lib/cel/compare.h"
#include "schemas/lib/cel/functions.h"
#include "schemas/lib/cel/text.h"

namespace kubus::cel {
namespace {

struct Clause {
  std::string_view before;  // literal text
  char verb = 0;            // 0 for text alone
  int precision = 6;
};

// Removes one clause from the format. Returns an error message, or "".
std::string next_clause(std::string_view* format, Clause* out) {
  constexpr int kMaxPrecision = 1000;
  size_t at = std::min(format->find('%'), format->size());
  bool escaped = format->substr(at).starts_with("%%");
  *out = {format->substr(0, at + escaped)};
  format->remove_prefix(at + (escaped ? 2 : 0));
  if (escaped || format->empty()) return "";
  size_t end = 1;
  if (format->starts_with("%.")) {
    end = std::min(format->find_first_not_of("0123456789", 2), format->size());
    out->precision = parse_integer<int>(format->substr(2, end - 2)).value_or(kMaxPrecision + 1);
    if (out->precision > kMaxPrecision)
      return "could not parse formatting clause: invalid precision";
  }
  if (end == format->size()) return "unexpected end of string";
  out->verb = (*format)[end];
  if (std::string_view("sdfebxXo").find(out->verb) == format->npos) {
    std::string_view rest = format->substr(end);
    return fmt::format("could not parse formatting clause: unrecognized formatting clause \"{}\"",
                       rest.substr(0, offset_of_code_point(rest, 1)));
  }
  format->remove_prefix(end + 1);
  return "";
}

bool verb_accepts(char verb, Kind kind, bool kubernetes) {
  bool integer = kind == Kind::kInt || kind == Kind::kUint;
  if (verb == 's') return kind <= Kind::kMap || kind == Kind::kType;
  if (verb == 'f' || verb == 'e') return kind == Kind::kDouble || (integer && !kubernetes);
  if (verb == 'x' || verb == 'X') return integer || kind == Kind::kString || kind == Kind::kBytes;
  return integer || (verb == 'b' && kind == Kind::kBool) ||
         (verb == 'd' && kind == Kind::kDouble && !kubernetes);
}

std::string wrong_argument(char verb, std::string_view type) {
  return fmt::format("error during formatting: %{} cannot be used on {}", verb, type);
}

class Formatter {
 public:
  explicit Formatter(const Call& call) : call_(call) {}

  Value run() {
    std::string_view format = call_[0].text();
    for (size_t index = 0; !format.empty() && error_.empty() && call_.meter.work(4);) {
      Clause clause;
      error_ = next_clause(&format, &clause);
      put(clause.before);
      if (clause.verb == 0 || !error_.empty()) continue;
      if (index == call_[1].size())
        return Value::error(fmt::format("index {} out of range", index));
      argument(clause, call_[1].at(index++));
    }
    return error_.empty() ? Value::of_string(std::move(out_)) : Value::error(error_);
  }

 private:
  void put(std::string_view text) {
    if (call_.meter.allocate(text.size())) out_ += text;
  }

  void argument(const Clause& clause, const Value& v) {
    if (!verb_accepts(clause.verb, v.kind(), call_.kubernetes)) {
      error_ = wrong_argument(clause.verb, v.type_name());
    } else if (clause.verb == 's' || clause.verb == 'd') {
      as_text(v, false);
    } else if (clause.verb == 'f' || clause.verb == 'e') {
      double number = v.is(Kind::kDouble) ? v.as_double()
                      : v.is(Kind::kInt)  ? static_cast<double>(v.as_int())
                                          : static_cast<double>(v.as_uint());
      decimal(clause, number);
    } else if (is_text(v)) {
      for (size_t i = 0; i < v.text().size() && call_.meter.work(2); ++i)
        put(fmt::format(fmt::runtime(clause.verb == 'x' ? "{:02x}" : "{:02X}"),
                        static_cast<unsigned char>(v.text()[i])));
    } else {
      std::string pattern{'{', ':', clause.verb, '}'};
      put(v.is(Kind::kUint) ? fmt::format(fmt::runtime(pattern), v.as_uint())
                            : fmt::format(fmt::runtime(pattern), v.as_int()));
    }
  }

  void decimal(const Clause& clause, double number) {
    if (std::isnan(number)) return put("NaN");
    if (std::isinf(number)) {
      put(number < 0 ? "-" : "");
      return put(call_.kubernetes ? "∞" : "Infinity");
    }
    call_.meter.work(static_cast<uint64_t>(20 + 4 * clause.precision));
    std::string text = fmt::format(fmt::runtime(clause.verb == 'e' ? "{:.{}e}" : "{:.{}f}"), number,
                                   clause.precision);
    if (call_.kubernetes && clause.verb == 'f') {
      for (size_t at = std::min(text.find('.'), text.size()); at > 3u + (text[0] == '-');)
        text.insert(at -= 3, 1, ',');
    }
    put(text);
  }

  void as_text(const Value& v, bool nested) {
    if (!call_.meter.work(8) || !error_.empty()) return;
    if (v.is(Kind::kList)) return list(v);
    if (v.is(Kind::kMap)) return map(v);
    if (v.is(Kind::kNull)) return put("null");
    if (v.is(Kind::kDouble) && !call_.kubernetes && !std::isfinite(v.as_double()))
      return decimal({}, v.as_double());
    Value text = text_of(v);
    if (text.is_error()) {
      error_ = wrong_argument('s', v.type_name());
    } else if (!nested || !call_.kubernetes || v.kind() < Kind::kDouble) {
      put(text.text());
    } else if (v.is(Kind::kDouble)) {
      put(std::isfinite(v.as_double()) ? fmt::format("{:.6f}", v.as_double())
                                       : in_quotes(text.text()));
    } else if (v.is(Kind::kType)) {
      put(fmt::format("type({})", text.text()));
    } else if (is_text(v)) {
      put(v.is(Kind::kBytes) ? "b" : "");
      put(in_quotes(text.text()));
    } else {
      put(fmt::format("{}(\"{}\")", type_name(*simple_type(v.kind())), text.text()));
    }
  }

  void list(const Value& v) {
    put("[");
    for (size_t i = 0; i < v.size() && call_.meter.work(1); ++i) {
      put(i > 0 ? ", " : "");
      as_text(v.at(i), true);
    }
    put("]");
  }

  void map(const Value& v) {
    std::vector<std::pair<std::string, size_t>> keys;
    std::string before = std::exchange(out_, {});
    for (size_t i = 0; i < v.size() && call_.meter.work(10); ++i) {
      as_text(v.key_at(i), true);
      keys.emplace_back(std::exchange(out_, {}), i);
    }
    out_ = std::move(before);
    std::ranges::sort(keys);
    put("{");
    for (const auto& [key, i] : keys) {
      put(i == keys[0].second ? "" : ", ");
      put(key);
      put(call_.kubernetes ? ":" : ": ");
      as_text(v.at(i), true);
    }
    put("}");
  }

  const Call& call_;
  std::string out_, error_;
};

}  // namespace

std::string format_error(std::string_view format, const Node& list) {
  size_t index = 0;
  while (!format.empty()) {
    Clause clause;
    if (std::string error = next_clause(&format, &clause); !error.empty()) return error;
    if (clause.verb == 0) continue;
    if (index == list.children.size()) return fmt::format("index {} out of range", index);
    const Node& argument = list.children[index++];
    if (argument.type->kind != Kind::kDyn && !verb_accepts(clause.verb, argument.type->kind, true))
      return wrong_argument(clause.verb, type_name(*argument.type));
  }
  if (index == list.children.size()) return "";
  return fmt::format("too many arguments supplied to string.format (expected {}, got {})", index,
                     list.children.size());
}

void add_formatting(Functions& f) {
  f.add(
      "string.format(list(dyn)) string", [](const Call& c) { return Formatter(c).run(); },
      Cost::kParse);
}

}  // namespace kubus::cel
