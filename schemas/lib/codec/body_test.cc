#include "schemas/lib/codec/body.h"

#include <flatbuffers/flexbuffers.h>
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>
#include <random>

#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/reader.h"
#include "schemas/lib/schema/custom_info.h"

namespace kubus::codec {
namespace {

const schema::KindInfo& widgets(std::string_view version = "v1") {
  return schema::sketched_kind(2000, "example.com", version, "widgets", "Widget", true);
}

Buffer encoded(const schema::KindInfo& kind, std::string_view text) {
  auto bytes = from_json(kind, text, nullptr);
  EXPECT_TRUE(bytes && verify(kind, *bytes)) << text;
  return bytes ? *bytes : Buffer();
}

std::string text_of_object(const schema::KindInfo& kind, const Buffer& bytes) {
  std::string out;
  to_json(kind, bytes, {}, &out);
  return out;
}

json::value any_value(std::mt19937& random, int depth) {
  auto text = [&] {
    return std::string(random() % 4 ? random() % 5 : random() % 300, 'a' + random() % 3);
  };
  switch (random() % (depth > 0 ? 8 : 5)) {
    case 0:
      return nullptr;
    case 1:
      return random() % 2 == 0;
    case 2:
      return static_cast<int64_t>(uint64_t{random()} << 32 | random()) >> random() % 64;
    case 3:
      return static_cast<double>(random() % 1000) + 0.25;
    case 4:
      return json::string(text() + "\"\n\xC3\xA4");
    case 5: {
      json::array out;
      for (size_t n = random() % 6; n > 0; --n) out.push_back(any_value(random, depth - 1));
      return out;
    }
    default: {
      json::object out;
      for (size_t n = random() % 6; n > 0; --n) out[text()] = any_value(random, depth - 1);
      return out;
    }
  }
}

TEST(Body, AnyValueSurvives) {
  std::mt19937 random(34);
  for (int i = 0; i < 500; ++i) {
    json::value object = {{"metadata", {{"name", "a"}}}, {"spec", any_value(random, 4)}};
    auto bytes = from_value(widgets(), object, nullptr);
    ASSERT_TRUE(bytes && verify(widgets(), *bytes));
    json::value read = to_value(widgets(), *bytes);
    ASSERT_EQ(read.at("spec"), object.at("spec"));
    ASSERT_EQ(json::parse(text_of_object(widgets(), *bytes)).at("spec"), object.at("spec"));
    ASSERT_EQ(*from_value(widgets(), read, nullptr), *bytes);
  }
}

TEST(Body, EqualObjectsAreEqualBytes) {
  EXPECT_EQ(encoded(widgets(), R"({"spec": {"b": 1.0, "a": "x"}, "metadata": {"name": "a"}})"),
            encoded(widgets(), R"({"metadata": {"name": "a"}, "spec": {"a": "x", "b": 1}})"));
}

TEST(Body, OnlyMetadataHasUnknownFields) {
  std::vector<Problem> problems;
  ASSERT_TRUE(from_json(widgets(), R"({"metadata": {"nam": "a"}, "other": 1})", &problems));
  ASSERT_EQ(problems.size(), 1u);
  EXPECT_EQ(problems[0].message, "unknown field \"metadata.nam\"");
  EXPECT_FALSE(from_json(widgets(), R"({"kind": "Gadget"})", nullptr));
}

TEST(Body, RefusalsNameThePath) {
  auto bytes = from_json(widgets(), R"({"spec": {"l": [{"a\u0000b": 1}]}})", nullptr);
  ASSERT_FALSE(bytes);
  EXPECT_EQ(bytes.error().message, "spec.l[0].a: a key must not contain the character NUL");
  json::value deep = json::object();
  for (int i = 0; i < 199; ++i) deep = json::object{{"a", std::move(deep)}};
  auto deepest = from_value(widgets(), deep, nullptr);
  EXPECT_TRUE(deepest && verify(widgets(), *deepest));
  EXPECT_FALSE(from_value(widgets(), json::object{{"a", deep}}, nullptr));
}

TEST(Body, KeepsItsVersionOnlyIfAWebhookConverts) {
  Buffer bytes = encoded(widgets(), R"({"metadata": {"name": "a"}})");
  schema::KindInfo v2 = widgets("v2");
  EXPECT_EQ(json::parse(text_of_object(v2, bytes)).at("apiVersion"), "example.com/v2");
  schema::CustomInfo converted;
  converted.conversion = schema::CustomInfo::Webhook{};
  v2.custom = std::make_shared<schema::CustomInfo>(converted);
  EXPECT_EQ(json::parse(text_of_object(v2, bytes)).at("apiVersion"), "example.com/v1");
}

TEST(Body, PartsAreObjectsOrNull) {
  Buffer bytes =
      encoded(widgets(), R"({"metadata": {"name": "a"}, "spec": {"a": {"b": 1}}, "status": 3})");
  EXPECT_EQ(part_to_value(widgets(), bytes, "spec.a"), json::parse(R"({"b": 1})"));
  EXPECT_EQ(part_to_value(widgets(), bytes, "metadata").at("name"), "a");
  EXPECT_TRUE(part_to_value(widgets(), bytes, "status").is_null());
  EXPECT_TRUE(part_to_value(widgets(), bytes, "spec.b").is_null());
}

TEST(Body, AKindThatWasTakenOverKeepsNewFieldsAndFillsTheTypedOnes) {
  const auto& builtin = schema::builtin_kind("gateway.networking.k8s.io", "gatewayclasses");
  auto kind = schema::custom_kind(builtin.number, builtin.group, "v1", builtin.resource,
                                  builtin.kind, false);
  std::vector<Problem> problems;
  auto bytes = from_json(
      kind,
      R"({"metadata": {"name": "a"}, "spec": {"controllerName": "c", "new": 1}, "status": 7})",
      &problems);
  ASSERT_TRUE(bytes && verify(builtin, *bytes));
  EXPECT_TRUE(problems.empty());
  EXPECT_EQ(to_value(builtin, *bytes).at("spec").at("new"), 1);
  EXPECT_EQ(to_value(*builtin.type, *bytes).at("spec").at("controllerName"), "c");
  Buffer earlier =
      encoded(builtin, R"({"metadata": {"name": "a"}, "spec": {"controllerName": "c"}})");
  EXPECT_EQ(to_value(kind, earlier), to_value(builtin, earlier));
}

TEST(Body, TheLibraryReadsIt) {
  auto body = encode_body(json::parse(R"({"b": [1, "x"], "a": 0.1})").as_object());
  ASSERT_TRUE(body);
  EXPECT_EQ(flexbuffers::GetRoot(body->data(), body->size()).ToString(),
            R"({ a: 0.1, b: [ 1, "x" ] })");
}

TEST(Body, SharedPartsCannotMultiplyTheWork) {
  flexbuffers::Builder b;
  b.Map([&] {
    b.Vector("a", [&] {
      b.Null();
      for (int i = 0; i < 60; ++i) {
        auto last = b.LastValue();
        b.Vector([&] { b.ReuseValue(last), b.ReuseValue(last); });
      }
    });
  });
  b.Finish();
  EXPECT_FALSE(verify_body(b.GetBuffer()));
}

TEST(Body, WhatIsDamagedIsRefusedOrReadable) {
  Buffer whole = encoded(widgets(), R"({"spec": {"a": [1, 2.5, "x", {"b": null}], "c": true}})");
  size_t refused = 0;
  for (size_t at = 0; at < whole.size(); ++at) {
    for (uint8_t bits : {1, 2, 4, 8, 16, 32, 64, 128, 255}) {
      Buffer bytes = whole;
      bytes[at] ^= bits;
      if (!verify(widgets(), bytes)) {
        ++refused;
        continue;
      }
      auto parsed = parse_json(text_of_object(widgets(), bytes), nullptr);
      ASSERT_TRUE(parsed);
      EXPECT_EQ(parsed->as_object().size(), to_value(widgets(), bytes).as_object().size() + 2);
    }
  }
  EXPECT_GT(refused, whole.size());
}

}  // namespace
}  // namespace kubus::codec
