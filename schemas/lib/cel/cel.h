// The Common Expression Language with the libraries, checks and costs of Kubernetes 1.36.
//
//   Environment environment;
//   environment.variables["self"] = type;
//   Compiled rule = compile("self.min <= self.max", environment);
//   Budget budget;
//   Value result = rule.program->evaluate({{"self", Value::of_json(json, type.get())}}, budget);
#pragma once

#include <cstdint>
#include <initializer_list>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "schemas/lib/cel/type.h"
#include "schemas/lib/cel/value.h"

namespace kubus::cel {

// Kubernetes' limits of the runtime cost.
inline constexpr uint64_t kPerCallLimit = 1'000'000;
inline constexpr uint64_t kRequestBudget = 10'000'000;
inline constexpr uint64_t kMatchConditionsBudget = 2'500'000;
// Our limit of Budget::work. It takes one or two seconds, so a refusal arrives before the request's
// deadline.
inline constexpr uint64_t kMaxWork = 60'000'000;
inline constexpr uint64_t kUnlimited = std::numeric_limits<uint64_t>::max();

struct Environment {
  std::map<std::string, TypePtr, std::less<>> variables;
  // Permits Object{…}, Object.spec{…}, JSONPatch{…} and jsonpatch.escapeKey().
  bool mutation = false;
  // The next two are for CEL's own conformance tests.
  bool check_types = true;
  // If false, CEL's specification decides where Kubernetes differs from it (README.md).
  bool kubernetes = true;
};

// The limits that several evaluations share. Each evaluation subtracts what it used.
struct Budget {
  uint64_t remaining = kRequestBudget;  // cost, as Kubernetes counts it
  uint64_t per_call = kPerCallLimit;
  // A deterministic measure of time, which also counts what has no cost in Kubernetes. A unit
  // takes 10 to 50 ns.
  uint64_t work = kMaxWork;
  uint64_t memory = 256 << 20;  // bytes that may be allocated, whether or not they are freed
};

struct Binding {
  std::string_view name;
  Value value;
};

// A checked expression. It is immutable: threads can share it.
class Program {
 public:
  struct Parts;
  explicit Program(std::unique_ptr<Parts> parts);
  ~Program();

  const Type& result_type() const;
  // Returns the highest cost of one evaluation as Kubernetes estimates it, up to kUnlimited.
  uint64_t estimated_cost() const;
  // Returns whether the expression refers to a variable, such as oldSelf.
  bool uses(std::string_view variable) const;

  // Returns the result or an error value. Reading a variable without a binding is an error.
  Value evaluate(std::span<const Binding> bindings, Budget& budget) const;
  Value evaluate(std::initializer_list<Binding> bindings, Budget& budget) const {
    return evaluate(std::span(bindings.begin(), bindings.size()), budget);
  }

 private:
  std::unique_ptr<Parts> parts_;
};

struct Compiled {
  std::shared_ptr<const Program> program;  // null after an error
  // "ERROR: <input>:1:5: undefined field 'x'\n | self.x\n | ....^", for each error.
  std::string error;
};

Compiled compile(std::string_view expression, const Environment& environment);

// The variable `authorizer` of admission.

struct AccessQuestion {
  // Set after authorizer.serviceAccount(); otherwise the question is about the request's user.
  std::optional<std::string> service_account_namespace;
  std::string service_account_name;
  std::optional<std::string> path;  // set for a request that isn't for a resource
  std::string verb, group, resource, subresource, ns, name, field_selector, label_selector;
};
struct AccessDecision {
  bool allowed = false;
  std::string reason;
  std::string error;
};
using Authorize = std::function<AccessDecision(const AccessQuestion&)>;

const TypePtr& authorizer_type();
const TypePtr& resource_check_type();  // of the variable "authorizer.requestResource"
Value authorizer_value(Authorize authorize);
Value resource_check_value(Authorize authorize, AccessQuestion resource);

}  // namespace kubus::cel
