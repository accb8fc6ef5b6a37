#include "agents/images/holdings.h"

#include <sys/stat.h>

#include <algorithm>
#include <boost/json.hpp>

#include "agents/images/description.h"
#include "agents/images/layers.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "services/common/host/os/files.h"

namespace kubus::images {

Holdings::Holdings(bus::Ports ports, http::Downloader& downloader, std::shared_ptr<BlobStore> store,
                   CatalogOptions options)
    : ports_(ports),
      store_(std::move(store)),
      options_(std::move(options)),
      client_(ports, options_.client),
      images_(ports, client_, {.kind = &pushed::kind()}),
      copier_(ports.workers, downloader, store_) {
  images_.on_change([this](const kit::Informer::Change& change) {
    if (change.now) return check(Key(change.now.ns(), change.now.name()));
    failed_copies_.erase(Key(change.before.ns(), change.before.name()));
    sweep_after(std::chrono::milliseconds(20));  // a full namespace can use the room at once
  });
  images_.on_synced([this] { check_all(); });
  images_.start();
}

std::optional<pushed::Image> Holdings::find(const pushed::Reference& reference) const {
  std::vector<Object> candidates;
  const auto& all = images_.all();
  for (auto at = all.lower_bound(Key(reference.ns, ""));
       at != all.end() && at->first.first == reference.ns; ++at) {
    if (reference.digest.empty() || !pushed::Image::of(at->second).holders.empty())
      candidates.push_back(at->second);
  }
  Object found = pushed::find(candidates, reference);
  return found ? std::optional(pushed::Image::of(found)) : std::nullopt;
}

std::vector<std::string> Holdings::sources_of(const pushed::Image& image) const {
  std::map<std::pair<int, uint64_t>, std::string> ordered;
  for (const auto& [node, address] : image.holders) {
    int rank = node == options_.node ? 0 : is_among(image.keepers, node) ? 1 : 2;
    ordered[{rank, ports_.random.next()}] = rank == 0 ? options_.address : address;
  }
  std::vector<std::string> out;
  for (const auto& [rank, address] : ordered) out.push_back(address);
  return out;
}

void Holdings::check_all() {
  unheld_.clear();
  for (const auto& [key, image] : images_.all()) check(key);
  sweep_after({});
  check_timer_ = ports_.clock.after(std::chrono::minutes(5), [this] { check_all(); });
}

void Holdings::check(const Key& key) {
  retries_.erase(key);
  Object object = images_.find(key.first, key.second);
  if (!object || !checking_.insert(key).second) return;
  auto done = lifetime_.bind([this, key, revision = object.revision()](bool held) {
    checking_.erase(key);
    Object now = images_.find(key.first, key.second);
    if (!now || now.revision() != revision) return check(key);
    on_checked(key, held);
  });
  // A PushedImage can also be created without a push, from uploaded blobs.
  pushed::Image image = pushed::Image::of(object);
  verify_image(ports_.workers, store_->dir_of(image.folder), image.digest,
               lifetime_.bind([this, image, done](const Result<pushed::Image>& verified) {
                 if (!verified) return done(false);
                 on_disk(
                     ports_.workers, [store = store_, image] { return store->hold(image); }, done);
               }));
}

void Holdings::check_later(const Key& key) {
  auto delay = std::chrono::seconds(2 << std::min(value_or_empty(failed_copies_, key), 7));
  retries_[key] = ports_.clock.after(delay, [this, key] { check(Key(key)); });
}

void Holdings::on_checked(const Key& key, bool held) {
  Object object = images_.find(key.first, key.second);
  pushed::Image image = pushed::Image::of(object);
  auto own = std::ranges::find(image.holders, options_.node, &pushed::Holder::node);
  if ((own == image.holders.end() ? "" : own->address) != (held ? options_.address : ""))
    return report(object, held);
  if (held) return static_cast<void>(failed_copies_.erase(key));
  if (image.holders.empty()) {
    unheld_[image.folder].insert(key);
    return watch_unheld();
  }
  if (!is_among(image.keepers, options_.node)) return;
  missing_.insert(key);
  copy_next();
}

// A restore may bring the files of these images.
void Holdings::watch_unheld() {
  if (unheld_timer_ || unheld_.empty()) return;
  unheld_timer_ = ports_.clock.after(std::chrono::seconds(2), [this] {
    std::erase_if(unheld_, [this](const auto& entry) {
      constexpr int64_t kRecentSeconds = 10;
      struct stat folder {};
      ::stat(store_->dir_of(entry.first).c_str(), &folder);
      if (ports_.clock.wall_seconds() - folder.st_ctime > kRecentSeconds) return false;
      for (const Key& key : entry.second) check(key);
      return true;
    });
    auto elapsed = std::move(unheld_timer_);
    watch_unheld();
  });
}

// The store takes only this node's entry from the list.
void Holdings::report(const Object& object, bool held) {
  boost::json::object patch;
  boost::json::array& holders = make_array(make_object(patch, "status"), "holders");
  if (held)
    holders.push_back(boost::json::object{{"node", options_.node}, {"address", options_.address}});
  client_.merge_patch(
      object.key(), boost::json::serialize(patch),
      {.subresource = "status", .uid = std::string(object.uid()), .return_object = false},
      lifetime_.bind([this, key = Key(object.ns(), object.name())](const Result<Object>&) {
        check_later(key);
      }));
}

void Holdings::copy_next() {
  while (!copier_.is_busy() && !missing_.empty()) {
    Key key = missing_.extract(missing_.begin()).value();
    Object object = images_.find(key.first, key.second);
    pushed::Image image = object ? pushed::Image::of(object) : pushed::Image();
    if (image.holders.empty()) continue;
    copier_.copy(image, sources_of(image), [this, key](const Status& copied) {
      if (!copied) {
        ports_.log.warn("cannot copy the image " + key.first + "/" + key.second + ": " +
                        copied.error().message);
      }
      // A copy counts as failed until the check has found it complete.
      failed_copies_[key]++ == 0 && copied ? check(key) : check_later(key);
      copy_next();
    });
  }
}

// The cache of a node that is cut off from the bus may lack images, so the store must answer.
void Holdings::sweep_after(bus::Duration delay) {
  if (sweep_timer_ || !exists(store_->root())) return;
  sweep_timer_ = ports_.clock.after(delay, [this] {
    client_.list_all(pushed::kind(), "", "", "",
                     lifetime_.bind([this](const Result<kit::Page>& page) {
                       if (page) sweep(page->items);
                     }));
    sweep_timer_.reset();
  });
}

void Holdings::sweep(const std::vector<Object>& listed) {
  std::set<std::string> named;
  auto add = [&](const Object& object) {
    pushed::Image image = pushed::Image::of(object);
    for (const std::string& blob : image.blobs)
      named.insert(blob_file(store_->dir_of(image.folder), blob));
  };
  std::ranges::for_each(listed, add);
  for (const auto& [key, object] : images_.all()) add(object);  // may be newer than the list
  auto on_dropped = lifetime_.bind([this](const std::vector<std::string>& damaged) {
    for (const std::string& file : damaged)
      ports_.log.warn("removed " + file + ", which was damaged");
    if (!damaged.empty()) check_all();
  });
  on_disk(
      ports_.workers, [named] { return drop_damaged(named); }, on_dropped, "hashes");
  ports_.workers.run(
      "blobs", [store = store_, named = std::move(named)] { store->sweep(named); }, [] {});
}

}  // namespace kubus::images
