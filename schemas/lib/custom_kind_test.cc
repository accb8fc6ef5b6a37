#include "schemas/lib/custom_kind.h"

#include <gtest/gtest.h>

#include <boost/json/parse.hpp>

#include "schemas/lib/codec/codec.h"

namespace kubus {
namespace {

namespace json = boost::json;

class CustomKinds : public ::testing::Test {
 protected:
  // Learns the kind Widget, with these members of its spec replaced.
  Status learn(std::string_view changes = "{}") {
    json::value spec = json::parse(R"({"number": 1024, "group": "example.com", "plural": "widgets",
      "kind": "Widget", "shortNames": ["w"], "namespaced": true, "served": true, "versions": [
        {"name": "v1beta1"},
        {"name": "v1", "served": true, "storage": true, "status": true,
         "scale": {"specReplicasPath": ".spec.size"}, "selectableFields": [".spec.color"]}]})");
    json::value changed = json::parse(changes);
    for (const auto& [key, value] : changed.as_object()) spec.as_object()[key] = value;
    json::object meta{{"name", "x"}, {"resourceVersion", std::to_string(++revision_)}};
    auto bytes = codec::from_value(custom_kinds(), json::object{{"metadata", meta}, {"spec", spec}},
                                   nullptr);
    return learn_kind(kinds_, *Object::from(custom_kinds(), Payload(*std::move(bytes))));
  }

  schema::Registry kinds_{schema::builtin_registry()};
  int revision_ = 0;
};

TEST_F(CustomKinds, AreFoundInTheirServedVersions) {
  ASSERT_TRUE(learn());
  const schema::KindInfo* kind = kinds_.by_path("example.com", "v1", "widgets");
  ASSERT_TRUE(kind);
  EXPECT_EQ(kinds_.by_user_word("w"), kind);
  EXPECT_EQ(kind->body_of("scale").kind, "Scale");
  EXPECT_EQ(&kind->body_of("status"), kind);
  EXPECT_EQ(kind->selectable, std::vector<std::string>{"spec.color"});
  EXPECT_FALSE(kinds_.by_path("example.com", "v1beta1", "widgets"));
  EXPECT_EQ(kind_of_owner(kinds_, "example.com/v0", "Widget"), kind);
  EXPECT_FALSE(kind_of_owner(kinds_, "other.com/v1", "Widget"));
  EXPECT_FALSE(schema::builtin_registry().by_user_word("widgets")) << "a copy changes alone";
}

TEST_F(CustomKinds, StayTheSameKindWhenTheyChange) {
  ASSERT_TRUE(learn());
  ObjectKey before{kinds_.by_user_word("w"), "a", "b"};
  ASSERT_TRUE(learn(
      R"({"shortNames": [], "versions": [{"name": "v2", "served": true, "storage": true}]})"));
  EXPECT_FALSE(kinds_.by_user_word("w"));
  EXPECT_FALSE(kinds_.by_path("example.com", "v1", "widgets"));
  EXPECT_EQ(before, (ObjectKey{kinds_.by_user_word("widget"), "a", "b"}));
  EXPECT_EQ(before.kind->version, "v1");
}

TEST_F(CustomKinds, TakeNoMoreMemoryForAnotherSchemaOrAnEarlierForm) {
  ASSERT_TRUE(learn(R"({"definitionGeneration": 1})"));
  const schema::KindInfo* first = kinds_.by_number(1024);
  ASSERT_TRUE(learn(R"({"definitionGeneration": 2})"));
  EXPECT_EQ(kinds_.by_number(1024), first);
  ASSERT_TRUE(learn(R"({"definitionGeneration": 3, "shortNames": ["x"]})"));
  EXPECT_FALSE(kinds_.by_user_word("w"));
  EXPECT_EQ(first->custom->definition_generation.get(), 2);
  ASSERT_TRUE(learn(R"({"definitionGeneration": 4})"));
  EXPECT_EQ(kinds_.by_user_word("w"), first);
  const schema::KindInfo* hidden = kinds_.by_kind("example.com", "v1beta1", "Widget");
  for (const schema::KindInfo* version : {first, hidden}) {
    EXPECT_EQ(version->custom->definition_generation.get(), 4);
    EXPECT_EQ(version->custom->revision.get(), Revision(4));
  }
}

TEST_F(CustomKinds, KeepTheirNamesForTheHistory) {
  ASSERT_TRUE(learn(R"({"served": false})"));
  EXPECT_FALSE(kinds_.by_resource("example.com", "widgets"));
  EXPECT_EQ(kinds_.kinds(), schema::builtin_registry().kinds());
  ASSERT_TRUE(kinds_.ever_by_resource("example.com", "widgets"));
  EXPECT_TRUE(kinds_.by_user_word("widget")->custom->gone);
  ASSERT_TRUE(learn(R"({"number": 1025, "group": "other.com"})"));
  EXPECT_EQ(kinds_.by_user_word("widget")->group, "other.com");
  ASSERT_TRUE(learn());
  EXPECT_TRUE(kinds_.removed().empty());
}

TEST_F(CustomKinds, DoNotHideBuiltInOnes) {
  ASSERT_TRUE(learn(R"({"plural": "nodes", "kind": "Node"})"));
  EXPECT_EQ(kinds_.by_user_word("node")->group, "");
  EXPECT_EQ(kinds_.by_user_word("nodes.example.com")->number, 1024);
  EXPECT_FALSE(learn(R"({"number": 3})"));
  EXPECT_FALSE(learn(R"({"number": 11, "group": "apps", "plural": "replicasets"})"));
  EXPECT_FALSE(learn(R"({"versions": []})"));
}

TEST_F(CustomKinds, GiveBackWhatTheyTookOver) {
  constexpr const char* kGroup = "gateway.networking.k8s.io";
  std::string names =
      R"({"number": 121, "group": "gateway.networking.k8s.io", "plural": "gateways", "kind": "Gateway")";
  ASSERT_TRUE(learn(names + "}"));
  EXPECT_TRUE(kinds_.by_path(kGroup, "v1", "gateways")->custom);
  ASSERT_TRUE(learn(names + R"(, "served": false})"));
  EXPECT_EQ(kinds_.by_path(kGroup, "v1", "gateways"), &schema::builtin_kind(kGroup, "gateways"));
  EXPECT_EQ(kinds_.kinds(), schema::builtin_registry().kinds());
  EXPECT_TRUE(kinds_.removed().empty());
}

}  // namespace
}  // namespace kubus
