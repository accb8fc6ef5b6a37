// VolumeSnapshots, clones, their losses and their undo, with a real store. The test plays the node.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include "bus/kit/kind_follower.h"
#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/history/inquiry/data_loss.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/undo/undo.h"
#include "tests/components/controllers/world.h"

namespace kubus::controllers::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

constexpr const char* kApi = R"("apiGroup":"snapshot.storage.k8s.io","kind":"VolumeSnapshot")";
constexpr const char* kLocal = R"("apiGroup":"kubus.io","kind":"LocalSnapshot")";
constexpr const char* kClaim = R"("kind":"PersistentVolumeClaim")";
constexpr const char* kCreated =
    R"({"metadata":{"annotations":{"kubus.io/directory-created":"yes"}}})";

class VolumeSnapshots : public ::testing::Test, public inquiry::Source {
 public:
  Result<kit::Answer> call(wire::RequestT request) override {
    std::optional<Result<kit::Answer>> out;
    client_.call(std::move(request), [&](Result<kit::Answer> a) { out.emplace(std::move(a)); });
    if (!w_.api.world.run_until([&] { return out.has_value(); }))
      return Error(Code::kTimeout, "no reply");
    for (size_t i = 0; *out && i < (*out)->reply().outcomes()->size(); ++i) {
      if (Status s = kit::status_of((*out)->outcome(i)); !s) return s.error();
    }
    return *std::move(out);
  }
  const schema::Registry& kinds() const override { return client_.kinds(); }
  int64_t now_ns() override { return ports_.clock.wall_ns(); }

