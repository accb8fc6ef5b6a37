#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <compare>
#include <variant>

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/jsonpath/jsonpath.h"
#include "schemas/lib/jsonpath/syntax.h"

namespace kubus::jsonpath {
namespace {

namespace json = boost::json;
using Values = std::vector<const json::value*>;

// Unions and ".." multiply matches, so a short path could take exponential time. The limit grows
// with the document, which can be a list of all Pods.
constexpr size_t kMinWork = 100'000, kWorkPerByte = 16;

size_t weight_of(const json::value& v) {
  size_t out = 1 + (v.is_string() ? v.get_string().size() : 0);
  if (v.is_array()) {
    for (const json::value& item : v.get_array()) out += weight_of(item);
  } else if (v.is_object()) {
    for (const auto& member : v.get_object())
      out += member.key().size() + weight_of(member.value());
  }
  return out;
}

std::vector<const json::key_value_pair*> sorted_members(const json::object& object) {
  std::vector<const json::key_value_pair*> out;
  for (const auto& member : object) out.push_back(&member);
  std::ranges::sort(out, [](const auto* a, const auto* b) { return a->key() < b->key(); });
  return out;
}

Values children_of(const json::value& v) {
  Values out;
  if (v.is_array()) {
    for (const json::value& item : v.get_array()) out.push_back(&item);
  } else if (v.is_object()) {
    for (const auto* member : sorted_members(v.get_object())) out.push_back(&member->value());
  }
  return out;
}

const json::value* child_of(const json::value* v, const std::string& key) {
  if (v == nullptr || !v->is_structured()) return nullptr;
  if (v->is_object()) return v->get_object().if_contains(key);
  auto index = parse_integer<size_t>(key);
  return index ? v->get_array().if_contains(*index) : nullptr;
}

// Writes JSON as kubectl does: keys are sorted, and HTML's special characters are escaped.
void append_json(const json::value& v, std::string* out) {
  const char* separator = "";
  if (v.is_object()) {
    *out += '{';
    for (const auto* member : sorted_members(v.get_object())) {
      *out += std::exchange(separator, ",");
      append_json(json::value(member->key()), out);
      *out += ':';
      append_json(member->value(), out);
    }
    *out += '}';
  } else if (v.is_array()) {
    *out += '[';
    for (const json::value& item : v.get_array()) {
      *out += std::exchange(separator, ",");
      append_json(item, out);
    }
    *out += ']';
  } else if (v.is_double()) {
    *out += fmt::format("{}", v.get_double());
  } else {
    for (char c : json::serialize(v)) {
      bool special = c == '<' || c == '>' || c == '&';
      *out += special ? fmt::format("\\u{:04x}", static_cast<int>(c)) : std::string(1, c);
    }
  }
}

std::optional<std::partial_ordering> order_of(const json::value& a, const json::value& b) {
  if (a.is_string() && b.is_string()) return a.get_string().compare(b.get_string()) <=> 0;
  if (a.is_int64() && b.is_int64()) return a.get_int64() <=> b.get_int64();
  if (a.is_number() && b.is_number()) return a.to_number<double>() <=> b.to_number<double>();
  if (a.is_bool() && b.is_bool()) return a.get_bool() <=> b.get_bool();
  return std::nullopt;
}

// After the first error, its results mean nothing and it does no more work.
class Evaluation {
 public:
  explicit Evaluation(const json::value& root) : left_(kMinWork + kWorkPerByte * weight_of(root)) {}

  const Status& status() const { return status_; }

  Values select(const Steps& steps, const json::value& from) {
    Values now{&from};
    for (const Step& step : steps.list) {
      if (now.empty()) break;
      Values next;
      apply(step, now, &next);
      now = std::move(next);
    }
    return now;
  }

  void render(const Pieces& pieces, const json::value& from, std::string* out) {
    for (const Piece& piece : pieces.list) {
      if (!spend(1)) return;
      if (const auto* text = std::get_if<std::string>(&piece.what)) {
        if (spend(text->size())) *out += *text;
      } else if (const auto* range = std::get_if<Range>(&piece.what)) {
        for (const json::value* item : select(range->over, from)) render(range->body, *item, out);
      } else {
        print(select(std::get<Steps>(piece.what), from), out);
      }
    }
  }

 private:
  void print(const Values& values, std::string* out) {
    const char* separator = "";
    for (const json::value* v : values) {
      if (!status_ || !spend(weight_of(*v))) return;
      *out += std::exchange(separator, " ");
      if (v->is_string()) {
        *out += std::string_view(v->get_string());
      } else {
        append_json(*v, out);
      }
    }
  }

