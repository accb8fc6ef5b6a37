// What the store records in a Guard, and who can do what with one.
#include <gmock/gmock.h>

#include "schemas/lib/custom_kind.h"
#include "services/store/state/formats.h"
#include "tests/components/guards/commands.h"

namespace kubus::store::testing {
namespace {

using ::testing::HasSubstr;
using wire::Verb;

struct GuardRights : ::testing::Test, GuardWorld {
  Got for_guard(wire::RequestT r, const std::string& actor = "controllers") {
    r.source = "guard shop/g";
    return call(std::move(r), actor);
  }
  Got check() { return for_guard(request(Verb::Get, "guards", "shop", "g")); }
};

TEST_F(GuardRights, CoverExactlyTheChangesOfTheirOwnRequest) {
  put({config("other", "a")}, "ann");
  uint64_t before = get("configmaps", "shop", "other").revision();
  put({config("a", "1"),
       config("b", "1"),
       {"guards", "g", R"({"spec":{"watchSeconds":60},"status":{"firstRevision":1,
          "lastRevision":999,"writer":{"name":"ann"}}})"}},
      "bob");
  EXPECT_EQ(guard().text("status.writer.name"), "bob");
  EXPECT_EQ(guard().at("status.firstRevision"), before + 1);
  EXPECT_EQ(guard().at("status.lastRevision"), before + 2);
  put({{"guards", "alone", R"({"spec":{"watchSeconds":60}})"}}, "bob");
  EXPECT_TRUE(get("guards", "shop", "alone").at("status.firstRevision").is_null());
  auto two = guarded({config("a", "2"), {"guards", "h", R"({"spec":{"watchSeconds":1}})"}});
  two.back().name = "i";
  EXPECT_THAT(send(two).message(), HasSubstr("another Guard"));
}

TEST_F(GuardRights, LastAtMostAnHourAndCannotBeChanged) {
  EXPECT_THAT(send(guarded({}, R"({"watchSeconds":3601})")).message(), HasSubstr("watchSeconds"));
  EXPECT_THAT(send(guarded({}, "{}")).message(), HasSubstr("must be set"));
  put(guarded({config("a", "1")}), "bob");
  EXPECT_THAT(patch_guard("bob", R"({"spec":{"watchSeconds":1}})").message(),
              HasSubstr("can't be changed"));
  EXPECT_THAT(patch_guard("", R"({"status":{"state":"Kept"}})", "status").message(),
              HasSubstr("only the cluster"));
}

TEST_F(GuardRights, ACommandThatItsWriterCouldNotRevertIsRefusedWhole) {
  grant("eve", "shop", "eve", R"({"apiGroups":["","kubus.io"],
      "resources":["configmaps","guards"],"verbs":["get","create","patch"]})");
  Got refused = send(guarded({config("a", "1")}), "eve");
  EXPECT_THAT(refused.message(), HasSubstr("couldn't revert"));
  EXPECT_THAT(refused.message(), HasSubstr("cannot delete"));
  EXPECT_FALSE(get("configmaps", "shop", "a"));
  put({config("a", "1")});
  EXPECT_TRUE(send(guarded({config("a", "2")}), "eve"));
}

TEST_F(GuardRights, OnlyTheWriterConfirmsAndOnlyInTime) {
  put(guarded({config("a", "1")}, R"({"confirmSeconds":10})"), "bob");
  EXPECT_THAT(confirm("ann").message(), HasSubstr("only its writer"));
  EXPECT_THAT(confirm("").message(), HasSubstr("only its writer"));
  world.run_for(std::chrono::seconds(12));
  EXPECT_THAT(confirm("bob").message(), HasSubstr("too late"));
  put({{"guards", "g", ""}});
  put(guarded({config("a", "2")}, R"({"confirmSeconds":10})"), "bob");
  EXPECT_TRUE(confirm("bob"));
  EXPECT_NE(guard().text("status.confirmTime"), "");
}

TEST_F(GuardRights, OthersInTheNamespaceCannotEndThem) {
  put(guarded({config("a", "1")}), "bob");
  EXPECT_THAT(send({{"guards", "g", ""}}, "ann").message(), HasSubstr("until it ends"));
  EXPECT_EQ(patch_guard("ann", R"({"metadata":{"ownerReferences":[
      {"apiVersion":"v1","kind":"ConfigMap","name":"x","uid":"x"}]}})")
                .code(),
            Code::kForbidden);
  EXPECT_TRUE(send({{"guards", "g", ""}}, "bob"));
}