 protected:
  void SetUp() override {
    create("ns", "shop", "{}");
    create("nodes", "a", "{}");
    EXPECT_TRUE(all("crd").empty());
    create("nodes", "n", R"({"metadata":{"annotations":{"kubus.io/pool-bytes":"10737418240"}}})");
    ASSERT_EQ(all("crd").size(), 3u);
    create("sc", "pool", R"({"provisioner":"kubus.io/local","parameters":{"snapshots":"true"},
                             "volumeBindingMode":"WaitForFirstConsumer"})");
    claim("data", "");
    patch("pvc", "data",
          R"({"metadata":{"annotations":{"volume.kubernetes.io/selected-node":"n"}}})");
    patch("pv", text("pvc", "data", "spec.volumeName"), kCreated);
  }
  // The cluster comes to rest.
  void TearDown() override {
    const uint64_t before = w_.revision();
    w_.run(std::chrono::seconds(30));
    EXPECT_EQ(w_.revision(), before);
  }

  ObjectKey key(const char* word, std::string_view name) const {
    const schema::KindInfo* kind = kinds().by_user_word(word);
    return {kind, kind->namespaced ? "shop" : "", std::string(name)};
  }
  uint64_t write(wire::RequestT request) {
    auto answer = call(std::move(request));
    EXPECT_TRUE(answer) << answer.error().message;
    w_.run(std::chrono::seconds(12));
    return answer ? answer->outcome().revision() : 0;
  }
  uint64_t create(const char* kind, std::string_view name, std::string_view text) {
    boost::json::value body = store::testing::parse(text);
    make_object(body.as_object(), "metadata")["name"] = name;
    return write(*kit::create_request(*key(kind, name).kind, key(kind, name).ns, body, {}));
  }
  void patch(const char* kind, std::string_view name, std::string_view text) {
    write(kit::merge_patch_request(key(kind, name), text, {}));
  }
  uint64_t remove(const char* kind, std::string_view name) {
    return write(kit::delete_request(key(kind, name), {}, {}));
  }
  std::vector<Object> all(const char* kind) {
    return *inquiry::read_objects(*this, {key(kind, "").kind, "", {}}, "", "", {});
  }
  std::string text(const char* kind, std::string_view name, std::string_view path) {
    auto object = inquiry::read_object(*this, key(kind, name));
    if (!object) return "absent";
    const store::testing::Got got{.object = codec::to_value(object->kind(), object->bytes())};
    return got.at(path).is_string() ? got.text(path) : serialize(got.at(path));
  }
  std::string events() {
    std::string out;
    for (const auto& event : w_.api.list("events", "shop").items)
      out += string_in(event, "message") + "\n";
    return out;
  }

  void claim(const char* name, const std::string& source, const char* size = "1Gi",
             const char* storage_class = "pool") {
    create("pvc", name,
           fmt::format(R"({{"spec":{{{}"accessModes":["ReadWriteOnce"],
        "resources":{{"requests":{{"storage":"{}"}}}},"storageClassName":"{}"}}}})",
                       source, size, storage_class));
  }
  static std::string from(const char* kind, const char* name) {
    return fmt::format(R"("dataSourceRef":{{{},"name":"{}"}},)", kind, name);
  }
  void take_all() {
    const auto status = fmt::format(R"({{"status":{{"phase":"Ready","time":"2026-01-01T00:00:00Z",
        "volumes":[{{"claim":"data","name":"{}","bytes":1073741824}}]}}}})",
                                    text("pvc", "data", "spec.volumeName"));
    for (const Object& one : all("localsnapshots"))
      EXPECT_EQ(w_.api.patch("localsnapshots", "shop", one.name(), status, "status", "kubelet:n")
                    .message(),
                "");
    w_.run();
  }
  uint64_t snapshot(const char* name) {
    const uint64_t out =
        create("vs", name, R"({"spec":{"source":{"persistentVolumeClaimName":"data"}}})");
    take_all();
    return out;
  }
  void hourly() {
    create("localsnapshots", "hour", R"({"spec":{"claim":"data","reason":"Hourly"}})");
    take_all();
  }
  Names ids() {
    Names out;
    for (const Object& one : all("localsnapshots")) out.insert(snapshots::Snapshot(one).id);
    return out;
  }
  std::string content() { return text("vs", "s", "status.boundVolumeSnapshotContentName"); }
  std::string losses(const char* kind, std::string_view name) {
    std::string out;
    const auto found = inquiry::data_losses(*this, {{key(kind, name)}});
    for (const auto& loss : *found) out += loss.text() + "\n";
    return out;
  }
  // Returns what doesn't return.
  std::string undo(uint64_t revision) {
    auto plan = undo::plan_undo(*this, revision, undo::UndoScope::kCommand);
    if (!plan) return plan.error().message;
    if (Status s = undo::execute_undo(*this, &*plan); !s) return s.error().message;
    w_.run(std::chrono::seconds(12));
    take_all();
    std::string out;
    for (const auto& step : plan->steps) out += step.lost ? step.note : "";
    return out;
  }

  World w_{1, {"namespaces", "gc", "volumes", "volumesnapshots"}};
  kit::Client& client_ = w_.api.client("admin");
  bus::Ports ports_ = w_.api.host("client of admin").ports();
  kit::KindFollower follower_{ports_, client_};
};

TEST_F(VolumeSnapshots, AnUndoBringsBackTheSameFiles) {
  snapshot("s");
  const Names taken = ids();
  EXPECT_EQ(text("vs", "s", "status.restoreSize"), "1Gi");
  for (auto [kind, name] :
       {std::pair{"vs", "s"}, {"ns", "shop"}, {"crd", "volumesnapshots.snapshot.storage.k8s.io"}}) {
    SCOPED_TRACE(kind);
    EXPECT_THAT(losses(kind, name),
                HasSubstr("volumesnapshot/s in shop: its files on n are deleted after"));
    const uint64_t deletion = remove(kind, name);
    EXPECT_EQ(ids().size() + all("vsc").size(), 0u);
    EXPECT_EQ(undo(deletion), "");
    EXPECT_EQ(ids(), taken);
    EXPECT_EQ(text("vs", "s", "status.readyToUse"), "true");
    EXPECT_EQ(all("vsc").size(), 1u);
  }
}