  void apply(const Step& step, const Values& values, Values* out) {
    std::visit([&](const auto& what) { apply_each(what, values, out); }, step.what);
  }
  // All matches of the first choice come first, as in kubectl.
  void apply_each(const Union& all, const Values& values, Values* out) {
    for (const Step& choice : all.choices.list) apply(choice, values, out);
  }
  template <class What>
  void apply_each(const What& what, const Values& values, Values* out) {
    for (const json::value* v : values) {
      size_t before = out->size();
      if (!v->is_null()) add(what, *v, out);
      if (!spend(1 + out->size() - before)) return;
    }
  }

  static void add(const Member& member, const json::value& v, Values* out) {
    const json::value* found = child_of(&v, member.key);
    if (found == nullptr && !member.nested.empty()) {
      found = &v;
      for (const std::string& key : member.nested) found = child_of(found, key);
    }
    if (found != nullptr) out->push_back(found);
  }

  static void add(Wildcard /*all*/, const json::value& v, Values* out) {
    for (const json::value* child : children_of(v)) out->push_back(child);
  }

  static void add(Descendants all, const json::value& v, Values* out) {
    Values children = children_of(v);
    if (!children.empty()) out->push_back(&v);
    for (const json::value* child : children) add(all, *child, out);
  }

  void add(Index index, const json::value& v, Values* out) {
    if (!require_list(v)) return;
    int64_t size = std::ssize(v.get_array()), at = index.at < 0 ? index.at + size : index.at;
    if (at < 0 || at >= size)
      return fail(fmt::format("index {} is outside a list of {} items", index.at, size));
    out->push_back(&v.get_array()[static_cast<size_t>(at)]);
  }

  void add(const Slice& slice, const json::value& v, Values* out) {
    if (!require_list(v)) return;
    int64_t size = std::ssize(v.get_array());
    int64_t from = slice.from.value_or(0), to = slice.to.value_or(size);
    if (from < 0) from += size;
    if (to < 0) to += size;
    if (from != to && (from < 0 || to > size || from > to))
      return fail(fmt::format("[{}:{}] is outside a list of {} items", from, to, size));
    for (int64_t i = from; i < to; i += slice.stride)
      out->push_back(&v.get_array()[static_cast<size_t>(i)]);
  }

  void add(const Filter& filter, const json::value& v, Values* out) {
    if (!require_list(v)) return;
    for (const json::value& item : v.get_array()) {
      if (spend(1) && passes(filter, item)) out->push_back(&item);
    }
  }

  Values values_of(const Filter::Operand& operand, const json::value& item) {
    const auto* steps = std::get_if<Steps>(&operand);
    return steps != nullptr ? select(*steps, item) : Values{&std::get<json::value>(operand)};
  }

  bool passes(const Filter& filter, const json::value& item) {
    Values left = values_of(filter.left, item);
    if (left.empty() || filter.comparison.empty()) return !left.empty();
    Values right = values_of(filter.right, item);
    if (right.empty()) return false;
    auto order =
        left.size() == 1 && right.size() == 1 ? order_of(*left[0], *right[0]) : std::nullopt;
    if (!order) {
      fail(fmt::format("{} needs two strings, numbers or booleans", filter.comparison));
      return false;
    }
    if (std::is_eq(*order)) return filter.comparison != "!=" && filter.comparison.size() == 2;
    return filter.comparison == "!=" || filter.comparison[0] == (std::is_lt(*order) ? '<' : '>');
  }

  bool require_list(const json::value& v) {
    if (!v.is_array()) fail("an index, [*] or a filter needs a list");
    return v.is_array();
  }
  bool spend(size_t work) {
    if (work > left_) fail("there are too many matches", Code::kTooLarge);
    left_ -= std::min(work, left_);
    return status_.ok();
  }
  void fail(std::string_view message, Code code = Code::kInvalid) {
    if (status_) status_ = Error(code, fmt::format("JSONPath: {}", message));
  }

  size_t left_;
  Status status_;
};

}  // namespace

Result<std::vector<const json::value*>> Path::select(const json::value& root) const {
  Evaluation evaluation(root);
  Values out = evaluation.select(*steps_, root);
  if (!evaluation.status()) return evaluation.status().error();
  return out;
}

Result<std::string> Template::render(const json::value& root) const {
  Evaluation evaluation(root);
  std::string out;
  evaluation.render(*pieces_, root, &out);
  if (!evaluation.status()) return evaluation.status().error();
  return out;
}

}  // namespace kubus::jsonpath
