// The keywords of OpenAPI: types, bounds, patterns, enums, required fields and junctors.
#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <cfloat>
#include <cmath>

#include "schemas/lib/base/utf8.h"
#include "schemas/lib/structural/checks.h"

namespace kubus::structural {
namespace {

// In units of cel::Budget::work.
constexpr uint64_t kWorkPerValue = 4;
constexpr uint64_t kWorkPerCause = 40;
constexpr uint64_t kWorkPerPatternByte = 100;

Type type_of(const json::value& value) {
  switch (value.kind()) {
    case json::kind::object:
      return Type::kObject;
    case json::kind::array:
      return Type::kArray;
    case json::kind::string:
      return Type::kString;
    case json::kind::int64:
      return Type::kInteger;
    case json::kind::uint64:
    case json::kind::double_:
      return Type::kNumber;
    case json::kind::bool_:
      return Type::kBoolean;
    default:
      return Type::kAny;
  }
}

bool fits(Type has, Type wanted) {
  if (has == wanted) return true;
  if (wanted == Type::kIntOrString) return has == Type::kInteger || has == Type::kString;
  return wanted == Type::kNumber && has == Type::kInteger;
}

bool is_near_integer(double x) {
  return std::abs(x) < 0x1p53 && std::abs(x - std::round(x)) <= 1e-9 * std::abs(x);
}

bool is_int64(double x) {
  return x == std::trunc(x) && std::abs(x) < 0x1p63;
}

// Returns -1, 0 or 1. Integers are compared exactly.
int compare_to_bound(const json::value& number, double bound) {
  if (number.is_int64() && is_int64(bound)) {
    auto exact = static_cast<int64_t>(bound);
    return (number.get_int64() > exact) - (number.get_int64() < exact);
  }
  auto x = number.to_number<double>();
  return (x > bound) - (x < bound);
}

// Returns the highest work of comparing the value with another one.
uint64_t work_of_comparing(const json::value& value) {
  constexpr uint64_t kBytesPerUnit = 128;
  uint64_t work = 1;
  if (const json::string* text = value.if_string()) work += text->size() / kBytesPerUnit;
  if (const json::array* items = value.if_array()) {
    for (const json::value& item : *items) work += work_of_comparing(item);
  } else if (const json::object* members = value.if_object()) {
    for (const auto& member : *members)
      work += 1 + member.key().size() / 16 + work_of_comparing(member.value());
  }
  return work;
}

class ValueCheck {
 public:
  ValueCheck(const Path& base, Run* run) : base_(base), run_(*run), report_(&run->report) {}

  // Returns how much was checked. Of alternatives that all fail, the one with the highest score is
  // reported. `at` starts at the base, as paths in the messages do.
  int64_t check(const Node& node, const json::value& value, const json::value* old,
                const Path& at) {
    if (!run_.spend(kWorkPerValue)) return 0;
    size_t before = report_->count();
    int64_t score = check_type(node, value, at) ? 2 : 0;
    if (!value.is_null()) {
      score += 4;
      if (node.extras().junctors) score += junctors(*node.extras().junctors, value, at);
      if (value.is_string()) string(node, value, at);
      if (value.is_number()) number(node, value, at);
      if (value.is_array()) score += list(node, value, old, at);
    }
    check_enum(node, value, at);
    if (value.is_object()) score += object(node, value, old, at);
    if (report_->count() > before && unchanged(node, value, old)) report_->drop_since(before);
    return score;
  }

 private:
  // Calls `add` with the path of the cause and the one for its message.
  template <class Add>
  void fail(const Path& at, Add add) {
    if (!run_.spend(kWorkPerCause)) return;
    std::string name = at.text();
    run_.spend(name.size() / 8);
    add(name.empty() ? base_ : base_.child(name), name);
  }

  void invalid(const Path& at, const json::value& value, std::string_view what) {
    fail(at, [&](const Path& path, const std::string& name) {
      report_->invalid(path, value, fmt::format("{} in body {}", name, what));
    });
  }

  void mistyped(const Path& at, std::string_view wanted, std::string_view has) {
    fail(at, [&](const Path& path, const std::string& name) {
      json::value value(utf8_prefix(has, 1024));
      report_->wrong_type(
          path, value,
          fmt::format("{} in body must be of type {}: {}", name, wanted, shown(value)));
    });
  }

  // Such causes have no path of their own in Kubernetes.
  void failed_junctor(const Path& at, std::string_view what) {
    fail(at, [&](const Path&, const std::string& name) {
      report_->invalid(base_, "", fmt::format("\"{}\" must {}", name, what));
    });
  }

