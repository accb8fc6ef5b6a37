// The table of functions and operators, which the files in library/ fill. Internal to this library.
#pragma once

#include <initializer_list>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/cel/meter.h"
#include "schemas/lib/cel/tree.h"

namespace kubus::cel {

// The arguments have the kinds of the overload's parameters, but their elements can be anything.
// The work of reading texts once is counted already; a function counts other work, and memory.
struct Call {
  std::span<const Value> arguments;
  Meter& meter;
  const Node& node;
  bool kubernetes;

  const Value& operator[](size_t index) const { return arguments[index]; }
  size_t size() const { return arguments.size(); }
  template <class T>
  const T& opaque(size_t index = 0) const {
    return static_cast<const T&>(arguments[index].opaque());
  }
};

// The formulas of Kubernetes' costs: estimate.cc has them for sizes, and costs.cc for values.
enum class Cost : uint8_t {
  kOne,
  // Up to kContains, a call costs 1 at run time if the types left several overloads.
  kCompare,
  kConcatenate,
  kInList,
  kToBytes,
  kToString,
  kContains,
  kConcatenateLists,
  kAffix,
  kMatches,
  kFind,
  kParse,      // reads the text once
  kTransform,  // also gives a text of that size
  kParseTwice,
  kQuote,
  kReplace,
  kSplit,
  kJoin,
  kTraverse,
  kSets,
  kSetsTwice,
  kSlice,
  kRange,
  kReverse,
  kFlatten,
  kDistinct,
  kSort,
  kContainsIp,
  kContainsCidr,
  kValidate,
  kSelector,
  kAuthorize,
};

inline constexpr double kCostPerCharacter = 0.1, kCostPerPatternCharacter = 0.25;
inline constexpr uint64_t kAuthorizeCost = 350'000;
uint64_t selector_cost(uint64_t size);
// Returns the cost of a call. Only kJoin depends on the result, which is null before the call.
uint64_t call_cost(Cost cost, const Call& call, const Value& result);

using Implementation = Value (*)(const Call&);

struct Overload {
  enum class Scope : uint8_t { kAlways, kMutation, kSpecification };

  bool member = false;
  std::vector<TypePtr> parameters;
  TypePtr result;
  Implementation run = nullptr;  // null for what the evaluator does itself
  Cost cost = Cost::kOne;
  Scope scope = Scope::kAlways;
};

class Functions {
 public:
  static const Functions& all();
  std::span<const Overload> find(std::string_view name) const;

  // Adds an overload such as "list(A).slice(int,int) list(A)" or "size(string) int". A, B and C
  // are type parameters. Names with dots are written with colons: "sets:contains", "net:IP".
  Overload& add(std::string_view signature, Implementation run, Cost cost = Cost::kOne);
  // Adds an overload for each of the types, which replace $ in the signature.
  void add_for(std::string_view types, std::string_view signature, Implementation run,
               Cost cost = Cost::kOne);

 private:
  std::map<std::string, std::vector<Overload>, std::less<>> by_name_;
};

inline constexpr std::string_view kOrderedTypes =
    "int uint double bool duration timestamp string bytes";

void add_operators(Functions& f);
void add_conversions(Functions& f);
void add_calendar(Functions& f);
void add_optionals(Functions& f);
void add_strings(Functions& f);
void add_formatting(Functions& f);
void add_regex(Functions& f);
void add_lists(Functions& f);
void add_urls(Functions& f);
void add_addresses(Functions& f);
void add_quantities(Functions& f);
void add_versions(Functions& f);
void add_named_formats(Functions& f);
void add_authorizer(Functions& f);

// What several files share.

Value no_such_overload();
bool list_contains(const Value& list, const Value& element, Meter& meter);
// Returns a + b for numbers and durations of one type.
Value add_numbers(const Value& a, const Value& b);
// Returns what string() does, for the types of the language.
Value text_of(const Value& value);
// Returns an opaque value for Node::constant, or an error.
Value compile_pattern(std::string_view pattern);
// Returns why the format doesn't fit a literal list of arguments, or "".
std::string format_error(std::string_view format, const Node& list);
// Returns why the text is no absolute URL or absolute path, or "".
std::string url_error(std::string_view text);
bool is_dns_name(std::string_view text, bool subdomain);

template <class T, class... Arguments>
Value make_opaque(Arguments&&... arguments) {
  return Value::of_opaque(std::make_shared<const T>(std::forward<Arguments>(arguments)...));
}

}  // namespace kubus::cel
