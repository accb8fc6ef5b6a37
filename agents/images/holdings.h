// Follows the PushedImages: reports which ones this node holds, copies those that it must keep, and
// has the other blobs removed. Loop thread only.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "agents/images/catalog.h"
#include "agents/images/copier.h"

namespace kubus::images {

class Holdings {
 public:
  Holdings(bus::Ports ports, http::Downloader& downloader, std::shared_ptr<BlobStore> store,
           CatalogOptions options);

  // Returns the image that the reference names. For a digest, only images with a holder count.
  std::optional<pushed::Image> find(const pushed::Reference& reference) const;
  // Returns the holders' addresses: this node's first, and then those of Ready keepers.
  std::vector<std::string> sources_of(const pushed::Image& image) const;

 private:
  using Key = std::pair<std::string, std::string>;

  void check(const Key& key);
  void check_later(const Key& key);
  void on_checked(const Key& key, bool held);
  void watch_unheld();
  void report(const Object& object, bool held);
  void copy_next();
  void sweep_after(bus::Duration delay);
  void sweep(const std::vector<Object>& listed);
  void check_all();

  bus::Ports ports_;
  std::shared_ptr<BlobStore> store_;
  CatalogOptions options_;
  kit::Client client_;
  kit::Informer images_;
  Copier copier_;
  std::set<Key> checking_, missing_;
  std::map<std::string, std::set<Key>> unheld_;  // the images without a holder, by folder
  std::map<Key, int> failed_copies_;
  std::map<Key, std::unique_ptr<bus::Timer>> retries_;
  std::unique_ptr<bus::Timer> check_timer_, sweep_timer_, unheld_timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::images
