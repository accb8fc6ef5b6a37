// Tests the phases of a VolumeMove with a complete store. The test writes the source's reports.
#include <fmt/format.h>

#include "schemas/lib/codec/codec.h"
#include "tests/components/controllers/world.h"

namespace kubus::controllers::testing {
namespace {

using store::testing::Got;

struct Moves : ::testing::Test {
  Moves() {
    for (const char* node : {"a", "b"}) {
      must(w.api.create(
          "nodes", "",
          fmt::format(
              R"({{"metadata":{{"name":"{0}","labels":{{"kubernetes.io/hostname":"{0}"}},"annotations":)"
              R"({{"kubus.io/moves-volumes":"yes","kubus.io/volumes-directory":"/{0}/volumes"}}}}}})",
              node)));
      must(w.api.patch("nodes", "", node, R"({"spec":{"taints":null}})"));
      set_ready(node, "True");
    }
    must(w.api.create("storageclasses", "",
                      R"({"metadata":{"name":"disk"},"provisioner":"kubus.io/local"})"));
    claim("data");
  }
  void must(const Got& got) {
    EXPECT_TRUE(got) << got.message();
    w.run(std::chrono::seconds(2));
  }
  void set_ready(const char* node, const std::string& status) {
    must(w.api.patch(
        "nodes", "", node,
        R"({"status":{"allocatable":{"pods":"9"},"conditions":[{"type":"Ready","status":")" +
            status + "\"}]}}",
        "status"));
  }
  void claim(const std::string& name) {
    must(w.api.create("persistentvolumeclaims", "default",
                      R"({"metadata":{"name":")" + name +
                          R"(","annotations":{"volume.kubernetes.io/selected-node":"a"}},"spec":{)"
                          R"("storageClassName":"disk","accessModes":["ReadWriteOnce"],)"
                          R"("resources":{"requests":{"storage":"1Gi"}}}})"));
  }
  void pod(const std::string& name, const std::string& node) {
    must(w.api.create(
        "pods", "default",
        R"({"metadata":{"name":")" + name + R"("},"spec":{"nodeName":")" + node +
            R"(","containers":[{"name":"c","image":"i"}],)"
            R"("volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"data"}}]}})"));
  }
  void start(const std::string& spec = R"("claim":"data","force":true,"gracePeriodSeconds":0)") {
    must(w.api.create("volumemoves", "default",
                      R"({"metadata":{"name":"m"},"spec":{"to":["b"],)" + spec + "}}"));
  }
  Got write(const std::string& status, const char* actor) {
    return w.api.patch("volumemoves", "default", "m", R"({"status":)" + status + "}", "status",
                       actor);
  }
  Got report(const char* state, int attempt = 1, const char* actor = "kubelet:a") {
    return write(fmt::format(R"({{"copy":{{"state":"{}","attempt":{}}}}})", state, attempt), actor);
  }
  Got bind(const std::string& name, const std::string& node) {
    auto request = w.api.request(wire::Verb::Create, "pods", "default", name);
    request.operations[0]->subresource = "binding";
    request.operations[0]->object = *codec::from_value(
        schema::builtin_kind("", "Binding"),
        {{"metadata", {{"name", name}}}, {"target", {{"kind", "Node"}, {"name", node}}}}, nullptr);
    return w.api.call(std::move(request));
  }
  std::string status(const std::string& field) {
    return w.api.get("volumemoves", "default", "m").text("status." + field);
  }
  size_t volumes_on_target() {
    return w.api.list("persistentvolumes", "", "kubernetes.io/hostname=b").items.size();
  }

  World w{1, {"volumes", "volumemoves"}};
};

TEST_F(Moves, OnlyTheSourceProvesTheStop) {
  pod("one", "a");
  pod("two", "a");
  start();
  EXPECT_EQ(report("Verified").code(), Code::kConflict);
  must(report("Copied"));
  EXPECT_EQ(w.names("pods", "default"), Names());
  set_ready("a", "Unknown");
  pod("next", "");
  EXPECT_EQ(bind("next", "a").code(), Code::kConflict);
  EXPECT_EQ(report("Verified", 1, "kubelet:b").code(), Code::kForbidden);
  EXPECT_EQ(write(R"({"phase":"Succeeded"})", "kubelet:a").code(), Code::kForbidden);
  EXPECT_EQ(write(R"({"phase":"Succeeded"})", "controllers").code(), Code::kConflict);
  EXPECT_EQ(volumes_on_target(), 0u);
  w.crash();
  w.start();
  must(report("Verified"));
  EXPECT_EQ(volumes_on_target(), 1u) << status("message");
  EXPECT_EQ(bind("next", "a").code(), Code::kConflict);
  must(bind("next", "b"));
}

