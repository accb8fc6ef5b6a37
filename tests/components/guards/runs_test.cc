// Whose rights a Release has, and what its readers see. tests/sim/runs has its steps under faults.
#include <gmock/gmock.h>

#include "bus/kit/request_group.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/history/releasing/plan.h"
#include "tests/components/guards/guarded_cluster.h"

namespace kubus::store::testing {
namespace {

namespace json = boost::json;
using ::testing::HasSubstr;
using ::testing::Not;
using wire::Verb;

struct ReleaseRights : ::testing::Test, GuardedCluster {
  ReleaseRights() { kill_controllers(); }
  void let_run() {
    start_controllers({"release"});
    run(3);
  }

  releasing::Step& add(const char* resource, const std::string& name, const std::string& body,
                       const char* ns = "shop") {
    releasing::Step& step = *plan.steps.emplace_back(std::make_unique<releasing::Step>());
    step.title = "an object";
    wire::RequestT one = request(Verb::Create, resource, ns, "");
    json::object object = parse(body).as_object();
    make_object(object, "metadata")["name"] = name;
    one.operations[0]->object = encode(resource, object);
    step.operations = std::move(one.operations);
    return step;
  }
  json::value stage(const std::string& user) {
    const Buffer part = releasing::parts_of(plan).at(0);
    const json::object object{
        {"metadata", json::object{{"name", "r-1"}}}, {"data", codec::base64(part)}, {"salt", "s"}};
    const Got staged = create_as(user, "stagedmanifests", "shop", json::serialize(object));
    return {{"name", "r-1"},
            {"uid", staged.text("metadata.uid")},
            {"digest", releasing::digest_of_part("s", part)}};
  }
  void submit(const std::string& user) {
    json::object release{{"metadata", json::object{{"name", "r"}}}};
    make_array(make_object(release, "spec"), "staged").push_back(stage(user));
    wire::RequestT r = request(Verb::Create, "releases", "shop", "");
    r.operations[0]->object = encode("releases", release);
    r.id = kit::id_in_group("prefix-kubus-aside-slow-1@abcdef0");
    r.source = "10.0.0.1 kubus";
    const Got got = as(user, std::move(r));
    ASSERT_TRUE(got) << got.message();
  }
  Got release() { return get("releases", "shop", "r"); }
  std::string end() {
    return release().text("status.phase") + " " + release().text("status.reason");
  }

