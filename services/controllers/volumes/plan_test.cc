#include <gtest/gtest.h>

#include <boost/json/serialize.hpp>

#include "schemas/lib/codec/codec.h"
#include "services/controllers/volumes/claim_plan.h"
#include "services/controllers/volumes/volume_plan.h"

namespace kubus::controllers::volumes {
namespace {

namespace json = boost::json;

Object make(std::string_view group, std::string_view resource, const std::string& text) {
  const auto& kind = schema::builtin_kind(group, resource);
  std::vector<codec::Problem> problems;
  auto bytes = codec::from_json(kind, text, &problems);
  EXPECT_TRUE(bytes && problems.empty()) << text;
  return *Object::from(kind, Payload(*std::move(bytes)));
}

// `meta` and `spec`: further JSON members.
Object claim(const std::string& spec, const std::string& annotations = "",
             const std::string& status = R"("phase":"Pending")") {
  return make("", "persistentvolumeclaims",
              R"({"metadata":{"namespace":"d","name":"data","uid":"u1","resourceVersion":"7",)"
              R"("finalizers":["kubernetes.io/pvc-protection"],"annotations":{)" +
                  annotations +
                  R"(}},"spec":{"accessModes":["ReadWriteOnce"],"resources":{"requests":)"
                  R"({"storage":"2Gi"}})" +
                  spec + R"(},"status":{)" + status + "}}");
}

struct VolumeText {
  std::string name = "v";
  std::string size = "2Gi";
  std::string spec;  // ,"members":…
  std::string status = R"("phase":"Available")";
  std::string meta;
  std::string modes = R"("ReadWriteOnce")";
};
Object volume(const VolumeText& v) {
  return make("", "persistentvolumes",
              R"({"metadata":{"name":")" + v.name + R"(","uid":"x","resourceVersion":"5")" +
                  v.meta + R"(},"spec":{"capacity":{"storage":")" + v.size +
                  R"("},"accessModes":[)" + v.modes + "]" + v.spec + R"(},"status":{)" + v.status +
                  "}}");
}

const std::string kProtected = R"(,"finalizers":["kubernetes.io/pv-protection"])";
const std::string kOfClaim = R"(,"claimRef":{"namespace":"d","name":"data","uid":"u1"})";

struct ClaimPlans : ::testing::Test {
  void add(const Object& volume) { volumes[{"", std::string(volume.name())}] = volume; }
  void storage_class(const std::string& members, const std::string& annotations = "") {
    classes[{"", "c"}] =
        make("storage.k8s.io", "storageclasses",
             R"({"metadata":{"name":"c","annotations":{)" + annotations + "}}," + members + "}");
  }
  void node(const std::string& name, const char* ready = "True") {
    nodes[{"", name}] = make(
        "", "nodes",
        R"({"metadata":{"name":")" + name + R"(","labels":{"kubernetes.io/hostname":")" + name +
            R"("},"annotations":{"kubus.io/volumes-directory":"/disk"}},"status":)"
            R"({"conditions":[{"type":"Ready","status":")" +
            ready + R"("}]}})");
  }
  Plan plan(const Object& claim) {
    return plan_claim({claim, volumes, classes, nodes, [](const Object&) { return true; }, 0});
  }
  // The volume that is bound, or the reason why none is.
  std::string outcome(const Object& claim) {
    Plan p = plan(claim);
    return !p.volume.empty() ? p.volume : p.report ? p.report->reason : "nothing";
  }

  storage::Objects volumes, classes, nodes;
};

TEST_F(ClaimPlans, TakesTheSmallestVolumeThatSuits) {
  add(volume({.name = "small", .size = "1Gi"}));
  add(volume({.name = "large", .size = "9Gi"}));
  add(volume({.name = "right", .size = "3Gi"}));
  add(volume({.name = "classy", .size = "2Gi", .spec = R"(,"storageClassName":"c")"}));
  add(volume(
      {.name = "taken", .size = "2Gi", .spec = R"(,"claimRef":{"namespace":"d","name":"other"})"}));
  add(volume({.name = "block", .size = "2Gi", .spec = R"(,"volumeMode":"Block")"}));
  add(volume({.name = "readonly", .size = "2Gi", .modes = R"("ReadOnlyMany")"}));
  EXPECT_EQ(outcome(claim("")), "right");
  EXPECT_EQ(outcome(claim(R"(,"storageClassName":"")")), "right");
  EXPECT_EQ(outcome(claim(R"(,"storageClassName":"c")")), "classy");
  EXPECT_EQ(outcome(claim(R"(,"volumeMode":"Block")")), "block");
  EXPECT_EQ(outcome(claim(R"(,"selector":{"matchLabels":{"a":"b"}})")), "FailedBinding");
  add(volume({.name = "labelled", .size = "8Gi", .meta = R"(,"labels":{"a":"b"})"}));
  EXPECT_EQ(outcome(claim(R"(,"selector":{"matchLabels":{"a":"b"}})")), "labelled");
}

