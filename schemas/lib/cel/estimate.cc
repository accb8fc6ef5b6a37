// The highest cost of an expression. Definitions are accepted or refused by this number, so it
// follows Kubernetes also where that is no true bound.
#include <algorithm>
#include <optional>

#include "schemas/lib/cel/compare.h"
#include "schemas/lib/cel/functions.h"
#include "schemas/lib/cel/text.h"
#include "schemas/lib/cel/tree.h"
#include "schemas/lib/cel/unifier.h"

namespace kubus::cel {
namespace {

struct SizeRange {
  uint64_t min = 0, max = kUnlimited;
};

SizeRange exactly(uint64_t size) {
  return {size, size};
}

SizeRange either(SizeRange a, SizeRange b) {
  return {std::min(a.min, b.min), std::max(a.max, b.max)};
}

struct EntrySizes {
  bool of_list = false;
  SizeRange key, value;
};

std::optional<EntrySizes> either(const std::optional<EntrySizes>& a,
                                 const std::optional<EntrySizes>& b) {
  if (!a || !b) return std::nullopt;
  return EntrySizes{a->of_list, either(a->key, b->key), either(a->value, b->value)};
}

// Where a value is in the schema of `self`. Kubernetes ignores the first step of a path: so the
// elements of a computed list, for one, have the size of `self`.
struct SchemaPath {
  bool started = false;
  const Type* type = nullptr;
  bool key = false;
};

struct Estimate {
  uint64_t cost = 0;
  std::optional<SizeRange> size;
  std::optional<EntrySizes> entries;
  SchemaPath path;

  SizeRange range() const { return size.value_or(SizeRange()); }
};

std::optional<SizeRange> size_at(const SchemaPath& path) {
  if (path.type == nullptr) return std::nullopt;
  Kind kind = path.type->kind;
  bool unbounded = kind == Kind::kString || kind == Kind::kBytes || kind == Kind::kList ||
                   kind == Kind::kMap || kind == Kind::kDyn;
  return SizeRange{0, path.type->max_size.value_or(unbounded && !path.key ? kUnlimited : 0)};
}

bool is_scalar(const Type& type) {
  if (type.kind == Kind::kOptional) return is_scalar(*type.element);
  return (type.kind >= Kind::kBool && type.kind <= Kind::kDouble) || type.kind == Kind::kDuration ||
         type.kind == Kind::kTimestamp;
}

uint64_t reading(uint64_t characters) {
  return scaled(characters, kCostPerCharacter);
}

uint64_t literal_count(const Node& node, uint64_t otherwise) {
  if (node.form != Form::kLiteral || !node.constant.is(Kind::kInt)) return otherwise;
  return static_cast<uint64_t>(std::max<int64_t>(node.constant.as_int(), 0));
}

Estimate new_list(SizeRange size, double factor = 1) {
  return {capped_sum(scaled(size.max, factor), 1 + kListCost), size};
}

uint64_t replaced_size(uint64_t text, uint64_t shortest_old, uint64_t longest_new) {
  if (shortest_old == 0) return capped_sum(capped_product(capped_sum(text, 1), longest_new), text);
  if (longest_new <= shortest_old) return text;
  return capped_product(text / shortest_old + (text % shortest_old != 0), longest_new);
}

// The cost and the result's size of one overload, without the arguments.
class CallEstimator {
 public:
  CallEstimator(const Node& node, const std::vector<Estimate>& arguments)
      : node_(node), arguments_(arguments) {}

  Estimate of(const Overload& overload) const {
    switch (overload.cost) {
      case Cost::kOne:
        return {1};
      case Cost::kCompare:
        return {comparison()};
      case Cost::kConcatenate:
      case Cost::kConcatenateLists: {
        SizeRange size{capped_sum(arguments_[0].range().min, arguments_[1].range().min),
                       capped_sum(max(0), max(1))};
        return {overload.cost == Cost::kConcatenate ? reading(size.max) : 1, size,
                either(arguments_[0].entries, arguments_[1].entries)};
      }
      case Cost::kInList:
        return {max(1)};
      case Cost::kTraverse:
        return {traversal()};
      case Cost::kContainsIp:
      case Cost::kContainsCidr:
        return {(overload.cost == Cost::kContainsIp ? 4 : 7) +
                (overload.parameters[1]->kind == Kind::kString ? reading(max(1)) : 0)};
      case Cost::kValidate:
        return {capped_product(reading(max(1)), 32)};
      case Cost::kSelector:
        return {selector_cost(max(1))};
      case Cost::kAuthorize:
        return {kAuthorizeCost};
      default:
        return overload.cost < Cost::kSets ? of_text(overload.cost) : of_list(overload);
    }
  }

 private:
  uint64_t max(size_t i) const { return arguments_[i].range().max; }

  uint64_t element_size() const {
    const Type* list = arguments_[0].path.type;
    return size_at({true, list ? list->element.get() : nullptr}).value_or(SizeRange()).max;
  }

