#include "schemas/lib/cel/cel.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/cel/text.h"
#include "schemas/lib/cel/tree.h"

namespace kubus::cel {

struct Program::Parts {
  Node root;
  TypePtr type;
  uint64_t estimated_cost = kUnlimited;
  std::set<std::string, std::less<>> variables;
  bool kubernetes = true;
};

namespace {

constexpr size_t kMaxCodePoints = 100'000;

std::string describe_issues(std::string_view source, Issues issues) {
  constexpr size_t kMaxQuotedLine = 16'384;
  std::ranges::stable_sort(issues, {}, &Issue::offset);
  std::string out;
  for (const Issue& issue : issues) {
    std::string_view before = source.substr(0, issue.offset);
    size_t start = before.rfind('\n') + 1, column = count_code_points(before.substr(start));
    std::string_view line = source.substr(start, source.find('\n', start) - start);
    out += fmt::format("{}ERROR: <input>:{}:{}: {}", out.empty() ? "" : "\n",
                       std::ranges::count(before, '\n') + 1, column + 1, issue.message);
    if (!line.empty() && line.size() <= kMaxQuotedLine)
      out += fmt::format("\n | {}\n | {}^", line, std::string(column, '.'));
  }
  return out;
}

}  // namespace

Program::Program(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

Program::~Program() = default;

const Type& Program::result_type() const {
  return *parts_->type;
}

uint64_t Program::estimated_cost() const {
  return parts_->estimated_cost;
}

bool Program::uses(std::string_view variable) const {
  return parts_->variables.contains(variable);
}

Value Program::evaluate(std::span<const Binding> bindings, Budget& budget) const {
  return cel::evaluate(parts_->root, parts_->kubernetes, bindings, budget);
}

Compiled compile(std::string_view expression, const Environment& environment) {
  if (!valid_utf8(expression))
    return {nullptr, "ERROR: <input>:-1:0: the expression is not valid UTF-8"};
  if (size_t size = count_code_points(expression); size > kMaxCodePoints) {
    return {nullptr,
            fmt::format(
                "ERROR: <input>:-1:0: expression code point size exceeds limit: size: {}, limit {}",
                size, kMaxCodePoints)};
  }
  Issues issues;
  auto parts = std::make_unique<Program::Parts>();
  parts->kubernetes = environment.kubernetes;
  parts->root = parse(expression, environment, &issues);
  if (issues.empty()) parts->variables = check(&parts->root, environment, &issues);
  if (issues.empty() && environment.check_types) {
    if (environment.kubernetes) check_literals(parts->root, &issues);
    parts->estimated_cost = estimate_cost(parts->root, environment);
  }
  parts->type = parts->root.type;
  if (issues.empty()) prepare(&parts->root, environment, &issues);
  if (!issues.empty()) return {nullptr, describe_issues(expression, std::move(issues))};
  return {std::make_shared<const Program>(std::move(parts)), ""};
}

}  // namespace kubus::cel
