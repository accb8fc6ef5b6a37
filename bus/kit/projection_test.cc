#include "bus/kit/projection.h"

#include <gtest/gtest.h>

#include "bus/kit/testing/cluster.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/random_value.h"

namespace kubus::kit {
namespace {

Object encoded(const schema::KindInfo& kind, const boost::json::value& value) {
  return Object::trusted(kind, Payload(*codec::from_value(kind, value, nullptr)));
}

boost::json::value decoded(const Object& object) {
  EXPECT_TRUE(codec::verify(object.kind(), object.bytes()));
  return codec::to_value(object.kind(), object.bytes());
}

TEST(Projection, KeepsOrDropsFieldsInLists) {
  const schema::KindInfo& pods = testing::kind("pods");
  auto pod = [&](const std::string& meta, const std::string& container) {
    return encoded(pods,
                   testing::parse(R"({"metadata":{"name":"p")" + meta +
                                  R"(},"spec":{"containers":[{"name":"c")" + container + "}]}}"));
  };
  const std::string labels = R"(,"labels":{"a":"b"})", image = R"(,"image":"i")";
  Object whole = pod(labels, image);
  EXPECT_EQ(decoded(Projection::only(pods, {"metadata", "spec.containers.name"})(whole)),
            decoded(pod(labels, "")));
  EXPECT_EQ(decoded(Projection::without(pods, {"metadata.labels"})(whole)),
            decoded(pod("", image)));
}

TEST(Projection, CopiesEveryKindOfField) {
  for (const auto& kind : schema::builtin_registry().kinds()) {
    if (!kind->stored || kind->layout().body != 0) continue;
    Projection copy = Projection::without(*kind, {});
    for (uint64_t seed = 0; seed < 20; ++seed) {
      Object object = encoded(*kind, codec::RandomValue(seed).table(*kind->type));
      ASSERT_EQ(decoded(copy(object)), decoded(object)) << kind->kind << " " << seed;
    }
  }
}

}  // namespace
}  // namespace kubus::kit
