#include "agents/machine/backups/images.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <optional>
#include <set>
#include <utility>

#include "agents/machine/state/config.h"
#include "services/common/host/image/sha256.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/images/pushed.h"
#include "services/common/net/http/download.h"
#include "services/history/inquiry/object_reads.h"

namespace kubus::machine {
namespace {

namespace fs = std::filesystem;

constexpr int kImageFolderMode = 0700;

// Returns "FOLDER/HEX", which is the same on a holder and in a snapshot.
fs::path blob_file(const pushed::Image& image, const std::string& blob) {
  return fs::path(image.folder) / blob.substr(blob.find(':') + 1);
}

fs::path held_images(Session& session) {
  return fs::path(session.layout().dir) / pushed::kDirectory;
}

bool is_sound_blob(const fs::path& file) {
  auto digest = agents::sha256_of_file(file);
  return digest && *digest == file.filename().string();
}

std::string image_title(const pushed::Image& image) {
  return image.repository + (image.tags.empty() ? "@" + image.digest : ":" + image.tags.front());
}

Result<std::vector<pushed::Image>> read_pushed_images(Session& session, const std::string& ns,
                                                      Revision at = {}) {
  auto objects = inquiry::read_objects(session, {&pushed::kind(), ns, {}}, "", "", at);
  // A store of an earlier release lacks the kind.
  if (!objects && objects.error().code != Code::kNotFound) return objects.error();
  std::vector<pushed::Image> out;
  if (objects) std::ranges::transform(*objects, std::back_inserter(out), pushed::Image::of);
  return out;
}

// The store is on the same disk.
Status check_room_for_images(Session& session, uint64_t bytes) {
  constexpr uint64_t kSpareShare = 10, kMaxSpare = uint64_t{2} << 30;
  std::error_code ignored;
  auto disk = fs::space(session.layout().dir, ignored);
  if (bytes + std::min(disk.capacity / kSpareShare, kMaxSpare) <= disk.available) return {};
  return Error(Code::kUnavailable,
               "the disk of " + session.layout().dir + " is too full for a copy");
}

// Collects checked files in a directory: links to this machine's, and copies of the others.
class BlobStaging {
 public:
  BlobStaging(Session& session, http::Downloader& downloader, fs::path directory)
      : session_(session), downloader_(downloader), directory_(std::move(directory)) {}

  // kNotFound: the image has no holder.
  Status add(const pushed::Image& image) {
    if (Status s = make_directories(directory_ / image.folder, kImageFolderMode); !s) return s;
    for (const std::string& blob : image.blobs) {
      if (Status s = add_blob(image, blob); !s) return s;
    }
    return {};
  }

 private:
  Status add_blob(const pushed::Image& image, const std::string& blob) {
    const fs::path file = directory_ / blob_file(image, blob);
    std::error_code ignored;
    if (fs::exists(file, ignored)) return {};
    fs::create_hard_link(held_images(session_) / blob_file(image, blob), file, ignored);
    if (is_sound_blob(file)) return {};
    fs::remove(file, ignored);
    if (image.holders.empty())
      return Error(Code::kNotFound, "no node has its files; push it again, or remove it");
    Status s = check_room_for_images(session_, static_cast<uint64_t>(image.size));
    if (!s) return s;
    for (const pushed::Holder& holder : image.holders) {
      s = download(holder.address, fmt::format("/pushed/{}/blobs/{}", image.folder, blob), file,
                   image.size);
      if (s) break;
      s.error().message.insert(0, "from the node " + holder.node + ": ");
      fs::remove(file, ignored);
    }
    return s;
  }

  Status download(const std::string& server, const std::string& target, const fs::path& file,
                  int64_t max_bytes) {
    if (auto known = unreachable_.find(server); known != unreachable_.end()) return known->second;
    std::ofstream out(file, std::ios::binary);
    std::optional<Status> end;
    auto on_data = [&](std::string_view part) {
      if ((max_bytes -= std::ssize(part)) >= 0) out << part;
    };
    auto running = downloader_.get(
        server, target, {},
        {[](int, const http::Headers&) {}, on_data, [&](const Status& s) { end = s; }});
    if (!session_.run_until([&] { return end.has_value() || max_bytes < 0; }))
      return Error(Code::kTimeout, "interrupted");
    if (end && !*end) return unreachable_.emplace(server, end->error()).first->second;
    if (!out.flush()) return errno_error("can't write " + file.string());
    return is_sound_blob(file) ? Status() : Error(Code::kInvalid, "a file is missing or damaged");
  }

