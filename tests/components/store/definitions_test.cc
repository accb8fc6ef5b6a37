// Tests the life of CustomResourceDefinitions: names, versions, deletion, restarts and archives.
#include <gmock/gmock.h>

#include <boost/json/static_resource.hpp>

#include "schemas/lib/patch/fieldset.h"
#include "schemas/lib/schema/custom_info.h"
#include "services/store/check/tables.h"
#include "services/store/custom/keeper.h"
#include "services/store/replay/testing/archived.h"
#include "services/store/restore/rules.h"
#include "services/store/state/upgrade.h"
#include "tests/components/store/custom_world.h"

namespace kubus::store::testing {
namespace {

using ::testing::HasSubstr;
using wire::Verb;

// A definition whose objects may have any fields.
json::value open_definition(std::string_view plural, std::string_view kind,
                            std::string_view group = "example.com") {
  json::value out =
      parse(R"({"metadata":{"annotations":{"api-approved.kubernetes.io":"unapproved"}},
    "spec":{"scope":"Namespaced","versions":[{"name":"v1","served":true,"storage":true,
    "subresources":{"status":{}},
    "schema":{"openAPIV3Schema":{"type":"object","x-kubernetes-preserve-unknown-fields":true}}}]}})");
  out.at("metadata").as_object()["name"] = fmt::format("{}.{}", plural, group);
  out.at("spec").as_object()["group"] = group;
  out.at("spec").as_object()["names"] = {{"plural", plural}, {"kind", kind}};
  return out;
}

struct DefinitionLife : ::testing::Test {
  uint32_t format() { return format_in(*open_memory(w.copy_of_tables())->snapshot().value()); }
  bool is_gone(std::string_view name) {
    return w.get(kDefinitions, "", name).code() == Code::kNotFound;
  }

