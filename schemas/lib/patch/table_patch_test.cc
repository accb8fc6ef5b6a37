#include "schemas/lib/patch/table_patch.h"

#include <gmock/gmock.h>

#include <boost/json/parse.hpp>

#include "schemas/lib/codec/kept_part.h"
#include "schemas/lib/codec/random_value.h"

namespace kubus::patch {
namespace {

std::optional<TablePatch> pod_table(std::string_view merge) {
  return as_table(schema::builtin_kind("", "pods"), boost::json::parse(merge));
}

TEST(TablePatch, NamesWhatItSetsAndWhatItRemoves) {
  constexpr std::string_view kMerge =
      R"({"status":{"podIP":"10.0.0.1","reason":null},"metadata":{"labels":{"a.b/c":"","d":null}}})";
  const TablePatch table = pod_table(kMerge).value_or(TablePatch());
  EXPECT_THAT(table.paths, ::testing::ElementsAre("metadata.labels.a.b/c", "metadata.labels.d",
                                                  "status.podIP", "status.reason"));
  EXPECT_EQ(*as_merge(schema::builtin_kind("", "pods"), table), boost::json::parse(kMerge));
}

TEST(TablePatch, LeavesToJsonWhatItCannotSay) {
  for (const char* merge :
       {"[]", "{}", R"({"spec":{"affinity":{}}})", R"({"spek":null})", R"({"status":{"phase":1}})",
        R"({"status":{"conditions":[{"tipe":"a"}]}})", R"({"metadata":{"managedFields":[]}})"})
    EXPECT_FALSE(pod_table(merge)) << merge;
  EXPECT_FALSE(
      as_table(schema::builtin_kind("", "secrets"), boost::json::parse(R"({"type":"a"})")));
}

TEST(TablePatch, RefusesBadPathsAndBytes) {
  const schema::KindInfo& pods = schema::builtin_kind("", "pods");
  const Buffer values = *codec::from_json(pods, "{}", nullptr);
  for (const char* path :
       {"", "status.", "status.phase.a", "status.conditions.type", "metadata.managedFields"}) {
    auto merge = as_merge(pods, {values, {path}});
    ASSERT_FALSE(merge) << path;
    EXPECT_THAT(merge.error().message, ::testing::EndsWith(std::string("field ") + path));
  }
  EXPECT_FALSE(as_merge(pods, {values, {"status.phase", "status.phase"}}));
  EXPECT_FALSE(as_merge(pods, {values, {"metadata.labels", "metadata.labels.a"}}));
  EXPECT_FALSE(as_merge(pods, {Buffer(values.size(), 0xff), {"status.phase"}}));
}

TEST(TablePatch, RefusesToRemoveWhatItHasValuesFor) {
  const schema::KindInfo& pods = schema::builtin_kind("", "pods");
  const Buffer values = *codec::from_json(
      pods, R"({"metadata":{"labels":{"a":"b"}},"spec":{"securityContext":{"runAsUser":7}}})",
      nullptr);
  for (const char* path : {"metadata.labels", "spec.securityContext", "spec"})
    EXPECT_FALSE(as_merge(pods, {values, {path}})) << path;
  for (const char* path : {"metadata.labels.a", "metadata.annotations", "spec.affinity", "status"})
    EXPECT_TRUE(as_merge(pods, {values, {path}})) << path;
}

TEST(KeptPart, HasTheBytesOfAnEncodedOne) {
  codec::RandomValue random(1);
  for (const schema::KindInfo* kind : schema::builtin_registry().kinds()) {
    const schema::FieldInfo* spec = kind->type->find("spec");
    if (spec == nullptr || spec->kind != schema::ValueKind::kTable || kind->layout().body != 0)
      continue;
    for (int i = 0; i < 20; ++i) {
      const Buffer given = *codec::from_value(*kind, random.table(*kind->type), nullptr);
      const Buffer stored = *codec::from_value(*kind, codec::to_value(*kind, given), nullptr);
      const boost::json::value around = codec::to_value_around(*kind, {stored, spec}, {});
      ASSERT_TRUE(*codec::from_value_around(*kind, {stored, spec}, around) == stored) << kind->kind;
    }
  }
}

}  // namespace
}  // namespace kubus::patch
