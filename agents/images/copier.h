// Fetches the missing blobs of a pushed image from its holders. Loop thread only.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "agents/images/blob_store.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/net/http/download.h"

namespace kubus::images {

class Copier {
 public:
  Copier(bus::Workers& workers, http::Downloader& downloader, std::shared_ptr<BlobStore> store)
      : workers_(workers), downloader_(downloader), store_(std::move(store)) {}

  bool is_busy() const { return done_ != nullptr; }
  // Copies one image at a time. `sources`: at least one address; each is used until it fails.
  void copy(pushed::Image image, std::vector<std::string> sources,
            std::function<void(Status)> done);

 private:
  void next_blob();
  void fetch(int64_t offset);
  void on_piece(int64_t offset, Result<http::ClientAnswer> answer);
  void next_source(const Error& why);

  bus::Workers& workers_;
  http::Downloader& downloader_;
  std::shared_ptr<BlobStore> store_;
  pushed::Image image_;  // with the blobs that remain
  std::vector<std::string> sources_;
  std::function<void(Status)> done_;
  Lifetime lifetime_;
};

}  // namespace kubus::images