  bool check_type(const Node& node, const json::value& value, const Path& at) {
    Type has = type_of(value);
    if (value.is_null()) {
      if (node.type != Type::kAny && !node.nullable) mistyped(at, name_of(node.type), "null");
      return false;
    }
    if (fits(has, node.type)) return true;
    if (node.format != nullptr && has != Type::kString && has != Type::kArray) {
      mistyped(at, node.format->name,
               has == Type::kInteger ? "int64"
               : value.is_number()   ? "float64"
                                     : "");
    } else if (node.type != Type::kAny) {
      mistyped(at, name_of(node.type), name_of(has));
    }
    return false;
  }

  void check_enum(const Node& node, const json::value& value, const Path& at) {
    const json::array& allowed = node.extras().allowed;
    if (allowed.empty() || run_.interrupted) return;
    if (!run_.spend(allowed.size() * work_of_comparing(value))) return;
    if (!value.is_null() && std::find(allowed.begin(), allowed.end(), value) != allowed.end())
      return;
    run_.spend(10 * std::min<size_t>(allowed.size(), 1000));
    fail(at, [&](const Path& path, const auto&) { report_->unsupported(path, value, allowed); });
  }

  bool matches(const Pattern& pattern, std::string_view text) {
    if (!pattern.compiled.ready() && !run_.spend(pattern.text.size() * kWorkPerPatternByte))
      return true;
    const re2::RE2& program = pattern.program();
    // Matching is linear in the text and, at worst, in the program too.
    auto states = static_cast<uint64_t>(std::max(program.ProgramSize(), 0));
    if (!run_.spend(text.size() * (1 + states / 16))) return true;
    return re2::RE2::PartialMatch(re2::StringPiece(text.data(), text.size()), program);
  }

  void string(const Node& node, const json::value& value, const Path& at) {
    std::string_view text = value.get_string();
    const Bounds& b = node.bounds();
    int64_t length = 0;
    if ((b.max_length || b.min_length) && run_.spend(text.size() / 32))
      length = static_cast<int64_t>(count_code_points(text));
    const Pattern* pattern = node.extras().pattern.get();
    if (b.max_length && length > *b.max_length) {
      fail(at, [&](const Path& path, const auto&) { report_->too_long(path, *b.max_length); });
    } else if (b.min_length && length < *b.min_length) {
      invalid(at, value, fmt::format("should be at least {} chars long", *b.min_length));
    } else if (pattern != nullptr && !matches(*pattern, text)) {
      invalid(at, value, fmt::format("should match '{}'", utf8_prefix(pattern->text, 4096)));
    }
    if (node.format && node.format->accepts && run_.spend(text.size()) &&
        !node.format->accepts(text))
      mistyped(at, node.format->name, text);
  }

  void check_range(const Node& node, const json::value& value, const Path& at) {
    std::string_view format = node.format ? node.format->name : "";
    bool good = true;
    if (node.type == Type::kInteger) {
      good =
          value.is_int64() &&
          (format != "int32" || (value.get_int64() >= INT32_MIN && value.get_int64() <= INT32_MAX));
    } else if (format == "float") {
      good = std::abs(value.to_number<double>()) <= FLT_MAX;
    }
    if (good) return;
    std::string wanted =
        format.empty() ? "(default format)" : fmt::format("with format {}", format);
    fail(at, [&](const Path&, const std::string& name) {
      report_->invalid(base_, "",
                       fmt::format("Checked value must be of type {} {} in {}", name_of(node.type),
                                   wanted, name));
    });
  }

  void check_multiple(double factor, const json::value& value, const Path& at) {
    if (factor <= 0) {
      return fail(at, [&](const Path& path, const std::string& name) {
        report_->invalid(path, factor,
                         fmt::format("factor MultipleOf declared for {} must be positive: {}", name,
                                     number_text(factor)));
      });
    }
    bool good = value.is_int64() && is_int64(factor)
                    ? value.get_int64() % static_cast<int64_t>(factor) == 0
                    : is_near_integer(value.to_number<double>() / factor);
    if (!good) invalid(at, value, fmt::format("should be a multiple of {}", number_text(factor)));
  }

  void number(const Node& node, const json::value& value, const Path& at) {
    check_range(node, value, at);
    const Bounds& b = node.bounds();
    if (b.multiple_of) check_multiple(*b.multiple_of, value, at);
    auto beyond = [&](std::string_view relation, bool exclusive, double bound) {
      invalid(at, value,
              fmt::format("should be {} than {}{}", relation, exclusive ? "" : "or equal to ",
                          number_text(bound)));
    };
    if (b.minimum && compare_to_bound(value, *b.minimum) < (b.exclusive_minimum ? 1 : 0))
      beyond("greater", b.exclusive_minimum, *b.minimum);
    if (b.maximum && compare_to_bound(value, *b.maximum) > (b.exclusive_maximum ? -1 : 0))
      beyond("less", b.exclusive_maximum, *b.maximum);
  }

