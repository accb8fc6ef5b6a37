// Atomic requests in which objects need each other: namespaces, definitions, accounts and roles.
#include <gmock/gmock.h>

#include "bus/kit/requests.h"
#include "schemas/lib/schema/custom_info.h"
#include "tests/components/store/custom_world.h"

namespace kubus::store::testing {
namespace {

using ::testing::HasSubstr;

struct Transactions : ::testing::Test {
  Transactions() { request.atomic = true; }

  void add(const schema::KindInfo& of, const std::string& ns, json::value object) {
    ObjectKey key{&of, ns, string_in(object_in(object, "metadata"), "name")};
    object.as_object()["apiVersion"] = of.api_version();
    object.as_object()["kind"] = of.kind;
    auto op = std::move(kit::request_for(wire::Verb::Apply, key).operations.front());
    std::string text = json::serialize(object);
    op->patch.assign(text.begin(), text.end());
    op->field_manager = "test";
    if (of.custom) op->api_version = of.api_version();
    request.operations.push_back(std::move(op));
  }
  void add_definition(json::value definition = widget_definition()) {
    add(kind(kDefinitions), "", std::move(definition));
  }
  void add_widget(std::string_view name, std::string_view spec = "{}", const char* version = "v1") {
    add(schema::sketched_kind(UINT16_MAX, "example.com", version, "widgets", "Widget", true),
        "default", {{"metadata", {{"name", name}}}, {"spec", parse(spec)}});
  }
  // Returns the first error; "" if there is none.
  std::string send() { return w.call(request).message(); }
  Revision revision() { return w.store().state().committed().revision(); }

  CustomWorld w;
  wire::RequestT request;
};

TEST_F(Transactions, WriteADefinitionWithItsObjects) {
  add_definition();
  add_widget("a");
  add_widget("b", R"({"size":2})", "v2");
  ASSERT_EQ(send(), "");
  EXPECT_EQ(w.read("a").text("spec.color"), "red");
  w.restart();
  EXPECT_EQ(w.read("b").at("spec.size"), 2);
  EXPECT_EQ(w.change("b", R"({"spec":{"size":11}})").code(), Code::kInvalid);
  Revision before = revision();
  EXPECT_EQ(send(), "");
  EXPECT_EQ(revision(), before);
}

TEST_F(Transactions, LeaveNoKindAfterADryRunOrARefusal) {
  Revision before = Revision(w.list("pods", "").revision());
  add_definition();
  add_widget("a");
  request.dry_run = true;
  EXPECT_EQ(send(), "");
  request.dry_run = false;
  add_widget("b", R"({"size":11})");
  EXPECT_THAT(send(), ::testing::AllOf(HasSubstr("operation 2"), HasSubstr("spec.size")));
  EXPECT_EQ(revision(), before);
  EXPECT_EQ(w.host("store").ports().kinds.by_user_word("widgets"), nullptr);

  json::value gadgets = widget_definition();
  gadgets.at("metadata").at("name") = "gadgets.example.com";
  gadgets.at("spec").at("names") = {{"plural", "gadgets"}, {"kind", "Gadget"}};
  request.operations.clear();
  add_definition(gadgets);
  add_widget("a");
  EXPECT_THAT(send(), HasSubstr("could not find the requested resource"));
}

TEST_F(Transactions, JudgeObjectsByTheChangedDefinition) {
  ASSERT_TRUE(w.define());
  ASSERT_TRUE(w.widget("old"));
  json::value changed = widget_definition();
  json::value& second = changed.at("spec").at("versions").at(1);
  second.at("name") = "v3";
  second.at_pointer("/schema/openAPIV3Schema/properties/spec/properties/size/maximum") = 20;
  add_definition(changed);
  request.operations[0]->force = true;
  add_widget("a", R"({"size":15})", "v3");
  request.dry_run = true;
  EXPECT_EQ(send(), "");
  EXPECT_EQ(w.widget("b", R"({"size":15})").code(), Code::kInvalid);
  request.dry_run = false;
  EXPECT_EQ(send(), "");
  EXPECT_EQ(w.read("a").at("spec.size"), 15);
}

TEST_F(Transactions, LetNoObjectOutlastItsDefinition) {
  add_definition();
  add_widget("a");
  request.operations.push_back(
      std::move(w.request(wire::Verb::Delete, kDefinitions, "", kWidgets).operations.front()));
  ASSERT_EQ(send(), "");
  ASSERT_TRUE(w.comes_to_rest());
  ASSERT_TRUE(w.define());
  EXPECT_EQ(w.read("a").code(), Code::kNotFound);
}

TEST_F(Transactions, CountObjectsOfANewKindAgainstQuotas) {
  add_definition();
  add(kind("resourcequotas"), "default",
      parse(R"({"metadata":{"name":"q"},"spec":{"hard":{"count/widgets.example.com":"1"}}})"));
  add_widget("a");
  add_widget("b");
  EXPECT_THAT(send(), HasSubstr("\"b\" is forbidden: exceeded quota"));
  request.operations.pop_back();
  ASSERT_EQ(send(), "");
  EXPECT_EQ(w.widget("b").code(), Code::kForbidden);
}

}  // namespace
}  // namespace kubus::store::testing
