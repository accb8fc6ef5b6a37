#include "cli/plan/three_way.h"

#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "cli/plan/helm_release.h"
#include "schemas/lib/patch/patch.h"

namespace kubus::cli {
namespace {

boost::json::object with_spec(const char* spec) {
  return {{"spec", boost::json::parse(spec)}};
}

// Returns the spec after the patch.
boost::json::value upgraded(const schema::KindInfo& kind, const char* former, const char* wanted,
                            const char* live) {
  boost::json::value object = with_spec(live);
  Status patched = patch::strategic_merge(
      *kind.type, object,
      three_way_patch(kind.type, with_spec(former), with_spec(wanted), with_spec(live)));
  EXPECT_TRUE(patched) << patched.error().message;
  return object.at("spec");
}

TEST(ThreeWayPatch, RemovesOnlyWhatTheChartHasDropped) {
  EXPECT_EQ(
      upgraded(schema::builtin_kind("", "services"),
               R"({"ports":[{"port":8080}],"selector":{"a":"1","b":"1"}})",
               R"({"ports":[{"port":80}],"selector":{"a":"1"}})",
               R"({"ports":[{"port":8080},{"port":9}],"selector":{"a":"2","b":"1","c":"1"}})"),
      boost::json::parse(R"({"ports":[{"port":80},{"port":9}],"selector":{"a":"1","c":"1"}})"));
}

TEST(ThreeWayPatch, LeavesElementsWithTheSameKeyApart) {
  const char* both = R"({"ports":[{"port":53,"protocol":"TCP"},{"port":53,"protocol":"UDP"}]})";
  EXPECT_TRUE(three_way_patch(schema::builtin_kind("", "services").type, with_spec(both),
                              with_spec(both), with_spec(both))
                  .empty());
}

TEST(ThreeWayPatch, DropsTheDefaultsOfAnotherMemberOfAUnion) {
  EXPECT_EQ(upgraded(schema::builtin_kind("apps", "deployments"), "{}",
                     R"({"strategy":{"type":"Recreate"}})",
                     R"({"strategy":{"type":"RollingUpdate","rollingUpdate":{"maxSurge":1}}})"),
            boost::json::parse(R"({"strategy":{"type":"Recreate"}})"));
}

TEST(HelmRelease, AMalformedRecordIsRejected) {
  for (const char* record : {"", "!", "e30=", "H4sIAAAAAAAAA6uuBQBD"})
    EXPECT_FALSE(decode_helm_release(record)) << record;
  EXPECT_TRUE(decode_helm_release("H4sIAAAAAAAAA6uuBQBDv6ajAgAAAA=="));  // {}
}

}  // namespace
}  // namespace kubus::cli