  CustomWorld w;
};

TEST_F(DefinitionLife, IsEstablishedWithItsCreateAndSurvivesACrash) {
  Got made = w.define();
  ASSERT_TRUE(made) << made.message();
  EXPECT_EQ(made.text("status.acceptedNames.listKind"), "WidgetList");
  EXPECT_EQ(made.text("spec.names.singular"), "widget");
  EXPECT_EQ(made.text("spec.conversion.strategy"), "None");
  EXPECT_EQ(made.at("status.storedVersions"), parse(R"(["v1"])"));
  EXPECT_EQ(w.condition(kWidgets, "Established"), "True");
  EXPECT_EQ(w.update(kDefinitions, made.object).revision(), made.revision());
  ASSERT_TRUE(w.widget("a"));
  w.crash();
  w.host("store").ports().kinds.remove(w.custom("widgets"));
  w.host("store").ports().kinds.put({schema::custom_kind(w.custom("widgets").number, "example.com",
                                                         "v1", "others", "Other", true)});
  w.start();
  EXPECT_EQ(w.host("store").ports().kinds.by_resource("example.com", "others"), nullptr);
  EXPECT_TRUE(w.read("a"));
  EXPECT_EQ(format(), kKindsFormat);
  EXPECT_TRUE(w.comes_to_rest());
}

TEST_F(DefinitionLife, LeavesNothingIfItIsRefusedOrADryRun) {
  json::value wrong = widget_definition();
  wrong.at("spec").at("scope") = "Everywhere";
  EXPECT_THAT(w.define(wrong).message(), HasSubstr("spec.scope"));
  wire::RequestT dry = w.request(Verb::Create, kDefinitions, "", "");
  dry.operations[0]->object = w.encode(kDefinitions, widget_definition());
  dry.dry_run = true;
  EXPECT_TRUE(w.call(dry));
  EXPECT_TRUE(w.list("customkinds", "").items.empty());
  EXPECT_EQ(w.host("store").ports().kinds.by_user_word("widgets"), nullptr);
}

TEST_F(DefinitionLife, RefusesAConversionUrlThatCannotBeCalled) {
  ASSERT_TRUE(w.define());
  ASSERT_TRUE(w.redefine("/spec/conversion", R"({"strategy":"Webhook","webhook":{
      "conversionReviewVersions":["v1"],"clientConfig":{"url":"https://example.com:8443/"}}})"));
  for (const char* url : {R"("https://example.com:65536/")", R"("https://example.com/#")"}) {
    Got got = w.redefine("/spec/conversion/webhook/clientConfig/url", url);
    EXPECT_EQ(got.code(), Code::kInvalid) << url;
    EXPECT_THAT(got.message(), HasSubstr("url must be a valid URL"));
  }
}

TEST_F(DefinitionLife, WaitsForNamesThatAnotherKindHas) {
  ASSERT_TRUE(w.define());
  ASSERT_TRUE(w.define(open_definition("wd", "Gadget")));
  EXPECT_EQ(w.condition("wd.example.com", "NamesAccepted"), "PluralConflict");
  EXPECT_EQ(w.condition("wd.example.com", "Established"), "NotAccepted");
  EXPECT_EQ(w.list("customkinds", "").items.size(), 1u);
  ASSERT_TRUE(w.redefine("/spec/names/shortNames", R"(["w"])"));
  EXPECT_EQ(w.condition("wd.example.com", "Established"), "True");
  EXPECT_NE(w.custom("gadget").number, w.custom("widget").number);

  ASSERT_TRUE(w.redefine("/spec/names/shortNames", R"(["gadget"])"));
  EXPECT_EQ(w.condition(kWidgets, "NamesAccepted"), "ShortNamesConflict");
  EXPECT_TRUE(w.widget("a")) << "it keeps the names that it had";
  ASSERT_TRUE(w.remove(kDefinitions, "", "wd.example.com"));
  EXPECT_EQ(w.condition(kWidgets, "NamesAccepted"), "True");

  ASSERT_TRUE(w.define(open_definition("ingresses", "Door", "networking.k8s.io")));
  EXPECT_EQ(w.condition("ingresses.networking.k8s.io", "Established"), "NotAccepted");
  ASSERT_TRUE(w.remove(kDefinitions, "", "ingresses.networking.k8s.io"));
  EXPECT_TRUE(w.list("ingresses", "default"));
}

TEST_F(DefinitionLife, KeepsVersionsThatWereStored) {
  ASSERT_TRUE(w.define());
  json::value only_v2 = widget_definition().at("spec").at("versions").at(1);
  only_v2.at("storage") = true;
  json::value old_v1 = widget_definition().at("spec").at("versions").at(0);
  old_v1.at("storage") = false;
  Got moved = w.redefine("/spec/versions", json::serialize(json::array{old_v1, only_v2}));
  EXPECT_EQ(moved.at("status.storedVersions"), parse(R"(["v1","v2"])")) << moved.message();
  std::string without_v1 = fmt::format("[{}]", json::serialize(only_v2));
  EXPECT_THAT(w.redefine("/spec/versions", without_v1).message(), HasSubstr("storedVersions"));
  ASSERT_TRUE(
      w.patch(kDefinitions, "", kWidgets, R"({"status":{"storedVersions":["v2"]}})", "status"));
  EXPECT_TRUE(w.redefine("/spec/versions", without_v1));
}

TEST_F(DefinitionLife, IsDeletedAfterItsObjectsWhosePastStaysReadable) {
  ASSERT_TRUE(w.define());
  Got first = w.widget("held");
  ASSERT_TRUE(w.change("held", R"({"metadata":{"finalizers":["example.com/hold"]}})"));
  for (int i = 0; i < 300; ++i) ASSERT_TRUE(w.widget(std::to_string(i)));
  ASSERT_TRUE(w.remove(kDefinitions, "", kWidgets));
  EXPECT_EQ(w.widget("late").code(), Code::kForbidden);
  w.restart();
  EXPECT_TRUE(w.comes_to_rest());
  EXPECT_EQ(w.condition(kWidgets, "Terminating"), "True");
  EXPECT_EQ(w.call(w.about(Verb::List, "")).items.size(), 1u);
  ASSERT_TRUE(w.change("held", R"({"metadata":{"finalizers":null}})"));
  w.world.run_for(std::chrono::milliseconds(200));
  EXPECT_TRUE(is_gone(kWidgets));
  EXPECT_EQ(w.call(w.about(Verb::List, "")).code(), Code::kNotFound);
  EXPECT_EQ(w.widget("late").code(), Code::kNotFound);
  wire::RequestT past = w.about(Verb::Get, "held");
  past.operations[0]->revision = first.revision();
  past.operations[0]->match = wire::ListMatch::Exact;
  EXPECT_EQ(w.call(past).object, first.object);
  EXPECT_EQ(w.call(w.about(Verb::History, "held")).outcome.events.size(), 4u);

  uint16_t number = w.custom("widgets").number;
  ASSERT_TRUE(w.define());
  EXPECT_EQ(w.custom("widgets").number, number);
  EXPECT_TRUE(w.call(w.about(Verb::List, "")).items.empty());
}

TEST_F(DefinitionLife, TakesItsObjectsWithItIfItsFinalizerIsRemoved) {
  ASSERT_TRUE(w.define());
  ASSERT_TRUE(w.widget("held"));
  ASSERT_TRUE(w.change("held", R"({"metadata":{"finalizers":["example.com/hold"]}})"));
  ASSERT_TRUE(w.remove(kDefinitions, "", kWidgets));
  ASSERT_TRUE(w.patch(kDefinitions, "", kWidgets, R"({"metadata":{"finalizers":null}})"));
  EXPECT_TRUE(is_gone(kWidgets));
  ASSERT_TRUE(w.define());
  EXPECT_EQ(w.read("held").code(), Code::kNotFound);
}

TEST_F(DefinitionLife, AdmitsNoObjectInTheBatchThatDeletesIt) {
  ASSERT_TRUE(w.define());
  ASSERT_TRUE(w.widget("a"));
  ASSERT_TRUE(w.call(w.about(Verb::Delete, "a")));
  wire::RequestT both = w.request(Verb::Delete, kDefinitions, "", kWidgets);
  both.operations.push_back(std::move(w.about(Verb::Create, "b", "{}").operations[0]));
  ASSERT_TRUE(w.call(std::move(both)));
  EXPECT_EQ(w.store().state().committed().count(w.custom("widgets"), std::nullopt), 0u);
}

TEST_F(DefinitionLife, ChecksObjectsByTheSchemaOfTheOpenBatch) {
  ASSERT_TRUE(w.define());
  ASSERT_TRUE(w.widget("first"));
  auto limit_size = [&](int maximum) {
    wire::RequestT r = w.request(Verb::Patch, kDefinitions, "", kWidgets);
    std::string patch =
        fmt::format(R"([{{"op":"add","value":{},"path":"/spec/versions/0/schema/openAPIV3Schema)"
                    R"(/properties/spec/properties/size/maximum"}}])",
                    maximum);
    r.operations[0]->patch_type = wire::PatchType::Json;
    r.operations[0]->patch.assign(patch.begin(), patch.end());
    for (auto [name, body] : {std::pair("small", R"({"spec":{"size":2}})"),
                              std::pair("large", R"({"spec":{"size":5}})")})
      r.operations.push_back(std::move(w.about(Verb::Create, name, body).operations[0]));
    return r;
  };
  // Its schema has the same generation as the next one.
  wire::RequestT dry = limit_size(1);
  dry.dry_run = true;
  ASSERT_TRUE(w.call(std::move(dry)));
  ASSERT_TRUE(w.call(limit_size(3)));
  EXPECT_TRUE(w.read("small"));
  EXPECT_EQ(w.read("large").code(), Code::kNotFound);
}

