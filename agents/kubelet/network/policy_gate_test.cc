// The start of Pods beside a proxy that is late, down or outdated, and without a store.
#include "agents/kubelet/network/policy_gate.h"

#include "agents/kubelet/kubelet_fixture.h"
#include "services/common/host/node/kept_file.h"
#include "services/common/host/os/files.h"

namespace kubus::kubelet {
namespace {

class KubeletPolicies : public KubeletTest {
 protected:
  KubeletPolicies() {
    kubelet_.reset();
    start_with_proxy();
  }

  void start_with_proxy() {
    KubeletOptions o;
    o.client = {.cluster = ClusterName("c"), .actor = Actor("kubelet:n1")};
    o.node = {"n1", "192.0.2.1", "v1", {.hostname = "n1", .architecture = "amd64"}};
    o.state_dir = o.proxy_state_dir = dir_;
    o.enforced_file = dir_ + "/enforced";
    kubelet_ = std::make_unique<Kubelet>(host_.ports(), runtime_, network_, o);
  }
  // The bus answers afterwards, and the store doesn't.
  void boot_alone() {
    kubelet_.reset();
    runtime_.wipe();
    std::filesystem::remove(dir_ + "/enforced");
    store_.away(true);
    start_with_proxy();
  }
  void select_all() {
    store_.put(schema::builtin_kind("networking.k8s.io", "networkpolicies"), "default",
               json::parse(R"({"metadata":{"name":"p"},"spec":{"podSelector":{}}})"));
  }
  void create_web() { create("web", R"({"containers":[{"name":"c","image":"web:1"}]})"); }
  std::string uid() const { return std::string(store_.find(pod("web")).uid()); }
  pod_network::AddressedPods reported(bool selected) const {
    std::string address = store_.find(pod("web")).field("status.podIP").value_or("");
    return {{uid(), {sorted_addresses({address}), selected}}};
  }
  pod_network::AddressedPods recorded() const {
    return pod_network::decode_addressed_pods(read_or_empty(dir_ + pod_network::kPodAddressesFile))
        .value_or(pod_network::AddressedPods());
  }
  void enforce(const pod_network::AddressedPods& pods) {
    ASSERT_TRUE(write_in_place(dir_ + "/enforced", pod_network::encode_addressed_pods(pods)));
  }
  bool starts_within(int time) {
    size_t before = runtime_.done().size();
    auto started = [&] {
      return std::ranges::any_of(done_since(before),
                                 [](const std::string& done) { return done.starts_with("start"); });
    };
    return world_.run_until(started, seconds(time));
  }
  void run_selected() {
    select_all();
    create_web();
    ASSERT_FALSE(starts_within(3));
    enforce(reported(true));
    ASSERT_TRUE(starts_within(2));
    world_.run_for(seconds(3));
  }
};

TEST_F(KubeletPolicies, WithoutPoliciesAPodNeedsNoProxyAndNoStoreAfterABoot) {
  create_web();
  EXPECT_TRUE(starts_within(2));
  world_.run_for(seconds(3));
  EXPECT_EQ(recorded(), reported(false));
  boot_alone();
  EXPECT_TRUE(starts_within(13)) << "only the first reads wait for their timeout";
}

TEST_F(KubeletPolicies, ASelectedPodWaitsForRulesWithItsAddressAndItsPolicy) {
  select_all();
  create_web();
  EXPECT_TRUE(waits_for("web", "enforces NetworkPolicies"));
  pod_network::AddressedPod own = reported(true).at(uid());
  for (const pod_network::AddressedPods& outdated :
       {pod_network::AddressedPods(), reported(false), pod_network::AddressedPods{{"former", own}},
        pod_network::AddressedPods{{uid(), {sorted_addresses({"10.0.0.99"}), true}}}}) {
    enforce(outdated);
    EXPECT_FALSE(starts_within(15)) << pod_network::encode_addressed_pods(outdated);
  }
  enforce(reported(true));
  EXPECT_TRUE(starts_within(2));
}

TEST_F(KubeletPolicies, AConfinedPodWaitsForItsRulesAlsoAfterABoot) {
  store_.put(
      schema::builtin_kind("", "namespaces"), "",
      json::parse(R"({"metadata":{"name":"default","labels":{"kubus.io/confined":"true"}}})"));
  create_web();
  ASSERT_FALSE(starts_within(3));
  pod_network::AddressedPods rules = reported(true);
  enforce(rules);
  EXPECT_FALSE(starts_within(15)) << "the proxy has missed the label";
  rules[uid()] = {rules[uid()].addresses, false, true};
  enforce(rules);
  EXPECT_TRUE(starts_within(2));
  world_.run_for(seconds(3));
  boot_alone();
  EXPECT_FALSE(starts_within(30));
  enforce({});
  EXPECT_FALSE(starts_within(30));
  EXPECT_TRUE(recorded()[uid()].confined);
  enforce(recorded());
  EXPECT_TRUE(starts_within(2));
}

TEST_F(KubeletPolicies, AWaitingPodStartsOnceItsPolicyIsDeleted) {
  select_all();
  create_web();
  ASSERT_FALSE(starts_within(3));
  store_.erase({&schema::builtin_kind("networking.k8s.io", "networkpolicies"), "default", "p"});
  EXPECT_TRUE(starts_within(12));
}

TEST_F(KubeletPolicies, AContainerRestartsWithoutTheProxy) {
  run_selected();
  std::filesystem::remove(dir_ + "/enforced");
  runtime_.end("c", 1);
  EXPECT_TRUE(starts_within(5));
}

TEST_F(KubeletPolicies, AfterABootASelectedPodTrustsNoOutdatedCopyOfTheRules) {
  run_selected();
  boot_alone();
  EXPECT_FALSE(starts_within(30));
  enforce({});
  EXPECT_FALSE(starts_within(30));
  enforce(recorded());
  EXPECT_TRUE(starts_within(2));
}

TEST_F(KubeletPolicies, APolicyForARunningPodIsRecorded) {
  create_web();
  ASSERT_TRUE(becomes("web", "Running"));
  enforce(reported(true));
  world_.run_for(seconds(3));
  EXPECT_EQ(recorded(), reported(true));
  enforce({});
  world_.run_for(seconds(3));
  EXPECT_EQ(recorded(), reported(false));
}

TEST_F(KubeletPolicies, APodOfAnEarlierReleaseKeepsItsAddressAndWaitsForTheKeptRules) {
  create_web();
  ASSERT_TRUE(becomes("web", "Running"));
  world_.run_for(seconds(3));
  std::filesystem::remove(dir_ + pod_network::kPodAddressesFile);
  ASSERT_TRUE(agents::write_kept_file(dir_ + pod_network::kKeptPoliciesFile, "rules"));
  boot_alone();
  EXPECT_EQ(recorded(), reported(false));
  EXPECT_FALSE(starts_within(30));
  enforce({});
  EXPECT_TRUE(starts_within(2));
}

TEST_F(KubeletPolicies, TheAddressOfAPodThatHasFinishedOrVanishedIsFree) {
  create("job", R"({"restartPolicy":"Never","containers":[{"name":"j","image":"web:1"}]})");
  create_web();
  ASSERT_TRUE(becomes("web", "Running") && becomes("job", "Running"));
  runtime_.end("j", 0);
  world_.run_for(seconds(5));
  EXPECT_EQ(recorded(), reported(false));
  kubelet_.reset();
  runtime_.wipe();
  std::filesystem::remove_all(dir_ + "/pods/" + uid());
  std::filesystem::remove_all(dir_ + "/known");
  store_.erase(pod("web"));
  start_with_proxy();
  world_.run_for(seconds(5));
  EXPECT_TRUE(recorded().empty());
}

TEST(RulesCover, NoPodAtTheAddressOfAnother) {
  std::vector<ip::Address> addresses = sorted_addresses({"fd00::2", "10.0.0.2"});
  StartingPod open{"new", addresses, false}, unknown{"new", addresses};
  EnforcedRules former{pod_network::AddressedPods{{"old", {{addresses[1]}, false}}}};
  EnforcedRules others{pod_network::AddressedPods{{"old", {sorted_addresses({"10.0.0.3"}), true}}}};
  EXPECT_FALSE(rules_cover(open, former));
  EXPECT_TRUE(rules_cover(open, others));
  EXPECT_FALSE(rules_cover(unknown, others));
  EXPECT_TRUE(rules_cover(unknown, {pod_network::AddressedPods{{"new", {addresses, false}}}}));
}

}  // namespace
}  // namespace kubus::kubelet