  releasing::Plan plan;
};

TEST_F(ReleaseRights, ItsWritesAreOneCommandOfItsWriter) {
  add("configmaps", "a", "{}");
  submit("bob");
  let_run();
  EXPECT_EQ(end(), "Completed ");
  const kit::EventView write = event(version_of(get("configmaps", "shop", "a")));
  EXPECT_EQ(text_of(write->actor()), "gateway");
  EXPECT_EQ(text_of(write->user()), "bob");
  EXPECT_EQ(text_of(write->source()), "10.0.0.1 kubus, run by release/r");
  EXPECT_EQ(kit::group_of(text_of(write->request_id())), "prefix-slow-1@abcdef0");
  EXPECT_EQ(release().at("status.firstRevision"), write->revision());
  EXPECT_FALSE(get("stagedmanifests", "shop", "r-1"));
}

TEST_F(ReleaseRights, ItWritesNothingThatItsWriterCouldNot) {
  add("secrets", "hidden-name", "{}", "default");
  submit("bob");
  let_run();
  EXPECT_EQ(end(), "Failed Refused");
  EXPECT_FALSE(get("secrets", "default", "hidden-name"));
  EXPECT_THAT(json::serialize(release().object), Not(HasSubstr("secrets")));
}

TEST_F(ReleaseRights, ItLosesTheRightsThatItsWriterLoses) {
  add("configmaps", "a", "{}");
  submit("bob");
  put({{"rolebindings", "bob", ""}});
  let_run();
  EXPECT_EQ(end(), "Failed Refused");
  EXPECT_TRUE(may("bob", Verb::Get, "releases", "shop", "r"));
  EXPECT_FALSE(may("eve", Verb::Get, "releases", "shop", "r"));
}

TEST_F(ReleaseRights, NoStepWritesAStatus) {
  wire::OperationT& op = *add("releases", "r", "{}").operations[0];
  op.verb = Verb::Patch;
  op.subresource = "status";
  submit("bob");
  EXPECT_THAT(patch("releases", "shop", "r", R"({"status":{"done":1}})", "status").message(),
              HasSubstr("only the cluster"));
  let_run();
  EXPECT_EQ(end(), "Failed Invalid");
}

TEST_F(ReleaseRights, NobodyInTheNamespaceReadsOrReplacesItsManifests) {
  add("configmaps", "a", "{}");
  submit("bob");
  grant("ann", "shop", "all", R"({"apiGroups":["*"],"resources":["*"],"verbs":["*"]})");
  EXPECT_FALSE(may("ann", Verb::Get, "stagedmanifests", "shop", "r-1"));
  EXPECT_FALSE(may("ann", Verb::List, "stagedmanifests", "shop"));
  const Got removed = as("ann", request(Verb::Delete, "stagedmanifests", "shop", "r-1"));
  ASSERT_TRUE(removed);
  EXPECT_TRUE(removed.at("data").is_null());
  add("configmaps", "b", "{}");
  (void)stage("ann");
  let_run();
  EXPECT_EQ(end(), "Failed Invalid");
  EXPECT_FALSE(get("configmaps", "shop", "b"));
}

TEST_F(ReleaseRights, NoOtherReleaseRunsItsManifests) {
  add("configmaps", "a", "{}");
  submit("bob");
  const json::object copy{{"metadata", json::object{{"name", "copy"}}},
                          {"spec", release().at("spec")}};
  EXPECT_THAT(create_as("bob", "releases", "shop", json::serialize(copy)).message(),
              HasSubstr("belongs to release/r"));
}

TEST_F(ReleaseRights, ItsManifestsHaveNoFinalizer) {
  EXPECT_FALSE(create_as("bob", "stagedmanifests", "shop",
                         R"({"metadata":{"name":"s","finalizers":["a.test/b"]}})"));
  (void)stage("bob");
  grant("ann", "shop", "all", R"({"apiGroups":["*"],"resources":["*"],"verbs":["*"]})");
  wire::RequestT removal = request(Verb::Delete, "stagedmanifests", "shop", "r-1");
  removal.operations[0]->propagation = wire::Propagation::Foreground;
  EXPECT_TRUE(as("ann", std::move(removal)));
  EXPECT_FALSE(get("stagedmanifests", "shop", "r-1"));
}

TEST_F(ReleaseRights, ItsStatusQuotesNoErrorAboutASecret) {
  add("secrets", "a", "{}", "default").is_public = true;
  submit("bob");
  let_run();
  EXPECT_EQ(release().text("status.message"), "the change of an object was refused");
}

TEST_F(ReleaseRights, NoEditorEndsThatOfAnAdministrator) {
  add("configmaps", "a", "{}");
  submit("ann");
  EXPECT_THAT(as("bob", request(Verb::Delete, "releases", "shop", "r")).message(),
              HasSubstr("administrator"));
  EXPECT_FALSE(may("bob", Verb::Delete, "stagedmanifests", "shop", "r-1"));
  let_run();
  EXPECT_TRUE(as("bob", request(Verb::Delete, "releases", "shop", "r")));
}

TEST_F(ReleaseRights, ItCanDeleteItsWritersAccount) {
  const char* account = "system:serviceaccount:shop:deployer";
  put({{"serviceaccounts", "deployer", "{}"}, binding("deployer", "edit", account)});
  add("configmaps", "a", "{}").operations =
      request(Verb::Delete, "serviceaccounts", "shop", "deployer").operations;
  submit(account);
  let_run();
  EXPECT_EQ(end(), "Completed ");
}

TEST_F(ReleaseRights, ItsSpecCanOnlyBeCancelled) {
  add("configmaps", "a", "{}");
  submit("bob");
  EXPECT_FALSE(patch("releases", "shop", "r", R"({"spec":{"plannedAt":7}})"));
  EXPECT_TRUE(patch("releases", "shop", "r", R"({"spec":{"cancelled":true}})"));
  EXPECT_FALSE(patch("releases", "shop", "r", R"({"spec":{"cancelled":false}})"));
  let_run();
  EXPECT_EQ(end(), "Cancelled ");
  EXPECT_FALSE(get("configmaps", "shop", "a"));
}

}  // namespace
}  // namespace kubus::store::testing