  uint64_t comparison() const {
    const Type &a = *node_.children[0].type, &b = *node_.children[1].type;
    if (node_.name != "_==_" || a.kind != Kind::kOpaque || !same_type(a, b))
      return reading(std::min(max(0), max(1)));
    if (a.name == "kubernetes.URL") return reading(arguments_[1].size ? max(1) : 1);
    return a.name == "kubernetes.NamedFormat" ? 7 : 1;
  }

  uint64_t traversal() const {
    const TypePtr& element = node_.children[0].type->element;
    if (!element) return reading(max(0));
    bool texts = element->kind == Kind::kString || element->kind == Kind::kBytes;
    return capped_product(max(0), 1 + (texts ? reading(element_size()) : 0));
  }

  Estimate of_text(Cost cost) const {
    SizeRange size = arguments_[0].range();
    uint64_t once = reading(size.max), twice = scaled(size.max, 2 * kCostPerCharacter);
    switch (cost) {
      case Cost::kToBytes:
        return {once, SizeRange{size.min, capped_product(size.max, 4)}};
      case Cost::kToString:
        return {once, SizeRange{size.min / 4, size.max}};
      case Cost::kContains:
        return {capped_product(once, reading(max(1)))};
      case Cost::kAffix:
        return {reading(max(1))};
      case Cost::kMatches:
      case Cost::kFind:
        return {capped_product(reading(capped_sum(size.max, 1)),
                               scaled(max(1), kCostPerPatternCharacter)),
                cost == Cost::kFind ? std::optional(SizeRange{0, size.max}) : std::nullopt};
      case Cost::kTransform:
        return {once, size};
      case Cost::kParseTwice:
        return {twice};
      case Cost::kQuote:
        return {once, SizeRange{size.min + 2, capped_sum(capped_product(size.max, 2), 2)}};
      case Cost::kReplace:
        return {twice, SizeRange{0, replaced_size(size.max, arguments_[1].range().min, max(2))}};
      case Cost::kSplit: {
        bool limited = arguments_.size() > 2 && node_.children[2].constant.is(Kind::kInt);
        return {twice, SizeRange{0, limited ? node_.children[2].constant.as_uint() : size.max}};
      }
      case Cost::kJoin: {
        uint64_t total =
            node_.children[0].type->element ? capped_product(size.max, element_size()) : 0;
        if (arguments_.size() > 1 && size.max > 0)
          total = capped_sum(total, capped_product(max(1), size.max - 1));
        return {reading(total), SizeRange{0, total}};
      }
      default:
        return {once};
    }
  }

  Estimate of_list(const Overload& overload) const {
    const std::vector<Node>& nodes = node_.children;
    switch (overload.cost) {
      case Cost::kSets:
      case Cost::kSetsTwice:
        return {capped_sum(
            scaled(capped_product(max(0), max(1)), overload.cost == Cost::kSets ? 1 : 2), 1)};
      case Cost::kSlice:
        return new_list(exactly(literal_count(nodes[2], max(0)) - literal_count(nodes[1], 0)));
      case Cost::kRange:
        return new_list(exactly(literal_count(nodes[0], kUnlimited)));
      case Cost::kFlatten:
        return new_list(
            arguments_[0].range(),
            nodes.size() > 1 ? static_cast<double>(literal_count(nodes[1], kUnlimited)) : 1);
      case Cost::kDistinct:
      case Cost::kSort: {
        uint64_t count = arguments_.back().range().max;
        Kind key = overload.parameters.back()->element->kind;
        return new_list({0, capped_product(count, count)},
                        key == Kind::kString || key == Kind::kBytes ? 2 + kCostPerCharacter : 2);
      }
      default:
        return new_list(arguments_[0].range());
    }
  }

  const Node& node_;
  const std::vector<Estimate>& arguments_;
};

class Estimator {
 public:
  explicit Estimator(const Environment& environment) {
    auto self = environment.variables.find("self");
    if (self != environment.variables.end()) self_ = self->second.get();
  }

  Estimate visit(const Node& node) {
    Estimate out = estimate_of(node);
    if (!out.size) out.size = size_at(out.path);
    if (!out.size && is_scalar(*node.type)) out.size = exactly(1);
    if (!out.size && node.form == Form::kName && node.slot >= 0)
      out.size = locals_[static_cast<size_t>(node.slot)].size;
    return out;
  }

 private:
  SchemaPath root() const { return {true, self_}; }

  SchemaPath to_elements(const SchemaPath& path) const {
    return path.started ? SchemaPath{true, path.type ? path.type->element.get() : nullptr} : root();
  }

  SchemaPath to_keys(const SchemaPath& path) const {
    return path.started ? SchemaPath{true, path.type ? path.type->key.get() : nullptr, true}
                        : root();
  }

  SchemaPath to_field(const SchemaPath& path, std::string_view name) const {
    const Field* field = path.type ? find_field(*path.type, name) : nullptr;
    return path.started ? SchemaPath{true, field ? field->type.get() : nullptr} : root();
  }

