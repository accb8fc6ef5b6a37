#include <gmock/gmock.h>

#include "schemas/lib/options/program.h"
#include "services/common/host/pki/pki.h"
#include "services/store/kinds/testing.h"

namespace kubus::store::kinds {
namespace {

using testing::HasSubstr;

constexpr int64_t kDay = 86400;

class OwnCredential : public testing::Test {
 protected:
  void SetUp() override {
    ctx_.cluster_ca = ca_.certificate_pem;
    ctx_.cluster_ca_key = ca_.key_pem;
    stored_ = {{"metadata", {{"name", "b"}, {"annotations", {{"kubus.io/release", version()}}}}},
               {"spec",
                {{"address", "10.0.0.2"},
                 {"passwordHash", "$2b$04$KBCwKxOzLha2MUDgW0PjXe/hE/UCO9qF89dOydoHjSwxcHev5LRn."},
                 {"request", new_request()}}}};
    ASSERT_TRUE(admit_create(ctx_, stored_));
    ctx_.actor = "kubelet:b";
  }
  static json::value new_request() { return json::value(pki::make_request("b")->certificate_pem); }
  // Returns the error's message.
  std::string change(std::string_view pointer, json::value to) {
    json::object after = with(stored_, pointer, std::move(to)).as_object();
    if (Status s = admit_update(ctx_, stored_, after); !s) return s.error().message;
    stored_ = after;
    return "";
  }

  World world_;
  Context ctx_ = world_.context(World::kind("kubus.io", "NodeCredential"));
  pki::KeyPair ca_ = *pki::make_authority("ca", ctx_.now_unix_seconds);
  json::object stored_;
};

TEST_F(OwnCredential, IsRenewedForAYearUnlessItHasExpired) {
  ctx_.now_unix_seconds += 364 * kDay;
  EXPECT_EQ(change("/spec/request", new_request()), "");
  EXPECT_EQ(pki::end_of(std::string(text_in(object_in(stored_, "status"), "certificate"))),
            ctx_.now_unix_seconds + 365 * kDay);
  ctx_.now_unix_seconds += 366 * kDay;
  EXPECT_THAT(change("/spec/request", new_request()), HasSubstr("has expired"));
}

TEST_F(OwnCredential, IsNotRenewedWithoutTheKeyOfTheCa) {
  ctx_.cluster_ca_key = "";
  EXPECT_THAT(change("/spec/request", new_request()), HasSubstr("pki/ca.key"));
}

TEST_F(OwnCredential, CannotPoseAsTheApi) {
  std::string certificate(text_in(object_in(stored_, "status"), "certificate"));
  EXPECT_TRUE(pki::covers(certificate, {.ip_addresses = {"10.0.0.2"}}));
  EXPECT_FALSE(pki::covers(certificate, {.dns_names = {"b"}}));
  for (const char* address : {"10.96.0.1", "127.0.0.1"}) {
    json::object other = with(stored_, "/spec/address", address).as_object();
    Status created = admit_create(ctx_, other);
    ASSERT_FALSE(created) << address;
    EXPECT_THAT(created.error().message, HasSubstr("that of the API"));
  }
}

TEST_F(OwnCredential, CannotPoseAsAFirstMachineWithoutANode) {
  world_.lookup.put(
      "Endpoints", "default", "kubernetes",
      json::object{{"metadata", {{"annotations", {{"kubus.io/first-machine", "10.0.0.1"}}}}}});
  json::object other = with(stored_, "/spec/address", "10.0.0.1").as_object();
  Status created = admit_create(ctx_, other);
  ASSERT_FALSE(created);
  EXPECT_THAT(created.error().message, HasSubstr("that of the first machine"));
}

TEST_F(OwnCredential, MovesOnlyToAFreeAddressOfItsNetwork) {
  auto move_to = [&](const char* address) {
    json::object spec = object_in(stored_, "spec");
    spec["address"] = address;
    spec["request"] = new_request();
    return change("/spec", spec);
  };
  world_.lookup.put("Endpoints", "default", "kubernetes",
                    json::object{{"metadata",
                                  {{"annotations",
                                    {{"kubus.io/first-machine", "10.0.0.1"},
                                     {"kubus.io/api-names", "api.example,10.0.0.9"}}}}}});
  EXPECT_THAT(move_to("10.0.0.77"), HasSubstr("an administrator must allow"));
  make_object(make_object(stored_, "metadata"), "annotations")["kubus.io/may-change-address"] =
      "true";
  EXPECT_THAT(move_to("10.0.0.9"), HasSubstr("an administrator must allow"));
  EXPECT_THAT(move_to("10.0.0.1"), HasSubstr("that of the first machine"));
  EXPECT_THAT(move_to("10.0.1.2"), HasSubstr("an administrator must allow"));
  EXPECT_EQ(move_to("10.0.0.77"), "");
  std::string certificate(text_in(object_in(stored_, "status"), "certificate"));
  EXPECT_TRUE(pki::covers(certificate, {.ip_addresses = {"10.0.0.77"}}));
  EXPECT_FALSE(pki::covers(certificate, {.ip_addresses = {"10.0.0.2"}}));
}

TEST_F(OwnCredential, GivesNoFurtherRights) {
  auto refused = HasSubstr("can change only");
  EXPECT_THAT(change("/spec/address", "10.0.0.1"), refused);
  EXPECT_THAT(change("/spec/ingress", true), refused);
  EXPECT_THAT(change("/metadata/finalizers", json::array{"example.com/stay"}), refused);
}

}  // namespace
}  // namespace kubus::store::kinds