TEST_F(DefinitionLife, TakesOverAKindOfTheGatewayApiAndGivesItBack) {
  const char* name = "gateways.gateway.networking.k8s.io";
  Got typed = w.create("gateways", "default", R"({"metadata":{"name":"g"},"spec":{
      "gatewayClassName":"kubus","listeners":[{"name":"http","port":80,"protocol":"HTTP"}]}})");
  ASSERT_TRUE(typed) << typed.message();
  ASSERT_TRUE(w.define(open_definition("gateways", "Gateway", "gateway.networking.k8s.io")));
  EXPECT_EQ(w.get("gateways", "default", "g").object, typed.object);
  Got newer = w.patch("gateways", "default", "g", R"({"spec":{"fromTheFuture":true}})");
  ASSERT_TRUE(newer) << newer.message();
  EXPECT_EQ(newer.at("spec.listeners"), typed.at("spec.listeners"));
  ASSERT_TRUE(w.patch("gateways", "default", "g", R"({"status":{"addresses":[]}})", "status",
                      "ingress:n1"));
  EXPECT_EQ(w.get("gateways", "default", "g").at("spec.fromTheFuture"), true);
  for (const char* unreadable : {R"({"spec":null})", R"({"spec":{"listeners":7}})"})
    EXPECT_EQ(w.patch("gateways", "default", "g", unreadable).code(), Code::kInvalid);
  ASSERT_TRUE(w.remove(kDefinitions, "", name));
  EXPECT_TRUE(is_gone(name));
  EXPECT_EQ(w.list("gateways", "default").items.size(), 1u);
  EXPECT_TRUE(w.patch("gateways", "default", "g", R"({"metadata":{"labels":{"a":"b"}}})"));
}