  Estimate estimate_of(const Node& node) {
    switch (node.form) {
      case Form::kLiteral: {
        const Value& v = node.constant;
        if (v.is(Kind::kType)) return {.cost = 1, .path = root()};
        return {0, exactly(v.is(Kind::kString) ? count_code_points(v.text())
                           : is_text(v)        ? v.text().size()
                                               : 1)};
      }
      case Form::kName: {
        if (node.slot < 0) return {.cost = 1, .path = root()};
        const Estimate& local = locals_[static_cast<size_t>(node.slot)];
        return {.cost = 1, .entries = local.entries, .path = local.path};
      }
      case Form::kHas:
        return {visit(node.children[0]).cost};
      case Form::kMaybeSelect:
        return {capped_sum(visit(node.children[0]).cost, 1)};
      case Form::kSelect: {
        Estimate operand = visit(node.children[0]);
        Kind kind = node.children[0].type->kind;
        return {.cost = capped_sum(operand.cost, kind == Kind::kMap || kind == Kind::kObject),
                .path = to_field(operand.path, node.name)};
      }
      case Form::kList:
      case Form::kMap:
      case Form::kObject:
        return aggregate(node);
      case Form::kLoop:
        return loop(node);
      default:
        return call(node);
    }
  }

  Estimate aggregate(const Node& node) {
    bool list = node.form == Form::kList, object = node.form == Form::kObject;
    SizeRange none{node.children.empty() ? 0 : kUnlimited, 0};
    EntrySizes entries{list, list ? exactly(1) : none, none};
    uint64_t cost = list ? kListCost : object ? kObjectCost : kMapCost;
    for (size_t i = 0; i < node.children.size(); ++i) {
      bool is_key = !list && i % 2 == 0;
      if (is_key && object) continue;
      Estimate child = visit(node.children[i]);
      cost = capped_sum(cost, child.cost);
      SizeRange& size = is_key ? entries.key : entries.value;
      size = either(size, child.range());
    }
    if (object) return {cost};
    return {cost, exactly(node.children.size() / (list ? 1 : 2)), entries};
  }

  Estimate loop(const Node& node) {
    const std::vector<Node>& parts = node.children;
    Estimate range = visit(parts[kRange]), initial = visit(parts[kInitial]);
    Estimate key{.path = to_keys(range.path)}, value{.path = to_elements(range.path)};
    if (range.entries) {
      key.size = range.entries->key;
      value.size = range.entries->value;
    }
    bool list = range.entries ? range.entries->of_list : parts[kRange].type->kind == Kind::kList;
    auto base = static_cast<size_t>(node.slot);
    locals_.resize(base);
    locals_.insert(locals_.end(),
                   {initial, list && parts[kSecond].name.empty() ? value : key, value});
    uint64_t condition = visit(parts[kCondition]).cost;
    Estimate step = visit(parts[kStep]), result = visit(parts[kResult]);
    uint64_t cost = capped_sum(capped_sum(range.cost, initial.cost), result.cost);
    if (parts[kAccumulator].name != kAccumulatorName) return {cost, result.size, result.entries};
    cost = capped_sum(cost, capped_product(range.range().max, capped_sum(condition, step.cost)));
    if (parts[kInitial].form == Form::kLiteral) return {cost, initial.size};
    return {cost, range.range(), step.entries};
  }

  Estimate call(const Node& node) {
    std::vector<Estimate> arguments;
    uint64_t sum = 0;
    for (const Node& child : node.children)
      sum = capped_sum(sum, arguments.emplace_back(visit(child)).cost);
    if (node.form == Form::kAnd || node.form == Form::kOr) return {sum};
    if (node.form == Form::kConditional) {
      const Estimate &a = arguments[1], &b = arguments[2];
      return {capped_sum(arguments[0].cost, std::max(a.cost, b.cost)), either(a.range(), b.range()),
              either(a.entries, b.entries)};
    }
    if (node.name == "dyn") return {capped_sum(sum, 1), arguments[0].size, arguments[0].entries};
    Estimate out;
    for (const Overload* overload : node.overloads) {
      Estimate one = CallEstimator(node, arguments).of(*overload);
      out.cost = std::max(out.cost, one.cost);
      if (one.size) out.size = out.size ? either(*out.size, *one.size) : one.size;
      if (one.entries) out.entries = one.entries;
    }
    if (node.form == Form::kIndex && node.children[0].type->kind != Kind::kOptional) {
      if (arguments[0].entries) out.size = arguments[0].entries->value;
      out.path = to_elements(arguments[0].path);
    }
    out.cost = capped_sum(out.cost, sum);
    return out;
  }

  const Type* self_ = nullptr;
  std::vector<Estimate> locals_;
};

}  // namespace

uint64_t estimate_cost(const Node& root, const Environment& environment) {
  return Estimator(environment).visit(root).cost;
}

}  // namespace kubus::cel