  void check_count(size_t count, std::optional<int64_t> min, std::optional<int64_t> max,
                   std::string_view of, const Path& at) {
    if (min && std::cmp_less(count, *min))
      invalid(at, count, fmt::format("should have at least {} {}", *min, of));
    if (max && std::cmp_greater(count, *max))
      fail(at, [&](const Path& path, const auto&) { report_->too_many(path, count, *max); });
  }

  int64_t list(const Node& node, const json::value& value, const json::value* old, const Path& at) {
    const json::array& items = value.get_array();
    int64_t score = 0;
    if (node.items) {
      size_t before = report_->count();
      for (size_t i = 0; i < items.size() && !run_.interrupted; ++i)
        score += check(*node.items, items[i], nullptr, at.index(i));
      // Finding the old items is costly, and they matter only for errors.
      if (report_->count() > before && old && node.list_type == schema::ListType::kMap) {
        report_->drop_since(before);
        OldItems old_items(node, old);
        for (size_t i = 0; i < items.size() && !run_.interrupted; ++i)
          check(*node.items, items[i], old_items.of(items[i]), at.index(i));
      }
    }
    check_count(items.size(), node.bounds().min_items, node.bounds().max_items, "items", at);
    return score;
  }

  int64_t object(const Node& node, const json::value& value, const json::value* old,
                 const Path& at) {
    const json::object& members = value.get_object();
    const std::vector<std::string>& required = node.extras().required;
    if (!run_.spend(members.size() + required.size())) return 0;
    const Bounds& b = node.bounds();
    check_count(members.size(), b.min_properties, b.max_properties, "properties", at);
    int64_t score = 0;
    for (const auto& entry : members) {
      std::string_view key = entry.key();
      if (const Node* child = node.member(key)) {
        bool ratchets = node.number != 0 || (key != "apiVersion" && key != "kind");
        score +=
            check(*child, entry.value(), ratchets ? old_member(old, key) : nullptr, at.child(key));
      } else if (node.additional == false) {
        fail(at, [&](const Path& path, const std::string& name) {
          report_->invalid(path, json::value(key),
                           fmt::format("{}.{} in body is a forbidden property", name, key));
        });
      }
    }
    for (const std::string& key : required) {
      if (!members.contains(key))
        fail(at.child(key), [&](const Path& path, const auto&) { report_->required(path); });
    }
    return score;
  }

  struct Alternatives {
    size_t valid = 0;
    Report best;  // of the failures
    int64_t score = -1;
  };

  Alternatives try_each(std::span<const Node> nodes, const json::value& value, const Path& at,
                        size_t enough) {
    Alternatives out;
    Report* outer = report_;
    for (const Node& node : nodes) {
      if (out.valid >= enough || run_.interrupted) break;
      Report attempt;
      report_ = &attempt;
      int64_t score = check(node, value, nullptr, at);
      if (attempt.count() == 0) ++out.valid;
      if (attempt.count() == 0 ? out.valid == 1 : out.valid == 0 && score > out.score) {
        out.score = score;
        out.best = std::move(attempt);
      }
    }
    report_ = outer;
    return out;
  }

  int64_t junctors(const Junctors& j, const json::value& value, const Path& at) {
    int64_t score = 0;
    if (!j.any_of.empty()) {
      Alternatives any = try_each(j.any_of, value, at, 1);
      if (any.valid == 0) failed_junctor(at, "validate at least one schema (anyOf)");
      report_->append(std::move(any.best));
      score += any.score;
    }
    if (!j.one_of.empty()) {
      Alternatives one = try_each(j.one_of, value, at, SIZE_MAX);
      if (one.valid != 1) {
        std::string found =
            one.valid == 0 ? "none valid" : fmt::format("{} valid alternatives", one.valid);
        failed_junctor(at,
                       fmt::format("validate one and only one schema (oneOf). Found {}", found));
      }
      report_->append(std::move(one.best));
      score += one.valid > 1 ? 0 : one.score;
    }
    size_t valid = 0;
    for (const Node& node : j.all_of) {
      size_t before = report_->count();
      score += check(node, value, nullptr, at);
      valid += report_->count() == before ? 1 : 0;
    }
    if (valid != j.all_of.size()) {
      failed_junctor(at, valid == 0 ? "validate all the schemas (allOf). None validated"
                                    : "validate all the schemas (allOf)");
    }
    if (j.negated && try_each({j.negated.get(), 1}, value, at, 1).valid == 1)
      failed_junctor(at, "not validate the schema (not)");
    return score;
  }

  const Path& base_;
  Run& run_;
  Report* report_;
};

}  // namespace

void check_values(const Node& node, const json::value& value, const json::value* old,
                  const Path& path, Run* run) {
  ValueCheck(path, run).check(node, value, old, Path());
}

}  // namespace kubus::structural
