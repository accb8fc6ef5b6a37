// Walks a prepared tree. Errors are values; reaching a limit stops the meter, and with it all
// loops.
#include <fmt/format.h>

#include <boost/container/small_vector.hpp>
#include <cmath>

#include "schemas/lib/base/utf8.h"
#include "schemas/lib/cel/compare.h"
#include "schemas/lib/cel/functions.h"
#include "schemas/lib/cel/tree.h"

namespace kubus::cel {
namespace {

// Evaluations nest where a field is computed on demand. They share the stack.
constexpr int kMaxNesting = 1000;
thread_local int nesting = 0;

bool has_type(const Value& value, const Type& type) {
  if (type.kind == Kind::kDyn || type.kind == Kind::kParameter) return true;
  if (type.kind == Kind::kMap) return has_fields(value);
  if (value.kind() != type.kind) return false;
  if (type.kind == Kind::kOpaque) return value.type_name() == type.name;
  bool any_element = type.kind != Kind::kList || type.element->kind >= Kind::kList;
  return any_element || value.size() == 0 || value.at(0).kind() == type.element->kind;
}

const Overload* overload_for(const Node& node, std::span<const Value> arguments) {
  for (const Overload* overload : node.overloads) {
    size_t i = 0;
    while (i < arguments.size() && has_type(arguments[i], *overload->parameters[i])) ++i;
    if (i == arguments.size()) return overload;
  }
  return nullptr;
}

Value error_or_no_overload(const Value& value) {
  return value.is_error() ? value : no_such_overload();
}

Value no_such_key(const Value& key) {
  Value text = text_of(key);
  return Value::error(fmt::format(
      "no such key: {}", text.is_error() ? key.type_name() : utf8_prefix(text.text(), 1024)));
}

// Returns nothing if the index is out of bounds.
std::optional<Value> element_at(const Value& list, const Value& index) {
  if (!is_number(index) ||
      (index.is(Kind::kDouble) && index.as_double() != std::trunc(index.as_double())))
    return Value::error(fmt::format("unsupported index type '{}' in list", index.type_name()));
  if (compare(index, Value::of_int(0)) < 0 || compare(index, Value::of_uint(list.size())) >= 0)
    return std::nullopt;
  return list.at(index.is(Kind::kDouble) ? static_cast<size_t>(index.as_double())
                                         : index.as_uint());
}

class Evaluator {
 public:
  Evaluator(bool kubernetes, std::span<const Binding> bindings, Budget& budget)
      : kubernetes_(kubernetes), bindings_(bindings), meter_(budget) {}

  Value run(const Node& root) {
    Value result = visit(root);
    meter_.settle();
    return meter_.stopped() ? meter_.error() : result;
  }

 private:
  // The list or map that the innermost loop collects.
  struct Collected {
    std::vector<Value> elements;
    MapBuilder entries;
    bool used = false;
  };

  Value visit(const Node& node) {
    if (nesting >= kMaxNesting)
      meter_.stop(Value::error("max recursion depth exceeded", Failure::kCostLimit));
    if (!meter_.work(1) || !meter_.charge(node.cost)) return meter_.error();
    ++nesting;
    Value result = value_of(node);
    --nesting;
    if (result.is_error()) {
      meter_.work(4);
      if (result.failure() != Failure::kError) meter_.stop(result);
    } else if (result.is(Kind::kBytes) && node.form != Form::kName) {
      meter_.work(result.text().size() / 2);  // it may have been decoded from JSON
    }
    return result;
  }

  Value value_of(const Node& node) {
    switch (node.form) {
      case Form::kLiteral:
        return node.constant;
      case Form::kName:
        return name(node);
      case Form::kSelect:
      case Form::kMaybeSelect:
      case Form::kHas:
        return select(node);
      case Form::kIndex:
      case Form::kMaybeIndex:
        return index(node);
      case Form::kList:
        return list(node);
      case Form::kMap:
      case Form::kObject:
        return map(node);
      case Form::kLoop:
        return loop(node);
      case Form::kAppend:
      case Form::kInsert:
        return collect(node);
      case Form::kAnd:
      case Form::kOr:
        return logical(node);
      case Form::kConditional: {
        Value condition = visit(node.children[0]);
        if (!condition.is(Kind::kBool)) return error_or_no_overload(condition);
        return visit(node.children[condition.is_true() ? 1 : 2]);
      }
      case Form::kOrElse: {
        Value first = visit(node.children[0]);
        if (!first.is(Kind::kOptional)) return error_or_no_overload(first);
        if (!first.content()) return visit(node.children[1]);
        return node.name == "or" ? first : *first.content();
      }
      case Form::kCall:
        break;
    }
    return call(node);
  }

