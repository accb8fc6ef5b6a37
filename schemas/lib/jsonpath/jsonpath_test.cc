#include "schemas/lib/jsonpath/jsonpath.h"

#include <gtest/gtest.h>

#include <boost/json/parse.hpp>

namespace kubus::jsonpath {
namespace {

std::string rendered(const std::string& text) {
  static const boost::json::value kList = boost::json::parse(R"({"kind":"List","items":[
      {"name":"a","n":1,"on":true,"labels":{"z":"<1>","x.io/y":"2"},"ports":[80,443]},
      {"name":"b","n":2,"on":false,"ports":[53]},
      {"name":"c","n":3,"load":0.5,"ports":[]}]})");
  auto parsed = Template::parse(text);
  if (!parsed) return parsed.error().message;
  auto out = parsed->render(kList);
  return out ? *out : out.error().message;
}

void expect_all(const std::vector<std::pair<std::string, std::string>>& cases) {
  for (const auto& [text, expected] : cases) EXPECT_EQ(rendered(text), expected) << text;
}

TEST(JsonPath, SelectsMembersAndItems) {
  expect_all({{"is { $.kind }!", "is List!"},
              {"{.missing.too}", ""},
              {"{.items[*].name}", "a b c"},
              {"{.items[-1].load}", "0.5"},
              {"{.items[].name}", "a"},
              {"{.items[1:].n}|{.items[:-1].n}|{.items[::2].n}", "2 3|1 2|1 3"},
              {"{.items[2,0].n}", "3 1"},
              {"{.items[*]['name', 'n']}", "a b c 1 2 3"},
              {"{..ports[*]}", "80 443 53"},
              {"{.items[0].labels.*}", "2 <1>"},
              {"{.items[0].labels}", R"({"x.io/y":"2","z":"\u003c1\u003e"})"},
              {R"({.items[0].labels.x\.io/y}{..labels['x\.io/y']}{..labels['x.io/y']})", "222"},
              {"{.items[0]['labels.z']}", "<1>"},
              {"{.items.1.name}", "b"}});
}

TEST(JsonPath, Filters) {
  expect_all({{R"({.items[?(@.name=="b")].n})", "2"},
              {"{.items[?(@.name != 'b')].n}", "1 3"},
              {"{.items[?(@.n<2)].n}|{.items[?(@.n<=2)].n}", "1|1 2"},
              {"{.items[?(@.n>2)].n}|{.items[?(@.n>=2)].n}", "3|2 3"},
              {"{.items[?(@.on==false)].name}", "b"},
              {"{.items[?(@.load)].name}", "c"},
              {"{.items[?(@.ports[?(@==53)])].name}", "b"}});
}

TEST(JsonPath, RangesNest) {
  expect_all({{R"({range .items[*]}{.name}:{range .ports[*]}{@},{end}{"\n"}{end}.)",
               "a:80,443,\nb:53,\nc:\n."},
              {"{range .items[*]}{.n}", "123"}});
}

TEST(JsonPath, ErrorsSayWhereAndWhy) {
  expect_all({{"{.kind", "JSONPath, column 7: expected \"}\""},
              {"{end}", "JSONPath, column 2: expected \"}\""},
              {"{.items[0}", "JSONPath, column 10: expected \"]\""},
              {"{.items[::0]}", "JSONPath, column 12: expected a step above 0"},
              {"{.items[3]}", "JSONPath: index 3 is outside a list of 3 items"},
              {"{.kind[0]}", "JSONPath: an index, [*] or a filter needs a list"},
              {"{.items[?(@.n=='1')]}", "JSONPath: == needs two strings, numbers or booleans"}});
  EXPECT_FALSE(Path::parse("status"));
}

TEST(JsonPath, WorkAndNestingAreBounded) {
  std::string choices = "[0", filters, ranges;
  for (int i = 0; i < 1000; ++i) {
    choices += ",0";
    filters += "[?(@";
    ranges += "{range .}";
  }
  choices += "]";
  EXPECT_EQ(rendered("{.items" + choices + ".ports" + choices + "}"),
            "JSONPath: there are too many matches");
  EXPECT_TRUE(rendered("{" + filters).ends_with("less nesting"));
  EXPECT_TRUE(rendered(ranges).ends_with("less nesting"));
}

}  // namespace
}  // namespace kubus::jsonpath
