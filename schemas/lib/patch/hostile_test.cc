// Patches and applied objects come as clients sent them: any JSON at all. Whatever they are, they
// are refused or merged, and field sets of them survive their compact form.
#include <gtest/gtest.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <ctime>
#include <random>

#include "schemas/lib/codec/value_set.h"
#include "schemas/lib/patch/ownership.h"
#include "schemas/lib/patch/patch.h"

namespace kubus::patch {
namespace {

constexpr const char* kDeployment =
    R"({"metadata":{"name":"d","labels":{"a":"b"},"finalizers":["x/y"]},
  "spec":{"replicas":2,"selector":{"matchLabels":{"a":"b"}},"template":{"spec":{"containers":[
    {"name":"c","image":"x","env":[{"name":"A","value":"1"}],"ports":[{"containerPort":80,"protocol":"TCP"}]},
    {"name":"d","image":"y"}],"volumes":[{"name":"v","emptyDir":{}}],"tolerations":[{"key":"k"}]}}}})";

constexpr const char* kPatch =
    R"({"metadata":{"labels":{"a":null,"q":"1"},"$deleteFromPrimitiveList/finalizers":["x/y"]},
  "spec":{"template":{"spec":{"$setElementOrder/containers":[{"name":"d"},{"name":"c"}],"containers":[
    {"name":"c","env":[{"$patch":"replace"},{"name":"Z"}]},{"name":"n","$patch":"delete"}],
    "volumes":[{"name":"v","$retainKeys":["name","hostPath"],"hostPath":{"path":"/"}}]}}}})";

using Random = std::mt19937;

json::value oddity(Random& random) {
  static const std::vector<json::value> kOdd = {nullptr,
                                                0,
                                                -1,
                                                1.5,
                                                true,
                                                "",
                                                "c",
                                                json::array{},
                                                json::object{},
                                                json::array{nullptr, 1, "x"},
                                                json::object{{"name", 7}},
                                                json::object{{"$patch", "delete"}},
                                                json::object{{"name", json::object{}}}};
  return kOdd[random() % kOdd.size()];
}

// Replaces values here and there.
void spoil(json::value& v, Random& random) {
  if (random() % 12 == 0) {
    v = oddity(random);
  } else if (json::object* o = v.if_object()) {
    for (auto& entry : *o) spoil(entry.value(), random);
  } else if (json::array* a = v.if_array()) {
    for (json::value& e : *a) spoil(e, random);
    if (random() % 8 == 0) a->push_back(oddity(random));
  }
}

json::value spoiled(const char* text, Random& random) {
  json::value v = json::parse(text);
  spoil(v, random);
  return v;
}

void expect_compact_round_trip(const FieldSet& set) {
  Buffer bytes;
  set.to_compact(&bytes);
  Result<FieldSet> back = FieldSet::from_compact(bytes);
  ASSERT_TRUE(back);
  EXPECT_EQ(*back, set);
}

TEST(Hostile, AnyShapeIsRefusedOrMerged) {
  const schema::KindInfo& kind = schema::builtin_kind("apps", "Deployment");
  Random random(1);
  int refused = 0, merged = 0;
  for (int round = 0; round < 3000; ++round) {
    json::value doc = spoiled(kDeployment, random), patch = spoiled(kPatch, random), before = doc;
    bool ok = strategic_merge(*kind.type, doc, patch).ok();
    ok ? ++merged : ++refused;
    if (!ok) {
      EXPECT_EQ(doc, before);
    }
    Difference made = difference(*kind.type, before, doc);
    expect_compact_round_trip(made.changed);
    expect_compact_round_trip(made.removed);
    EXPECT_TRUE(difference(*kind.type, doc, doc).changed.empty());
    merge_patch(doc, patch);
    std::vector<Manager> managers;
    note_update(kind, difference(*kind.type, nullptr, before), {"one", false, "apps/v1", 1, "", {}},
                &managers);
    json::value live = before.is_object() ? before : json::value(json::object());
    (void)apply(kind, live, patch, {"two", true, "apps/v1", 2, "", {}}, true, &managers).ok();
    (void)apply(kind, live, doc, {"two", true, "apps/v1", 3, "", {}}, false, &managers).ok();
  }
  EXPECT_GT(refused, 100);
  EXPECT_GT(merged, 100);
}

