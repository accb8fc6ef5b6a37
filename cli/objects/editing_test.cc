#include "cli/objects/editing.h"

#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "cli/objects/sorting.h"
#include "schemas/lib/codec/codec.h"

namespace kubus::cli {
namespace {

namespace json = boost::json;

const schema::KindInfo& pods() {
  return schema::builtin_kind("", "pods");
}

Object object_from(const schema::KindInfo& kind, const json::value& value) {
  return Object::trusted(kind, Payload(codec::from_value(kind, value, nullptr).value()));
}

json::value pod_with(const std::string& first, const std::string& second) {
  json::array containers{
      json::object{{"name", "a"}, {"image", first}, {"resources", json::object()}},
      json::object{{"name", "b"}, {"image", second}, {"resources", json::object()}}};
  return {{"apiVersion", "v1"},
          {"kind", "Pod"},
          {"metadata", {{"name", "p"}}},
          {"spec", {{"containers", containers}}}};
}

TEST(Editing, KeepsWhatOthersChangedInTheSameList) {
  auto patch = patch_of_edit(pods(), pod_with("1", "1"), pod_with("2", "1"), pod_with("1", "3"));
  ASSERT_TRUE(patch) << patch.error().message;
  EXPECT_EQ(json::parse(*patch).at("spec"), pod_with("2", "3").at("spec"));
}

TEST(Editing, RefusesAFieldThatOthersChangedToo) {
  auto patch = patch_of_edit(pods(), pod_with("1", "1"), pod_with("2", "1"), pod_with("3", "1"));
  ASSERT_FALSE(patch);
  EXPECT_TRUE(patch.error().message.ends_with("spec.containers[name=a].image"))
      << patch.error().message;
  EXPECT_EQ(
      patch_of_edit(pods(), pod_with("1", "1"), pod_with("2", "1"), pod_with("2", "1")).value(),
      "");
}

TEST(Editing, RefusesAnotherObjectAndUnknownFields) {
  auto problem = [](const std::string& text) {
    auto edited = parse_edited(pods(), pod_with("1", "1"), text);
    return edited ? "" : edited.error().message;
  };
  EXPECT_EQ(problem("{apiVersion: v1, kind: Pod, metadata: {name: p}}"), "");
  EXPECT_EQ(problem("{apiVersion: v1, kind: Pod, metadata: {name: q}}"),
            "apiVersion, kind, namespace and name can't be changed");
  EXPECT_TRUE(problem("{apiVersion: v1, kind: Pod, metadata: {name: p, lables: {}}}")
                  .ends_with("did you mean \"labels\"?"));
  EXPECT_EQ(problem("- 1"), "the file must contain one object");
}

TEST(Editing, SetsImagesByNameOrAll) {
  Object pod = object_from(pods(), pod_with("1", "1"));
  EXPECT_EQ(json::parse(patch_of_images(pod, {{"*", "2"}, {"b", "3"}}).value()).at("spec"),
            pod_with("2", "3").at("spec"));
  EXPECT_EQ(patch_of_images(pod, {{"a", "1"}}).value(), "");
  EXPECT_EQ(patch_of_images(pod, {{"c", "1"}}).error().message,
            "pod/p has no container \"c\"; its containers are a, b");
}

TEST(Sorting, ComparesAmountsAndTheNumbersWithinTexts) {
  auto sorted = [](const std::vector<std::string>& values, const char* field) {
    std::vector<Object> objects;
    for (const std::string& value : values) {
      json::object data;
      if (!value.empty()) data["k"] = value;
      objects.push_back(object_from(schema::builtin_kind("", "configmaps"),
                                    {{"metadata", {{"name", "<" + value + ">"}}}, {"data", data}}));
    }
    auto s = sort_objects(parse_sort_field(field).value(), &objects);
    if (!s) return s.error().message;
    std::string out = *s ? "" : "absent ";
    for (const Object& object : objects) out += object.name();
    return out;
  };
  EXPECT_EQ(sorted({"1Gi", "512Mi", "", "100m"}, "{.data.k}"), "<><100m><512Mi><1Gi>");
  EXPECT_EQ(sorted({"web-10", "web-2", "api"}, "data.k"), "<api><web-2><web-10>");
  EXPECT_EQ(sorted({"a"}, ".data.other"), "absent <a>");
  EXPECT_EQ(sorted({"a"}, ".data"), "--sort-by needs a text or a number, not a list or a map");
}

}  // namespace
}  // namespace kubus::cli
