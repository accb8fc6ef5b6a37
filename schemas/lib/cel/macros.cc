#include "schemas/lib/cel/macros.h"

#include <fmt/format.h>

#include <algorithm>

namespace kubus::cel {

// The expansions are the ones that Kubernetes' costs are defined by.
struct TreeBuilder::Loop {
  Node accumulator, first, second, range, initial, condition, step, result;
};

namespace {

size_t count_nodes(const Node& node) {
  size_t count = 1 + node.name.size() / sizeof(Node);
  for (const Node& child : node.children) count += count_nodes(child);
  return count;
}

}  // namespace

void TreeBuilder::fail(uint32_t offset, std::string message) {
  if (!failed()) issues_.push_back({offset, std::move(message)});
}

Node TreeBuilder::literal(uint32_t offset, Value value) {
  return {.offset = offset, .constant = std::move(value)};
}

Node TreeBuilder::node(Form form, uint32_t offset, std::string_view name,
                       std::vector<Node> children) {
  int depth = 0;
  for (const Node& child : children) depth = std::max<int>(depth, child.depth);
  if (depth >= kMaxDepth) fail(offset, "max recursion depth exceeded");
  if (failed()) return {};
  return {.form = form,
          .depth = static_cast<uint16_t>(depth + 1),
          .offset = offset,
          .name = std::string(name),
          .children = std::move(children)};
}

Node TreeBuilder::expand(Node call) {
  if (failed()) return {};
  const std::string& name = call.name;
  std::vector<Node>& parts = call.children;
  size_t count = parts.size() - call.member;
  if (!call.member) {
    if (name != "has" || count != 1) return call;
    if (parts[0].form != Form::kSelect) fail(parts[0].offset, "invalid argument to has() macro");
    parts[0].form = Form::kHas;
    parts[0].offset = call.offset;
    return std::move(parts[0]);
  }
  if (((name == "all" || name == "exists" || name == "exists_one") && (count == 2 || count == 3)) ||
      (name == "existsOne" && count == 3))
    return quantifier(std::move(call));
  if ((name == "map" && (count == 2 || count == 3)) || (name == "filter" && count == 2))
    return transformation(std::move(call), 1);
  if ((name == "transformList" || name == "transformMap" || name == "transformMapEntry") &&
      (count == 3 || count == 4))
    return transformation(std::move(call), 2);
  if ((name == "optMap" || name == "optFlatMap") && count == 2)
    return map_optional(std::move(call));
  if (name == "sortBy" && count == 2) return sort_by(std::move(call));
  if (!kubernetes_ && name == "bind" && count == 3 && parts[0].form == Form::kName &&
      parts[0].name == "cel")
    return bind(call.offset, std::move(parts[1]), std::move(parts[2]), std::move(parts[3]));
  if ((name == "or" || name == "orValue") && count == 1) call.form = Form::kOrElse;
  return call;
}

Node TreeBuilder::variable(Node name) {
  if (name.form != Form::kName) fail(name.offset, "argument must be a simple name");
  return name;
}

Node TreeBuilder::member_call(uint32_t offset, std::string_view name, Node target) {
  Node call = with(Form::kCall, offset, name, std::move(target));
  call.member = true;
  return call;
}

Node TreeBuilder::finish(uint32_t offset, Loop loop) {
  return with(Form::kLoop, offset, "", std::move(loop.accumulator), std::move(loop.first),
              std::move(loop.second), std::move(loop.range), std::move(loop.initial),
              std::move(loop.condition), std::move(loop.step), std::move(loop.result));
}

TreeBuilder::Loop TreeBuilder::loop_of(Node* call, size_t variables) {
  Loop loop{.accumulator = accumulator(call->offset),
            .first = variable(std::move(call->children[1])),
            .range = std::move(call->children[0]),
            .condition = literal(call->offset, Value::of_bool(true)),
            .result = accumulator(call->offset)};
  if (variables == 2) loop.second = variable(std::move(call->children[2]));
  if (loop.first.name == loop.second.name)
    fail(loop.second.offset, fmt::format("duplicate variable name: {}", loop.first.name));
  return loop;
}

Node TreeBuilder::quantifier(Node call) {
  uint32_t at = call.offset;
  Loop loop = loop_of(&call, call.children.size() - 2);
  Node& predicate = call.children.back();
  if (bool all = call.name == "all"; all || call.name == "exists") {
    loop.initial = literal(at, Value::of_bool(all));
    Node undecided = all ? accumulator(at) : with(Form::kCall, at, "!_", accumulator(at));
    loop.condition = with(Form::kCall, at, "@not_strictly_false", std::move(undecided));
    loop.step = with(all ? Form::kAnd : Form::kOr, at, all ? "_&&_" : "_||_", accumulator(at),
                     std::move(predicate));
  } else {
    Node one = literal(at, Value::of_int(1));
    loop.initial = literal(at, Value::of_int(0));
    loop.step = with(Form::kConditional, at, "_?_:_", std::move(predicate),
                     with(Form::kCall, at, "_+_", accumulator(at), one), accumulator(at));
    loop.result = with(Form::kCall, at, "_==_", accumulator(at), one);
  }
  return finish(at, std::move(loop));
}

Node TreeBuilder::transformation(Node call, size_t variables) {
  uint32_t at = call.offset;
  Loop loop = loop_of(&call, variables);
  bool filter = call.name == "filter", to_map = call.name.starts_with("transformMap");
  Node element = filter ? loop.first : std::move(call.children.back());
  loop.initial = node(to_map ? Form::kMap : Form::kList, at, "");
  if (call.name == "transformMap") {
    loop.step =
        with(Form::kInsert, at, "cel.@mapInsert", accumulator(at), loop.first, std::move(element));
  } else if (to_map) {
    loop.step = with(Form::kInsert, at, "cel.@mapInsert", accumulator(at), std::move(element));
  } else {
    loop.step = with(Form::kAppend, at, "_+_", accumulator(at),
                     with(Form::kList, at, "", std::move(element)));
  }
  if (filter || call.children.size() == variables + 3) {
    loop.step = with(Form::kConditional, at, "_?_:_", std::move(call.children[variables + 1]),
                     std::move(loop.step), accumulator(at));
  }
  return finish(at, std::move(loop));
}

Node TreeBuilder::bind(uint32_t offset, Node name, Node value, Node result) {
  Loop loop{.accumulator = variable(std::move(name)),
            .range = node(Form::kList, offset, ""),
            .initial = std::move(value),
            .condition = literal(offset, Value::of_bool(false)),
            .result = std::move(result)};
  loop.step = loop.accumulator;
  return finish(offset, std::move(loop));
}

Node TreeBuilder::map_optional(Node call) {
  // The target appears twice, so a chain of these macros doubles the tree at each link.
  constexpr size_t kMaxCopiedNodes = 10'000;
  uint32_t at = call.offset;
  std::vector<Node>& parts = call.children;
  copied_ += count_nodes(parts[0]);
  if (copied_ > kMaxCopiedNodes) fail(at, "the expression is too complex");
  Node present = member_call(at, "hasValue", parts[0]);
  Node mapped = bind(at, std::move(parts[1]), member_call(at, "value", std::move(parts[0])),
                     std::move(parts[2]));
  if (call.name == "optMap") mapped = with(Form::kCall, at, "optional.of", std::move(mapped));
  return with(Form::kConditional, at, "_?_:_", std::move(present), std::move(mapped),
              node(Form::kCall, at, "optional.none"));
}

Node TreeBuilder::sort_by(Node call) {
  uint32_t at = call.offset;
  Node input = node(Form::kName, at, "@input");
  Node target = std::exchange(call.children[0], input);
  Node sorted =
      with(Form::kCall, at, "@sortByAssociatedKeys", input, transformation(std::move(call), 1));
  sorted.member = true;
  return bind(at, std::move(input), std::move(target), std::move(sorted));
}

}  // namespace kubus::cel