TEST_F(VolumeSnapshots, TheUndoOfACreationLeavesNothing) {
  EXPECT_EQ(undo(snapshot("s")), "");
  EXPECT_EQ(ids().size() + all("vsc").size(), 0u);
}

TEST_F(VolumeSnapshots, LostFilesAreNotTakenAgain) {
  snapshot("s");
  const uint64_t deletion = remove("localsnapshots", all("localsnapshots").at(0).name());
  patch("vs", "s", R"({"metadata":{"annotations":null}})");
  EXPECT_THAT(text("vs", "s", "status.error.message"), HasSubstr("doesn't exist"));
  EXPECT_EQ(ids(), Names());
  EXPECT_EQ(undo(deletion), "");
  EXPECT_EQ(text("vs", "s", "status.error"), "null");
}

TEST_F(VolumeSnapshots, RetainCountsEvenIfTheControllerSeesItLate) {
  snapshot("s");
  const std::string name = content();
  w_.crash();
  patch("vsc", name, R"({"spec":{"deletionPolicy":"Retain"}})");
  remove("vs", "s");
  w_.start();
  w_.run();
  EXPECT_EQ(content(), "absent");
  EXPECT_EQ(ids().size(), 1u);
  EXPECT_EQ(losses("vsc", name), "");
  constexpr const char* kDelete = R"({"spec":{"deletionPolicy":"Delete"}})";
  EXPECT_EQ(
      inquiry::data_losses(*this, {{key("vsc", name), store::testing::parse(kDelete)}})->size(),
      1u);
  patch("vsc", name, kDelete);
  EXPECT_THAT(losses("vsc", name), HasSubstr("localsnapshot/s-"));
  EXPECT_EQ(losses("crd", "volumesnapshotcontents.snapshot.storage.k8s.io"), losses("vsc", name));
  const Names taken = ids();
  const uint64_t deletion = remove("vsc", name);
  EXPECT_EQ(ids(), Names());
  EXPECT_EQ(undo(deletion), "");
  EXPECT_EQ(ids(), taken);
}

TEST_F(VolumeSnapshots, ABoundContentWaitsForItsSnapshot) {
  snapshot("s");
  EXPECT_EQ(losses("vsc", content()), "");
  remove("vsc", content());
  EXPECT_EQ(text("vs", "s", "status.readyToUse"), "true");
  remove("vs", "s");
  EXPECT_EQ(ids().size() + all("vsc").size(), 0u);
}

TEST_F(VolumeSnapshots, AContentNamesOnlyFilesOfItsSnapshotsNamespace) {
  hourly();
  for (const char* ns : {"shop", "bank"}) {
    create("vs", ns,
           fmt::format(R"({{"spec":{{"source":{{"volumeSnapshotContentName":"{}"}}}}}})", ns));
    create("vsc", ns,
           fmt::format(R"({{"spec":{{"driver":"kubus.io/local","deletionPolicy":"Retain",
        "source":{{"snapshotHandle":"{0}/hour"}},"volumeSnapshotRef":{{"namespace":"shop","name":"{0}"}}}}}})",
                       ns));
  }
  EXPECT_EQ(text("vs", "shop", "status.readyToUse"), "true");
  EXPECT_THAT(text("vs", "bank", "status.error.message"), HasSubstr("must be shop/"));
}

TEST_F(VolumeSnapshots, TheLimitIsReported) {
  for (size_t i = 0; i < snapshots::kMaxManual; ++i)
    create("localsnapshots", fmt::format("m{}", i), R"({"spec":{"claim":"data"}})");
  snapshot("s");
  EXPECT_THAT(events(), HasSubstr("delete one first"));
}