// A Pod with `n` labels, finalizers and variables, in descending order.
json::value large_pod(int n, const std::string& prefix) {
  json::object labels;
  json::array finalizers, env;
  for (int i = n; i > 0; --i) {
    std::string name = prefix + std::to_string(1'000'000 + i);
    labels[name] = "v";
    finalizers.emplace_back(name);
    env.push_back(json::object{{"name", name}});
  }
  json::array containers;
  containers.push_back(json::object{{"name", "c"}, {"env", env}});
  return json::object{{"metadata", {{"labels", labels}, {"finalizers", finalizers}}},
                      {"spec", {{"containers", containers}}}};
}

// Returns the processor time of each kind of write.
std::map<std::string, clock_t> time_writes(int n) {
  const schema::KindInfo& kind = schema::builtin_kind("", "Pod");
  json::value first = large_pod(n, "b"), second = large_pod(n, "a"), doc = first;
  std::map<std::string, clock_t> out;
  clock_t start = std::clock();
  auto lap = [&](const char* name) {
    clock_t now = std::clock();
    out[name] = now - std::exchange(start, now);
  };
  EXPECT_TRUE(strategic_merge(*kind.type, doc, second));
  EXPECT_EQ(doc.at("metadata").at("finalizers").as_array().size(), static_cast<size_t>(2 * n));
  lap("strategic");
  Difference made = difference(*kind.type, first, second);
  EXPECT_EQ(made.removed.paths(SIZE_MAX).size(), static_cast<size_t>(3 * n));
  lap("difference");
  json::value shown = made.changed.united(made.removed).to_fields_v1();
  json::object reversed;
  for (const auto& label : second.at("metadata").at("labels").as_object())
    reversed["f:" + std::string(label.key())] = json::object();
  EXPECT_TRUE(FieldSet::from_fields_v1(reversed) && FieldSet::from_fields_v1(shown));
  lap("union and fieldsV1");
  std::vector<Manager> managers;
  for (const auto& field : reversed) {
    FieldSet own;
    own.steps["f:metadata"].steps["f:annotations"].steps[std::string(field.key())].member = true;
    managers.push_back({std::string(field.key()), false, "v1", 1, "", own});
  }
  EXPECT_TRUE(apply(kind, first, second, {"m", true, "v1", 2, "", {}}, false, &managers));
  lap("apply");
  return out;
}

TEST(Hostile, TimeGrowsLinearlyWithKeysAndItems) {
  auto small = time_writes(1000), large = time_writes(20'000);
  // Twenty times the input: quadratic steps take 400 times as long.
  for (const auto& [step, time] : large) EXPECT_LT(time, 100 * small[step]) << step;
}

TEST(Hostile, RepeatedWorkOnLargeValuesIsRefused) {
  const schema::KindInfo& kind = schema::builtin_kind("", "Pod");
  json::value doc = large_pod(5000, "a");
  json::array again(1000, json::parse(R"({"name":"c","env":[]})"));
  EXPECT_FALSE(strategic_merge(*kind.type, doc, json::object{{"spec", {{"containers", again}}}}));
  json::array moves(1000, json::parse(R"({"op":"move","from":"/spec","path":"/spec"})"));
  Status moved = json_patch(doc, moves);
  ASSERT_FALSE(moved);
  EXPECT_NE(moved.error().message.find("32 MiB"), std::string::npos);
}

TEST(ValueSet, TheOrderOfKeysDoesNotCount) {
  codec::ValueSet set(json::parse(R"([{"b":[1,"["],"a":{}}, "1"])").as_array());
  EXPECT_TRUE(set.contains(json::parse(R"({"a":{},"b":[1,"["]})")));
  EXPECT_FALSE(set.contains(1));
  EXPECT_EQ(codec::canonical_text(json::parse(R"({"b":[1,[],2],"a":{}})")),
            R"({"a":{},"b":[1,[],2]})");
}

}  // namespace
}  // namespace kubus::patch
