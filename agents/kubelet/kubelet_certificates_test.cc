// The certificate of a Pod over time.
#include "agents/kubelet/kubelet_fixture.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/os/files.h"
#include "services/common/host/pki/pki.h"

namespace kubus::kubelet {
namespace {

class KubeletCertificates : public KubeletTest {
 protected:
  KubeletCertificates() {
    store_.put(kind("serviceaccounts"), "default", json::parse(R"({"metadata":{"name":"web"}})"));
    create("a", R"({"serviceAccountName":"web","containers":[{"name":"c","image":"web:1"}],
        "volumes":[{"name":"v","projected":{"sources":[{"podCertificate":{
        "signerName":"example.com/ca","keyType":"ECDSAP384","certificateChainPath":"chain"}}]}}]})");
    world_.run_for(seconds(5));
  }

  // Answers the waiting request with a certificate to refresh in an hour. "": none waits.
  std::string issue() {
    const auto& requests = schema::builtin_kind("certificates.k8s.io", "podcertificaterequests");
    const int64_t now = host_.ports().clock.wall_seconds();
    for (const auto& [key, request] : store_.state().objects()) {
      if (request.kind() != requests) continue;
      json::value value = codec::to_value(requests, request.bytes());
      if (object_in(value, "status").contains("certificateChain")) continue;
      const std::string pem = "-----BEGIN CERTIFICATE REQUEST-----\n" +
                              string_in(value.at("spec"), "stubPKCS10Request") +
                              "\n-----END CERTIFICATE REQUEST-----\n";
      std::string chain = *pki::certify(*pki::make_authority("ca", now), pem,
                                        {.common_name = "a", .now_unix_seconds = now});
      value.as_object()["status"] = {{"conditions", json::parse(R"([{"type":"Issued"}])")},
                                     {"certificateChain", chain},
                                     {"beginRefreshAt", codec::format_time(now + 3600)}};
      store_.put(requests, "default", value);
      world_.run_for(seconds(5));
      return chain;
    }
    return "";
  }
  std::string volume() const {
    return dir_ + "/pods/" + std::string(store_.find(pod("a")).uid()) +
           "/volumes/kubernetes.io~projected/v";
  }
  std::string mounted() const { return read_or_empty(volume() + "/chain"); }
};

TEST_F(KubeletCertificates, ItIsRefreshedOnTimeAfterARestart) {
  const std::string first = issue();
  ASSERT_TRUE(becomes("a", "Running"));
  kubelet_.reset();
  start();
  world_.run_for(seconds(3500));
  EXPECT_EQ(issue(), "");
  world_.run_for(seconds(120));
  EXPECT_EQ(mounted(), first);
  const std::string second = issue();
  EXPECT_EQ(mounted(), second);
  EXPECT_EQ(container("a").at("restartCount"), 0);
}

TEST_F(KubeletCertificates, ItIsBackAfterARebootWithoutTheStore) {
  const std::string first = issue();
  ASSERT_TRUE(becomes("a", "Running"));
  kubelet_.reset();
  runtime_.wipe();
  std::filesystem::remove_all(volume());
  host_.set_connected(false);
  start();
  ASSERT_TRUE(world_.run_until([&] { return runtime_.running() == 1; }, seconds(60)));
  EXPECT_EQ(mounted(), first);
}

}  // namespace
}  // namespace kubus::kubelet
