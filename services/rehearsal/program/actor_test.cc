// The rights of the actor `rehearsal` in the store.
#include <gmock/gmock.h>

#include <boost/json.hpp>

#include "services/store/testing/store_fixture.h"

namespace kubus::store::testing {
namespace {

struct RehearsalActor : ::testing::Test {
  void SetUp() override {
    Got secret = w.create("secrets", "default", R"({"metadata":{"name":"db","annotations":{
        "kubectl.kubernetes.io/last-applied-configuration":"aG9yc2U=",
        "tool/original":"password: aG9yc2U="}},
        "data":{"password":"aG9yc2U="}})");
    ASSERT_TRUE(secret) << secret.message();
    created = secret.revision();
  }
  Got call(wire::RequestT request) { return w.call(std::move(request), "rehearsal"); }

  StoreWorld w;
  uint64_t created = 0;
};

TEST_F(RehearsalActor, ListsSecretsWithTheirKeysButNoValues) {
  ASSERT_TRUE(w.create_pod("later"));
  for (wire::ListMatch match : {wire::ListMatch::Unset, wire::ListMatch::Exact}) {
    wire::RequestT request = StoreWorld::request(wire::Verb::List, "secrets", "", "");
    request.operations[0]->revision = created;
    request.operations[0]->match = match;
    Got got = call(std::move(request));
    ASSERT_EQ(got.items.size(), 1U) << got.message();
    std::string text = boost::json::serialize(got.items[0]);
    EXPECT_THAT(text, ::testing::HasSubstr(R"("password":"e30=")"));
    EXPECT_THAT(text, ::testing::Not(::testing::HasSubstr("aG9yc2U=")));
  }
}

TEST_F(RehearsalActor, HasNoOtherWayToAValue) {
  for (wire::Verb verb : {wire::Verb::Get, wire::Verb::History, wire::Verb::Delete})
    EXPECT_EQ(call(StoreWorld::request(verb, "secrets", "default", "db")).code(), Code::kForbidden);
  wire::RequestT as_text = StoreWorld::request(wire::Verb::List, "secrets", "", "");
  as_text.operations[0]->form = wire::ListForm::Json;
  EXPECT_EQ(call(std::move(as_text)).code(), Code::kForbidden);
}

TEST_F(RehearsalActor, WritesNothing) {
  for (const char* resource : {"configmaps", "events", "leases"}) {
    EXPECT_EQ(w.create(resource, "default", R"({"metadata":{"name":"a"}})", "rehearsal").code(),
              Code::kForbidden);
  }
}

}  // namespace
}  // namespace kubus::store::testing
