#include "schemas/lib/codec/equality.h"

#include <gtest/gtest.h>

#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/reader.h"

namespace kubus::codec {
namespace {

TEST(EqualTables, AgreesWithTheDecodedValues) {
  const schema::KindInfo& kind = schema::builtin_kind("", "pods");
  std::vector<Buffer> all;
  for (const char* text : {
           R"({})",
           R"({"spec":{}})",
           R"({"metadata":{"labels":{"a":""}}})",
           R"({"metadata":{"labels":{"a":"1","b":"2"}}})",
           R"({"metadata":{"labels":{"b":"2","a":"1"}}})",
           R"({"metadata":{"labels":{"b":"1","a":"2"}}})",
           R"({"metadata":{"creationTimestamp":"1970-01-01T00:00:00Z"}})",
           R"({"metadata":{"creationTimestamp":"1970-01-01T00:00:01Z"}})",
           R"({"spec":{"priority":0}})",
           R"({"spec":{"priority":1}})",
           R"({"spec":{"enableServiceLinks":false}})",
           R"({"spec":{"enableServiceLinks":true}})",
           R"({"spec":{"securityContext":{}}})",
           R"({"spec":{"securityContext":{"supplementalGroups":[1,2]}}})",
           R"({"spec":{"securityContext":{"supplementalGroups":[1,3]}}})",
           R"({"spec":{"containers":[]}})",
           R"({"spec":{"containers":[{}]}})",
           R"({"spec":{"containers":[{},{}]}})",
           R"({"spec":{"containers":[{"name":"","resources":{}}]}})",
           R"({"spec":{"containers":[{"args":["a","b"]}]}})",
           R"({"spec":{"containers":[{"args":["b","a"]}]}})",
           R"({"spec":{"containers":[{"livenessProbe":{"tcpSocket":{}}}]}})",
           R"({"spec":{"containers":[{"livenessProbe":{"tcpSocket":{"port":0}}}]}})",
           R"({"spec":{"containers":[{"livenessProbe":{"tcpSocket":{"port":1}}}]}})",
           R"({"spec":{"containers":[{"livenessProbe":{"tcpSocket":{"port":"a"}}}]}})",
           R"({"spec":{"containers":[{"livenessProbe":{"tcpSocket":{"port":"b"}}}]}})",
       }) {
    auto bytes = from_json(kind, text, nullptr);
    ASSERT_TRUE(bytes) << text;
    all.push_back(*std::move(bytes));
  }
  for (const Buffer& a : all) {
    for (const Buffer& b : all) {
      const json::value x = to_value(kind, a), y = to_value(kind, b);
      EXPECT_EQ(equal_tables(*kind.type, root_of(a), root_of(b)), x == y) << x << " and " << y;
    }
  }
}

}  // namespace
}  // namespace kubus::codec
