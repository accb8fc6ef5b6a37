// The rules of Subscriptions, and the rights with which they run.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>

#include "bus/questions.h"
#include "services/store/testing/users_of_api.h"

namespace kubus::store::testing {
namespace {

using ::testing::HasSubstr;

constexpr const char* kWatchPods = R"({"apiGroups":[""],"resources":["pods"],"verbs":["watch"]})";
constexpr const char* kSecrets = R"({"apiGroups":[""],"resources":["secrets"],"verbs":["*"]})";

struct Subscriptions : ::testing::Test {
  Subscriptions() {
    for (const char* user : {"ann", "bob"}) {
      w.grant(user, "default", fmt::format("{}-subscribes", user),
              R"({"apiGroups":["kubus.io"],"resources":["subscriptions","subscriptions/status"],
                  "verbs":["*"]})");
    }
  }
  static std::string object(std::string_view filter, std::string_view target = kUrl) {
    return fmt::format(
        R"({{"metadata":{{"name":"s"}},"spec":{{{},"target":{{"type":"Webhook",{}}}}},
                           "status":{{"writer":{{"name":"admin","actor":true}}}}}})",
        filter, target);
  }
  Got subscribe(const std::string& user, std::string_view filter, std::string_view target = kUrl) {
    return w.create_as(user, "subscriptions", "default", object(filter, target));
  }
  Got patch(const std::string& user, std::string_view resource, std::string_view name,
            std::string_view text, const char* subresource = "") {
    wire::RequestT r = StoreWorld::request(wire::Verb::Patch, resource, "default", name);
    r.operations[0]->patch_type = wire::PatchType::Merge;
    r.operations[0]->patch.assign(text.begin(), text.end());
    r.operations[0]->subresource = subresource;
    return w.as(user, std::move(r));
  }
  Got delivery() { return w.get("subscriptions", "default", "s", "subscriptions"); }
  Got secret(const char* name, const char* selector = "subscription=s") {
    wire::RequestT r = StoreWorld::request(wire::Verb::Get, "secrets", "default", name);
    r.operations[0]->label_selector = selector;
    return w.call(std::move(r), "subscriptions");
  }
  std::string writer() { return w.get("subscriptions", "default", "s").text("status.writer.name"); }

  static constexpr const char* kUrl = R"("url":"https://example.org/in")";
  static constexpr const char* kPods = R"("kinds":["pods"])";
  ApiWorld w;
};

TEST_F(Subscriptions, AWriteThatStopsOneWarns) {
  using ::testing::ElementsAre;
  w.grant("ann", "default", "pods", kWatchPods);
  w.grant("ann", "default", "spare", kWatchPods);
  ASSERT_TRUE(subscribe("ann", kPods));
  EXPECT_THAT(w.remove("rolebindings", "default", "spare").outcome.warnings, ElementsAre());
  auto stops = ElementsAre(HasSubstr("subscription/s in default stops: pods is forbidden"));
  wire::RequestT dry = StoreWorld::request(wire::Verb::Delete, "rolebindings", "default", "pods");
  dry.dry_run = true;
  EXPECT_THAT(w.call(std::move(dry)).outcome.warnings, stops);
  EXPECT_TRUE(delivery());
  EXPECT_THAT(w.patch("roles", "default", "pods", R"({"rules":[]})").outcome.warnings, stops);
  EXPECT_THAT(w.remove("rolebindings", "default", "pods").outcome.warnings, ElementsAre());
}