TEST_F(ClaimPlans, PrefersAReservedVolume) {
  add(volume({.name = "a"}));
  add(volume(
      {.name = "mine", .size = "9Gi", .spec = R"(,"claimRef":{"namespace":"d","name":"data"})"}));
  add(volume(
      {.name = "earlier", .spec = R"(,"claimRef":{"namespace":"d","name":"data","uid":"u0"})"}));
  EXPECT_EQ(outcome(claim("")), "mine");
}

TEST_F(ClaimPlans, BindsBothSidesInOneTransaction) {
  add(volume({}));
  Plan p = plan(claim(""));
  ASSERT_EQ(p.writes.size(), 4u);
  EXPECT_EQ(json::serialize(p.writes[0].body.at("spec")),
            R"({"claimRef":{"apiVersion":"v1","kind":"PersistentVolumeClaim","namespace":"d",)"
            R"("name":"data","uid":"u1"}})");
  EXPECT_EQ(p.writes[0].revision, Revision(5));
  EXPECT_EQ(p.writes[1].body.at("status").at("phase"), "Bound");
  EXPECT_EQ(p.writes[2].body.at("spec").at("volumeName"), "v");
  EXPECT_EQ(p.writes[2].body.at("metadata").at("annotations").at("pv.kubernetes.io/bind-completed"),
            "yes");
  EXPECT_EQ(json::serialize(p.writes[3].body),
            R"({"status":{"phase":"Bound","accessModes":["ReadWriteOnce"],)"
            R"("capacity":{"storage":"2Gi"}}})");
}

TEST_F(ClaimPlans, ARequestedVolumeMustSuit) {
  Object c = claim(R"(,"volumeName":"v")");
  EXPECT_EQ(outcome(c), "FailedBinding");
  add(volume({.size = "1Gi"}));
  EXPECT_EQ(plan(c).report->message, "can't bind to the requested volume \"v\": it is too small");
  add(volume({.spec = R"(,"claimRef":{"namespace":"d","name":"other"})"}));
  EXPECT_EQ(outcome(c), "FailedBinding");
  add(volume({}));
  EXPECT_EQ(outcome(c), "v");
}

TEST_F(ClaimPlans, AClaimWithoutAClassGetsTheDefault) {
  storage_class(R"("provisioner":"x")", R"("storageclass.kubernetes.io/is-default-class":"true")");
  EXPECT_EQ(json::serialize(plan(claim("")).writes.at(0).body),
            R"({"spec":{"storageClassName":"c"}})");
  EXPECT_EQ(outcome(claim(R"(,"storageClassName":"")")), "FailedBinding");
}

TEST_F(ClaimPlans, ProvisionsOnTheSelectedNode) {
  const std::string in_class = R"(,"storageClassName":"c")";
  EXPECT_EQ(outcome(claim(in_class)), "ProvisioningFailed");
  storage_class(R"("provisioner":"kubus.io/local","volumeBindingMode":"WaitForFirstConsumer",)"
                R"("reclaimPolicy":"Retain")");
  node("n1");
  add(volume({.spec = in_class}));
  EXPECT_EQ(outcome(claim(in_class)), "WaitForFirstConsumer") << "the Pod's node decides";
  Plan p = plan(claim(in_class, R"("volume.kubernetes.io/selected-node":"n1")"));
  ASSERT_EQ(p.volume, "pvc-u1");
  const json::object& made = p.writes.at(0).body;
  EXPECT_TRUE(p.writes[0].create);
  EXPECT_EQ(made.at("spec").at("local").at("path"), "/disk/pvc-u1");
  EXPECT_EQ(made.at("spec").at("persistentVolumeReclaimPolicy"), "Retain");
  std::vector<codec::Problem> problems;
  auto bytes = codec::from_value(schema::builtin_kind("", "persistentvolumes"), made, &problems);
  ASSERT_TRUE(bytes && problems.empty());
  Object v = *Object::from(schema::builtin_kind("", "persistentvolumes"), Payload(*bytes));
  for (const auto& [host, good] : {std::pair("n1", true), {"n2", false}}) {
    auto label = [host = host](std::string_view) { return std::optional<std::string_view>(host); };
    EXPECT_EQ(storage::is_reachable(v, {host, label}), good);
  }
}

