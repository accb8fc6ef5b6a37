#include "schemas/lib/cel/cel.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json.hpp>
#include <random>

namespace kubus::cel {
namespace {

namespace json = boost::json;
using testing::HasSubstr;

const TypePtr& kText = simple_type(Kind::kString);
const TypePtr& kInteger = simple_type(Kind::kInt);

struct Self {
  TypePtr type = simple_type(Kind::kDyn);
  json::value value;
};

Compiled compiled(std::string_view text, const Self& self = {}) {
  return compile(text, {.variables = {{"self", self.type}}, .mutation = true});
}

// Returns the result as JSON, or the error.
std::string result(std::string_view text, const Self& self, Budget& budget) {
  Compiled c = compiled(text, self);
  if (!c.program) return c.error;
  Value value =
      c.program->evaluate({{"self", Value::of_json(self.value, self.type.get())}}, budget);
  return value.is_error() ? std::string(value.text())
                          : json::serialize(value.to_json().value_or("no JSON"));
}

std::string result(std::string_view text, const Self& self = {}) {
  Budget budget;
  return result(text, self, budget);
}

void expect_true(std::initializer_list<std::string_view> expressions, const Self& self = {}) {
  for (std::string_view text : expressions) EXPECT_EQ(result(text, self), "true") << text;
}

using Errors = std::initializer_list<std::pair<std::string_view, std::string>>;

void expect_errors(Errors cases, const Self& self = {}) {
  for (const auto& [text, error] : cases) EXPECT_THAT(result(text, self), HasSubstr(error)) << text;
}

std::string repeated(std::string_view text, int count) {
  std::string out;
  while (count-- > 0) out += text;
  return out;
}

TEST(CelAdditions, IncludesAndIsMask) {
  expect_true({"[1, 2].includes(2)", "![1].includes(2)", "'a'.includes('a')", "!'ab'.includes('a')",
               "cidr('10.0.0.0/8').isMask()", "!cidr('10.0.0.1/8').isMask()"});
}

TEST(Cel, Language) {
  expect_true(
      {"1 + 2 * 3 - 8 / 4 % 3 == 5 && -9223372036854775808 < 0 && 0x10u == 16u && .5e1 == 5.0",
       R"('\x41\u00e9\101' == "AéA" && r'\n'.size() == 2 && b'\xff'.size() == 1 && '''a'b''' == "a'b")",
       "1 < 1.5 && 2u > 1 && dyn(1) == 1.0 && {1: 'a'}[dyn(1u)] == 'a' && 2 in [1, 2] // comment",
       "(1 / 0 > 0 || true) && !(1 / 0 > 0 && false) && [0, 1].exists(x, 1 / x == 1)",
       "[1, 2, 3].filter(x, x > 1).map(x, [x].map(y, x * y)) == [[4], [9]]",
       "[1, 2].exists_one(x, x == 2) && [5, 6].all(i, v, v == i + 5)",
       "{'a': 1}.transformMapEntry(k, v, {v: k}) == {1: 'a'}",
       "{'a': 1, 'b': 2}.transformMap(k, v, v > 1, v * 2) == {'b': 4}",
       "{'a': 1}.?b.orValue(2) == 2 && [?optional.none(), ?optional.of(1)] == [1]",
       "[1][?0].optMap(x, x + 1) == optional.of(2) && !has(self.a) && !self.?a.hasValue()",
       "type(1) == int && string(1.5) == '1.5' && int('-3') == -3 && bool('true')",
       "timestamp('2024-03-01T00:30:00+01:00') + duration('1h') == "
       "timestamp('2024-03-01T00:30:00Z')",
       "timestamp('2024-07-01T23:00:00Z').getDate('Europe/Paris') == 2",
       "string(duration('-1m0.25s')) == '-60.25s'"});
  expect_errors({{"9223372036854775807 + 1", "integer overflow"},
                 {"[1][1]", "index out of bounds: 1"},
                 {"{'a': 1}.b", "no such key: b"},
                 {"dyn(1) + dyn('a')", "no such overload"},
                 {"[1, 2].transformMapEntry(i, v, {1: v})", "already exists"},
                 {"timestamp(0).getHours('../x')", "unknown time zone"}});
}

TEST(Cel, ErrorsOfCompilationShowTheirPlace) {
  Self self{object_type("T", {{"a", kInteger}})};
  EXPECT_EQ(result("true &&\n self.b", self),
            "ERROR: <input>:2:6: undefined field 'b'\n |  self.b\n | .....^");
  expect_errors(
      {{"self.a > '1'", "found no matching overload for '_>_' applied to '(int, string)'"},
       {"self.a == 1.0", "no matching overload"},
       {"other", "undeclared reference to 'other'"},
       {"self.a +", "Syntax error"},
       {"'a", "Syntax error"},
       {"has(self)", "invalid argument to has()"},
       {"[1, 'a']", "expected type 'int' but found 'string'"},
       {"duration('1x')", "invalid duration argument"},
       {"'a'.matches('(')", "invalid matches argument"},
       {"'%d'.format(['a'])", "cannot be used on string"},
       {"cel.bind(x, 1, x)", "undeclared reference"},
       {"JSONPatch{op: 1}", "expected type of field 'op'"}},
      self);
}

TEST(Cel, Libraries) {
  expect_true(
      {"'aé,b,c'.split(',', 2) == ['aé', 'b,c'] && 'aéa'.lastIndexOf('a') == 2 && "
       "'aéb'.substring(1, 2) == 'é'",
       "'ab'.replace('', '-') == '-a-b-' && ' a\\n'.trim().upperAscii() == 'A' && ['a', "
       "'b'].join('/') == 'a/b'",
       R"('%s %.1f %x'.format([['a'], 1234.56, 255]) == '["a"] 1,234.6 ff')",
       "'a1b22'.findAll('[0-9]+') == ['1', '22'] && 'a1'.find('x') == '' && "
       "'ab'.findAll('x*').size() == 3",
       "[3, 1, 2].sort().isSorted() && [1, 2].sum() == 3 && ['b', 'a'].min() == 'a' && [1, 2, "
       "1].lastIndexOf(1) == 2",
       "['bb', 'a'].sortBy(s, s.size()) == ['a', 'bb'] && [[1], [2, "
       "1]].flatten().distinct().reverse() == [2, 1]",
       "lists.range(4).slice(1, 3) == [1, 2] && [1, 2].last().value() == 2",
       "sets.contains([1, 2], [2]) && sets.equivalent([1, 1], [1]) && !sets.intersects([1], [2])",
       "url('https://u@[::1]:80/a b?k=1&k=%32#f').getHostname() == '::1' && !isURL('a/b') && "
       "!isURL('http://a:b/')",
       "url('https://h/a b?k=1&k=%32#f').getQuery() == {'k': ['1', '2']} && url('/a "
       "b').getEscapedPath() == '/a%20b'",
       "cidr('10.1.2.3/8').containsIP('10.0.0.1') && string(cidr('10.1.2.3/9').masked()) == "
       "'10.0.0.0/9'",
       "!isIP('010.0.0.1') && !isIP('::ffff:1.2.3.4') && ip('fe80::1').isLinkLocalUnicast() && "
       "ip.isCanonical('::1:2')",
       "quantity('1.5Gi') == quantity('1536Mi') && "
       "quantity('50k').add(20).sub(quantity('1k')).asInteger() == 49020",
       "quantity('1e40').isGreaterThan(quantity('1e39')) && !quantity('1e40').isInteger() && "
       "sign(quantity('-1m')) == -1",
       "quantity('0.1n') == quantity('1n') && !isQuantity('1K') && !isQuantity('1.2.3')",
       "semver('1.0.0-rc.2').isLessThan(semver('1.0.0-rc.10')) && "
       "semver('1.0.0').isGreaterThan(semver('1.0.0-a'))",
       "!isSemver('v1.0') && semver('v01.2', true).minor() == 2 && semver('1.0.0+a') == "
       "semver('1.0.0+b')",
       "!format.dns1123Label().validate('a-b').hasValue() && "
       "format.named('uuid').value().validate('x').hasValue()",
       "{1: 1, 1: 2}[1] == 2 && 'a'.matches('(?<n>a)') && url('//a/b').getHost() == 'a'",
       "jsonpatch.escapeKey('a/b~') == 'a~1b~0'"});
  EXPECT_EQ(result("Object{spec: Object.spec{x__dash__y: [b'a'], ?z: optional.none()}}"),
            R"({"spec":{"x-y":["YQ=="]}})");
}

TEST(Cel, AsksTheAuthorizer) {
  Compiled c = compile(
      "a.serviceAccount('n', "
      "'s').group('apps').resource('deployments').namespace('x').check('get').reason()",
      {.variables = {{"a", authorizer_type()}}});
  Value authorizer = authorizer_value([](const AccessQuestion& q) {
    return AccessDecision{true, fmt::format("{} {} {} {} {}", q.service_account_name, q.verb,
                                            q.group, q.resource, q.ns)};
  });
  Budget budget;
  EXPECT_EQ(c.program->evaluate({{"a", authorizer}}, budget).text(), "s get apps deployments x");
  EXPECT_GT(kRequestBudget - budget.remaining, 350'000u);
}

TEST(Cel, ReadsJsonByItsType) {
  TypePtr port = object_type("Port", {{"name", kText}, {"number", kInteger}});
  auto set = std::make_shared<Type>(
      Type{.kind = Kind::kList, .element = kInteger, .list_kind = Type::ListKind::kSet});
  auto keyed = std::make_shared<Type>(Type{.kind = Kind::kList,
                                           .element = port,
                                           .list_kind = Type::ListKind::kMap,
                                           .list_keys = {"name"}});
  Self self{
      object_type("T", {{"x-y", simple_type(Kind::kDouble)},
                        {"namespace", kText},
                        {"gone", kText},
                        {"data", simple_type(Kind::kBytes)},
                        {"day", simple_type(Kind::kTimestamp)},
                        {"wait", simple_type(Kind::kDuration)},
                        {"wrong", kInteger},
                        {"set", set},
                        {"a", keyed},
                        {"b", keyed}}),
      json::parse(
          R"({"x-y": 1, "namespace": "n", "gone": null, "data": "YQ==", "day": "1970-01-02", "wait": "2 days",
                "wrong": "1", "set": [1, 2], "a": [{"name": "p", "number": 1}, {"name": "q"}], "b": [{"name": "p", "number": 2}]})")};
  expect_true(
      {"self.x__dash__y / 2.0 == 0.5 && self.__namespace__ == self.namespace && !has(self.gone)",
       "self.data == b'a' && int(self.day) == 86400 && self.wait == duration('48h')",
       "self.set == [2, 1] && self.set != [1, 3] && (self.set + [2, 3]).size() == 3",
       "(self.a + self.b).map(p, p.?number.orValue(0)) == [2, 0] && self.a + self.b != self.a"},
      self);
  expect_errors({{"self.wrong", "invalid data, expected int"}}, self);
}

// A Kubernetes API server gives the same estimates.
TEST(Cel, Costs) {
  Self self{object_type("T", {{"n", kInteger},
                              {"s", sized_type(Kind::kString, 400)},
                              {"l", list_type(sized_type(Kind::kString, 40), 10)}}),
            json::parse(R"({"n": 1, "s": "twenty-one characters", "l": ["a", "b"]})")};
  struct Case {
    std::string_view text;
    uint64_t estimated, actual;
  };
  for (Case c : {Case{"self.n > 0", 3, 3},
                 {"has(self.n)", 1, 1},
                 {"self.n == 1", 2, 3},
                 {"self.s.matches('^[a-z ]+$')", 125, 11},
                 {"self.s + self.s == ''", 84, 9},
                 {"self.l.all(x, x.size() > 0)", 63, 15},
                 {"self.l.map(x, x)", 143, 29},
                 {"self.s in ['a', 'b']", 14, 2}}) {
    Budget budget;
    result(c.text, self, budget);
    EXPECT_EQ(compiled(c.text, self).program->estimated_cost(), c.estimated) << c.text;
    EXPECT_EQ(kRequestBudget - budget.remaining, c.actual) << c.text;
  }
  EXPECT_EQ(compiled("self.all(x, x == 1)").program->estimated_cost(), kUnlimited);
}

TEST(Cel, LimitsCannotBeAbsorbed) {
  std::string loops = "lists.range(99).all(a, lists.range(99).all(b, a >= 0)) || true";
  Budget cost{.per_call = 1000}, request{.remaining = 1000}, work{.work = 1000};
  EXPECT_THAT(result(loops, {}, cost), HasSubstr("actual cost limit exceeded"));
  EXPECT_THAT(result(loops, {}, request), HasSubstr("out of cost budget"));
  EXPECT_EQ(result(loops, {}, work), "operation interrupted");
}

TEST(Cel, BoundsWhatIsCheapInKubernetes) {
  std::string tree = "[dyn(1)]" + repeated(".map(x, dyn([x, x]))", 60);
  for (const std::string& text :
       {tree + ".all(x, x == x)", tree + ".flatten(99)", "'%s'.format([" + tree + "])",
        "[[1]]" + repeated(".map(x, x + x)", 60),
        "['aaaaaaaaaa']" + repeated(".map(s, s.replace('', s))", 5)}) {
    Budget budget{.work = 500'000, .memory = 1 << 20};
    EXPECT_THAT(result(text, {}, budget), testing::StartsWith("operation ")) << text;
  }
  EXPECT_EQ(result(tree), "\"no JSON\"");
}

TEST(Cel, BoundsCompilation) {
  expect_errors({{repeated("(", 5000), "max recursion depth"},
                 {"1" + repeated("+1", 5000), "max recursion depth"},
                 {repeated(" ", 100'001), "exceeds limit"},
                 {"'\xff'", "not valid UTF-8"},
                 {"self.?a" + repeated(".optMap(x, x)", 30), "too complex"},
                 {"[1]" + repeated(".map(x, {x: x})", 40), "too complex"}});
  EXPECT_EQ(result("true" + repeated(" && true", 5000)), "true");
}

TEST(CelProperties, ArithmeticIsExactOrAnError) {
  __extension__ typedef __int128 Wide;
  std::mt19937_64 random(1);
  for (int i = 0; i < 500; ++i) {
    int64_t a = static_cast<int64_t>(random()) >> random() % 4 * 20,
            b = static_cast<int64_t>(random()) >> random() % 4 * 20 | 1;
    for (auto [sign, exact] : {std::pair('+', Wide(a) + b),
                               {'-', Wide(a) - b},
                               {'*', Wide(a) * b},
                               {'/', Wide(a) / b},
                               {'%', Wide(a) % b}}) {
      auto narrow = static_cast<int64_t>(exact);
      ASSERT_EQ(result(fmt::format("{} {} {}", a, sign, b)),
                narrow == exact ? std::to_string(narrow) : "integer overflow");
    }
  }
}

TEST(CelProperties, LawsHoldAndEstimatesAreBounds) {
  std::mt19937_64 random(2);
  auto text = [&] {
    std::string out;
    for (uint64_t n = random() % 6; n > 0; --n)
      out += std::array{"a", "b", ",", "é", "😀", "\""}[random() % 6];
    return out;
  };
  Self self{object_type("T", {{"s", sized_type(Kind::kString, 24)},
                              {"t", sized_type(Kind::kString, 24)},
                              {"n", kInteger},
                              {"l", list_type(kInteger, 8)}})};
  for (int i = 0; i < 100; ++i) {
    json::array list(random() % 8);
    for (json::value& element : list) element = static_cast<int64_t>(random() % 5);
    self.value = {
        {"s", text()}, {"t", text()}, {"n", static_cast<int64_t>(random()) >> 28}, {"l", list}};
    SCOPED_TRACE(json::serialize(self.value));
    expect_true({"self.s.split(self.t).join(self.t) == self.s && string(bytes(self.s)) == self.s",
                 "self.s.contains(self.t) == (self.s.indexOf(self.t) >= 0) && (self.s + "
                 "self.t).lastIndexOf(self.t) == self.s.size()",
                 "(self.s + self.t).substring(self.s.size()) == self.t && self.s.replace(self.t, "
                 "self.t) == self.s",
                 "self.l.sort().isSorted() && sets.equivalent(self.l.distinct(), self.l) && "
                 "self.l.reverse().sum() == self.l.sum()",
                 "self.l.all(x, x > 1) == !self.l.exists(x, x <= 1) && self.l.exists_one(x, x == "
                 "2) == (self.l.filter(x, x == 2).size() == 1)",
                 "int(timestamp(string(timestamp(self.n)))) == self.n && duration(string(self.n) + "
                 "'ns') == duration(string(duration(string(self.n) + 'ns')))",
                 "quantity(string(self.n) + 'k').asInteger() == self.n * 1000 && "
                 "double(string(double(self.n) / 7.0)) == double(self.n) / 7.0"},
                self);
    for (const char* rule :
         {"self.l.all(x, self.l.exists(y, y > x))", "self.l.map(x, x > 1, x * 2).size() > 1",
          "(self.s + self.t).contains(self.t)", "self.s.matches('a+b')"}) {
      Budget budget;
      result(rule, self, budget);
      EXPECT_LE(kRequestBudget - budget.remaining, compiled(rule, self).program->estimated_cost())
          << rule;
    }
  }
}

}  // namespace
}  // namespace kubus::cel
