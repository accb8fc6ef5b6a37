// The tree of an expression, and the passes over it. Internal to this library.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/cel/cel.h"

namespace kubus::cel {

struct Overload;

enum class Form : uint8_t {
  kLiteral,      // constant
  kName,         // name; slot if it is a macro's variable
  kSelect,       // [0].name
  kMaybeSelect,  // [0].?name
  kHas,          // has([0].name)
  kList,         // [children…]
  kMap,          // {[0]: [1], …}
  kObject,       // name{[0]: [1], …}, with literal strings for the fields' names
  kLoop,         // what macros expand to: see LoopPart
  // The remaining forms are calls of `name`. The target of a member function is [0].
  kCall,
  kAnd,
  kOr,
  kConditional,
  kIndex,
  kMaybeIndex,
  kOrElse,  // or() and orValue() of optionals
  kAppend,  // accumulator + [element], in a loop
  kInsert,  // adds an entry or a map to the accumulator of a loop
};

// The children of a loop. While the condition holds, the step gives the accumulator's next value.
// The first three are names; an empty one is not used.
enum LoopPart { kAccumulator, kFirst, kSecond, kRange, kInitial, kCondition, kStep, kResult };

inline constexpr std::string_view kAccumulatorName = "@result";
// The base costs of creating values.
inline constexpr uint64_t kListCost = 10, kMapCost = 30, kObjectCost = 40;

struct Node {
  Form form = Form::kLiteral;
  bool member = false;    // of a call
  bool optional = false;  // of an element or value that is written with `?`
  uint8_t cost = 0;       // at run time, without operands and functions
  uint16_t depth = 1;
  int16_t slot = -1;
  uint32_t offset = 0;  // in the source
  std::string name;
  Value constant;  // also the compiled regular expression of a call
  std::vector<Node> children;
  TypePtr type;
  std::vector<const Overload*> overloads;  // that fit the types of the arguments
};

struct Issue {
  uint32_t offset = 0;
  std::string message;
};
using Issues = std::vector<Issue>;

// Returns "a.b.c" for a chain of selections from a name, and "" for other nodes.
std::string qualified_name(const Node& node);

// Returns a tree of bounded depth. It is meaningless if an issue was added.
Node parse(std::string_view source, const Environment& environment, Issues* issues);

// Resolves names and functions, and sets the types. Returns the variables that are used.
std::set<std::string, std::less<>> check(Node* root, const Environment& environment,
                                         Issues* issues);

// Reports literals that Kubernetes refuses, in a checked tree.
void check_literals(const Node& root, Issues* issues);

uint64_t estimate_cost(const Node& root, const Environment& environment);

// Computes constants, compiles regular expressions and sets the costs. Comes after the estimate.
void prepare(Node* root, const Environment& environment, Issues* issues);

Value evaluate(const Node& root, bool kubernetes, std::span<const Binding> bindings,
               Budget& budget);

}  // namespace kubus::cel
