// Tests reviews, which are answered and not stored, and the approval of certificate requests.
#include <gmock/gmock.h>

#include <boost/json/serialize.hpp>
#include <fstream>

#include "schemas/lib/base/testing/source_path.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/pki/pki.h"
#include "services/store/testing/users_of_api.h"

namespace kubus::store::testing {
namespace {

using ::testing::HasSubstr;

constexpr const char* kReadPods = R"({"verbs":["get"],"apiGroups":[""],"resources":["pods"]})";

struct Reviews : ::testing::Test {
  ApiWorld w;
};

TEST_F(Reviews, SayWhatAUserMayDo) {
  w.grant("jane", "default", "reader", kReadPods);
  auto ask = [&](const char* verb) {
    return w.create(
        "subjectaccessreviews", "",
        std::string(
            R"({"spec":{"user":"jane","resourceAttributes":{"namespace":"default","resource":"pods","verb":")") +
            verb + "\"}}}");
  };
  uint64_t before = w.store().state().committed().revision().value();
  Got yes = ask("get");
  ASSERT_TRUE(yes) << yes.message();
  EXPECT_EQ(yes.at("status").at("allowed"), true);
  EXPECT_EQ(yes.text("status.reason"),
            "RBAC: allowed by RoleBinding \"reader/default\" of Role \"reader\"");
  EXPECT_EQ(ask("delete").at("status").at("allowed"), false);
  EXPECT_EQ(w.store().state().committed().revision().value(), before) << "nothing is stored";
  EXPECT_EQ(w.create("subjectaccessreviews", "", R"({"spec":{"user":"jane"}})").code(),
            Code::kInvalid);
}

TEST_F(Reviews, AnswerEveryUserAboutItself) {
  Got who = w.create_as("jane", "selfsubjectreviews", "", "{}");
  ASSERT_TRUE(who) << who.message();
  EXPECT_EQ(who.text("status.userInfo.username"), "jane");
  const char* url = R"({"spec":{"nonResourceAttributes":{"path":"/apis/apps","verb":"get"}}})";
  EXPECT_EQ(w.create_as("jane", "selfsubjectaccessreviews", "", url).at("status").at("allowed"),
            true);
  w.grant("jane", "default", "reader", kReadPods);
  Got rules =
      w.create_as("jane", "selfsubjectrulesreviews", "", R"({"spec":{"namespace":"default"}})");
  ASSERT_TRUE(rules) << rules.message();
  EXPECT_THAT(boost::json::serialize(rules.at("status.resourceRules")),
              HasSubstr(R"({"verbs":["get"],"apiGroups":[""],"resources":["pods"]})"));
  EXPECT_EQ(w.create_as("jane", "subjectaccessreviews", "", url).code(), Code::kForbidden);
}

TEST_F(Reviews, OfATokenWithoutKeysFail) {
  Got review = w.create("tokenreviews", "", R"({"spec":{"token":"x"}})");
  ASSERT_TRUE(review) << review.message();
  EXPECT_NE(review.at("status.authenticated"), true);
}

struct Certificates : ::testing::Test {
  static StoreOptions options() {
    auto ca = pki::make_authority("test", 1'700'000'000);
    StoreOptions out;
    out.cluster_ca = ca->certificate_pem;
    out.ca_key = ca->key_pem;
    return out;
  }
  std::string request(const char* usage) {
    std::ifstream in(source_path("tests/kubernetes/oracle/data/request.pem"));
    std::string pem(std::istreambuf_iterator<char>(in), {});
    return R"({"metadata":{"name":"jane"},"spec":{"signerName":"kubernetes.io/kube-apiserver-client","usages":[")" +
           std::string(usage) + R"("],"request":")" + codec::base64(as_bytes(pem)) + "\"}}";
  }
  Got approve() {
    return w.patch(
        "certificatesigningrequests", "", "jane",
        R"({"status":{"conditions":[{"type":"Approved","status":"True","reason":"Test"}]}})",
        "approval");
  }
  StoreWorld w{1, options()};
};

TEST_F(Certificates, AreIssuedWhenTheirRequestsAreApproved) {
  Got created = w.create("certificatesigningrequests", "", request("client auth"));
  ASSERT_TRUE(created) << created.message();
  EXPECT_EQ(created.text("spec.username"), "admin");
  Got status =
      w.patch("certificatesigningrequests", "", "jane",
              R"({"status":{"conditions":[{"type":"Approved","status":"True"}]}})", "status");
  EXPECT_EQ(status.text("status.certificate"), "") << "the status doesn't approve";
  Got approved = approve();
  ASSERT_TRUE(approved) << approved.message();
  auto pem = codec::from_base64(approved.text("status.certificate"));
  ASSERT_TRUE(pem);
  EXPECT_THAT(std::string(as_text(*pem)), HasSubstr("BEGIN CERTIFICATE"));
}

TEST_F(Certificates, KeepOtherConditionsThatAreSentToTheirApproval) {
  ASSERT_TRUE(w.create("certificatesigningrequests", "", request("client auth")));
  Got got = w.patch("certificatesigningrequests", "", "jane",
                    R"({"status":{"conditions":[{"type":"Seen","status":"True"}]}})", "approval");
  ASSERT_TRUE(got) << got.message();
  EXPECT_THAT(boost::json::serialize(got.at("status.conditions")), HasSubstr("Seen"));
  EXPECT_EQ(got.text("status.certificate"), "");
}

TEST_F(Certificates, AreNotIssuedForOtherUsages) {
  ASSERT_TRUE(w.create("certificatesigningrequests", "", request("server auth")));
  Got approved = approve();
  ASSERT_TRUE(approved) << approved.message();
  EXPECT_EQ(approved.text("status.certificate"), "");
  EXPECT_THAT(boost::json::serialize(approved.at("status.conditions")), HasSubstr("Failed"));
}

}  // namespace
}  // namespace kubus::store::testing
