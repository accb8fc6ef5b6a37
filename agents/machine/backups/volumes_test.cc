// The pure parts of backups with volumes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/serialize.hpp>

#include "agents/machine/backups/claims.h"
#include "agents/machine/backups/manifest.h"
#include "agents/machine/backups/names.h"
#include "agents/machine/backups/repositories.h"
#include "agents/machine/backups/request_gate.h"
#include "agents/machine/backups/schedule.h"
#include "schemas/lib/codec/codec.h"

namespace kubus::machine {
namespace {

using namespace std::chrono_literals;
using namespace std::string_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

Object object_of(const char* resource, const std::string& text) {
  const schema::KindInfo& kind = schema::builtin_kind("", resource);
  return *Object::from(kind, Payload(*codec::from_json(kind, text, nullptr)));
}

class Claims : public ::testing::Test {
 protected:
  void node(const std::string& name, const std::string& ready) {
    cluster_.nodes[name] = object_of("nodes", R"({"metadata":{"name":")" + name + R"(",
        "annotations":{"kubus.io/volumes-directory":"/new"}},
        "status":{"conditions":[{"type":"Ready","status":")" +
                                                  ready + R"("}]}})");
  }
  void claim(const std::string& name, const std::string& source, const std::string& meta = "") {
    cluster_.claims.push_back(object_of(
        "persistentvolumeclaims", R"({"metadata":{"namespace":"shop","uid":"u","name":")" + name +
                                      R"("},"spec":{"volumeName":")" + name + R"("}})"));
    cluster_.volumes[name] =
        object_of("persistentvolumes",
                  R"({"metadata":{)" + meta + R"("name":")" + name + R"("},"spec":{)" + source +
                      R"(,"claimRef":{"namespace":"shop","uid":"u","name":")" + name + R"("}}})");
  }
  void local(const std::string& name, const std::string& node) {
    claim(name, R"("local":{"path":"/old/x"})",
          R"("annotations":{"pv.kubernetes.io/provisioned-by":"kubus.io/local"},
             "labels":{"kubernetes.io/hostname":")" +
              node + R"("},)");
  }
  void pod(const std::string& a, const std::string& b, const std::string& annotation) {
    cluster_.pods.push_back(object_of(
        "pods", R"({"metadata":{"namespace":"shop","annotations":{")" + annotation + R"(":"x"}},
            "spec":{"nodeName":"n","volumes":[{"persistentVolumeClaim":{"claimName":")" +
                    a + R"("}},{"persistentVolumeClaim":{"claimName":")" + b + R"("}}]}})"));
  }

  ClusterStorage cluster_;
};

TEST_F(Claims, EachThatIsNotSavedHasAReason) {
  node("n", "True");
  node("off", "Unknown");
  claim("nfs", R"("nfs":{"server":"s","path":"/"})");
  claim("csi", R"("csi":{"driver":"d","volumeHandle":"h"})");
  claim("host", R"("hostPath":{"path":"/"})");
  claim("block", R"("local":{"path":"/dev/x"},"volumeMode":"Block")");
  claim("anywhere", R"("local":{"path":"/x"})");
  local("down", "off");
  local("removed", "gone");
  BackupPlan plan = plan_backup(cluster_);
  EXPECT_TRUE(plan.groups.empty());
  std::vector<std::string> reasons;
  for (const SavedClaim& c : plan.others) reasons.push_back(c.left_out + "|" + c.error);
  EXPECT_THAT(reasons, ElementsAre("its volume is on NFS|", "its volume is one of a CSI driver|",
                                   "its volume is a hostPath|", "its volume is a block device|",
                                   "|several nodes fit the nodeAffinity of its volume",
                                   "|the node off isn't Ready", "|the node gone doesn't exist"));
}

TEST_F(Claims, ANodeGetsNoneByTheLabelOfAnother) {
  claim("a", R"("local":{"path":"/x"},"nodeAffinity":{"required":{"nodeSelectorTerms":[
      {"matchExpressions":[{"key":"kubernetes.io/hostname","operator":"In","values":["n"]}]}]}})");
  cluster_.nodes["other"] = object_of(
      "nodes", R"({"metadata":{"name":"other","labels":{"kubernetes.io/hostname":"n"}}})");
  EXPECT_FALSE(cluster_.node_of(cluster_.claims[0]).ok());
  node("n", "True");
  auto own = cluster_.node_of(cluster_.claims[0]);
  ASSERT_TRUE(own.ok());
  EXPECT_EQ(*own, "n");
}

TEST_F(Claims, AVolumeThatLabelsSelectHasARepositoryForEachNode) {
  claim("labelled", R"("local":{"path":"/x"})");
  local("own", "n");
  auto repository = [&](size_t index, const std::string& node) {
    LocalClaim one{cluster_.claims[index], cluster_.volume_of(cluster_.claims[index])};
    return BackupKey("key").repository_name(one.claim, unproven_node(one, node));
  };
  EXPECT_NE(repository(0, "n"), repository(0, "other"));
  EXPECT_EQ(repository(1, "n"), repository(1, "other"));
}

