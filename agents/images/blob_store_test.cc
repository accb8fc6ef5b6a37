#include "agents/images/blob_store.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <filesystem>

#include "agents/images/description.h"
#include "services/common/host/image/sha256.h"
#include "services/common/host/os/files.h"

namespace kubus::images {
namespace {

// A BlobStore refuses writes on a nearly full disk.
std::string roomy_folder() {
  const auto disk = std::filesystem::space(testing::TempDir());
  return disk.available > disk.capacity / 5 ? testing::TempDir() : "/dev/shm/";
}

class BlobStoreTest : public testing::Test {
 protected:
  ~BlobStoreTest() override { std::filesystem::remove_all(store_.root()); }

  static std::string digest(const std::string& text) { return "sha256:" + agents::sha256(text); }
  std::string file(const std::string& text) {
    return blob_file(store_.dir_of("a_1"), digest(text));
  }
  bool put(const std::string& text, int64_t limit = INT64_MAX, const char* folder = "a_1") {
    return store_.write({folder, "u", text, true, true, {}, digest(text), INT64_MAX, limit}).ok();
  }
  void sweep_after(int hours, const std::set<std::string>& named = {}) {
    for (const auto& entry : std::filesystem::recursive_directory_iterator(store_.root()))
      last_write_time(entry, entry.last_write_time() - std::chrono::hours(hours));
    store_.sweep(named);
  }

  BlobStore store_{fmt::format("{}kubus-blobs-{}", roomy_folder(), getpid())};
};

TEST_F(BlobStoreTest, LeftoversGoAfterHoursAndRemovedImagesAfterADay) {
  ASSERT_TRUE(put("left") && put("named"));
  sweep_after(1, {file("named")});
  EXPECT_TRUE(exists(file("left")));
  sweep_after(1000);  // as after the restore of an older store
  EXPECT_FALSE(exists(file("left")));
  sweep_after(23);
  ASSERT_TRUE(store_.use("a_1", digest("named")));
  sweep_after(1);
  EXPECT_TRUE(exists(file("named"))) << "a push counts on it";
  sweep_after(2);
  EXPECT_FALSE(exists(store_.dir_of("a_1")));
}

TEST_F(BlobStoreTest, TheLimitCountsUploadsAndFreesOnlyRemovedImages) {
  ASSERT_TRUE(store_.write({"a_1", "idle", "123456", true}));
  EXPECT_FALSE(put("first", 8));
  sweep_after(1);
  ASSERT_TRUE(put("first", 8));
  sweep_after(3, {file("first")});
  EXPECT_FALSE(put("second", 8));
  sweep_after(0);
  EXPECT_TRUE(put("second", 8));
  EXPECT_FALSE(exists(file("first")));
}

TEST_F(BlobStoreTest, HoldsNoImageWhoseManifestNamesBlobsOfAnotherFolder) {
  std::string manifest =
      fmt::format(R"({{"schemaVersion":2,"config":{{"digest":"{}","size":2}}}})", digest("{}"));
  ASSERT_TRUE(put(manifest) && put("{}", INT64_MAX, "b_2"));
  pushed::Image image{.digest = digest(manifest),
                      .blobs = {digest(manifest)},
                      .size = std::ssize(manifest),
                      .folder = "a_1"};
  EXPECT_FALSE(store_.hold(image));
  ASSERT_TRUE(put("{}"));
  EXPECT_FALSE(store_.hold(image)) << "its list is incomplete";
  image = *describe(store_.dir_of("a_1"), image.digest);
  image.folder = "a_1";
  EXPECT_TRUE(store_.hold(image));
}

}  // namespace
}  // namespace kubus::images