  Value name(const Node& node) {
    if (node.slot >= 0) return locals_[static_cast<size_t>(node.slot)];
    for (const Binding& binding : bindings_) {
      if (binding.name == node.name) return binding.value;
    }
    return Value::error(fmt::format("no such attribute(s): {}", node.name));
  }

  Value select(const Node& node) {
    Value operand = visit(node.children[0]);
    if (operand.is_error()) return operand;
    bool optional = operand.is(Kind::kOptional), test = node.form == Form::kHas;
    const Value* from = optional ? operand.content() : &operand;
    meter_.work(1 + node.name.size() / 16);
    std::optional<Value> field = from ? from->field(node.name) : std::nullopt;
    optional |= node.form == Form::kMaybeSelect;
    if (!field && ((!optional && !test) || (!kubernetes_ && from && !has_fields(*from))))
      return Value::error(fmt::format("no such key: {}", node.name));
    if (test) return field && field->is_error() ? *field : Value::of_bool(field.has_value());
    if (!field) return Value::none();
    return optional ? Value::of_optional(std::move(*field)) : std::move(*field);
  }

  Value index(const Node& node) {
    Value operand = visit(node.children[0]);
    if (operand.is_error()) return operand;
    bool optional = operand.is(Kind::kOptional);
    const Value* from = optional ? operand.content() : &operand;
    if (from == nullptr) return Value::none();
    Value key = visit(node.children[1]);
    if (key.is_error()) return key;
    optional |= node.form == Form::kMaybeIndex;
    meter_.work(2 + (is_text(key) ? key.text().size() / 4 : 0));
    std::optional<Value> found;
    if (from->is(Kind::kList)) {
      found = element_at(*from, key);
      if (!found && !optional)
        return Value::error(fmt::format("index out of bounds: {}", text_of(key).text()));
    } else if (has_fields(*from)) {
      found = from->find(key);
    } else if (key.is(Kind::kString)) {
      found = from->field(key.text());
    }
    if (!found) return optional ? Value::none() : no_such_key(key);
    return optional ? Value::of_optional(std::move(*found)) : std::move(*found);
  }

  // Returns nothing for an element that is written with `?` and has no value.
  std::optional<Value> entry(const Node& node) {
    Value value = visit(node);
    if (!node.optional) return value;
    if (!value.is(Kind::kOptional)) return error_or_no_overload(value);
    return value.content() ? std::optional(*value.content()) : std::nullopt;
  }

  Value list(const Node& node) {
    if (!meter_.allocate_values(node.children.size() + 3)) return meter_.error();
    std::vector<Value> elements;
    elements.reserve(node.children.size());
    for (const Node& child : node.children) {
      std::optional<Value> element = entry(child);
      if (element && element->is_error()) return *element;
      if (element) elements.push_back(std::move(*element));
    }
    return Value::of_list(std::move(elements));
  }

  Value map(const Node& node) {
    if (node.constant.is_error()) return node.constant;
    MapBuilder entries(kubernetes_);
    for (size_t i = 0; i < node.children.size(); i += 2) {
      Value key = visit(node.children[i]);
      if (key.is_error()) return key;
      std::optional<Value> value = entry(node.children[i + 1]);
      if (!value) continue;
      if (value->is_error()) return *value;
      Value error = entries.insert(std::move(key), std::move(*value), meter_);
      if (error.is_error()) return error;
    }
    return entries.finish(node.name);
  }

