// The cost of a call at run time.
#include <algorithm>

#include "schemas/lib/cel/compare.h"
#include "schemas/lib/cel/functions.h"
#include "schemas/lib/cel/text.h"

namespace kubus::cel {
namespace {

uint64_t actual_size(const Value& value) {
  if (value.is(Kind::kString)) return count_code_points(value.text());
  if (value.is(Kind::kBytes)) return value.text().size();
  if (value.is(Kind::kList) || has_fields(value)) return value.size();
  if (value.is(Kind::kOpaque)) return value.opaque().size();
  return 1;
}

uint64_t traversal_cost(const Value& value, Meter& meter) {
  if (is_text(value)) return value.text().size() / 10;
  if (!value.is(Kind::kList) && !has_fields(value)) return 1;
  uint64_t cost = 0;
  for (size_t i = 0; i < value.size() && meter.work(2); ++i) {
    Value element = value.at(i);
    if (element.is(Kind::kBytes)) meter.work(element.text().size() / 2);
    cost += traversal_cost(element, meter);
    if (has_fields(value)) cost += traversal_cost(value.key_at(i), meter);
  }
  return cost;
}

uint64_t new_list_cost(uint64_t size, double factor = 1) {
  return capped_sum(scaled(size, factor), 1 + kListCost);
}

uint64_t list_call_cost(Cost cost, const Call& call) {
  auto count = [&](size_t i) {
    return static_cast<uint64_t>(std::max<int64_t>(call[i].as_int(), 0));
  };
  switch (cost) {
    case Cost::kSets:
    case Cost::kSetsTwice:
      return 1 + call[0].size() * call[1].size() * (cost == Cost::kSets ? 1 : 2);
    case Cost::kSlice:
      return new_list_cost(count(1) <= count(2) && count(2) <= call[0].size() ? count(2) - count(1)
                                                                              : 1);
    case Cost::kRange:
      return new_list_cost(count(0));
    case Cost::kFlatten:
      return new_list_cost(capped_product(call[0].size(), call.size() > 1 ? count(1) : 1));
    case Cost::kDistinct:
    case Cost::kSort: {
      const Value& keys = call.arguments.back();
      bool texts = keys.size() > 0 && is_text(keys.at(0));
      return new_list_cost(keys.size() * keys.size(), texts ? 2 + kCostPerCharacter : 2);
    }
    default:
      return new_list_cost(call[0].size());
  }
}

}  // namespace

uint64_t selector_cost(uint64_t size) {
  uint64_t requirements = capped_product(scaled(size, 0.5), kListCost + kObjectCost);
  return capped_sum(kListCost + scaled(size, kCostPerCharacter), requirements);
}

uint64_t call_cost(Cost cost, const Call& call, const Value& result) {
  auto size = [&](size_t i) { return actual_size(call[i]); };
  auto read = [](uint64_t characters) { return scaled(characters, kCostPerCharacter); };
  switch (cost) {
    case Cost::kOne:
    case Cost::kConcatenateLists:
      return 1;
    case Cost::kCompare:
      return call[0].is(Kind::kOpaque) ? 1 : read(std::min(size(0), size(1)));
    case Cost::kConcatenate:
      return read(size(0) + size(1));
    case Cost::kInList:  // a constant list is a set
      return call.node.children[1].form == Form::kLiteral ? 0 : size(1);
    case Cost::kContains:
      return read(size(0)) * read(size(1));
    case Cost::kMatches:
    case Cost::kFind:
      return read(size(0) + 1) * scaled(size(1), kCostPerPatternCharacter);
    case Cost::kValidate:
      return read(size(1) + 1) * scaled(size(0), kCostPerPatternCharacter);
    case Cost::kToBytes:
    case Cost::kToString:
    case Cost::kAffix:
    case Cost::kParse:
    case Cost::kTransform:
    case Cost::kQuote:
      return read(size(0));
    case Cost::kParseTwice:
    case Cost::kReplace:
    case Cost::kSplit:
      return read(2 * size(0));
    case Cost::kJoin:
      return result.is(Kind::kNull) ? 0 : read(2 * actual_size(result));
    case Cost::kTraverse:
      return traversal_cost(call[0], call.meter);
    case Cost::kContainsIp:
    case Cost::kContainsCidr:
      return read(2 * size(0)) + (cost == Cost::kContainsCidr ? read(size(0)) + 1 : 0) +
             (call[1].is(Kind::kString) ? read(size(1)) : 0);
    case Cost::kSelector:
      return selector_cost(size(1));
    case Cost::kAuthorize:
      return kAuthorizeCost;
    default:
      return list_call_cost(cost, call);
  }
}

}  // namespace kubus::cel
