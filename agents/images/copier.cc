#include "agents/images/copier.h"

#include <fmt/format.h>

#include <utility>

#include "agents/images/description.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/registry/protocol.h"

namespace kubus::images {
namespace {

constexpr int64_t kCopyBytes = 2 << 20;

}  // namespace

void Copier::copy(pushed::Image image, std::vector<std::string> sources,
                  std::function<void(Status)> done) {
  image_ = std::move(image);
  sources_ = std::move(sources);
  done_ = std::move(done);
  next_blob();
}

void Copier::next_blob() {
  std::vector<std::string>& blobs = image_.blobs;
  while (!blobs.empty() && exists(blob_file(store_->dir_of(image_.folder), blobs.back())))
    blobs.pop_back();
  blobs.empty() ? std::exchange(done_, nullptr)({}) : fetch(0);
}

void Copier::fetch(int64_t offset) {
  http::RequestMessage message{
      "GET",
      blob_target(image_.folder, image_.blobs.back()),
      {{"Range", fmt::format("bytes={}-{}", offset, offset + kCopyBytes - 1)}}};
  downloader_.fetch(server_request(sources_.front(), std::move(message)), kCopyBytes,
                    lifetime_.bind([this, offset](Result<http::ClientAnswer> answer) {
                      on_piece(offset, std::move(answer));
                    }));
}

void Copier::on_piece(int64_t offset, Result<http::ClientAnswer> answer) {
  if (!answer) return next_source(answer.error());
  // 416 has no body, and follows if the previous piece was the last.
  if (answer->status != 206 && answer->status != 416) return next_source(refusal_in(*answer));
  Piece piece{.folder = image_.folder,
              .upload = "copy",
              .starts = offset == 0,
              .ends = std::ssize(answer->body) < kCopyBytes,
              .digest = image_.blobs.back(),
              .max_blob = image_.size};
  piece.bytes = std::move(answer->body);
  on_disk(
      workers_, [store = store_, piece = std::move(piece)] { return store->write(piece); },
      lifetime_.bind([this](const Result<Blob>& blob) {
        if (!blob) return next_source(blob.error());
        blob->digest.empty() ? fetch(blob->size) : next_blob();
      }));
}

void Copier::next_source(const Error& why) {
  sources_.erase(sources_.begin());
  sources_.empty() ? std::exchange(done_, nullptr)(why) : fetch(0);
}

}  // namespace kubus::images