  Value logical(const Node& node) {
    bool decisive = node.form == Form::kOr;
    Value result = Value::of_bool(!decisive);
    for (const Node& term : node.children) {
      Value value = visit(term);
      if (meter_.stopped() || (value.is(Kind::kBool) && value.is_true() == decisive)) return value;
      if (!value.is(Kind::kBool) && !result.is_error()) result = error_or_no_overload(value);
    }
    return result;
  }

  Value loop(const Node& node) {
    const std::vector<Node>& parts = node.children;
    Value range = visit(parts[kRange]);
    bool is_list = range.is(Kind::kList), pairs = !parts[kSecond].name.empty();
    if (!is_list && !has_fields(range)) return error_or_no_overload(range);
    Value initial = visit(parts[kInitial]);
    auto base = static_cast<size_t>(node.slot);
    if (locals_.size() < base + 3) locals_.resize(base + 3);
    locals_[base] = initial;
    Collected collected;
    Collected* outer = std::exchange(collected_, &collected);
    bool absorbs_errors = initial.is(Kind::kBool);
    for (size_t i = 0; i < range.size() && visit(parts[kCondition]).is_true(); ++i) {
      Value key = is_list ? Value::of_int(static_cast<int64_t>(i)) : range.key_at(i);
      Value element = is_list || pairs ? range.at(i) : Value();
      if (element.is(Kind::kBytes)) meter_.work(element.text().size() / 2);
      locals_[base + 1] = is_list && !pairs ? element : std::move(key);
      locals_[base + 2] = std::move(element);
      Value next = visit(parts[kStep]);
      locals_[base] = std::move(next);
      if (locals_[base].is_error() && !absorbs_errors) break;
    }
    collected_ = outer;
    if (collected.used && !locals_[base].is_error())
      locals_[base] = initial.is(Kind::kList) ? Value::of_list(std::move(collected.elements))
                                              : collected.entries.finish();
    return visit(parts[kResult]);
  }

  // Returns null or an error: the loop sets its accumulator at the end.
  Value collect(const Node& node) {
    Value last = visit(node.children.back());
    if (last.is_error()) return last;
    collected_->used = true;
    if (node.form == Form::kAppend) {
      collected_->elements.push_back(last.at(0));
      return {};
    }
    if (node.children.size() == 3)
      return collected_->entries.insert(visit(node.children[1]), last, meter_);
    if (!last.is(Kind::kMap)) return no_such_overload();
    for (size_t i = 0; i < last.size(); ++i) {
      Value error = collected_->entries.insert(last.key_at(i), last.at(i), meter_);
      if (error.is_error()) return error;
    }
    return {};
  }

  Value call(const Node& node) {
    boost::container::small_vector<Value, 3> values;
    size_t bytes = 0;
    for (const Node& child : node.children) {
      const Value& value = values.emplace_back(visit(child));
      if (value.is_error() && (meter_.stopped() || node.name != "@not_strictly_false"))
        return value;
      if (is_text(value)) bytes += value.text().size();
      if (value.is(Kind::kOpaque)) bytes += value.opaque().bytes();
    }
    Call call{{values.data(), values.size()}, meter_, node, kubernetes_};
    const Overload* overload = overload_for(node, call.arguments);
    if (overload == nullptr) return no_such_overload();
    Cost cost = overload->cost <= Cost::kContains && node.overloads.size() > 1 ? Cost::kOne
                                                                               : overload->cost;
    if (!meter_.work(2 + bytes / 8) || !meter_.charge(call_cost(cost, call, {})))
      return meter_.error();
    Value result = overload->run(call);
    if (cost == Cost::kJoin) meter_.charge(call_cost(cost, call, result));
    if (result.is(Kind::kOpaque)) meter_.allocate(result.opaque().bytes());
    return result;
  }

  bool kubernetes_;
  std::span<const Binding> bindings_;
  Meter meter_;
  std::vector<Value> locals_;
  Collected* collected_ = nullptr;
};

}  // namespace

Value evaluate(const Node& root, bool kubernetes, std::span<const Binding> bindings,
               Budget& budget) {
  return Evaluator(kubernetes, bindings, budget).run(root);
}

}  // namespace kubus::cel
