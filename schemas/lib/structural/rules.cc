// The evaluation of x-kubernetes-validations.
#include <fmt/format.h>

#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/structural/checks.h"

namespace kubus::structural {
namespace {

constexpr size_t kMaxMessageBytes = 5 * 1024;
constexpr size_t kMaxRatchetWarnings = 100;
// In units of cel::Budget::work.
constexpr uint64_t kWorkPerRuleByte = 40;
constexpr uint64_t kWorkPerDeclaredNode = 20;
constexpr uint64_t kWorkPerOldItem = 20;

constexpr std::string_view kNoFurtherRules = "no further validation rules will be run";

// A value with its old value. A failed rule passes if the nearest value that has an old one is
// unchanged.
struct Place {
  const Node* node = nullptr;
  const json::value* value = nullptr;
  const json::value* old = nullptr;
  const Place* parent = nullptr;
  mutable std::optional<bool> same = {};

  bool ratchets() const {
    if (old == nullptr) return parent != nullptr && parent->ratchets();
    if (!same) same = unchanged(*node, *value, old);
    return *same;
  }
};

std::string_view name_in_errors(const Rule& rule) {
  return trimmed(rule.message.empty() ? rule.text : rule.message);
}

class RuleCheck {
 public:
  RuleCheck(Ratcheting ratcheting, Run* run) : ratcheting_(ratcheting), run_(*run) {}

  void check(const Place& place, const Path& path) {
    const Node& node = *place.node;
    if (!node.has(kRules) || place.value->is_null() || stopped_ || !run_.spend(2)) return;
    if (node.extras().rules) evaluate_all(place, path);
    if (const json::object* object = place.value->if_object()) {
      for (const auto& [key, member] : *object) {
        const Node* child = node.member(key);
        if (child == nullptr || !child->has(kRules)) continue;
        check({child, &member, old_member(place.old, key), &place},
              node.values ? path.key(key) : path.child(key));
      }
    } else if (place.value->is_array() && node.items && node.items->has(kRules)) {
      const json::array& items = place.value->get_array();
      if (place.old && !run_.spend(items.size() * kWorkPerOldItem)) return;
      OldItems old_items(node, place.old);
      for (size_t i = 0; i < items.size(); ++i)
        check({node.items.get(), &items[i], old_items.of(items[i]), &place}, path.index(i));
    }
  }

 private:
  void evaluate_all(const Place& place, const Path& path) {
    const Node& node = *place.node;
    const Rules& rules = *node.extras().rules;
    if (!rules.compiled.ready()) {
      uint64_t work = node.size * kWorkPerDeclaredNode;
      for (const Rule& r : rules.list)
        work += (r.text.size() + r.message_expression.size()) * kWorkPerRuleByte;
      if (!run_.spend(work)) return;
    }
    const cel::Type* type = declared_type(node).type.get();
    if (type == nullptr) return;
    const std::vector<CompiledRule>& compiled = compiled_rules(node);
    bool has_old = place.old != nullptr && !place.old->is_null();
    cel::Value self = cel::Value::of_json(*place.value, type);
    cel::Value old = has_old ? cel::Value::of_json(*place.old, type) : cel::Value();
    for (size_t i = 0; i < compiled.size() && !stopped_ && run_.spend(2); ++i) {
      const Rule& rule = rules.list[i];
      if (compiled[i].uses_old_self && !has_old && !rule.optional_old_self) continue;
      cel::Binding bindings[] = {{"self", self}, {"oldSelf", old}};
      if (rule.optional_old_self)
        bindings[1].value = has_old ? cel::Value::of_optional(old) : cel::Value::none();
      size_t bound = has_old || rule.optional_old_self ? 2 : 1;
      evaluate(rule, compiled[i], {bindings, bound}, place, path);
    }
  }