TEST_F(GuardRights, ActWithTheWritersRightsAndOnlyForTheController) {
  put(guarded({config("a", "1")}), "bob");
  EXPECT_TRUE(for_guard(request(Verb::List, "secrets", "shop", "")));
  EXPECT_EQ(for_guard(request(Verb::List, "secrets", "default", "")).code(), Code::kForbidden);
  EXPECT_EQ(for_guard(request(Verb::List, "secrets", "shop", ""), "scheduler").code(),
            Code::kForbidden);
  EXPECT_TRUE(check());
  put({{"rolebindings", "bob", ""}});
  EXPECT_EQ(check().code(), Code::kForbidden);
}

TEST_F(GuardRights, IgnoreTheCommandsOwnBindingsUntilSomebodyElseChangesThem) {
  put(guarded({binding("ann", "admin", "carol")}), "ann");
  EXPECT_FALSE(may("ann", Verb::List, "configmaps", "shop"));
  EXPECT_TRUE(check());
  EXPECT_FALSE(may("ann", Verb::List, "configmaps", "shop"));
  EXPECT_EQ(for_guard(request(Verb::List, "nodes", "", "")).code(), Code::kForbidden);
  put({binding("ann", "admin", "dave")});
  EXPECT_EQ(check().code(), Code::kForbidden);
}

TEST_F(GuardRights, RefuseASecondUnconfirmedChangeAndOneThatCannotBeReverted) {
  put(guarded({config("a", "1")}, R"({"confirmSeconds":10})"), "bob");
  auto second = guarded({config("a", "2")}, R"({"confirmSeconds":10})");
  second.back().name = "h";
  EXPECT_THAT(send(second, "bob").message(), HasSubstr("guard/g still waits"));
  EXPECT_TRUE(confirm("bob"));
  auto frozen = second;
  frozen.front().body = R"({"immutable":true})";
  EXPECT_THAT(send(frozen, "bob").message(), HasSubstr("becomes immutable"));
  EXPECT_TRUE(send(second, "bob"));
}

TEST_F(GuardRights, LendNothingInAnotherNamespace) {
  GuardedWrite elsewhere = binding("bob", "admin", "bob");
  elsewhere.ns = "default";
  put({elsewhere});
  elsewhere.body.clear();
  EXPECT_THAT(send(guarded({elsewhere}), "bob").message(), HasSubstr("couldn't revert"));
}

TEST_F(GuardRights, WaitForOlderMembersAndRaiseTheFormat) {
  std::vector<std::string> older = {"b"};
  store().executor().set_members_outdated([&](uint32_t format) {
    return format == kGuardsFormat ? older : std::vector<std::string>();
  });
  EXPECT_THAT(send(guarded({config("a", "1")})).message(), HasSubstr("waiting for b"));
  EXPECT_FALSE(get("configmaps", "shop", "a"));
  copy_of_tables();
  EXPECT_LT(store().state().format(), kGuardsFormat);
  older.clear();
  put(guarded({config("a", "1")}));
  copy_of_tables();
  EXPECT_EQ(store().state().format(), kGuardsFormat);
  restart();
  EXPECT_TRUE(guard());
}

TEST(GuardNames, StayWithTheCustomKindsThatHadThem) {
  auto with_custom = [](const char* group) {
    schema::Registry kinds(schema::builtin_registry());
    Buffer bytes = StoreWorld::encode(
        "customkinds",
        parse(fmt::format(
            R"({{"metadata":{{"name":"guards.{0}"}},"spec":{{"number":1024,"group":"{0}","served":true,
        "plural":"guards","kind":"Guard","versions":[{{"name":"v1","served":true,"storage":true}}]}}}})",
            group)));
    EXPECT_TRUE(learn_kind(kinds, Object::trusted(custom_kinds(), Payload(std::move(bytes)))));
    return std::pair(kinds.by_user_word("guards")->number,
                     kinds.by_user_word("guards.kubus.io")->number);
  };
  EXPECT_THAT(with_custom("example.com"), ::testing::Pair(1024, 191));
  EXPECT_THAT(with_custom("kubus.io"), ::testing::Pair(1024, 1024));
}

}  // namespace
}  // namespace kubus::store::testing