  Session& session_;
  http::Downloader& downloader_;
  fs::path directory_;
  std::map<std::string, Error> unreachable_;  // by address: each attempt would wait again
};

Status fetch_snapshot(Session& session, const BackupDestination& destination, const BackupKey& key,
                      const SavedClaim& saved, const fs::path& directory) {
  auto repositories =
      Repositories::list(session, destination, fs::path(saved.repository).parent_path());
  auto bytes = repositories ? repositories->restored_bytes(saved, key) : repositories.error();
  Status s = bytes ? check_room_for_images(session, *bytes) : bytes.error();
  return s ? repositories->restore(saved, key, directory) : s;
}

// Links the wanted files of a restored snapshot into this machine's images, and drops them from
// `wanted`. Only their names count, because a namespace that was created again has another folder.
Status adopt_blobs(const fs::path& restored, const fs::path& held, std::set<fs::path>* wanted) {
  std::map<fs::path, fs::path> files;  // by name
  std::error_code ignored;
  for (const auto& entry : fs::recursive_directory_iterator(restored, ignored))
    files[entry.path().filename()] = entry.path();
  for (const fs::path& name : std::exchange(*wanted, {})) {
    const fs::path &file = files[name.filename()], target = held / name;
    if (file.empty()) {
      wanted->insert(name);
      continue;
    }
    fs::remove(target, ignored);  // a damaged one
    Status s = make_directories(target.parent_path(), kImageFolderMode);
    if (s) s = sync_file(file);
    if (s && ::link(file.c_str(), target.c_str()) != 0)
      s = errno_error("can't write " + target.string());
    if (s) s = sync_directory(target.parent_path());
    if (!s) return s;
  }
  return {};
}

// `absent`: the files that the backup lacks too. Returns a remark that names the images which
// therefore stay without a holder.
Result<std::string> await_holders(Session& session, const std::string& ns,
                                  const std::set<fs::path>& absent) {
  constexpr std::chrono::milliseconds kPoll{300};
  constexpr int kMaxPolls = 200;
  for (int i = 0; i < kMaxPolls; ++i) {
    auto images = read_pushed_images(session, ns);
    auto cluster = images ? read_storage(session, ns) : images.error();
    if (!cluster) return cluster.error();
    std::string remark;
    auto is_done = [&](const pushed::Image& image) {
      auto works = [&](const pushed::Holder& one) { return cluster->check_node(one.node).ok(); };
      auto lacks = [&](const std::string& blob) { return absent.contains(blob_file(image, blob)); };
      if (std::ranges::any_of(image.holders, works)) return true;
      remark += (remark.empty() ? "; neither the backup nor a working node has " : ", ") +
                image_title(image);
      return std::ranges::any_of(image.blobs, lacks);
    };
    if (std::ranges::all_of(*images, is_done)) return remark;
    if (!session.run_for(kPoll)) break;
  }
  return Error(Code::kTimeout,
               "their files are on this machine, but no node that works offers them; remove the "
               "lost nodes with `kubus node remove NAME --lost`");
}

}  // namespace

Status save_images(Session& session, const BackupDestination& destination, const BackupKey& key,
                   Repositories& repositories, const SaveOptions& options,
                   BackupManifest* manifest) {
  auto all = read_pushed_images(session, "", options.at);
  if (!all || all->empty()) return all ? Status() : all.error();
  const Layout& layout = session.layout();
  auto downloader = http::Downloader::create(
      session.host().loop(),
      {layout.pki("ca.crt"), layout.pki("node.crt"), layout.pki("node.key")});
  if (!downloader) return downloader.error();
  std::map<std::string, std::vector<pushed::Image>> by_namespace;
  for (const pushed::Image& image : *all) by_namespace[image.ns].push_back(image);
  const std::string directory = destination.scratch("images");
  BlobStaging staging(session, **downloader, directory);
  auto record = [&](const SavedClaim& entry, const std::string& success) {
    options.progress(
        entry.title() + ": " + (entry.error.empty() ? success : "FAILED: " + entry.error), "");
    manifest->claims.push_back(entry);
  };
  for (const auto& [ns, images] : by_namespace) {
    SavedClaim saved{ns, ""}, failed{ns, ""}, lost{ns, ""};
    size_t count = 0;
    for (const pushed::Image& image : images) {
      // The claims may have taken hours, in which the image has got other holders.
      auto now =
          session.get({&pushed::kind(), ns, pushed::object_name(image.repository, image.digest)});
      Status s = staging.add(now ? pushed::Image::of(*now) : image);
      count += s ? 1 : 0;
      if (s) continue;
      // Whoever may push can write an image without files, and must not fail all backups by that.
      (s.error().code == Code::kNotFound ? lost.left_out : failed.error) =
          image_title(image) + ": " + s.error().message;
    }
    if (count > 0) {
      saved.repository = repositories.successor(
          fmt::format("{}/{}_images_{}", options.folder, ns, key.id()), options.damaged);
      auto snapshot = repositories.save(saved.repository, key, options.tag, directory);
      (snapshot ? saved.snapshot : saved.error) = snapshot ? *snapshot : snapshot.error().message;
    }
    if (session.interrupted()) return Error(Code::kTimeout, "interrupted");
    if (count > 0) record(saved, fmt::format("saved {} of {}", count, images.size()));
    if (!failed.error.empty()) record(failed, "");
    if (!lost.left_out.empty()) record(lost, "left out: " + lost.left_out);
    std::error_code ignored;
    fs::remove_all(directory, ignored);
  }
  return {};
}

Result<std::string> restore_images(Session& session, const BackupDestination& destination,
                                   const BackupKey& key, const SavedClaim& saved) {
  auto images = read_pushed_images(session, saved.ns);
  auto config = images ? read_config(session.layout()) : images.error();
  if (!config) return config.error();
  const fs::path held = held_images(session), restored = destination.scratch("images");
  std::set<fs::path> wanted;
  for (const pushed::Image& image : *images) {
    for (const std::string& blob : image.blobs) wanted.insert(blob_file(image, blob));
  }
  std::erase_if(wanted, [&](const fs::path& file) { return is_sound_blob(held / file); });
  const size_t lacking = wanted.size();
  Status s = lacking == 0 ? Status() : fetch_snapshot(session, destination, key, saved, restored);
  if (s) s = adopt_blobs(restored, held, &wanted);
  std::error_code ignored;
  fs::remove_all(restored, ignored);
  if (!s) return s.error();
  if (config->node.empty() || !config->runtime_endpoint.empty()) {
    return fmt::format(
        "this machine can't offer images, so copy {} into the state directory of a node",
        held.string());
  }
  auto remark = await_holders(session, saved.ns, wanted);
  if (!remark) return remark;
  return (wanted.size() == lacking ? "unchanged" : "restored on " + config->node) + *remark;
}

}  // namespace kubus::machine