TEST_F(Claims, ThoseOfAPodWithCommandsAreSavedTogether) {
  node("n", "True");
  for (const char* name : {"a", "b", "c", "d", "e", "f"}) local(name, "n");
  pod("a", "b", "backup.kubus.io/before");
  pod("c", "d", "backup.kubus.io/before");
  pod("d", "b", "backup.kubus.io/after");
  pod("e", "f", "other");
  std::vector<std::string> groups;
  for (const ClaimGroup& group : plan_backup(cluster_).groups) {
    groups.emplace_back();
    for (const LocalClaim& each : group.claims) groups.back() += each.claim.name();
  }
  EXPECT_THAT(groups, ElementsAre("cdab", "e", "f"));
}

TEST_F(Claims, AMovedVolumeKeepsItsClaimAndIsNeverCreatedEmpty) {
  node("new", "True");
  local("a", "old");
  std::string text =
      boost::json::serialize(moved_volume(cluster_.volumes["a"], cluster_.nodes["new"]));
  for (const char* part : {R"("path":"/new/a")", R"("values":["new"])", R"("uid":"u")",
                           R"("kubernetes.io/hostname":"new")", "kubus.io/directory-created"})
    EXPECT_THAT(text, HasSubstr(part));
}

TEST_F(Claims, EachHasARepositoryAndAPasswordOfItsOwn) {
  local("a", "n");
  BackupKey key("key"), other("other");
  std::string name = key.repository_name(cluster_.claims[0]);
  EXPECT_TRUE(is_repository_path(repositories_folder("my [1]-0a") + "/" + name)) << name;
  EXPECT_NE(name, other.repository_name(cluster_.claims[0]));
  EXPECT_NE(key.password("c.volumes/a"), key.password("c.volumes/b"));
  // Test case 2 of RFC 4231. Existing repositories depend on it.
  EXPECT_EQ(BackupKey("what do ya want for nothing?").password("c.volumes/Jefe"),
            "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843");
}

// A letter for each claim: lower case if it was saved, upper case if it failed.
BackupManifest manifest_with(std::string_view claims) {
  BackupManifest out{"id"};
  for (char c : claims) {
    out.claims.push_back({"shop", std::string(1, static_cast<char>(c | ' ')), "n", "c.volumes/r"});
    (c >= 'a' ? out.claims.back().snapshot : out.claims.back().error) = "0123abcd";
  }
  return out;
}

std::string outdated_of(const std::vector<std::string>& backups, int64_t keep) {
  std::map<std::string, BackupManifest> all{{"9", manifest_with("a")}};  // from a wrong clock
  for (size_t i = 0; i < backups.size(); ++i) all[std::to_string(i)] = manifest_with(backups[i]);
  std::string out;
  for (const std::string& name :
       outdated_volume_backups(all, std::to_string(backups.size() - 1), keep))
    out += name;
  return out;
}

TEST(VolumeBackups, IncompleteOnesDisplaceNeitherCompleteOnesNorTheLastFilesOfAClaim) {
  EXPECT_EQ(outdated_of({"ab", "ab", "ab"}, 2), "0");
  EXPECT_EQ(outdated_of({"ab", "ab", "ab"}, 0), "");
  EXPECT_EQ(outdated_of({"ab", "ab", "ab", "aB", "aB", "aB"}, 2), "30");
  EXPECT_EQ(outdated_of({"aB", "ab", "aB", "ab"}, 2), "0");
  EXPECT_EQ(outdated_of({"a", "Ab", "Ab", "AB", "AB"}, 1), "31");
}

TEST(VolumeBackups, ManifestsAreReadBackAndLeadNowhereElse) {
  std::string text = text_of_manifest(manifest_with("aB"));
  auto read = parse_manifest(text);
  ASSERT_TRUE(read);
  EXPECT_EQ(text_of_manifest(*read), text);
  EXPECT_EQ(read->failures(), "pvc/b in shop: 0123abcd");
  for (auto [from, to] : {std::pair("c.volumes/r"s, "c.volumes/../.."),
                          {"c.volumes/r", "/c.volumes/r"},
                          {"0123abcd", "--help"},
                          {"\"version\":1", "\"version\":2"},
                          {"\"claims\"", "\"other\""}})
    EXPECT_FALSE(parse_manifest(std::string(text).replace(text.find(from), from.size(), to))) << to;
}

