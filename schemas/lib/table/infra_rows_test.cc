#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "schemas/lib/codec/codec.h"
#include "schemas/lib/table/table.h"

namespace kubus::table {
namespace {

namespace json = boost::json;

// The cells of an object, as kubectl shows them.
class Cells {
 public:
  Cells(const char* group, const char* resource, const char* text)
      : kind_(schema::builtin_kind(group, resource)) {
    auto bytes = codec::from_json(kind_, text, nullptr);
    EXPECT_TRUE(bytes) << bytes.error().message;
    row_ = RowBuilder(1'800'000'000).cells(Object::trusted(kind_, Payload(*std::move(bytes))));
  }

  std::string operator[](std::string_view column) const {
    for (size_t i = 0; i < kind_.columns.size(); ++i) {
      if (kind_.columns[i].name != column) continue;
      return row_[i].is_string() ? row_[i].as_string().c_str() : json::serialize(row_[i]);
    }
    return "no such column";
  }

 private:
  const schema::KindInfo& kind_;
  json::array row_;
};

TEST(InfraRows, TheAgeOfAStandbysCopy) {
  auto age_of = [](const char* text) {
    return Cells("kubus.io", "volumestandbys", text)["Copy Age"];
  };
  EXPECT_EQ(age_of("{}"), "<none>");
  EXPECT_EQ(age_of(R"({"status":{"phase":"Current"}})"), "<30s");
  EXPECT_EQ(age_of(R"({"status":{"phase":"Behind","copyTime":"2027-01-15T07:58:45Z"}})"), "75s");
}

TEST(InfraRows, Volumes) {
  Cells volume("", "persistentvolumes", R"({"metadata":{"name":"v"},"spec":{
      "capacity":{"storage":"5Gi"},"accessModes":["ReadWriteMany","ReadWriteOnce","ReadOnlyMany"],
      "persistentVolumeReclaimPolicy":"Retain","storageClassName":"slow","volumeMode":"Block",
      "claimRef":{"namespace":"shop","name":"data"}},"status":{"phase":"Bound"}})");
  EXPECT_EQ(volume["Capacity"], "5Gi");
  EXPECT_EQ(volume["Access Modes"], "RWO,ROX,RWX");
  EXPECT_EQ(volume["Status"], "Bound");
  EXPECT_EQ(volume["Claim"], "shop/data");
  EXPECT_EQ(volume["StorageClass"], "slow");
  EXPECT_EQ(volume["VolumeAttributesClass"], "<unset>");
  EXPECT_EQ(volume["VolumeMode"], "Block");
  Cells deleted("", "persistentvolumes", R"({"metadata":{"name":"v","annotations":{
      "volume.beta.kubernetes.io/storage-class":"old"},
      "deletionTimestamp":"2026-01-01T00:00:00Z"},"status":{"phase":"Released"}})");
  EXPECT_EQ(deleted["Status"], "Terminating");
  EXPECT_EQ(deleted["Claim"], "");
  EXPECT_EQ(deleted["Capacity"], "0");
  EXPECT_EQ(deleted["StorageClass"], "old");
}

TEST(InfraRows, AClaimHasTheSizeOfItsVolume) {
  Cells waiting("", "persistentvolumeclaims", R"({"metadata":{"name":"c"},"spec":{
      "accessModes":["ReadWriteOncePod"],"resources":{"requests":{"storage":"1Gi"}}},
      "status":{"phase":"Pending"}})");
  EXPECT_EQ(waiting["Capacity"], "");
  EXPECT_EQ(waiting["Access Modes"], "");
  Cells bound("", "persistentvolumeclaims", R"({"metadata":{"name":"c"},"spec":{"volumeName":"v"},
      "status":{"phase":"Bound","accessModes":["ReadWriteOncePod"],
      "capacity":{"storage":"2Gi"}}})");
  EXPECT_EQ(bound["Capacity"], "2Gi");
  EXPECT_EQ(bound["Access Modes"], "RWOP");
}

