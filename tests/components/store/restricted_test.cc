// Tests what a user with rights in one namespace sees of the history, and what stays hidden.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/token/person.h"
#include "services/history/inquiry/points.h"
#include "services/history/replay/lane_source.h"
#include "services/store/testing/users_of_api.h"

namespace kubus::store::testing {
namespace {

namespace json = boost::json;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using wire::Verb;
using Names = std::vector<std::string>;

// ann has the role edit in shop, and vic the role view. As a source, it reads in vic's name.
class Restricted : public ::testing::Test, public inquiry::Source {
 protected:
  Restricted() {
    for (const char* ns : {"shop", "bank"}) make("namespaces", "", ns);
    bind("ann", "edit");
    start_ = bind("vic", "view");
  }

  Result<kit::Answer> call(wire::RequestT request) override {
    request.on_behalf_of = identity("vic");
    std::optional<Result<kit::Answer>> answer;
    w_.client("gateway").call(std::move(request), [&](auto a) { answer.emplace(std::move(a)); });
    w_.world.run_until([&] { return answer.has_value(); });
    Status s = *answer ? kit::status_of((*answer)->outcome()) : Status();
    return s ? *answer : Result<kit::Answer>(s.error());
  }
  const schema::Registry& kinds() const override { return schema::builtin_registry(); }
  int64_t now_ns() override { return w_.host("gateway").ports().clock.wall_ns(); }

  uint64_t bind(const std::string& user, const std::string& role) {
    json::value binding{{"metadata", {{"name", user}}},
                        {"subjects", json::array{json::object{{"kind", "User"}, {"name", user}}}},
                        {"roleRef", {{"kind", "ClusterRole"}, {"name", role}}}};
    return w_.create("rolebindings", "shop", json::serialize(binding)).revision();
  }

  uint64_t make(const std::string& resource, const std::string& ns, const std::string& name,
                std::vector<uint64_t> causes = {}, const json::object& data = {}) {
    json::object object{{"metadata", {{"name", name}}}};
    if (!data.empty()) object["data"] = data;
    wire::RequestT request = StoreWorld::request(Verb::Create, resource, ns, name);
    request.operations[0]->object = StoreWorld::encode(resource, object);
    request.cause = std::make_unique<wire::CauseT>();
    request.cause->revisions = std::move(causes);
    Got got = w_.call(std::move(request));
    EXPECT_TRUE(got) << got.message();
    return got.revision();
  }

  static wire::RequestT on_lane(Verb verb, const bus::LaneId& lane, uint64_t after = 0) {
    wire::RequestT request = kit::events_after_request(lane, Revision(after));
    request.operations[0]->verb = verb;
    return request;
  }

  static Names names_in(const Got& got) {
    EXPECT_TRUE(got) << got.message();
    Names out;
    for (const auto& bytes : got.outcome.events)
      out.push_back(flatbuffers::GetRoot<wire::Event>(bytes->bytes.data())->name()->str());
    return out;
  }

  // Reads a filtered lane to its end.
  Names events(const std::string& user, const std::string& ns) {
    Names out;
    pages_ = 0;
    for (uint64_t at = start_, head = at + 1; at < head && pages_ < 100; ++pages_) {
      Got page = w_.as(user, on_lane(Verb::EventsAfter, {"", "", ns, "", ""}, at));
      for (std::string& name : names_in(page)) out.push_back(std::move(name));
      if (!page) break;
      at = std::stoull(page.outcome.continue_token);
      head = page.outcome.head;
    }
    return out;
  }

