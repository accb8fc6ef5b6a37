// What is checked and computed once, because it depends only on literals.
#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/cel/functions.h"
#include "schemas/lib/cel/tree.h"
#include "schemas/lib/cel/unifier.h"

namespace kubus::cel {
namespace {

bool is_literal(const Node& node) {
  return node.form == Form::kLiteral;
}

bool is_literal_string(const Node& node) {
  return is_literal(node) && node.constant.is(Kind::kString);
}

void check_same_types(const Node& node, size_t first, size_t stride, Issues* issues) {
  const Type* expected = nullptr;
  for (size_t i = first; i < node.children.size(); i += stride) {
    const Node& child = node.children[i];
    const Type& type =
        child.optional && child.type->kind == Kind::kOptional ? *child.type->element : *child.type;
    if (expected == nullptr) expected = &type;
    if (same_type(*expected, type)) continue;
    issues->push_back({child.offset, fmt::format("expected type '{}' but found '{}'",
                                                 type_name(*expected), type_name(type))});
    return;
  }
}

// Within a call of format(), literals may mix types.
void check_literals_in(const Node& node, bool in_format, Issues* issues) {
  if (!issues->empty()) return;
  if (node.form == Form::kCall && node.name == "format") {
    in_format = true;
    if (is_literal_string(node.children[0]) && node.children[1].form == Form::kList) {
      std::string error = format_error(node.children[0].constant.text(), node.children[1]);
      if (!error.empty()) issues->push_back({node.offset, std::move(error)});
    }
  }
  if (node.form == Form::kList && !in_format) check_same_types(node, 0, 1, issues);
  if (node.form == Form::kMap && !in_format) {
    check_same_types(node, 0, 2, issues);
    check_same_types(node, 1, 2, issues);
  }
  for (const Node& child : node.children) check_literals_in(child, in_format, issues);
}

bool is_conversion(const Node& node) {
  constexpr std::string_view kNames[] = {"bool", "bytes",  "double",    "duration", "dyn",
                                         "int",  "string", "timestamp", "type",     "uint"};
  return node.form == Form::kCall &&
         std::ranges::binary_search(kNames, std::string_view(node.name));
}

// Kubernetes evaluates a name with its selections and indexes, and a conditional, as one
// "attribute", whose first step has no cost as a branch or an index.
bool is_attribute(const Node& node) {
  return node.form == Form::kName || node.form == Form::kSelect ||
         node.form == Form::kMaybeSelect || node.form == Form::kIndex ||
         node.form == Form::kMaybeIndex || node.form == Form::kConditional;
}

void waive_first_step(Node* node) {
  if (is_attribute(*node) && node->cost > 0) --node->cost;
}

void set_base_cost(Node* node) {
  std::vector<Node>& children = node->children;
  if (node->form == Form::kName) node->cost = 1;
  if (node->form == Form::kList) node->cost = kListCost;
  if (node->form == Form::kMap) node->cost = kMapCost;
  if (node->form == Form::kObject) node->cost = kObjectCost;
  if (node->form == Form::kAppend || node->form == Form::kInsert)
    node->cost = 2;  // with the accumulator
  if (node->form == Form::kHas) node->cost = !is_attribute(children[0]);
  if (node->form == Form::kConditional) {
    waive_first_step(&children[1]);
    waive_first_step(&children[2]);
  } else if (is_attribute(*node) && !children.empty()) {
    node->cost = is_attribute(children[0]) ? 1 : 2;
    if (children.size() > 1) waive_first_step(&children[1]);
  }
}

class Preparer {
 public:
  Preparer(bool kubernetes, Issues* issues) : kubernetes_(kubernetes), issues_(*issues) {}

  void visit(Node* node) {
    for (Node& child : node->children) visit(&child);
    if (!issues_.empty()) return;
    node->type.reset();
    set_base_cost(node);
    if (node->form == Form::kList || node->form == Form::kMap || is_conversion(*node)) {
      if (std::ranges::all_of(node->children, is_literal)) fold(node);
    } else if (node->form == Form::kCall && node->children.size() > 1 &&
               is_literal_string(node->children[1]) &&
               (node->name == "matches" || node->name == "find" || node->name == "findAll")) {
      set_pattern(node);
    }
  }

 private:
  void fold(Node* node) {
    Budget budget;
    Value value = evaluate(*node, kubernetes_, {}, budget);
    if (!value.is_error()) {
      *node = {.optional = node->optional, .offset = node->offset, .constant = std::move(value)};
    } else if (kubernetes_ && is_conversion(*node)) {
      issues_.push_back({node->children[0].offset, fmt::format("invalid {} argument", node->name)});
    }
  }

  void set_pattern(Node* node) {
    // Short patterns can have large programs.
    constexpr size_t kMaxInstructions = 500'000;
    Value pattern = compile_pattern(node->children[1].constant.text());
    if (pattern.is_error()) {
      if (kubernetes_)
        issues_.push_back(
            {node->children[1].offset, fmt::format("invalid {} argument", node->name)});
      return;
    }
    instructions_ += pattern.opaque().size();
    if (instructions_ > kMaxInstructions)
      issues_.push_back({node->offset, "the regular expressions are too large"});
    node->constant = std::move(pattern);
  }

  bool kubernetes_;
  Issues& issues_;
  size_t instructions_ = 0;
};

}  // namespace

void check_literals(const Node& root, Issues* issues) {
  check_literals_in(root, false, issues);
}

void prepare(Node* root, const Environment& environment, Issues* issues) {
  Preparer(environment.kubernetes, issues).visit(root);
}

}  // namespace kubus::cel
