#include "schemas/lib/writer/object_writer.h"

#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "schemas/lib/codec/codec.h"
#include "schemas/lib/schema/registry.h"
#include "schemas/lib/writer/packed_text.h"

namespace kubus::writer {
namespace {

namespace json = boost::json;

constexpr int64_t kNow = 1'800'000'000;

constexpr const char* kPod = R"({"metadata":{"name":"web-1","namespace":"shop","uid":"u",
    "resourceVersion":"7","creationTimestamp":"2026-11-23T05:00:00Z","labels":{"app":"\"web\""},
    "annotations":{"note":"a\nb"},"managedFields":[{"manager":"m","operation":"Update",
    "apiVersion":"v1","time":"2026-11-23T05:00:00Z","fieldsType":"FieldsV1",
    "fieldsV1":{"f:spec":{"f:containers":{"k:{\"name\":\"c\"}":{".":{},"f:image":{}}}}}}]},
    "spec":{"containers":[{"name":"c","image":"i"}]},"status":{"phase":"Running"}})";

Object object(const schema::KindInfo& kind, const char* text) {
  auto bytes = codec::from_json(kind, text, nullptr);
  EXPECT_TRUE(bytes) << bytes.error().message;
  return Object::trusted(kind, Payload(*std::move(bytes)));
}

json::value written(const Object& o, Form form, RowObject included = RowObject::kMetadata,
                    const schema::KindInfo* as = nullptr) {
  std::string out;
  ObjectWriter(as ? *as : o.kind(), form, included, kNow).write(o, &out);
  return json::parse(out);
}

TEST(ObjectWriter, WritesWholeObjects) {
  Object pod = object(schema::builtin_kind("", "pods"), kPod);
  json::value expected = codec::to_value(pod.kind(), pod.bytes());
  expected.as_object()["kind"] = "Pod";
  expected.as_object()["apiVersion"] = "v1";
  EXPECT_EQ(written(pod, Form::kObject), expected);
}

TEST(ObjectWriter, MetadataIsThatOfTheObject) {
  Object pod = object(schema::builtin_kind("", "pods"), kPod);
  json::value got = written(pod, Form::kMetadata);
  EXPECT_EQ(got.at("kind"), "PartialObjectMetadata");
  EXPECT_EQ(got.at("apiVersion"), "meta.k8s.io/v1");
  EXPECT_EQ(got.at("metadata"), codec::to_value(pod.kind(), pod.bytes()).at("metadata"));
  EXPECT_EQ(got.as_object().size(), 3u);
}

TEST(ObjectWriter, RowsIncludeWhatIsRequested) {
  Object pod = object(schema::builtin_kind("", "pods"), kPod);
  json::value row = written(pod, Form::kRow);
  EXPECT_EQ(row.at("cells"), json::value(table::RowBuilder(kNow).cells(pod)));
  json::value metadata = written(pod, Form::kMetadata);
  metadata.at("metadata").as_object().erase("managedFields");
  EXPECT_EQ(row.at("object"), metadata);
  EXPECT_EQ(written(pod, Form::kRow, RowObject::kWhole).at("object"), written(pod, Form::kObject));
  EXPECT_FALSE(written(pod, Form::kRow, RowObject::kNone).as_object().contains("object"));
}

TEST(ObjectWriter, ConvertsToTheVersionOfItsKind) {
  const schema::Registry& kinds = schema::builtin_registry();
  const auto* stored = kinds.by_path("autoscaling", "v2", "horizontalpodautoscalers");
  const auto* served = kinds.by_path("autoscaling", "v1", "horizontalpodautoscalers");
  ASSERT_TRUE(stored && served);
  Object o = object(*stored, R"({"metadata":{"name":"a"},"spec":{"maxReplicas":5,"metrics":[
      {"type":"Resource","resource":{"name":"cpu","target":{"averageUtilization":80}}}]}})");
  json::value got = written(o, Form::kObject, RowObject::kMetadata, served);
  EXPECT_EQ(got.at("apiVersion"), "autoscaling/v1");
  EXPECT_EQ(got.at("spec").at("targetCPUUtilizationPercentage"), 80);
  EXPECT_EQ(written(o, Form::kRow, RowObject::kNone, served).at("cells"),
            json::parse(R"(["a","/","cpu: <unknown>/80%","<unset>",5,0,"<unknown>"])"));
}

TEST(PackedText, OnlyLongTextsAreCompressed) {
  std::string page;
  for (int i = 0; i < 100; ++i) page += kPod;
  for (size_t max_bytes : {page.size() - 1, page.size()}) {
    std::string sent = page;
    pack_text(max_bytes, &sent);
    EXPECT_EQ(sent.size() < page.size() / 10, max_bytes < page.size());
    EXPECT_EQ(as_text(unpack_text(Payload::copy_of(as_bytes(sent))).value().view()), page);
  }
  std::string incompressible = "{}";
  pack_text(1, &incompressible);
  EXPECT_EQ(incompressible, "{}");
}

TEST(PackedText, CutAndOversizedFramesAreErrors) {
  std::string frame(1000, 'x'), oversized(5 << 20, 'x');
  pack_text(1, &frame);
  pack_text(1, &oversized);
  for (size_t size = 4; size < frame.size(); ++size)
    EXPECT_FALSE(unpack_text(Payload::copy_of(as_bytes(frame).first(size)))) << size;
  EXPECT_FALSE(unpack_text(Payload::copy_of(as_bytes(oversized))));
}

}  // namespace
}  // namespace kubus::writer
