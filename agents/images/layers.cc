#include "agents/images/layers.h"

#include <fmt/format.h>
#include <openssl/evp.h>
#include <zlib.h>
#include <zstd.h>

#include "agents/images/blob_store.h"
#include "schemas/lib/base/hex.h"
#include "services/common/host/image/sha256.h"
#include "services/common/host/os/files.h"

namespace kubus::images {
namespace {

constexpr int64_t kTarBlockBytes = 512, kUnpackBufferBytes = 128 << 10;
// What one image may read and unpack on the lane of uploads.
constexpr int64_t kQuickUnpackBytes = 16 << 20;

struct UnpackedContent {
  explicit UnpackedContent(int64_t most) : limit(most) { EVP_DigestInit(hash.get(), EVP_sha256()); }

  // Returns false past the limit.
  bool add(std::string_view part) {
    start += part.substr(0, kTarBlockBytes - start.size());
    EVP_DigestUpdate(hash.get(), part.data(), part.size());
    size += std::ssize(part);
    return size <= limit;
  }

  int64_t limit, size = 0;
  std::string start;
  std::shared_ptr<EVP_MD_CTX> hash{EVP_MD_CTX_new(), EVP_MD_CTX_free};
};

// A stream may start with a skippable frame.
bool is_zstd(std::string_view start) {
  return start.starts_with("\x28\xb5\x2f\xfd") ||
         (start.size() > 3 && (start[0] & 0xf0) == 0x50 && start.substr(1, 3) == "\x2a\x4d\x18");
}

// Returns whether the content is complete. zlib passes on unchanged what isn't gzip, and libzstd
// refuses a window above 128 MiB.
bool unpack_layer(gzFile file, UnpackedContent* content) {
  std::string input(kUnpackBufferBytes, '\0'), output = input;
  auto read = [&] {
    return std::string_view(input.data(), gzfread(input.data(), 1, input.size(), file));
  };
  std::string_view part = read();
  if (gzdirect(file) == 0 || !is_zstd(part)) {
    while (!part.empty() && content->add(part)) part = read();
    return part.empty();
  }
  std::shared_ptr<ZSTD_DCtx> zstd(ZSTD_createDCtx(), ZSTD_freeDCtx);
  size_t missing = 0;
  for (; !part.empty(); part = read()) {
    for (ZSTD_inBuffer from{part.data(), part.size(), 0}; from.pos < from.size;) {
      ZSTD_outBuffer to{output.data(), output.size(), 0};
      missing = ZSTD_decompressStream(zstd.get(), &to, &from);
      if (ZSTD_isError(missing) != 0 || !content->add({output.data(), to.pos})) return false;
    }
  }
  return missing == 0;
}

// Returns the text of the mark, or "" if the budget of bytes doesn't suffice.
Result<std::string> inspect_layer(const Layer& layer, int64_t* budget) {
  if (layer.size >= *budget) return std::string();
  *budget -= layer.size;
  gzFile file = gzopen(layer.file.c_str(), "rbe");
  if (!file) return errno_error("cannot read a layer");
  int64_t most = (int64_t{1} << 30) + 100 * layer.size;
  UnpackedContent content(std::min(most, *budget));
  bool complete = unpack_layer(file, &content);
  int code = Z_OK;
  gzerror(file, &code);
  gzclose(file);
  if (code == Z_ERRNO || code == Z_MEM_ERROR) return errno_error("cannot read a layer");
  *budget -= content.size;
  if (*budget < 0) return std::string();
  if (content.size > most) return std::string("more than 1 GiB plus 100 times its size");
  // containerd names a stack of layers by the hash of the text "DIGEST DIGEST", and a first layer
  // by its diff_id. So that text as a layer would have the name of the stack.
  bool names_stack = content.size < kTarBlockBytes && content.start.starts_with("sha");
  if (!complete || code != Z_OK || names_stack) return std::string("no valid archive");
  unsigned char hash[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  EVP_DigestFinal(content.hash.get(), hash, &size);
  return "sha256:" + to_hex({hash, size});
}

// Returns false if the budget doesn't suffice.
Result<bool> verify_layer(const Layer& layer, int64_t* budget) {
  // The upload has verified a plain layer.
  if (layer.diff_id == layer.digest && layer.size >= kTarBlockBytes) return true;
  // This claims no files. The conformance tests of OCI state it for all their layers.
  if (layer.diff_id == "sha256:" + agents::sha256("")) return true;
  std::string mark = layer.file + kUnpackedMark, found = read_or_empty(mark);
  if (found.ends_with('\n')) {  // otherwise its write is incomplete
    found.pop_back();
  } else {
    auto inspected = inspect_layer(layer, budget);
    if (!inspected) return inspected.error();
    found = *inspected;
    if (found.empty()) return false;
    if (exists(layer.file)) (void)write_in_place(mark, found + "\n");
  }
  if (found == layer.diff_id) return true;
  return invalid_manifest(
      fmt::format("rootfs.diff_ids has {} for the layer {}, which unpacks to {}; build it again",
                  layer.diff_id, layer.digest, found));
}

// Each layer is a job of its own, so that images take turns.
void verify_large_layers(bus::Workers& workers, const std::shared_ptr<std::vector<Layer>>& layers,
                         const Result<pushed::Image>& image, const Verified& done) {
  if (!image || layers->empty()) return done(image);
  auto job = [layers] {
    int64_t budget = INT64_MAX;
    return verify_layer(layers->back(), &budget);
  };
  auto next = [&workers, layers, image, done](const Result<bool>& verified) {
    if (!verified) return done(verified.error());
    layers->pop_back();
    verify_large_layers(workers, layers, image, done);
  };
  on_disk(workers, job, next, "hashes");
}

}  // namespace

void verify_image(bus::Workers& workers, const std::string& dir, const std::string& digest,
                  Verified done) {
  auto large = std::make_shared<std::vector<Layer>>();
  auto job = [dir, digest, large]() -> Result<pushed::Image> {
    std::set<Layer> layers;
    auto image = describe(dir, digest, &layers);
    int64_t budget = kQuickUnpackBytes;
    for (const Layer& layer : layers) {
      auto verified = verify_layer(layer, &budget);
      if (!verified) return verified.error();
      if (!*verified) large->push_back(layer);
    }
    return image;
  };
  on_disk(workers, job, [&workers, large, done = std::move(done)](const auto& image) {
    verify_large_layers(workers, large, image, done);
  });
}

}  // namespace kubus::images