  ApiWorld w_;
  uint64_t start_ = 0;
  int pages_ = 0;
};

TEST_F(Restricted, FilteredLanesOmitOtherNamespacesAndKinds) {
  make("configmaps", "shop", "settings");
  make("configmaps", "bank", "accounts");
  make("secrets", "shop", "password");
  w_.create_node("n1");
  ASSERT_TRUE(w_.patch("namespaces", "", "shop", R"({"metadata":{"labels":{"a":"b"}}})"));
  ASSERT_TRUE(w_.patch("namespaces", "", "bank", R"({"metadata":{"labels":{"a":"b"}}})"));
  for (const char* lane : {"shop", "*"}) {
    EXPECT_THAT(events("ann", lane), ElementsAre("settings", "password", "shop"));
    EXPECT_THAT(events("vic", lane), ElementsAre("settings", "shop"));
  }
  EXPECT_THAT(events("nobody", "*"), IsEmpty());
  for (const char* ns : {"bank", "absent", ""})
    EXPECT_EQ(w_.as("ann", on_lane(Verb::EventsAfter, {"", "", ns, "", ""})).code(),
              Code::kForbidden);
}

TEST_F(Restricted, FilteredLanesHaveNoGapsAcrossPages) {
  Names expected;
  json::object large{{"a", std::string(60'000, 'x')}};
  for (int i = 0; i < 12; ++i) make("configmaps", "bank", "b" + std::to_string(i), {}, large);
  for (int i = 0; i < 12; ++i) {
    make("configmaps", "shop", expected.emplace_back("c" + std::to_string(i)), {}, large);
    make("serviceaccounts", "shop", expected.emplace_back("s" + std::to_string(i)));
  }
  for (const char* lane : {"shop", "*"}) {
    EXPECT_EQ(events("vic", lane), expected);
    EXPECT_GT(pages_, 2);
  }
  auto first = call(replay::history_request({"", "", "*", "", ""}, Revision(start_)));
  auto page = replay::page_of(*first, kinds(), Revision(start_), Revision(UINT64_MAX));
  EXPECT_THAT(page->events, IsEmpty());
  EXPECT_GT(page->complete_to, Revision(start_));
  EXPECT_LT(page->complete_to, Revision(first->outcome().head()));
}

TEST_F(Restricted, AFilteredLaneEndsWithTheRight) {
  ASSERT_TRUE(w_.remove("rolebindings", "shop", "vic"));
  EXPECT_EQ(w_.as("vic", on_lane(Verb::EventsAfter, {"", "", "shop", "", ""})).code(),
            Code::kForbidden);
}

TEST_F(Restricted, PointsInTheHistoryNeedNoRights) {
  w_.world.run_for(std::chrono::seconds(5));
  int64_t before = now_ns();
  Revision hidden(make("configmaps", "bank", "accounts"));
  int64_t after = now_ns();
  w_.world.run_for(std::chrono::seconds(5));
  Revision last(make("configmaps", "bank", "loans"));
  EXPECT_EQ(inquiry::history_range(*this)->newest, last);
  EXPECT_EQ(*inquiry::revision_of(*this, {.time_ns = after}), hidden);
  EXPECT_EQ(*inquiry::revision_of(*this, {.time_ns = 1}), Revision());
  EXPECT_EQ(*inquiry::revision_of(*this, {.revision = hidden.value()}), hidden);
  EXPECT_THAT(*inquiry::time_of(*this, hidden),
              ::testing::AllOf(::testing::Ge(before), ::testing::Le(after)));
  EXPECT_EQ(*inquiry::time_of(*this, last.next()), 0);
  wire::RequestT request = on_lane(Verb::Heads, {"", "", "*", "", ""});
  request.operations[0]->revision = hidden.value();
  auto answer = call(std::move(request));
  EXPECT_THAT(std::string(as_text(answer->payload().view())), Not(HasSubstr("accounts")));
}

TEST_F(Restricted, TracesOmitHiddenCausesAndEffects) {
  uint64_t root = make("configmaps", "shop", "root");
  uint64_t other = make("configmaps", "bank", "accounts", {root});
  uint64_t secret = make("secrets", "shop", "password", {other});
  uint64_t leaf = make("configmaps", "shop", "leaf", {secret});
  auto trace = [&](const std::string& user, uint64_t from, bool walk) {
    wire::RequestT request = on_lane(Verb::Trace, {});
    request.operations[0]->revisions = {from};
    request.operations[0]->backward = request.operations[0]->forward = walk;
    return names_in(w_.as(user, std::move(request)));
  };
  EXPECT_THAT(trace("ann", leaf, true), ElementsAre("root", "password", "leaf"));
  EXPECT_THAT(trace("vic", root, true), ElementsAre("root", "leaf"));
  EXPECT_THAT(trace("ann", other, false), IsEmpty());
}

TEST_F(Restricted, PastSecretsAreForThoseWhoMayGetThem) {
  uint64_t first = make("secrets", "shop", "db", {}, {{"password", "b2xk"}});
  ASSERT_TRUE(w_.remove("secrets", "shop", "db"));
  auto read = [&](const std::string& user, Verb verb) {
    wire::RequestT request = StoreWorld::request(verb, "secrets", "shop", "db");
    request.operations[0]->revision = verb == Verb::History ? 0 : first;
    request.operations[0]->match = wire::ListMatch::Exact;
    return w_.as(user, std::move(request));
  };
  EXPECT_EQ(read("ann", Verb::Get).text("data.password"), "b2xk");
  EXPECT_EQ(read("ann", Verb::List).items.size(), 1u);
  EXPECT_THAT(names_in(read("ann", Verb::History)), ElementsAre("db", "db"));
  for (Verb verb : {Verb::Get, Verb::List, Verb::History})
    EXPECT_EQ(read("vic", verb).code(), Code::kForbidden);
}

TEST_F(Restricted, ErrorsDontRevealWhetherAnObjectExists) {
  auto refusals = [&] {
    Names out;
    for (Verb verb : {Verb::Get, Verb::History, Verb::EventsAfter, Verb::Heads, Verb::Delete}) {
      Got got = w_.as("ann", StoreWorld::request(verb, "configmaps", "bank", "accounts"));
      EXPECT_EQ(got.code(), Code::kForbidden);
      EXPECT_EQ(got.outcome.head + got.outcome.revision, 0u);
      out.push_back(got.message());
    }
    return out;
  };
  Names absent = refusals();
  make("configmaps", "bank", "accounts");
  EXPECT_EQ(refusals(), absent);
}

TEST_F(Restricted, OnlyTheOwnNamespaceCanBeRead) {
  EXPECT_TRUE(w_.may("vic", Verb::Get, "namespaces", "", "shop"));
  EXPECT_TRUE(w_.may("vic", Verb::History, "namespaces", "", "shop"));
  EXPECT_FALSE(w_.may("vic", Verb::Get, "namespaces", "", "bank"));
  EXPECT_FALSE(w_.may("vic", Verb::List, "namespaces", "", "shop"));
  EXPECT_FALSE(w_.may("vic", Verb::EventsAfter, "namespaces", ""));
}

TEST_F(Restricted, AllRightsInANamespaceOpenNoArchiveAuditOrNode) {
  bind("boss", "cluster-admin");
  for (Verb verb : {Verb::Archive, Verb::Audit})
    EXPECT_EQ(w_.as("boss", on_lane(verb, {"", "", "shop", "", ""})).code(), Code::kForbidden);
  EXPECT_EQ(w_.as("boss", on_lane(Verb::EventsAfter, {"", "", "shop", "", "n1"})).code(),
            Code::kForbidden);
  w_.grant("pat", "", "pods", R"({"verbs":["*"],"apiGroups":[""],"resources":["pods"]})");
  EXPECT_FALSE(w_.may("pat", Verb::Audit, "pods", ""));
}

TEST_F(Restricted, ARightToOneNameOpensNoCollection) {
  w_.grant("nick", "bank", "one",
           R"({"verbs":["*"],"apiGroups":[""],"resources":["secrets"],"resourceNames":["own"]})");
  make("secrets", "bank", "own");
  make("secrets", "bank", "other");
  EXPECT_FALSE(w_.may("nick", Verb::List, "secrets", "bank", "own"));
  EXPECT_FALSE(w_.may("nick", Verb::DeleteCollection, "secrets", "bank", "own"));
  EXPECT_THAT(events("nick", "*"), ElementsAre("own"));
}

TEST_F(Restricted, ARightToASubresourceOpensNoHistory) {
  w_.grant("hpa", "", "scale", R"({"verbs":["*"],"apiGroups":["*"],"resources":["*/scale"]})");
  wire::RequestT history = StoreWorld::request(Verb::History, "deployments", "shop", "web");
  wire::RequestT all = on_lane(Verb::EventsAfter, {});
  history.operations[0]->subresource = all.operations[0]->subresource = "scale";
  EXPECT_EQ(w_.as("hpa", std::move(history)).code(), Code::kBadRequest);
  EXPECT_EQ(w_.as("hpa", std::move(all)).code(), Code::kBadRequest);
}

std::string person(const std::string& name) {
  std::string digest = token::digest_of(token::person_token(name, "secret"));
  return json::serialize(
      json::value{{"metadata", {{"name", name}}}, {"spec", {{"tokenDigest", digest}}}});
}

TEST_F(Restricted, WritingUsersGivesNobodyATokenOrAnotherName) {
  w_.grant("hr", "", "users", R"({"verbs":["*"],"apiGroups":["kubus.io"],"resources":["users"]})");
  EXPECT_EQ(w_.create_as("hr", "users", "", person("ann")).code(), Code::kForbidden);
  ASSERT_TRUE(w_.create("users", "", person("ann")));
  std::string other = R"({"spec":{"tokenDigest":")" + token::digest_of("other") + "\"}}";
  EXPECT_EQ(w_.as("hr", kit::merge_patch_request({&kind("users"), "", "ann"}, other, {})).code(),
            Code::kForbidden);
  for (const char* name : {"kubus-admin", "admin", "scheduler", "system:kube-scheduler"})
    EXPECT_EQ(w_.create("users", "", person(name)).code(), Code::kInvalid) << name;
  EXPECT_EQ(w_.patch("users", "", "ann", R"({"spec":{"tokenDigest":"secret"}})").code(),
            Code::kInvalid);
}

TEST_F(Restricted, ReviewsKnowTheTokensOfUsers) {
  auto review = [&](const std::string& secret) {
    json::value asked{{"spec", {{"token", token::person_token("ann", secret)}}}};
    return w_.create("tokenreviews", "", json::serialize(asked)).at("status.user.username");
  };
  ASSERT_TRUE(w_.create("users", "", person("ann")));
  EXPECT_EQ(review("secret"), "ann");
  EXPECT_NE(review("wrong"), "ann");
  ASSERT_TRUE(w_.remove("users", "", "ann"));
  EXPECT_NE(review("secret"), "ann");
}

// Requests that the gateway passes on as the user built them.
struct OwnRequests : ::testing::Test {
  using Verb = wire::Verb;

  static wire::OperationT op(Verb verb, const char* resource, const char* name,
                             const char* subresource = "", std::string_view patch = "{}") {
    wire::OperationT out = *StoreWorld::request(verb, resource, "default", name).operations[0];
    out.subresource = subresource;
    out.patch_type = wire::PatchType::Merge;
    out.patch.assign(patch.begin(), patch.end());
    return out;
  }
  Result<kit::Answer> send(const char* id, const std::vector<wire::OperationT>& operations) {
    wire::RequestT request;
    request.id = id;
    request.on_behalf_of = identity("eve");
    for (const auto& o : operations)
      request.operations.push_back(std::make_unique<wire::OperationT>(o));
    std::optional<Result<kit::Answer>> answer;
    w.client("gateway").call(std::move(request),
                             [&](Result<kit::Answer> a) { answer.emplace(std::move(a)); });
    EXPECT_TRUE(w.world.run_until([&] { return answer.has_value(); }));
    return answer.value_or(Error());
  }
  // Whether the last operation returns an object.
  bool shows(const char* id, const std::vector<wire::OperationT>& operations) {
    auto answer = send(id, operations);
    return answer && answer->outcome(operations.size() - 1).object() != nullptr;
  }
  void grant(const std::string& verb, const std::string& resource) {
    w.grant("eve", "default", "r" + std::to_string(roles++),
            R"({"apiGroups":["*"],"verbs":[")" + verb + R"("],"resources":[")" + resource + "\"]}");
  }

  ApiWorld w;
  int roles = 0;
  wire::OperationT refused = op(Verb::Delete, "pods", "none");
};

TEST_F(OwnRequests, ARepeatedReadShowsNoObjectOfItsRevision) {
  grant("get", "configmaps");
  grant("create", "secrets");
  grant("update", "secrets");
  ASSERT_TRUE(w.create("configmaps", "default", R"({"metadata":{"name":"a"}})"));
  ASSERT_TRUE(w.create("secrets", "default", R"({"metadata":{"name":"s"}})"));
  ASSERT_TRUE(shows("x", {refused, op(Verb::Get, "configmaps", "a")}));
  EXPECT_FALSE(shows("x", {refused, op(Verb::Get, "configmaps", "a")}));
  for (Verb verb : {Verb::Get, Verb::Create, Verb::Update, Verb::Patch, Verb::Delete})
    EXPECT_FALSE(shows("x", {refused, op(verb, "secrets", "s")})) << wire::EnumNameVerb(verb);
}

TEST_F(OwnRequests, ARepetitionCannotDropItsSubresource) {
  grant("patch", "replicasets/scale");
  grant("create", "replicasets");
  grant("update", "replicasets");
  ASSERT_TRUE(w.create("replicasets", "default", R"({"metadata":{"name":"a"},"spec":{
    "selector":{"matchLabels":{"a":"b"}},"template":{"metadata":{"labels":{"a":"b"}},
    "spec":{"containers":[{"name":"c","image":"i"}]}}}})"));
  ASSERT_TRUE(
      shows("x", {op(Verb::Patch, "replicasets", "a", "scale", R"({"spec":{"replicas":3}})")}));
  for (Verb verb : {Verb::Patch, Verb::Create, Verb::Update})
    EXPECT_FALSE(shows("x", {op(verb, "replicasets", "a")})) << wire::EnumNameVerb(verb);
}

TEST_F(OwnRequests, ARepeatedWriteWithoutChangeShowsItsObjectWhileThatIsCurrent) {
  grant("patch", "configmaps");
  ASSERT_TRUE(w.create("configmaps", "default", R"({"metadata":{"name":"a"}})"));
  ASSERT_TRUE(shows("x", {refused, op(Verb::Patch, "configmaps", "a")}));
  EXPECT_TRUE(shows("x", {refused, op(Verb::Patch, "configmaps", "a")}));
  ASSERT_TRUE(w.patch("configmaps", "default", "a", R"({"data":{"k":"v"}})"));
  EXPECT_FALSE(shows("x", {refused, op(Verb::Patch, "configmaps", "a")}));
}

TEST_F(OwnRequests, ReadsFailOnceTheReplyIsFull) {
  grant("get", "configmaps");
  ASSERT_TRUE(
      w.create("configmaps", "default",
               R"({"metadata":{"name":"a"},"data":{"k":")" + std::string(900'000, 'x') + "\"}}"));
  auto answer = send("x", std::vector(64, op(Verb::Get, "configmaps", "a")));
  ASSERT_TRUE(answer);
  EXPECT_NE(answer->outcome(0).object(), nullptr);
  Status last = kit::status_of(answer->outcome(63));
  ASSERT_FALSE(last);
  EXPECT_EQ(last.error().code, Code::kTooLarge);
}

TEST_F(OwnRequests, HaveFewReadsOfTheHistory) {
  wire::OperationT lane, trace;
  lane.verb = Verb::EventsAfter;
  lane.lane = std::make_unique<wire::LaneT>();
  lane.lane->namespace_ = "*";
  trace.verb = Verb::Trace;
  trace.revisions = {1};
  for (const wire::OperationT& read : {lane, trace}) {
    EXPECT_TRUE(send("", std::vector(8, read)));
    EXPECT_FALSE(send("", std::vector(9, read)));
  }
}

}  // namespace
}  // namespace kubus::store::testing