TEST(VolumeBackups, AreCountedApartFromThoseWithout) {
  auto at = [](int64_t time) { return backup_name("c-1", time); };
  std::string foreign = manifest_name(backup_name("c-2", 1));
  BackupFiles files = sort_backup_files(
      {at(1), at(2), manifest_name(at(2)), manifest_name(at(3)), manifest_name(at(9)), foreign},
      at(5));
  EXPECT_THAT(files.with_volumes, ElementsAre(at(2)));
  EXPECT_THAT(files.stray_manifests, ElementsAre(manifest_name(at(3))));
  EXPECT_THAT(outdated_backups(files.others, at(5), 1), ElementsAre(at(1)));
  EXPECT_EQ(split_path("s3:a"), std::pair("s3:"s, "a"s));
  EXPECT_EQ(split_path("/a"), std::pair("/"s, "a"s));
}

TEST(VolumeBackups, AreRetriedLessAndLessOftenAndOverdueOnlyAfterTheirUsualTime) {
  BackupSchedule hourly{"/mnt", 1h, 0, true};
  EXPECT_EQ(time_to_backup(hourly, {0, 3600, "away"}, 3600), 5min);
  EXPECT_EQ(time_to_backup(hourly, {0, 4800, "away"}, 4800), 20min);
  EXPECT_EQ(time_to_backup(hourly, {0, 90000, "away"}, 90000), 1h);
  EXPECT_EQ(overdue_at(hourly, {100, 100, "", 5000}), 100 + 3600 + 10000 + 3600);
}

std::string frame_of(char type, char flags, const std::string& payload) {
  return "\0"s + static_cast<char>(payload.size() >> 8) + static_cast<char>(payload.size()) + type +
         flags + "\0\0\0\1"s + payload;
}
// A field that enters no table, or with '@' one that does.
std::string field_of(const std::string& name, const std::string& value, char form = 0) {
  return form + (static_cast<char>(name.size()) + name) + static_cast<char>(value.size()) + value;
}
constexpr char kData = 0, kHeaders = 1, kContinuation = 9, kEndHeaders = 4;
const std::string kPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", kId(64, 'a');

std::string request_of(const std::string& method, const std::string& path) {
  return frame_of(kHeaders, kEndHeaders, field_of(":method", method) + field_of(":path", path));
}

TEST(RequestGate, PassesResticsRequestsInAnyPiecesAndWithoutTables) {
  std::string path = field_of(":path", "/data/" + kId, '@'), post = "\x83",
              data = frame_of(kData, 0, "x");
  std::string in = kPreface + frame_of(kHeaders, 0, post) +
                   frame_of(kContinuation, kEndHeaders, path) + data +
                   frame_of(kHeaders, kEndHeaders, post + "\xbe");
  std::string plain = request_of("POST", "/data/" + kId);
  for (size_t piece : {size_t{1}, size_t{7}, in.size()}) {
    RequestGate gate(true);
    std::string out;
    for (size_t at = 0; at < in.size(); at += piece)
      ASSERT_TRUE(gate.pass(in.substr(at, piece), &out));
    EXPECT_EQ(out, kPreface + plain + data + plain);
  }
}

TEST(RequestGate, RefusesEverythingElseForGood) {
  std::string get = field_of(":method", "GET"), config = field_of(":path", "/config");
  for (const std::string& in :
       {request_of("GET", "/../other/config"), request_of("GET", "/data/../../x"),
        request_of("GET", "/%2e%2e/"), request_of("GET", "/"), request_of("GET", "/config?x"),
        request_of("POST", "/config"), request_of("POST", "/keys/" + kId),
        request_of("DELETE", "/data/"), request_of("PUT", "/data/" + kId),
        frame_of(kHeaders, kEndHeaders, get),
        frame_of(kHeaders, kEndHeaders, get + config + config),
        frame_of(kHeaders, kEndHeaders, get + "\xbe"),
        frame_of(kContinuation, kEndHeaders, get + config),
        frame_of(kHeaders, 0, get) + frame_of(kData, 0, ""),
        frame_of(kHeaders, 0, std::string(9000, 0))}) {
    RequestGate gate(true);
    std::string out;
    EXPECT_FALSE(gate.pass(kPreface + in, &out));
    EXPECT_FALSE(gate.pass(request_of("GET", "/config"), &out));
    EXPECT_EQ(out, kPreface);
  }
  EXPECT_TRUE(is_repository_request("GET", "/keys/", false));
  EXPECT_FALSE(is_repository_request("POST", "/locks/" + kId, false));
}

TEST(ImagesInManifest, TheLastBackupWithAllImagesStays) {
  const SavedClaim saved{
      .ns = "shop", .repository = "c.volumes/shop_images", .snapshot = "01234567"},
      lost{.ns = "shop", .left_out = "no node has it"};
  auto partial = parse_manifest(text_of_manifest({"key", {saved, lost}}));
  ASSERT_TRUE(partial);
  const BackupManifest whole{"key", {saved}};
  EXPECT_EQ(outdated_volume_backups({{"1", whole}, {"2", whole}, {"3", *partial}, {"4", *partial}},
                                    "4", 1),
            (std::vector<std::string>{"3", "1"}));
}

}  // namespace
}  // namespace kubus::machine
