// Creates nodes and expands macros, for the parser. Internal to this library.
#pragma once

#include <string>
#include <utility>

#include "schemas/lib/cel/tree.h"

namespace kubus::cel {

class TreeBuilder {
 public:
  static constexpr int kMaxDepth = 250;

  TreeBuilder(bool kubernetes, Issues* issues) : kubernetes_(kubernetes), issues_(*issues) {}

  // Records the first error only.
  void fail(uint32_t offset, std::string message);
  bool failed() const { return !issues_.empty(); }

  static Node literal(uint32_t offset, Value value);
  // Fails if the tree gets too deep.
  Node node(Form form, uint32_t offset, std::string_view name, std::vector<Node> children = {});
  template <class... Nodes>
  Node with(Form form, uint32_t offset, std::string_view name, Nodes... children) {
    std::vector<Node> all;
    all.reserve(sizeof...(children));
    (all.push_back(std::move(children)), ...);
    return node(form, offset, name, std::move(all));
  }

  // Returns the expansion of a call of a macro, or else the call.
  Node expand(Node call);

 private:
  struct Loop;

  Node finish(uint32_t offset, Loop loop);
  Loop loop_of(Node* call, size_t variables);
  Node quantifier(Node call);
  Node transformation(Node call, size_t variables);
  Node bind(uint32_t offset, Node variable, Node value, Node result);
  Node map_optional(Node call);
  Node sort_by(Node call);
  Node member_call(uint32_t offset, std::string_view name, Node target);
  Node variable(Node name);
  Node accumulator(uint32_t offset) { return node(Form::kName, offset, kAccumulatorName); }

  bool kubernetes_;
  Issues& issues_;
  size_t copied_ = 0;
};

}  // namespace kubus::cel