TEST_F(Subscriptions, TheWarningNamesOnlyWhatTheCallerMayRead) {
  using ::testing::ElementsAre;
  ASSERT_TRUE(w.create("secrets", "default",
                       R"({"metadata":{"name":"to"},"stringData":{"url":"https://a.example"}})"));
  ASSERT_TRUE(w.create("subscriptions", "default", object(kPods, R"("secretName":"to")")));
  EXPECT_THAT(w.patch("secrets", "default", "to", R"({"data":null})").outcome.warnings,
              ElementsAre("subscription/s in default stops: it needs the key url"));
  w.grant("eve", "default", "secrets", kSecrets);
  Got deleted = w.as("eve", StoreWorld::request(wire::Verb::Delete, "secrets", "default", "to"));
  EXPECT_THAT(deleted.outcome.warnings, ElementsAre("this stops 1 Subscription"));
}

struct Explanations : Subscriptions {
  // The administrator is the writer.
  void subscribe_to(std::string_view target) {
    ASSERT_TRUE(
        w.create("subscriptions", "default", object(R"("kinds":["pods"],"explain":true)", target)));
  }
  Got relay(const char* actor, wire::RequestT r, const char* sender = "gateway") {
    r.on_behalf_of = std::make_unique<wire::IdentityT>();
    wire::ExtraT& extra = *r.on_behalf_of->extra.emplace_back(std::make_unique<wire::ExtraT>());
    extra.key = bus::kRelayedActorExtra;
    extra.values = {actor};
    return w.call(std::move(r), sender);
  }
  Got list_nodes(const char* actor = kActor, const char* sender = "gateway") {
    wire::RequestT r = StoreWorld::request(wire::Verb::List, "nodes", "", "");
    r.dry_run = true;
    return relay(actor, std::move(r), sender);
  }
  static constexpr const char* kActor = "subscription:default/s/1";
  static constexpr const char* kNodes =
      R"({"apiGroups":[""],"resources":["nodes"],"verbs":["list"]})";
};

TEST_F(Explanations, OnlyAGatewayRelaysAndNeverForAComponentOrAnExplanationsWrite) {
  subscribe_to(kUrl);
  EXPECT_TRUE(list_nodes("admin"));
  EXPECT_FALSE(list_nodes("admin", "subscriptions"));
  for (const char* actor :
       {"controllers", "store", "user:nobody", "subscription:", "subscription:default/s/2"})
    EXPECT_EQ(list_nodes(actor).code(), Code::kForbidden) << actor;
  EXPECT_EQ(relay(kActor, StoreWorld::request(wire::Verb::Delete, "subscriptions", "default", "s"))
                .code(),
            Code::kForbidden);
}

TEST_F(Explanations, NeedTheFieldAndTheRightsOfTheWriter) {
  w.grant("ann", "default", "pods", kWatchPods);
  ASSERT_TRUE(subscribe("ann", R"("kinds":["pods"],"explain":true)"));
  EXPECT_THAT(list_nodes().message(), HasSubstr("\"ann\" cannot list"));
  w.grant("ann", "", "nodes", kNodes);
  EXPECT_TRUE(list_nodes());
  ASSERT_TRUE(patch("ann", "subscriptions", "s", R"({"spec":{"explain":null}})"));
  EXPECT_FALSE(list_nodes("subscription:default/s/2"));
}

TEST_F(Explanations, NeedTheRightsOfWhoeverCanChangeOrHasChangedTheSecret) {
  ASSERT_TRUE(w.create("secrets", "default",
                       R"({"metadata":{"name":"to"},"stringData":{"url":"https://a.example"}})"));
  subscribe_to(R"("secretName":"to")");
  w.grant("bob", "default", "secrets", kSecrets);
  EXPECT_TRUE(list_nodes()) << "without the right to watch, bob can't change the URL";
  w.grant("bob", "default", "pods", kWatchPods);
  EXPECT_THAT(list_nodes().message(), HasSubstr("\"bob\" cannot list"));
  ASSERT_TRUE(patch("bob", "secrets", "to", R"({"stringData":{"url":"https://b.example"}})"));
  ASSERT_TRUE(w.remove("rolebindings", "default", "secrets"));
  EXPECT_THAT(list_nodes().message(), HasSubstr("\"bob\" cannot list"));
  w.grant("bob", "", "nodes", kNodes);
  EXPECT_TRUE(list_nodes());
}

TEST_F(Explanations, NeedTheRightsOfWhoeverCanPutAPodBehindTheService) {
  ASSERT_TRUE(w.create(
      "services", "kube-system",
      R"({"metadata":{"name":"in"},"spec":{"clusterIP":"10.96.3.3","ports":[{"port":80}]}})"));
  ASSERT_TRUE(w.create("services", "default", R"({"metadata":{"name":"alias"},
      "spec":{"type":"ExternalName","externalName":"in.kube-system.svc"}})"));
  for (const char* host : {"In.kube-system.svc.cluster.local", "10.96.3.3", "alias.default.svc"}) {
    subscribe_to(fmt::format(R"("url":"http://{}")", host));
    EXPECT_TRUE(list_nodes()) << list_nodes().message();
    w.grant("bob", "kube-system", "jobs",
            R"({"apiGroups":["batch"],"resources":["jobs"],"verbs":["create"]})");
    EXPECT_THAT(list_nodes().message(), HasSubstr("\"bob\" cannot list")) << host;
    for (const char* kind : {"roles", "rolebindings"})
      ASSERT_TRUE(w.remove(kind, "kube-system", "jobs"));
    ASSERT_TRUE(w.remove("subscriptions", "default", "s"));
  }
}

TEST_F(Explanations, AreRefusedIfTooManyUsersWouldHaveToBeChecked) {
  subscribe_to(R"("url":"http://in.default.svc")");
  auto bind = [&](int first, int count) {
    std::vector<std::string> users;
    for (int i = first; i < first + count; ++i)
      users.push_back(fmt::format(R"({{"kind":"User","name":"u{}"}})", i));
    return w.create("rolebindings", "default",
                    fmt::format(R"({{"metadata":{{"name":"b{}"}},"subjects":[{}],
                                    "roleRef":{{"kind":"ClusterRole","name":"view"}}}})",
                                first, fmt::join(users, ",")));
  };
  ASSERT_TRUE(bind(0, 900));
  EXPECT_TRUE(list_nodes());
  ASSERT_TRUE(bind(900, 101));
  EXPECT_THAT(list_nodes().message(), HasSubstr("more than 1000 users and groups"));
}

TEST_F(Subscriptions, InvalidFiltersNameTheirField) {
  for (auto [filter, message] : std::initializer_list<std::pair<const char*, const char*>>{
           {R"("names":["a"])", "spec.kinds: Required"},
           {R"("kinds":["pods","pots"])", "spec.kinds[1]"},
           {R"("kinds":["pods","*"])", "only entry"},
           {R"("kinds":["tokenreviews"])", "can be watched"},
           {R"("kinds":["pods"],"namespaces":["a.b"])", "spec.namespaces[0]"},
           {R"("kinds":["pods"],"names":["pod/a"])", "spec.names[0]"},
           {R"("kinds":["pods"],"labels":"a in")", "spec.labels"},
           {R"("kinds":["deploy"],"changed":["spec.replica"])", "replicas"},
           {R"("kinds":["events"],"where":["typ=Warning"])", "spec.where[0]"},
           {R"("kinds":["events"],"where":["type"])", "PATH=VALUE"},
           {R"("kinds":["events"],"where":["!=a"])", "spec.where[0]"},
           {R"("kinds":["secrets"],"where":["data.password=YQ=="])", "only the metadata"},
           {R"("kinds":["problems"],"where":["spec.reason=Crashing"])", "while a Problem is open"},
           {R"("kinds":["problems"],"labels":"app=web")", "Problems have no labels"},
           {R"("kinds":["problems"],"by":"people")", "only the system"},
           {R"("kinds":["pods"],"by":"bob")", "spec.by"}}) {
    Got got = w.create("subscriptions", "default", object(filter));
    EXPECT_EQ(got.code(), Code::kInvalid) << filter;
    EXPECT_THAT(got.message(), HasSubstr(message));
  }
}

TEST_F(Subscriptions, ProblemsAreFilteredByTheirSubjectOrAtTheirStart) {
  for (const char* filter :
       {R"("kinds":["problems"],"where":["spec.subject.kind=Deployment"])",
        R"("kinds":["problems"],"where":["spec.reason=Crashing"],"only":["created"])"}) {
    ASSERT_TRUE(w.create("subscriptions", "default", object(filter))) << filter;
    ASSERT_TRUE(w.remove("subscriptions", "default", "s"));
  }
}

TEST_F(Subscriptions, InvalidTargetsNameTheirField) {
  for (auto [target, field] : std::initializer_list<std::pair<const char*, const char*>>{
           {R"("batch":2)", "spec.target.url: Required"},
           {R"("url":"ftp://example.org")", "spec.target.url"},
           {R"("secretName":"A B")", "spec.target.secretName"},
           {R"("secretName":"a","headers":{"Host":"b"})", "spec.target.headers[Host]"},
           {R"("secretName":"a","template":"{}")", "spec.target.template"}}) {
    Got got = w.create("subscriptions", "default", object(kPods, target));
    EXPECT_EQ(got.code(), Code::kInvalid) << target;
    EXPECT_THAT(got.message(), HasSubstr(field));
  }
}

TEST_F(Subscriptions, KindsTimesDistinctNamespacesAreLimited) {
  std::string distinct, repeated;
  for (int i = 0; i < 60; ++i) {
    distinct += fmt::format(R"("n{}",)", i);
    repeated += R"("default",)";
  }
  auto create = [&](const std::string& list) {
    return w.create(
        "subscriptions", "default",
        object(fmt::format(R"("kinds":["pods","services"],"namespaces":[{}"a"])", list)));
  };
  EXPECT_THAT(create(distinct).message(), HasSubstr("100 at most, not 122"));
  EXPECT_TRUE(create(repeated));
}

TEST_F(Subscriptions, NeedTheRightToWatchEachKindInEachNamespace) {
  EXPECT_THAT(subscribe("ann", kPods).message(), HasSubstr("cannot watch resource \"pods\""));
  w.grant("ann", "default", "pods", kWatchPods);
  for (const char* filter : {R"("kinds":["pods"],"namespaces":["*"])", R"("kinds":["*"])",
                             R"("kinds":["pods"],"namespaces":["default","kube-system"])",
                             R"("kinds":["pods","nodes"])", R"("kinds":["pods","secrets"])"})
    EXPECT_EQ(subscribe("ann", filter).code(), Code::kForbidden) << filter;
  Got created = subscribe("ann", kPods);
  ASSERT_TRUE(created) << created.message();
  EXPECT_EQ(std::to_string(created.at("status.position").to_number<uint64_t>()),
            created.text("metadata.resourceVersion"));
  EXPECT_TRUE(delivery());
  ASSERT_TRUE(w.remove("rolebindings", "default", "pods"));
  EXPECT_THAT(delivery().message(), HasSubstr("User \"ann\" cannot watch"));
}

TEST_F(Subscriptions, OnlyTheSpecAndAdoptionChangeTheWriter) {
  w.grant("ann", "default", "pods", kWatchPods);
  ASSERT_TRUE(subscribe("ann", kPods));
  const char *forged = R"({"status":{"writer":{"name":"admin","actor":true}}})",
             *moved = R"({"spec":{"target":{"url":"https://bob.example.org"}}})",
             *adopted = R"({"metadata":{"annotations":{"kubus.io/adopt":"1"}}})";
  EXPECT_TRUE(patch("bob", "subscriptions", "s", forged));
  EXPECT_TRUE(patch("bob", "subscriptions", "s", forged, "status"));
  EXPECT_TRUE(patch("bob", "subscriptions", "s", R"({"status":null})", "status"));
  EXPECT_TRUE(patch("bob", "subscriptions", "s", R"({"metadata":{"labels":{"a":"b"}}})"));
  EXPECT_EQ(patch("bob", "subscriptions", "s", moved).code(), Code::kForbidden);
  EXPECT_EQ(patch("bob", "subscriptions", "s", adopted).code(), Code::kForbidden);
  EXPECT_EQ(writer(), "ann");
  w.grant("bob", "default", "pods-too", kWatchPods);
  EXPECT_TRUE(patch("bob", "subscriptions", "s", moved));
  EXPECT_EQ(writer(), "bob");
  EXPECT_TRUE(patch("ann", "subscriptions", "s", adopted));
  EXPECT_EQ(writer(), "ann");
}

TEST_F(Subscriptions, RightsEndWithTheUserEvenIfTheNameReturns) {
  w.grant("ann", "default", "pods", kWatchPods);
  const std::string user = fmt::format(
      R"({{"metadata":{{"name":"ann"}},"spec":{{"tokenDigest":"{}"}}}})", std::string(64, 'a'));
  ASSERT_TRUE(w.create("users", "", user));
  ASSERT_TRUE(subscribe("ann", kPods));
  EXPECT_TRUE(delivery());
  ASSERT_TRUE(w.remove("users", "", "ann"));
  ASSERT_TRUE(w.create("users", "", user));
  EXPECT_THAT(delivery().message(), HasSubstr("was deleted"));
}

TEST_F(Subscriptions, RightsEndWithTheServiceAccount) {
  const char *robot = "system:serviceaccount:default:robot",
             *account = R"({"metadata":{"name":"robot"}})";
  ASSERT_TRUE(w.create("serviceaccounts", "default", account));
  w.grant(robot, "default", "all", R"({"apiGroups":["*"],"resources":["*"],"verbs":["*"]})");
  ASSERT_TRUE(subscribe(robot, kPods));
  EXPECT_TRUE(delivery());
  ASSERT_TRUE(w.remove("serviceaccounts", "default", "robot"));
  EXPECT_THAT(delivery().message(), HasSubstr("was deleted"));
  ASSERT_TRUE(w.create("serviceaccounts", "default", account));
  EXPECT_THAT(delivery().message(), HasSubstr("was deleted"));
}

TEST_F(Subscriptions, RightsEndWithThePermissionToImpersonate) {
  w.grant("ann", "default", "pods", kWatchPods);
  w.grant("bob", "", "acts", R"({"apiGroups":[""],"resources":["users"],"verbs":["impersonate"]})");
  wire::RequestT r = StoreWorld::request(wire::Verb::Create, "subscriptions", "default", "");
  r.operations[0]->object = w.encode("subscriptions", parse(object(kPods)));
  r.impersonate = identity("ann");
  ASSERT_TRUE(w.as("bob", std::move(r)));
  EXPECT_EQ(writer(), "ann");
  EXPECT_TRUE(delivery());
  ASSERT_TRUE(w.remove("clusterrolebindings", "", "acts"));
  EXPECT_THAT(delivery().message(), HasSubstr("cannot impersonate"));
}

TEST_F(Subscriptions, TheirSecretIsReadAndRedirectedOnlyWithTheirRights) {
  const char *chat = R"({"metadata":{"name":"chat"},"stringData":{"url":"https://example.org"}})",
             *target = R"("secretName":"chat")";
  ASSERT_TRUE(w.create("secrets", "default", chat));
  ASSERT_TRUE(w.create("secrets", "default", R"({"metadata":{"name":"other"}})"));
  w.grant("ann", "default", "pods", kWatchPods);
  EXPECT_THAT(subscribe("ann", kPods, target).message(),
              HasSubstr("cannot get resource \"secrets\""));
  w.grant("ann", "default", "secrets", kSecrets);
  ASSERT_TRUE(subscribe("ann", kPods, target));
  EXPECT_TRUE(secret("chat"));
  EXPECT_EQ(secret("other").code(), Code::kForbidden);
  EXPECT_EQ(secret("chat", "").code(), Code::kForbidden);
  EXPECT_EQ(secret("chat", "subscription=other").code(), Code::kForbidden);

  w.grant("bob", "default", "secrets-too", kSecrets);
  EXPECT_THAT(
      patch("bob", "secrets", "chat", R"({"stringData":{"url":"https://b.org"}})").message(),
      HasSubstr("Subscription \"s\""));
  EXPECT_FALSE(patch("bob", "secrets", "chat", R"({"stringData":{"token":"bob's"}})"));
  EXPECT_TRUE(patch("bob", "secrets", "chat", R"({"stringData":{"note":"x"}})"));
  EXPECT_TRUE(patch("ann", "secrets", "chat", R"({"stringData":{"url":"https://a.org"}})"));
  ASSERT_TRUE(w.remove("secrets", "default", "chat"));
  EXPECT_EQ(w.create_as("bob", "secrets", "default", chat).code(), Code::kForbidden);
  EXPECT_TRUE(w.create_as("ann", "secrets", "default", chat));

  ASSERT_TRUE(w.remove("rolebindings", "default", "secrets"));
  EXPECT_EQ(delivery().code(), Code::kForbidden);
  EXPECT_EQ(secret("chat").code(), Code::kForbidden);
}

TEST_F(Subscriptions, WhoeverChoseTheRecipientMustKeepTheRightToWatch) {
  for (const char* user : {"ann", "bob"}) {
    w.grant(user, "default", fmt::format("{}-pods", user), kWatchPods);
    w.grant(user, "default", fmt::format("{}-secrets", user), kSecrets);
  }
  ASSERT_TRUE(w.create("secrets", "default", R"({"metadata":{"name":"chat"}})"));
  ASSERT_TRUE(subscribe("ann", kPods, R"("secretName":"chat")"));
  ASSERT_TRUE(patch("bob", "secrets", "chat", R"({"stringData":{"url":"https://b.org"}})"));
  EXPECT_TRUE(delivery());
  ASSERT_TRUE(w.remove("rolebindings", "default", "bob-pods"));
  EXPECT_THAT(delivery().message(), HasSubstr("\"bob\" chose the recipient"));
  EXPECT_EQ(secret("chat").code(), Code::kForbidden);

  const char* adopted = R"({"metadata":{"annotations":{"kubus.io/adopt":"1"}}})";
  EXPECT_TRUE(patch("bob", "secrets", "chat", R"({"metadata":{"annotations":null}})"));
  EXPECT_EQ(patch("bob", "secrets", "chat", adopted).code(), Code::kForbidden);
  EXPECT_FALSE(delivery());
  EXPECT_TRUE(patch("ann", "secrets", "chat", adopted));
  EXPECT_TRUE(delivery());
}

TEST_F(Subscriptions, ANamespaceHasALimitedNumber) {
  const char* one = R"({"metadata":{"generateName":"s-"},"spec":{"kinds":["pods"],
                        "target":{"type":"NATS"}}})";
  for (int i = 0; i < 250; ++i) ASSERT_TRUE(w.create("subscriptions", "default", one));
  EXPECT_THAT(w.create("subscriptions", "default", one).message(), HasSubstr("250"));
}

}  // namespace
}  // namespace kubus::store::testing
