// The files of pushed images on this node, in one folder for each namespace. Folders and digests
// must be valid. Only root() and dir_of() may be called on the loop; all else runs through
// on_disk().
//
// The times of empty files beside a blob decide how long it stays if no image names it:
//   HEX.new    it was uploaded, and no image has named it so far; it stays for two hours
//   HEX.old    no image has named it since; it stays for a day
//   HEX.used   a push counts on it; it stays for two hours
// A full folder drops blobs with HEX.old that no push has used for 15 minutes. HEX.checked has the
// time at which the content last matched the digest.
#pragma once

#include <openssl/types.h>

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "bus/ports/ports.h"
#include "schemas/lib/base/result.h"
#include "services/common/kinds/images/pushed.h"

namespace kubus::images {

// The next bytes of an upload.
struct Piece {
  std::string folder, upload, bytes = {};
  bool starts = false, ends = false;
  std::optional<int64_t> offset = {};  // the size that the upload must have so far
  std::string digest = {};             // that the upload must have at its end; "": any
  int64_t max_blob = INT64_MAX, max_folder = INT64_MAX;
};

struct Blob {
  int64_t size = 0;
  std::string digest = {};  // "": its upload continues
};

class BlobStore {
 public:
  // sweep() compares paths as texts, so the root must not end with a slash.
  explicit BlobStore(const std::string& root)
      : root_(root.substr(0, root.find_last_not_of('/') + 1)) {}

  const std::string& root() const { return root_; }
  std::string dir_of(const std::string& folder) const { return root_ + "/" + folder; }

  // When an upload has ended, its blob is verified and synced. Any error but a wrong offset drops
  // the upload, and so does a restart.
  Result<Blob> write(const Piece& piece);
  void cancel(const std::string& folder, const std::string& upload);
  // Finds a blob, and keeps it for the rest of a push.
  Result<Blob> use(const std::string& folder, const std::string& digest);
  // Returns whether the image is here, with exactly the blobs and size that it states. Then its
  // blobs stay.
  bool hold(const pushed::Image& image);
  // Removes idle uploads, and the blobs whose time is over. `named`: the files of all images.
  void sweep(const std::set<std::string>& named);

 private:
  struct Upload {
    std::shared_ptr<EVP_MD_CTX> hash;
    int64_t size = 0, synced = 0;
  };
  struct Usage {
    int64_t bytes = 0, files = 0, uploads = 0;
  };

  Usage measure(const std::string& folder);
  Status start(const std::string& folder, const std::string& file);
  Status make_room(const Piece& piece);
  Result<Blob> append(const Piece& piece, const std::string& file, Upload& upload);
  Result<Blob> finish(const Piece& piece, const std::string& file, const Upload& upload);

  std::string root_;
  std::map<std::string, Upload> uploads_;  // by file
  std::map<std::string, int64_t> bytes_;   // by folder: never less than it has
};

// Hashes about 1 GiB of the blobs that have changed, or weren't checked for a day. Removes damaged
// ones, so that a copy or a push replaces them, and returns their files. Runs on any thread.
std::vector<std::string> drop_damaged(const std::set<std::string>& blobs);

// Runs `job` after the earlier ones of its lane, and passes its result to `done` on the loop.
template <class Job, class Done>
void on_disk(bus::Workers& workers, Job job, Done done, std::string_view lane = "blobs") {
  auto result = std::make_shared<std::optional<decltype(job())>>();
  workers.run(
      lane, [result, job = std::move(job)] { result->emplace(job()); },
      [result, done = std::move(done)] { done(**result); });
}

}  // namespace kubus::images