TEST(InfraRows, DefaultClassesAreMarked) {
  Cells storage("storage.k8s.io", "storageclasses", R"({"metadata":{"name":"a","annotations":{
      "storageclass.kubernetes.io/is-default-class":"true"}},"allowVolumeExpansion":true})");
  EXPECT_EQ(storage["Name"], "a (default)");
  EXPECT_EQ(storage["AllowVolumeExpansion"], "true");
  Cells ingress("networking.k8s.io", "ingressclasses", R"({"metadata":{"name":"a","annotations":{
      "ingressclass.kubernetes.io/is-default-class":"false"}},"spec":{"parameters":{
      "apiGroup":"example.com","kind":"Settings","name":"s"}}})");
  EXPECT_EQ(ingress["Name"], "a");
  EXPECT_EQ(ingress["Parameters"], "Settings.example.com/s");
}

TEST(InfraRows, Ingresses) {
  Cells plain("networking.k8s.io", "ingresses", R"({"metadata":{"name":"i"},"spec":{}})");
  EXPECT_EQ(plain["Hosts"], "*");
  EXPECT_EQ(plain["Address"], "");
  EXPECT_EQ(plain["Ports"], "80");
  EXPECT_EQ(plain["Class"], "<none>");
  Cells many("networking.k8s.io", "ingresses", R"({"metadata":{"name":"i"},"spec":{
      "tls":[{"hosts":["a.b"]}],"rules":[{"host":"a.b"},{"host":"c.d"},{"host":"e.f"},
      {"host":"g.h"},{"host":"i.j"}]},"status":{"loadBalancer":{"ingress":[
      {"ip":"192.0.2.7"},{"hostname":"lb.example.com"},{"ip":"192.0.2.5"}]}}})");
  EXPECT_EQ(many["Hosts"], "a.b,c.d,e.f + 2 more...");
  EXPECT_EQ(many["Address"], "192.0.2.5,192.0.2.7,lb.example.com");
  EXPECT_EQ(many["Ports"], "80, 443");
}

TEST(InfraRows, References) {
  Cells service("networking.k8s.io", "ipaddresses", R"({"metadata":{"name":"10.96.0.1"},"spec":{
      "parentRef":{"resource":"services","namespace":"default","name":"kubernetes"}}})");
  EXPECT_EQ(service["ParentRef"], "services/default/kubernetes");
  Cells other("networking.k8s.io", "ipaddresses", R"({"metadata":{"name":"10.96.0.1"},"spec":{
      "parentRef":{"group":"example.com","resource":"gateways","name":"g"}}})");
  EXPECT_EQ(other["ParentRef"], "gateways.example.com/g");
}

TEST(InfraRows, PriorityLevels) {
  Cells exempt("flowcontrol.apiserver.k8s.io", "prioritylevelconfigurations",
               R"({"metadata":{"name":"exempt"},"spec":{"type":"Exempt"}})");
  EXPECT_EQ(exempt["NominalConcurrencyShares"], "<none>");
  EXPECT_EQ(exempt["Queues"], "<none>");
  Cells limited("flowcontrol.apiserver.k8s.io", "prioritylevelconfigurations",
                R"({"metadata":{"name":"l"},"spec":{"type":"Limited","limited":{
                "nominalConcurrencyShares":0,"limitResponse":{"type":"Queue",
                "queuing":{"queues":64,"handSize":8,"queueLengthLimit":50}}}}})");
  EXPECT_EQ(limited["NominalConcurrencyShares"], "0");
  EXPECT_EQ(limited["HandSize"], "8");
  Cells schema("flowcontrol.apiserver.k8s.io", "flowschemas", R"({"metadata":{"name":"s"},
      "status":{"conditions":[{"type":"Dangling","status":"False"}]}})");
  EXPECT_EQ(schema["MissingPL"], "False");
}

TEST(InfraRows, ClaimsForDevices) {
  auto state = [](const char* more) {
    std::string text = R"({"metadata":{"name":"c")" + std::string(more) + "}";
    return Cells("resource.k8s.io", "resourceclaims", text.c_str())["State"];
  };
  EXPECT_EQ(state("}"), "pending");
  EXPECT_EQ(state(R"(},"status":{"allocation":{},"reservedFor":[{"uid":"u"}]})"),
            "allocated,reserved");
  EXPECT_EQ(state(R"(,"deletionTimestamp":"2026-01-01T00:00:00Z"},"status":{"allocation":{}})"),
            "deleted,allocated");
}

}  // namespace
}  // namespace kubus::table