TEST_F(VolumeSnapshots, AutomaticSnapshotsCountOnlyByName) {
  hourly();
  snapshot("s");
  EXPECT_THAT(losses("localsnapshots", "hour"), HasSubstr("without a waiting time"));
  EXPECT_THAT(losses("ns", "shop") + losses("nodes", "n"), Not(HasSubstr("hour")));
  EXPECT_THAT(losses("nodes", "n"), HasSubstr("volumesnapshot/s in shop: its files on n leave"));
  EXPECT_EQ(losses("nodes", "a"), "");
  EXPECT_THAT(undo(remove("localsnapshots", "hour")), HasSubstr("aren't kept"));
  hourly();
  EXPECT_EQ(undo(remove("ns", "shop")), "");
  EXPECT_EQ(ids().size(), 1u);
}

TEST_F(VolumeSnapshots, ACloneHoldsItsSnapshotUntilItsNodeHasTheFiles) {
  hourly();
  claim("copy", from(kLocal, "hour"));
  const std::string volume = text("pvc", "copy", "spec.volumeName");
  EXPECT_THAT(text("pv", volume, "metadata.annotations"),
              HasSubstr(*ids().begin() + "/" + text("pvc", "data", "spec.volumeName")));
  auto is_held_later = [&] {
    w_.run(std::chrono::minutes(70));
    return snapshots::Snapshot(all("localsnapshots").at(0)).held_until >
           ports_.clock.wall_seconds();
  };
  EXPECT_TRUE(is_held_later());
  patch("pv", volume, kCreated);
  EXPECT_FALSE(is_held_later());
}

TEST_F(VolumeSnapshots, ACloneOfAClaimLeavesNoSnapshot) {
  claim("copy", from(kClaim, "data"));
  EXPECT_THAT(events(), HasSubstr("waiting for n to take"));
  take_all();
  patch("pv", text("pvc", "copy", "spec.volumeName"), kCreated);
  EXPECT_EQ(ids(), Names());
}

TEST_F(VolumeSnapshots, ADeletedSnapshotWaitsForTheFilesOfItsClone) {
  snapshot("s");
  claim("copy", from(kApi, "s"));
  remove("vs", "s");
  EXPECT_EQ(ids().size(), 1u);
  patch("pv", text("pvc", "copy", "spec.volumeName"), kCreated);
  EXPECT_EQ(ids(), Names());
}

TEST_F(VolumeSnapshots, ARestoreGetsAnEmptyVolumeForACloneWithoutItsSource) {
  claim("copy", from(kLocal, "pruned"));
  patch("pvc", "copy",
        fmt::format(R"({{"metadata":{{"annotations":{{"kubus.io/cloned-from":"{}",
      "volume.kubernetes.io/selected-node":"n"}}}}}})",
                    text("pvc", "copy", "metadata.uid")));
  EXPECT_EQ(text("pvc", "copy", "status.phase"), "Bound");
}

TEST_F(VolumeSnapshots, ASnapshotIsNotReadyWithoutItsNode) {
  snapshot("s");
  remove("nodes", "n");
  EXPECT_THAT(text("vs", "s", "status.error.message"), HasSubstr("has left"));
  create("nodes", "n", "{}");
  EXPECT_EQ(text("vs", "s", "status.readyToUse"), "true");
}

TEST_F(VolumeSnapshots, ClonesReportWhatTheyLack) {
  snapshot("s");
  claim("small", from(kApi, "s"), "1Mi");
  claim("large", from(kApi, "s"), "9Gi");
  claim("plain", from(kApi, "s"), "1Gi", "local");
  claim("a", from(kApi, "typo"));
  claim("b", from(kLocal, "typo"));
  claim("c", from(kClaim, "typo"));
  remove("vs", "s");
  for (const char* why :
       {"request at least 1Gi", "can't clone on n", "only a StorageClass with snapshots",
        "volumesnapshot/typo doesn't exist", "localsnapshot/typo doesn't exist",
        "pvc/typo doesn't exist", "it stays until pvc/large"})
    EXPECT_THAT(events(), HasSubstr(why));
  EXPECT_EQ(all("pv").size(), 1u);
}

}  // namespace
}  // namespace kubus::controllers::testing