TEST_F(Moves, AnInterruptedPauseEndsAndItsProofExpires) {
  start();
  for (int attempt = 1; attempt <= 3; ++attempt) {
    must(report("Copied", attempt));
    w.run(std::chrono::seconds(40));
    ASSERT_EQ(status("phase"), "Stopping");
    EXPECT_EQ(report("Verified", attempt - 1).code(), Code::kConflict);
    must(report("Interrupted", attempt));
  }
  EXPECT_EQ(status("phase"), "Failed");
}

struct Conversions : Moves {
  Conversions() {
    must(w.api.create("storageclasses", "",
                      R"({"metadata":{"name":"pooled"},"provisioner":"kubus.io/local",)"
                      R"("parameters":{"snapshots":"true"}})"));
    equip("a", 4);
  }
  void equip(const char* node, int64_t gibibytes, const char* moves = "yes,pools") {
    must(w.api.patch("nodes", "", node,
                     fmt::format(R"({{"metadata":{{"annotations":{{"kubus.io/pool-bytes":"{}",)"
                                 R"("kubus.io/moves-volumes":"{}"}}}}}})",
                                 gibibytes << 30, moves)));
  }
  // Returns the message of the new move.
  std::string order(const std::string& spec) {
    (void)w.api.remove("volumemoves", "default", "m");
    must(w.api.create("volumemoves", "default",
                      R"({"metadata":{"name":"m"},"spec":{"claim":"data",)" + spec + "}}"));
    return status("message");
  }
  std::string convert(const std::string& name) {
    return order(R"("convert":{"storageClassName":")" + name + "\"}");
  }
  void finish() {
    must(report("Copied"));
    must(report("Verified"));
    EXPECT_EQ(status("phase"), "Succeeded") << status("message");
  }
  Got data() { return w.api.get("persistentvolumeclaims", "default", "data"); }
  std::string folder_of(const std::string& volume) {
    const std::string path = w.api.get("persistentvolumes", "", volume).text("spec.local.path");
    return path.substr(0, path.rfind('/'));
  }
  std::string folder() { return folder_of(data().text("spec.volumeName")); }
  std::string old_folder() {
    return folder_of("moved-" + w.api.get("volumemoves", "default", "m").text("metadata.uid") +
                     "-0");
  }
};

TEST_F(Conversions, TheSwitchChangesClassAndDirectory) {
  convert("pooled");
  EXPECT_EQ(data().text("spec.storageClassName"), "disk");
  finish();
  EXPECT_EQ(data().text("spec.storageClassName"), "pooled");
  EXPECT_EQ(folder(), "/a/pool/volumes");
  EXPECT_EQ(old_folder(), "/a/volumes");
  convert("disk");
  finish();
  EXPECT_EQ(folder(), "/a/volumes");
  EXPECT_EQ(old_folder(), "/a/pool/volumes");
}

TEST_F(Conversions, TwoDoNotGetTheSameShare) {
  claim("other");
  must(w.api.create("volumemoves", "default",
                    R"({"metadata":{"name":"first"},)"
                    R"("spec":{"claim":"other","convert":{"storageClassName":"pooled"}}})"));
  EXPECT_TRUE(convert("pooled").starts_with("the pool of node a has"));
}

TEST_F(Conversions, NothingElseChangesTheClass) {
  convert("pooled");
  finish();
  auto change = [&](const std::string& more) {
    return w.api
        .patch("persistentvolumeclaims", "default", "data",
               R"({"spec":{"storageClassName":"disk"})" + more + "}")
        .code();
  };
  EXPECT_EQ(change(""), Code::kInvalid);
  EXPECT_EQ(change(R"(,"metadata":{"annotations":{"kubus.io/converted-by":"x"}})"),
            Code::kForbidden);
}

TEST_F(Conversions, AnEarlierReleaseTakesNoPart) {
  equip("a", 4, "yes");
  EXPECT_TRUE(convert("pooled").ends_with("`kubus upgrade`"));
  equip("a", 4);
  convert("pooled");
  must(report("Copied"));
  w.crash();
  must(report("Verified"));
  EXPECT_EQ(write(R"({"phase":"Succeeded"})", "controllers").code(), Code::kConflict);
  w.start();
}

TEST_F(Conversions, APooledClaimNeedsAShareUntilTheSwitch) {
  convert("pooled");
  finish();
  equip("b", 4);
  order(R"("to":["b"])");
  must(report("Copied"));
  equip("b", 2);
  must(report("Verified"));
  EXPECT_EQ(status("reason"), "Refused");
  equip("b", 4);
  order(R"("to":["b"])");
  finish();
  EXPECT_EQ(folder(), "/b/pool/volumes");
}