TEST_F(ClaimPlans, ADeletedNodeIsSelectedAgain) {
  storage_class(R"("provisioner":"kubus.io/local","volumeBindingMode":"WaitForFirstConsumer")");
  Plan p =
      plan(claim(R"(,"storageClassName":"c")", R"("volume.kubernetes.io/selected-node":"n1")"));
  EXPECT_EQ(json::serialize(p.writes.at(0).body),
            R"({"metadata":{"annotations":{"volume.kubernetes.io/selected-node":null}}})");
}

TEST_F(ClaimPlans, ImmediateProvisioningSpreadsVolumes) {
  storage_class(R"("provisioner":"kubus.io/local")");
  EXPECT_TRUE(plan(claim(R"(,"storageClassName":"c")")).retry) << "no node";
  node("n0", "False");
  node("n1");
  node("n2");
  add(volume({.name = "first", .meta = R"(,"labels":{"kubernetes.io/hostname":"n1"})"}));
  Plan p = plan(claim(R"(,"storageClassName":"c")"));
  EXPECT_EQ(p.writes.at(0).body.at("metadata").at("labels").at("kubernetes.io/hostname"), "n2");
}

TEST_F(ClaimPlans, RefusesWhatTheProvisionerLacks) {
  storage_class(R"("provisioner":"kubus.io/local")");
  node("n1");
  for (const char* spec : {R"(,"volumeMode":"Block")", R"(,"selector":{})",
                           R"(,"dataSource":{"kind":"X","name":"x"})"}) {
    EXPECT_EQ(outcome(claim(R"(,"storageClassName":"c")" + std::string(spec))),
              "ProvisioningFailed")
        << spec;
  }
}

TEST_F(ClaimPlans, LeavesOtherClassesToTheirProvisioner) {
  storage_class(R"("provisioner":"example.com/disk")");
  Plan p = plan(claim(R"(,"storageClassName":"c")"));
  EXPECT_EQ(p.report->reason, "ExternalProvisioning");
  EXPECT_EQ(p.writes.at(0)
                .body.at("metadata")
                .at("annotations")
                .at("volume.kubernetes.io/storage-provisioner"),
            "example.com/disk");
}

const std::string kWasBound = R"("pv.kubernetes.io/bind-completed":"yes")";

TEST_F(ClaimPlans, ABoundClaimWithoutItsVolumeIsLost) {
  Object c = claim(R"(,"volumeName":"v")", kWasBound, R"("phase":"Bound")");
  EXPECT_EQ(plan(c).writes.at(0).body.at("status").at("phase"), "Lost");
  EXPECT_EQ(outcome(c), "ClaimLost");
  add(volume({.spec = R"(,"claimRef":{"namespace":"d","name":"data","uid":"u0"})"}));
  EXPECT_EQ(outcome(c), "ClaimMisbound");
}

TEST_F(ClaimPlans, ExpandsTheVolumeWithTheClaim) {
  storage_class(R"("provisioner":"kubus.io/local","allowVolumeExpansion":true)");
  add(volume({.size = "1Gi",
              .spec = kOfClaim + R"(,"storageClassName":"c")",
              .meta = R"(,"annotations":{"pv.kubernetes.io/provisioned-by":"kubus.io/local"})"}));
  Plan p = plan(claim(R"(,"volumeName":"v")", kWasBound, R"("phase":"Bound")"));
  ASSERT_EQ(p.writes.size(), 2u);
  EXPECT_EQ(json::serialize(p.writes[0].body), R"({"spec":{"capacity":{"storage":"2Gi"}}})");
  EXPECT_EQ(p.writes[1].body.at("status").at("capacity").at("storage"), "2Gi");
  storage_class(R"("provisioner":"kubus.io/local")");
  EXPECT_TRUE(plan(claim(R"(,"volumeName":"v")", kWasBound, R"("phase":"Bound")")).writes.empty());
}

TEST_F(ClaimPlans, LeavesTheNewSizeOfACsiVolumeToItsResizerAndNode) {
  add(volume({.spec = kOfClaim + R"(,"csi":{"driver":"d","volumeHandle":"h"})"}));
  const char* status =
      R"("phase":"Bound","accessModes":["ReadWriteOnce"],"capacity":{"storage":"1Gi"})";
  EXPECT_TRUE(plan(claim(R"(,"volumeName":"v")", kWasBound, status)).writes.empty());
}