  void evaluate(const Rule& rule, const CompiledRule& compiled,
                std::span<const cel::Binding> bindings, const Place& place, const Path& path) {
    if (!compiled.rule.program)
      return broken(place, path, fmt::format("rule compile error: {}", compiled.rule.error));
    cel::Value result = compiled.rule.program->evaluate(bindings, run_.budget);
    if (result.is_true()) return;
    if (result.is_error()) return report_error(rule, result, place, path);
    std::string detail = rule.message.empty() ? fmt::format("failed rule: {}", trimmed(rule.text))
                                              : std::string(trimmed(rule.message));
    if (!run_.spend(40 + detail.size() / 8)) return;
    if (compiled.message.program) {
      cel::Value message = compiled.message.program->evaluate(bindings, run_.budget);
      if (message.is_error() && message.failure() != cel::Failure::kError)
        return report_message_error(rule, message, place, path);
      std::string_view text = message.is(cel::Kind::kString) ? trimmed(message.text()) : "";
      if (!text.empty() && text.size() <= kMaxMessageBytes && text.find('\n') == text.npos)
        detail = text;
    }
    Result<FieldTarget> target =
        resolve_field_path(*place.node, rule.field_path, Brackets::kAllowed);
    Path at = target && !target->text.empty() ? path.child(target->text) : path;
    if (ratcheting_ == Ratcheting::kOff || compiled.uses_old_self || !place.ratchets())
      return refuse(rule, place, at, detail, &run_.report);
    if (run_.warnings == nullptr || run_.warnings->size() >= kMaxRatchetWarnings) return;
    Report passed;
    refuse(rule, place, at, detail, &passed);
    run_.warnings->push_back(
        fmt::format("{}: {}", passed.causes()[0].field, passed.causes()[0].message));
  }

  static void refuse(const Rule& rule, const Place& place, const Path& path,
                     std::string_view detail, Report* report) {
    const json::value* value = place.value->is_structured() ? nullptr : place.value;
    if (rule.reason == "FieldValueForbidden") return report->forbidden(path, detail);
    if (rule.reason == "FieldValueRequired") return report->required(path, detail);
    if (rule.reason == "FieldValueDuplicate") return report->duplicate(path, value);
    if (value == nullptr) return report->invalid_without_value(path, detail);
    report->invalid(path, *value, detail);
  }

  void broken(const Place& place, const Path& path, std::string_view detail) {
    Type type = place.node->type;
    run_.spend(40);
    run_.report.invalid(path, json::value(type == Type::kIntOrString ? "" : name_of(type)), detail);
  }

  void report_error(const Rule& rule, const cel::Value& error, const Place& place,
                    const Path& path) {
    std::string_view name = name_in_errors(rule);
    stopped_ = error.failure() != cel::Failure::kError;
    if (error.failure() == cel::Failure::kInterrupted) {
      run_.interrupted = true;
    } else if (error.failure() == cel::Failure::kOutOfBudget) {
      broken(
          place, path,
          fmt::format("validation failed due to running out of cost budget, {}", kNoFurtherRules));
    } else if (error.failure() == cel::Failure::kCostLimit) {
      broken(place, path,
             fmt::format("'operation cancelled: actual cost limit exceeded': {} due to call cost "
                         "exceeds limit for rule: {}",
                         kNoFurtherRules, name));
    } else if (error.text().starts_with(phrase::kNoSuchOverload)) {
      broken(place, path,
             fmt::format("'{}': call arguments did not match a supported operator, function or "
                         "macro signature for rule: {}",
                         error.text(), name));
    } else {
      broken(place, path, fmt::format("{} evaluating rule: {}", error.text(), name));
    }
  }

  void report_message_error(const Rule& rule, const cel::Value& error, const Place& place,
                            const Path& path) {
    stopped_ = true;
    if (error.failure() == cel::Failure::kInterrupted) {
      run_.interrupted = true;
    } else if (error.failure() == cel::Failure::kOutOfBudget) {
      broken(
          place, path,
          fmt::format("messageExpression evaluation failed due to running out of cost budget, {}",
                      kNoFurtherRules));
    } else {
      broken(place, path,
             fmt::format("{} due to call cost exceeds limit for messageExpression: {}",
                         kNoFurtherRules, shown(json::value(rule.message_expression))));
    }
  }

  Ratcheting ratcheting_;
  Run& run_;
  bool stopped_ = false;
};

}  // namespace

void check_rules(const Node& node, const json::value& value, const json::value* old,
                 Ratcheting ratcheting, const Path& path, Run* run) {
  RuleCheck(ratcheting, run).check({&node, &value, old}, path);
}

}  // namespace kubus::structural