TEST_F(Moves, APauseHasALimit) {
  start();
  must(report("Copied"));
  w.run(std::chrono::seconds(601));
  EXPECT_EQ(status("reason"), "PauseTooLong");
}

TEST_F(Moves, TheCopyOutlastsADeadSource) {
  start();
  must(report("Copied"));
  set_ready("a", "Unknown");
  w.run(std::chrono::seconds(601));
  EXPECT_EQ(status("phase"), "Stopping");
  must(w.api.remove("nodes", "", "a"));
  EXPECT_EQ(status("reason"), "SourceRemoved");
}

TEST_F(Moves, TheOldFilesOutlastADeadTarget) {
  start();
  must(report("Copied"));
  must(report("Verified"));
  auto expired = [&] {
    Names all = w.names("persistentvolumes", "");
    return !w.api.get("persistentvolumes", "", *all.begin())
                .text("metadata.deletionTimestamp")
                .empty();
  };
  set_ready("b", "Unknown");
  w.run(std::chrono::hours(25));
  EXPECT_FALSE(expired());
  set_ready("b", "True");
  w.run(std::chrono::hours(1));
  EXPECT_TRUE(expired());
}

TEST_F(Moves, NoSwitchFollowsARestore) {
  start();
  must(report("Copied"));
  w.crash();
  must(report("Verified"));
  must(w.api.patch(
      "namespaces", "", "kube-system",
      R"({"metadata":{"annotations":{"kubus.io/restored-at":"2026-01-01T00:00:00Z"}}})"));
  EXPECT_EQ(write(R"({"phase":"Succeeded"})", "controllers").code(), Code::kConflict);
  w.start();
  w.run();
  EXPECT_EQ(status("reason"), "Restored");
}

TEST_F(Moves, TheDeletionOfTheClaimEndsIt) {
  start();
  must(w.api.remove("persistentvolumeclaims", "default", "data"));
  EXPECT_EQ(status("reason"), "Cancelled");
}

TEST_F(Moves, RefusesABarePodAndAnOlderNode) {
  pod("bare", "a");
  start(R"("claim":"data")");
  EXPECT_TRUE(status("message").starts_with("pod/bare has no controller"));
  must(w.api.remove("volumemoves", "default", "m"));
  must(w.api.patch("nodes", "", "b",
                   R"({"metadata":{"annotations":{"kubus.io/moves-volumes":null}}})"));
  start();
  EXPECT_TRUE(status("message").ends_with("`kubus upgrade`"));
}

TEST_F(Moves, TheClaimsOfAWorkloadWithoutPodsStayTogether) {
  claim("wal");
  claim("other");
  must(w.api.create(
      "deployments", "default",
      R"({"metadata":{"name":"db"},"spec":{"selector":{"matchLabels":{"a":"b"}},"template":{)"
      R"("metadata":{"labels":{"a":"b"}},"spec":{"containers":[{"name":"c","image":"i"}],)"
      R"("volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"data"}},)"
      R"({"name":"w","persistentVolumeClaim":{"claimName":"wal"}}]}}}})"));
  start();
  must(report("Copied"));
  must(report("Verified"));
  EXPECT_EQ(volumes_on_target(), 2u);
}

TEST_F(Moves, OnlyTheStandbyReadsOnlyItsPullSecrets) {
  ASSERT_TRUE(w.api.create("secrets", "default", R"({"metadata":{"name":"login"}})"));
  ASSERT_TRUE(w.api.create("secrets", "default", R"({"metadata":{"name":"other"}})"));
  ASSERT_TRUE(w.api.create("secrets", "kube-system", R"({"metadata":{"name":"login"}})"));
  EXPECT_FALSE(w.api.get("secrets", "default", "login", "kubelet:b"));
  ASSERT_TRUE(w.api.create(
      "volumestandbys", "default",
      R"({"metadata":{"name":"s"},"spec":{"nodeName":"b","imagePullSecrets":["login"]}})",
      "controllers"));
  EXPECT_TRUE(w.api.get("secrets", "default", "login", "kubelet:b"));
  EXPECT_FALSE(w.api.get("secrets", "default", "login", "kubelet:c"));
  EXPECT_FALSE(w.api.get("secrets", "default", "other", "kubelet:b"));
  EXPECT_FALSE(w.api.get("secrets", "kube-system", "login", "kubelet:b"));
  ASSERT_TRUE(w.api.remove("volumestandbys", "default", "s"));
  EXPECT_FALSE(w.api.get("secrets", "default", "login", "kubelet:b"));
}

}  // namespace
}  // namespace kubus::controllers::testing