TEST_F(DefinitionLife, IsCompactedCheckedAndLoadedFromAnArchive) {
  ASSERT_TRUE(w.define(open_definition("gadgets", "Gadget")));
  ASSERT_TRUE(w.call(w.about(Verb::Create, "g", R"({"any":[1,null]})", "", "gadgets")));
  ASSERT_TRUE(w.define());
  ASSERT_TRUE(w.widget("a"));
  ASSERT_TRUE(w.change("a", R"({"metadata":{"ownerReferences":[
      {"apiVersion":"v1","kind":"Pod","name":"p","uid":"u"}]}})"));
  // The CustomKind that compaction keeps comes after the object.
  Got later = w.redefine("/spec/names/categories", R"(["all"])");
  ASSERT_TRUE(w.remove(kDefinitions, "", "gadgets.example.com"));
  Revision horizon(later.revision() + 1);
  w.store().state().compact_to(horizon);
  w.world.run_for(std::chrono::seconds(5));
  ASSERT_EQ(w.store().state().committed().compacted(), horizon);
  auto checked = check_tables(*open_memory(w.copy_of_tables())->snapshot().value(),
                              {.indexed_of = indexed_of});
  EXPECT_TRUE(checked) << checked.error().message;

  auto archived = fetch_archived(
      w.host("admin").ports(), w.client("admin"),
      [&](const auto& done) { return w.world.run_until(done); }, true, 4000);
  auto tables = load(archived.value());
  ASSERT_TRUE(tables) << tables.error().message;
  EXPECT_EQ(format_in(*open_memory(*tables)->snapshot().value()), kKindsFormat);
  bus::Ports ports = w.host("restored").ports();
  auto state = State::open(ports, open_memory(*tables),
                           open_memory_journal(std::make_shared<MemoryLog>(), ports.workers), {});
  ASSERT_TRUE(state) << state.error().message;
  View view = (*state)->committed();
  EXPECT_TRUE(view.find(*ports.kinds.by_resource("example.com", "widgets"), "default", "a"));
  EXPECT_EQ(ports.kinds.by_resource("example.com", "gadgets"), nullptr);
  const auto& gadgets = *ports.kinds.ever_by_resource("example.com", "gadgets");
  EXPECT_TRUE(view.find_at(gadgets, "default", "g", horizon).value());
}

TEST(LargeDefinitions, AreComparedWithoutCopies) {
  std::array<unsigned char, 1 << 16> room{};
  json::static_resource memory(room.data(), room.size());
  json::value before(widget_definition(), &memory), after(before, &memory);
  auto next_free = [&] { return static_cast<unsigned char*>(memory.allocate(1, 1)); };
  unsigned char* used = next_free();
  EXPECT_TRUE(patch::difference(*kind(kDefinitions).type, before, after).changed.empty());
  EXPECT_EQ(next_free() - used, 1);
}

TEST(CustomKinds, HaveNoAddressOfAConversionWebhook) {
  CustomWorld w;
  ASSERT_TRUE(w.define());
  ASSERT_TRUE(w.redefine("/spec/conversion", R"({"strategy":"Webhook","webhook":{
      "conversionReviewVersions":["v1"],"clientConfig":{"url":"https://example.com/key"}}})"));
  auto conversion = [&] { return w.get("customkinds", "", kWidgets).at("spec.conversion"); };
  const json::value hidden = parse(R"({"reviewVersions":["v1"]})");
  EXPECT_EQ(conversion(), hidden);
  const char* of_earlier_release = R"({"spec":{"conversion":{"url":"https://example.com/key"}}})";
  EXPECT_EQ(w.patch("customkinds", "", kWidgets, of_earlier_release).code(),
            Code::kMethodNotAllowed);
  ASSERT_TRUE(w.patch("customkinds", "", kWidgets, of_earlier_release, "", "store"));
  ASSERT_NE(conversion(), hidden);
  w.restart();
  bool upgraded = false;
  w.store().definition_keeper().set_all_upgraded([&] { return upgraded; });
  w.world.run_for(std::chrono::minutes(20));
  EXPECT_NE(conversion(), hidden);
  upgraded = true;
  EXPECT_TRUE(w.comes_to_rest());
  EXPECT_EQ(conversion(), hidden);
  EXPECT_TRUE(w.custom("widgets").custom->conversion);
}

TEST(OlderMembers, GetNoRecordsOfNewKinds) {
  CustomWorld w;
  std::vector<std::string> older = {"b"};
  w.store().executor().set_members_outdated([&](uint32_t) { return older; });
  wire::RequestT r = w.request(Verb::Create, kDefinitions, "", "");
  r.operations[0]->object = w.encode(kDefinitions, widget_definition());
  EXPECT_THAT(w.call(r).message(), HasSubstr("waiting for b"));
  EXPECT_THAT(w.create("problems", "default", R"({"metadata":{"name":"p"}})").message(),
              HasSubstr("waiting for b"));
  const char* pooled = R"({"metadata":{"name":"c"},"provisioner":"kubus.io/local",
                           "parameters":{"snapshots":"true"}})";
  EXPECT_THAT(w.create("storageclasses", "", pooled).message(), HasSubstr("waiting for b"));
  EXPECT_TRUE(w.create_pod("a"));
  older.clear();
  EXPECT_TRUE(w.create_pod("b"));
  older = {"silent"};
  EXPECT_TRUE(w.call(r));
}

}  // namespace
}  // namespace kubus::store::testing
