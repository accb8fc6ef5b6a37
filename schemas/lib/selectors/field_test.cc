#include <gtest/gtest.h>

#include <map>

#include "schemas/lib/schema/registry.h"
#include "schemas/lib/selectors/selectors.h"

namespace kubus::selectors {
namespace {

bool matches(std::string_view selector) {
  static const std::map<std::string, std::string, std::less<>> kFields = {
      {"metadata.name", "x"}, {"status.phase", "Running"}, {"odd", "a,b=c\\"}};
  Result<FieldSelector> s = FieldSelector::parse(selector);
  EXPECT_TRUE(s) << selector << ": " << (s ? "" : s.error().message);
  return s && s->matches([](std::string_view key) -> std::optional<std::string_view> {
    auto it = kFields.find(key);
    return it == kFields.end() ? std::nullopt : std::optional<std::string_view>(it->second);
  });
}

TEST(FieldSelector, Matches) {
  for (const char* yes : {"", "metadata.name=x", "metadata.name==x", "status.phase!=Failed",
                          "spec.nodeName=", "metadata.name=x,status.phase=Running",
                          "odd=a\\,b\\=c\\\\", "absent!=x", ",metadata.name=x,"}) {
    EXPECT_TRUE(matches(yes)) << yes;
  }
  for (const char* no :
       {"metadata.name=y", "metadata.name!=x", "metadata.name=x,status.phase=Failed", "absent=x"}) {
    EXPECT_FALSE(matches(no)) << no;
  }
}

TEST(FieldSelector, RefusesWithPosition) {
  for (const char* bad : {"a", "=b", "a!b", "a=b=c", "a=\\x", "a=b\\"}) {
    Result<FieldSelector> s = FieldSelector::parse(bad);
    ASSERT_FALSE(s) << bad;
    EXPECT_EQ(s.error().code, Code::kBadRequest);
    EXPECT_NE(s.error().message.find("position"), std::string::npos) << bad;
  }
}

TEST(FieldSelector, RefusesFieldsThatTheKindCannotBeSelectedBy) {
  schema::KindInfo pods;
  pods.resource = "pods";
  pods.selectable = {"status.phase"};
  auto check = [&](const char* text) { return FieldSelector::parse(text)->check(pods); };
  EXPECT_TRUE(check("status.phase!=Failed,metadata.name=a,metadata.namespace=b"));
  Status unknown = check("status.phase=Running,spec.color=red");
  ASSERT_FALSE(unknown);
  EXPECT_EQ(unknown.error().code, Code::kBadRequest);
  EXPECT_NE(unknown.error().message.find("spec.color"), std::string::npos);
  pods.namespaced = false;
  EXPECT_FALSE(check("metadata.namespace=b"));
}

TEST(FieldSelector, PrintsWhatItParses) {
  for (const char* text : {"a=b", "a!=b,c=d", "a=x\\,y", "a="})
    EXPECT_EQ(FieldSelector::parse(text)->str(), text);
}

TEST(FieldSelector, HasLimitedTerms) {
  std::string text;
  for (size_t i = 0; i < kMaxTerms; ++i) text += "a=b,";
  EXPECT_TRUE(FieldSelector::parse(text));
  EXPECT_EQ(FieldSelector::parse(text + "a=b").error().message,
            "field selector: position 4001: a selector can have up to 1000 terms");
}

}  // namespace
}  // namespace kubus::selectors
