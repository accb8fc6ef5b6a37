#include "agents/images/layers.h"

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <zlib.h>
#include <zstd.h>

#include <filesystem>

#include "services/common/host/image/sha256.h"
#include "services/common/host/os/files.h"

namespace kubus::images {
namespace {

class LayersTest : public testing::Test, bus::Workers {
 protected:
  LayersTest() { std::filesystem::create_directories(dir_); }
  ~LayersTest() override { std::filesystem::remove_all(dir_); }

  void run(std::string_view lane, std::function<void()> job, std::function<void()> done) override {
    slow_jobs_ += lane == "blobs" ? 0 : 1;
    job();
    done();
  }

  static std::string digest(const std::string& text) { return "sha256:" + agents::sha256(text); }
  static std::string config_of(const std::string& content) {
    return R"({"rootfs":{"diff_ids":[")" + digest(content) + R"("]}})";
  }
  static std::string zstd(const std::string& text) {
    std::string out(ZSTD_compressBound(text.size()), '\0');
    return out.substr(0, ZSTD_compress(out.data(), out.size(), text.data(), text.size(), 1));
  }
  std::string gzip(const std::string& text) {
    gzFile file = gzopen((dir_ + "/gzip").c_str(), "wb");
    gzfwrite(text.data(), 1, text.size(), file);
    gzclose(file);
    return read_or_empty(dir_ + "/gzip");
  }
  // Returns the blob's descriptor.
  std::string put(const std::string& blob) {
    EXPECT_TRUE(write_in_place(blob_file(dir_, digest(blob)), blob));
    return fmt::format(R"({{"digest":"{}","size":{}}})", digest(blob), blob.size());
  }
  void expect(const char* words, const std::string& config, const std::string& layer,
              const char* more = "") {
    std::string manifest = fmt::format(R"({{"schemaVersion":2,"config":{},"layers":[{}]{}}})",
                                       put(config), put(layer), more);
    put(manifest);
    std::string answer;
    verify_image(*this, dir_, digest(manifest),
                 [&](const auto& image) { answer = image ? "accepted" : image.error().message; });
    EXPECT_NE(answer.find(words), std::string::npos) << config << ": " << answer;
  }

  std::string dir_ = fmt::format("{}kubus-layers-{}", testing::TempDir(), getpid());
  int slow_jobs_ = 0;
};

TEST_F(LayersTest, ComparesTheUnpackedContent) {
  std::string half(300'000, 'a'), all = half + half;
  for (const std::string& layer : {all, gzip(half) + gzip(half), zstd(half) + zstd(half)}) {
    expect("accepted", config_of(all), layer);
    expect("rootfs.diff_ids has", config_of(half), layer);
    expect("rootfs.diff_ids has", config_of(all), layer.substr(0, layer.size() - 1));
  }
  EXPECT_EQ(slow_jobs_, 0);
  std::string stack = digest("a") + " " + digest("b");
  for (const std::string& layer : {stack, gzip(stack)})
    expect("no valid archive", config_of(stack), layer);
}

TEST_F(LayersTest, UnpacksALargeLayerOnceAndOnlyUpToTheLimit) {
  std::string content(20 << 20, 'a'), layer = zstd(content), huge;
  expect("rootfs.diff_ids has", config_of("other"), layer);
  expect("accepted", config_of(content), layer);
  EXPECT_EQ(slow_jobs_, 1);
  for (int i = 0; i < 100; ++i) huge += layer;
  for (int i = 0; i < 2; ++i) expect("more than 1 GiB", config_of("other"), huge);
  EXPECT_EQ(slow_jobs_, 2);
}

TEST_F(LayersTest, AcceptsArtifactsButNothingThatContainerdReadsDifferently) {
  for (const char* config : {"", "{}", "text", R"({"a":"\":"})"}) expect("accepted", config, "x");
  expect("accepted", config_of(""), "x");
  expect("one digest for each", R"({"rootfs":{"diff_ids":["a","b"]}})", "x");
  for (const char* config : {R"({"rootfs":{"diff_ids":[]},"rootfs":{}})", " {\"a\":\"\xff\"}"})
    expect("without repeated keys", config, "x");
  for (const char* config : {R"({"RootFS":{}})", R"({"rootfs":{"diff_id\u017f":[]}})"})
    expect("lower case", config, "x");
  expect("lower case", "{}", "x", R"(,"Config":{})");
}

}  // namespace
}  // namespace kubus::images
