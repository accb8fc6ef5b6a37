// Requests of kubelets for certificates: approved if roles permit it, deleted when they are old.
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/pki/pki.h"
#include "services/common/host/pki/pod_keys.h"
#include "tests/components/controllers/world.h"

namespace kubus::controllers::testing {
namespace {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

// For system:node:n1 in the group system:nodes.
constexpr const char* kRequest =
    "-----BEGIN CERTIFICATE REQUEST-----\n"
    "MIHsMIGSAgEAMDAxFTATBgNVBAoMDHN5c3RlbTpub2RlczEXMBUGA1UEAwwOc3lz\n"
    "dGVtOm5vZGU6bjEwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAASCg5pWlJMI1KOv\n"
    "oNoC3pLG00Na5hLFQLfkzyEEdsxhW5IuDGqIc1Bq5sktATpsbReKapjRR5Vwpo/h\n"
    "PZT9lb6hoAAwCgYIKoZIzj0EAwIDSQAwRgIhAIR/e9deNKf6eWZUULl2/p4vh+kD\n"
    "tHA+o46UJJiTSkk4AiEA819HwtrDEyGAMUAg+On6mqzO0clx/z9DytBR8Nmey7M=\n"
    "-----END CERTIFICATE REQUEST-----\n";

struct Certificates : ::testing::Test {
  static store::StoreOptions with_key() {
    auto ca = pki::make_authority("test", 1'700'000'000);
    store::StoreOptions out;
    out.cluster_ca = ca->certificate_pem;
    out.ca_key = ca->key_pem;
    return out;
  }
  // Members of the group `requesters` may create requests.
  Certificates() {
    EXPECT_TRUE(w.api.create("clusterroles", "",
                             R"({"metadata":{"name":"request"},"rules":[{"verbs":["create"],)"
                             R"("apiGroups":["certificates.k8s.io"],)"
                             R"("resources":["certificatesigningrequests"]}]})"));
    EXPECT_TRUE(w.api.create("clusterrolebindings", "",
                             R"({"metadata":{"name":"request"},"subjects":[{"kind":"Group",)"
                             R"("name":"requesters"}],"roleRef":{"kind":"ClusterRole",)"
                             R"("name":"request"}})"));
  }
  // A request by a user through the gateway.
  void request(const std::string& name, const std::string& user,
               const std::string& signer = "kubernetes.io/kube-apiserver-client-kubelet") {
    auto request = store::testing::StoreWorld::request(wire::Verb::Create,
                                                       "certificatesigningrequests", "", name);
    request.operations[0]->object = store::testing::StoreWorld::encode(
        "certificatesigningrequests",
        {{"metadata", {{"name", name}}},
         {"spec",
          {{"signerName", signer},
           {"usages", {"client auth", "digital signature"}},
           {"request", codec::base64(as_bytes(std::string_view(kRequest)))}}}});
    request.on_behalf_of = std::make_unique<wire::IdentityT>();
    request.on_behalf_of->user = user;
    request.on_behalf_of->groups = {"requesters"};
    auto made = w.api.call(std::move(request), "gateway");
    ASSERT_TRUE(made) << made.message();
    w.run();
  }
  void bind(const std::string& user, const std::string& what) {
    std::string role = "system:certificates.k8s.io:certificatesigningrequests:" + what;
    ASSERT_TRUE(w.api.create(
        "clusterrolebindings", "",
        R"({"metadata":{"name":")" + what + R"("},"subjects":[{"kind":"User",)" + R"("name":")" +
            user + R"("}],"roleRef":{"kind":"ClusterRole",)" + R"("name":")" + role + R"("}})"));
  }
  bool issued(const std::string& name) {
    return !w.api.get("certificatesigningrequests", "", name).text("status.certificate").empty();
  }
  bool exists(const std::string& name) { return w.there("certificatesigningrequests", "", name); }

  World w{1, {"certificates"}, with_key()};
};

TEST_F(Certificates, OfNewKubeletsAreApprovedIfTheirCreatorMay) {
  request("first", "bootstrap");
  EXPECT_FALSE(issued("first"));
  bind("bootstrap", "nodeclient");
  w.run(minutes(2));
  EXPECT_TRUE(issued("first"));
  auto condition = w.api.get("certificatesigningrequests", "", "first").at("status.conditions");
  EXPECT_EQ(condition.at(0).at("reason"), "AutoApproved");
  request("second", "bootstrap");
  EXPECT_TRUE(issued("second"));
}

TEST_F(Certificates, OfKubeletsThatRenewTheirsNeedAnotherPermission) {
  bind("system:node:n1", "selfnodeclient");
  request("renewed", "system:node:n1");
  EXPECT_TRUE(issued("renewed"));
  request("foreign", "system:node:n2");
  EXPECT_FALSE(issued("foreign"));
}

TEST_F(Certificates, OfOtherClientsWaitForAPerson) {
  bind("jane", "nodeclient");
  request("person", "jane", "kubernetes.io/kube-apiserver-client");
  w.run(minutes(2));
  EXPECT_FALSE(issued("person"));
}

TEST_F(Certificates, TheirRequestsAreDeletedAfterAWhile) {
  bind("bootstrap", "nodeclient");
  request("decided", "bootstrap");
  request("waiting", "somebody");
  w.run(minutes(55));
  EXPECT_TRUE(exists("decided"));
  w.run(minutes(10));
  EXPECT_FALSE(exists("decided"));
  EXPECT_TRUE(exists("waiting"));
  w.run(hours(23));
  EXPECT_FALSE(exists("waiting"));
}

TEST_F(Certificates, RequestsOfPodsAreDeletedAfter15Minutes) {
  const std::string stub = codec::base64(pki::make_pod_key("ECDSAP521")->request);
  ASSERT_TRUE(w.api.create("podcertificaterequests", "default",
                           R"({"metadata":{"name":"a"},"spec":{"signerName":"example.com/ca",
      "podName":"a","podUID":"1","serviceAccountName":"a","serviceAccountUID":"2",
      "nodeName":"n1","nodeUID":"3","stubPKCS10Request":")" +
                               stub + R"("}})"));
  w.run(minutes(14));
  EXPECT_TRUE(w.there("podcertificaterequests", "default", "a"));
  w.run(minutes(2));
  EXPECT_FALSE(w.there("podcertificaterequests", "default", "a"));
}

}  // namespace
}  // namespace kubus::controllers::testing
