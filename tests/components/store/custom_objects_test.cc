// Tests writes of custom objects: their schema, subresources, versions, quotas and permissions.
#include <gmock/gmock.h>

#include "tests/components/store/custom_world.h"

namespace kubus::store::testing {
namespace {

using ::testing::HasSubstr;
using wire::Verb;

struct CustomObjects : ::testing::Test {
  void SetUp() override {
    Got defined = w.define();
    ASSERT_TRUE(defined) << defined.message();
  }
  Got apply(const std::string& manager, std::string_view spec) {
    wire::RequestT r = w.about(
        Verb::Apply, "a",
        fmt::format(R"({{"apiVersion":"example.com/v1","kind":"Widget","spec":{}}})", spec));
    r.operations[0]->field_manager = manager;
    return w.call(std::move(r));
  }
  static std::string many_parts(int last) {
    json::array parts(150, json::value(1));
    parts.emplace_back(last);
    return json::serialize(json::object{{"spec", {{"parts", parts}}}});
  }

  CustomWorld w;
};

TEST_F(CustomObjects, ArePrunedDefaultedAndValidated) {
  wire::RequestT r = w.about(Verb::Create, "a", R"({"spec":{"sice":1},"status":{"size":1}})");
  r.operations[0]->field_validation = wire::FieldValidation::Strict;
  EXPECT_THAT(w.call(r).message(), HasSubstr(R"(unknown field "spec.sice")"));
  r.operations[0]->field_validation = wire::FieldValidation::Warn;
  Got made = w.call(r);
  ASSERT_TRUE(made) << made.message();
  EXPECT_EQ(made.outcome.warnings, std::vector<std::string>{R"(unknown field "spec.sice")"});
  EXPECT_EQ(made.at("spec"), parse(R"({"color":"red"})"));
  EXPECT_TRUE(made.at("status").is_null());
  Got large = w.widget("b", R"({"size":11})");
  EXPECT_EQ(large.code(), Code::kInvalid);
  EXPECT_THAT(large.message(), HasSubstr("spec.size"));
  ASSERT_TRUE(w.change("a", R"({"spec":{"owner":"ann"}})"));
  EXPECT_EQ(w.change("a", R"({"spec":{"owner":"bob"}})").code(), Code::kInvalid);
}

TEST_F(CustomObjects, StatusAndScaleAreSubresources) {
  ASSERT_TRUE(w.widget("a", R"({"size":1})"));
  Got status = w.change(
      "a",
      R"({"metadata":{"labels":{"a":"b"}},"spec":{"size":9},"status":{"size":2,"selector":"a=b"}})",
      "status");
  ASSERT_TRUE(status) << status.message();
  EXPECT_EQ(status.at("spec.size"), 1);
  EXPECT_TRUE(status.at("metadata.labels").is_null());
  EXPECT_EQ(status.at("metadata.generation"), 1);
  EXPECT_EQ(w.change("a", R"({"status":{"size":-1}})", "status").code(), Code::kInvalid);
  EXPECT_EQ(w.change("a", R"({"status":{"size":5}})").revision(), status.revision());
  EXPECT_EQ(w.change("a", R"({"metadata":{"labels":{"a":"b"}}})").at("metadata.generation"), 1);
  EXPECT_EQ(w.read("a", "scale").at("status"), parse(R"({"replicas":2,"selector":"a=b"})"));
  EXPECT_EQ(w.change("a", R"({"spec":{"replicas":4}})", "scale").at("spec.replicas"), 4);
  EXPECT_EQ(w.read("a").at("spec.size"), 4);
  EXPECT_EQ(w.read("a").at("metadata.generation"), 2);
  EXPECT_EQ(w.change("a", R"({"spec":{"replicas":11}})", "scale").code(), Code::kInvalid);
}

TEST_F(CustomObjects, NeedARevisionToBeReplacedAndHaveNoStrategicPatch) {
  Got made = w.widget("a");
  EXPECT_THAT(w.call(w.about(Verb::Update, "a", R"({"metadata":{"name":"a"}})")).message(),
              HasSubstr("metadata.resourceVersion"));
  EXPECT_EQ(w.call(w.about(Verb::Update, "a", json::serialize(made.object))).revision(),
            made.revision());
  wire::RequestT r = w.about(Verb::Patch, "a", "{}");
  r.operations[0]->patch_type = wire::PatchType::Strategic;
  EXPECT_EQ(w.call(r).code(), Code::kUnsupportedMediaType);
}

TEST_F(CustomObjects, AreAppliedByTheirListTypes) {
  Got first = apply("one", R"({"note":null,"size":1,"ports":[{"name":"a"}]})");
  ASSERT_TRUE(first) << first.message();
  EXPECT_TRUE(first.at("spec").as_object().contains("note"));
  EXPECT_EQ(apply("two", R"({"ports":[{"name":"b"}]})").at("spec.ports").as_array().size(), 2u);
  EXPECT_EQ(apply("two", R"({"size":2})").code(), Code::kConflict);
  EXPECT_EQ(apply("one", R"({"size":1})").at("spec.ports"), parse(R"([{"name":"b"}])"));
  EXPECT_THAT(apply("one", R"({"sice":1})").message(), HasSubstr("sice"));
}

TEST_F(CustomObjects, AreAppliedWithMembersThatAnObjectWithoutPropertiesLoses) {
  ASSERT_TRUE(w.redefine("/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/meta",
                         R"({"type":"object"})"));
  Got applied = apply("one", R"({"meta":{"labels":{"a":"b"}}})");
  ASSERT_TRUE(applied) << applied.message();
  EXPECT_EQ(applied.at("spec.meta"), parse("{}"));
}

TEST_F(CustomObjects, AreWrittenInTheVersionOfTheRequestAndStoredInOne) {
  ASSERT_TRUE(w.widget("a"));
  wire::RequestT r = w.about(Verb::Patch, "a", R"({"status":{"size":3}})");
  r.operations[0]->api_version = "example.com/v2";
  Got changed = w.call(r);
  EXPECT_EQ(changed.at("status.size"), 3) << "v2 has no subresource status";
  auto stored = Object::from(w.custom("widgets"), Payload::copy_of(changed.outcome.object));
  EXPECT_EQ(stored->api_version(), "example.com/v1");
  r.operations[0]->subresource = "status";
  EXPECT_EQ(w.call(r).code(), Code::kNotFound);
  r.operations[0]->subresource = "";
  r.operations[0]->api_version = "example.com/v3";
  EXPECT_EQ(w.call(r).code(), Code::kNotFound);
}

TEST_F(CustomObjects, LoseTheFieldsThatTheStoredVersionLacks) {
  ASSERT_TRUE(w.widget("a"));
  std::string fields = "/spec/versions/1/schema/openAPIV3Schema/properties/spec/properties";
  ASSERT_TRUE(w.redefine(fields + "/onlyInV2", R"({"type":"integer"})"));
  wire::RequestT r = w.about(Verb::Patch, "a", R"({"spec":{"size":2,"onlyInV2":1}})");
  r.operations[0]->api_version = "example.com/v2";
  Got changed = w.call(r);
  ASSERT_TRUE(changed) << changed.message();
  EXPECT_EQ(changed.at("spec.size"), 2);
  EXPECT_FALSE(changed.at("spec").as_object().contains("onlyInV2"));
}

TEST_F(CustomObjects, FollowAChangedSchemaWithoutBlockingOtherChanges) {
  ASSERT_TRUE(w.widget("a", R"({"size":9})"));
  std::string fields = "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties";
  ASSERT_TRUE(w.redefine(fields + "/size/maximum", "5"));
  ASSERT_TRUE(w.redefine(fields + "/shape", R"({"type":"string","default":"round"})"));
  Got labelled = w.change("a", R"({"metadata":{"labels":{"a":"b"}}})");
  EXPECT_EQ(labelled.text("spec.shape"), "round") << labelled.message();
  EXPECT_EQ(labelled.at("metadata.generation"), 1);
  EXPECT_EQ(w.change("a", R"({"spec":{"size":8}})").code(), Code::kInvalid);
}

TEST_F(CustomObjects, MayHaveFinalizersWithoutADomain) {
  ASSERT_TRUE(w.widget("a"));
  Got held = w.change("a", R"({"metadata":{"finalizers":["finalizer.example.com"]}})");
  ASSERT_TRUE(held) << held.message();
  EXPECT_EQ(held.outcome.warnings.size(), 1u);
}

TEST_F(CustomObjects, CostlyRulesRunBesideTheTurnAndSeeTheLatestObject) {
  ASSERT_TRUE(w.widget("a"));
  auto runs_of = [&](const std::string& patch) {
    uint64_t before = w.store().stats().writes;
    EXPECT_TRUE(w.change("a", patch));
    return w.store().stats().writes - before;
  };
  EXPECT_EQ(runs_of(R"({"spec":{"parts":[1]}})"), 1u);
  EXPECT_EQ(runs_of(many_parts(1)), 2u);
  EXPECT_THAT(w.change("a", many_parts(-1)).message(), HasSubstr("parts are too small"));

  // Each may set the owner once, but not after the other.
  int accepted = 0, answered = 0;
  for (const char* owner : {"ann", "bob", "cid"}) {
    json::value patch = parse(many_parts(2));
    patch.at("spec").as_object()["owner"] = owner;
    w.client("admin").call(w.about(Verb::Patch, "a", json::serialize(patch)),
                           [&](const Result<kit::Answer>& answer) {
                             accepted += answer && kit::status_of(answer->outcome()) ? 1 : 0;
                             ++answered;
                           });
  }
  ASSERT_TRUE(w.world.run_until([&] { return answered == 3; }));
  EXPECT_EQ(accepted, 1);

  json::value generated = parse(many_parts(3));
  generated.as_object()["metadata"] = {{"generateName", "b-"}};
  Got made = w.call(w.about(Verb::Create, "", json::serialize(generated)));
  EXPECT_TRUE(made) << made.message();
}

TEST_F(CustomObjects, AreCountedByQuotasThatAreOlderThanTheirDefinition) {
  ASSERT_TRUE(w.remove(kDefinitions, "", kWidgets));
  ASSERT_TRUE(w.create("resourcequotas", "default", R"({"metadata":{"name":"q"},
      "spec":{"hard":{"count/widgets.example.com":"2"}}})"));
  ASSERT_TRUE(w.define());
  ASSERT_TRUE(w.widget("a"));
  ASSERT_TRUE(w.redefine("/spec/names/categories", R"(["all"])"));
  ASSERT_TRUE(w.widget("b"));
  EXPECT_THAT(w.widget("c").message(), HasSubstr("exceeded quota"));
  EXPECT_EQ(w.get("resourcequotas", "default", "q").at("status.used"),
            parse(R"({"count/widgets.example.com":"2"})"));
}

TEST_F(CustomObjects, NeedRolesOrRights) {
  ASSERT_TRUE(w.widget("a"));
  EXPECT_EQ(w.as("ann", w.about(Verb::Get, "a")).code(), Code::kForbidden);
  w.grant("ann", "default", "r",
          R"({"apiGroups":["example.com"],"resources":["widgets"],"verbs":["get"]})");
  EXPECT_TRUE(w.as("ann", w.about(Verb::Get, "a")));
  EXPECT_TRUE(w.may("bob", Verb::List, "customkinds", ""));
  EXPECT_FALSE(w.may("system:anonymous", Verb::List, "customkinds", ""));
  EXPECT_EQ(w.remove("customkinds", "", kWidgets).code(), Code::kMethodNotAllowed);

  auto user = [&](std::string_view right) {
    return w.create("users", "",
                    fmt::format(R"({{"metadata":{{"name":"u"}},"spec":{{"may":["{}"]}}}})", right));
  };
  EXPECT_THAT(user("write:wd").message(), HasSubstr("write this kind as widgets.example.com"));
  EXPECT_THAT(user("write:gadgets.example.com").message(), HasSubstr("there is no kind"));
  EXPECT_THAT(user("write:widgets.example.com/_/a").message(), HasSubstr("have a namespace"));
  ASSERT_TRUE(user("write:widgets.example.com/default/a"));
  ASSERT_TRUE(w.redefine("/spec/names/categories", R"(["all"])"));
  EXPECT_TRUE(w.call(w.about(Verb::Patch, "a", "{}"), "user:u"));
  EXPECT_EQ(w.call(w.about(Verb::Patch, "b", "{}"), "user:u").code(), Code::kForbidden);
}

TEST_F(CustomObjects, CanBePurged) {
  Got first = w.widget("a", R"({"ports":[{"name":"p","value":"correct-horse"}],"size":2,
                               "note":"it is correct-horse"})");
  ASSERT_TRUE(w.change("a", R"({"spec":{"ports":null,"note":"gone"}})"));
  w.copy_of_tables();
  wire::RequestT purge = w.about(Verb::Purge, "a");
  purge.operations[0]->paths = {"spec.ports[name=p].value"};
  ASSERT_TRUE(w.call(purge));
  ASSERT_TRUE(w.world.run_until([&] { return w.store().state().purge_progress().done; }));
  wire::RequestT past = w.about(Verb::Get, "a");
  past.operations[0]->revision = first.revision();
  past.operations[0]->match = wire::ListMatch::Exact;
  EXPECT_EQ(w.call(past).at("spec.size"), 2);
  EXPECT_FALSE(w.tables_hold("correct-horse"));
  EXPECT_EQ(w.call(w.request(Verb::Purge, "customkinds", "", kWidgets)).code(), Code::kBadRequest);
}

}  // namespace
}  // namespace kubus::store::testing