TEST_F(ClaimPlans, EphemeralClaimsBelongToTheirPod) {
  Object pod =
      make("", "pods",
           R"({"metadata":{"namespace":"d","name":"p","uid":"pu"},"spec":{"containers":[],)"
           R"("volumes":[{"name":"v","ephemeral":{"volumeClaimTemplate":{"metadata":)"
           R"({"labels":{"a":"b"}},"spec":{"accessModes":["ReadWriteOnce"]}}}}]}})");
  auto claims = storage::claims_of(pod);
  ASSERT_EQ(claims.size(), 1u);
  json::object made = ephemeral_claim(pod, claims[0]);
  made["metadata"].as_object()["namespace"] = "d";
  Object c = make("", "persistentvolumeclaims", json::serialize(made));
  EXPECT_EQ(c.name(), "p-v");
  EXPECT_EQ(c.label("a"), "b");
  EXPECT_TRUE(storage::is_owned_by(c, pod));
}

// ---- volumes ----

std::string next(const Object& v, const Object& claim, bool gone = false, bool node = true) {
  VolumePlan p = plan_volume({v, claim, gone, node, 0});
  if (p.confirm) return "confirm";
  if (p.remove) return "delete";
  if (p.writes.empty()) return "nothing";
  const json::object& body = p.writes[0].body;
  if (body.contains("status")) return std::string(body.at("status").at("phase").as_string());
  return json::serialize(body);
}

TEST(VolumePlans, Phases) {
  Object none, bound = claim(R"(,"volumeName":"v")"), unbound = claim("");
  EXPECT_EQ(next(volume({.status = "", .meta = kProtected}), none), "Available");
  EXPECT_EQ(next(volume({.meta = kProtected}), none), "nothing");
  EXPECT_EQ(next(volume({}), none),
            R"({"metadata":{"finalizers":["kubernetes.io/pv-protection"]}})");
  Object of_claim = volume({.spec = kOfClaim, .meta = kProtected});
  EXPECT_EQ(next(of_claim, bound), "Bound");
  EXPECT_EQ(next(of_claim, unbound), "nothing");
  EXPECT_EQ(next(of_claim, none), "confirm") << "the cache may be behind";
  EXPECT_EQ(next(of_claim, none, true), "Released");
  EXPECT_EQ(next(of_claim, claim(R"(,"volumeName":"other")")),
            R"({"spec":{"claimRef":null},"metadata":{"annotations":)"
            R"({"pv.kubernetes.io/bound-by-controller":null}}})");
}

TEST(VolumePlans, ReclaimPolicies) {
  auto released = [](const std::string& policy, const std::string& provisioner) {
    std::string annotations =
        provisioner.empty()
            ? ""
            : R"(,"annotations":{"pv.kubernetes.io/provisioned-by":")" + provisioner + "\"}";
    return next(volume({.spec = kOfClaim + R"(,"persistentVolumeReclaimPolicy":")" + policy + "\"",
                        .status = R"("phase":"Released")",
                        .meta = kProtected + annotations}),
                {}, true);
  };
  EXPECT_EQ(released("Retain", "kubus.io/local"), "nothing");
  EXPECT_EQ(released("Delete", "kubus.io/local"), "delete");
  EXPECT_EQ(released("Delete", "example.com/disk"), "nothing");
  EXPECT_EQ(released("Delete", ""), "Failed");
  EXPECT_EQ(released("Recycle", ""), "Failed");
}

TEST(VolumePlans, ProtectedWhileBound) {
  const std::string deleted =
      R"(,"deletionTimestamp":"2026-01-01T00:00:00Z","finalizers":["kubernetes.io/pv-protection",)"
      R"("kubus.io/directory"])";
  Object v = volume({.spec = kOfClaim, .status = R"("phase":"Bound")", .meta = deleted});
  EXPECT_EQ(next(v, claim(R"(,"volumeName":"v")")), "nothing");
  EXPECT_EQ(next(v, {}), "confirm");
  EXPECT_EQ(next(v, {}, true), R"({"metadata":{"finalizers":["kubus.io/directory"]}})");
  Object left = volume({.meta = R"(,"deletionTimestamp":"2026-01-01T00:00:00Z",)"
                                R"("finalizers":["kubus.io/directory"])"});
  EXPECT_EQ(next(left, {}), "nothing") << "the kubelet deletes the directory first";
  EXPECT_EQ(next(left, {}, false, false), R"({"metadata":{"finalizers":[]}})");
}

}  // namespace
}  // namespace kubus::controllers::volumes
