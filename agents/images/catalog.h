// The images that were imported in the cluster, and which nodes have them. Reports what this node
// has, and removes from it what was removed from the cluster or replaced. Loop thread only.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "agents/images/local_images.h"
#include "bus/kit/client.h"
#include "bus/kit/informer.h"
#include "bus/kit/reconciler.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::images {

// More nodes can have an image, but they don't offer it: enough to copy it to any number of nodes.
constexpr size_t kMaxOffers = 16;

struct CatalogOptions {
  kit::ClientOptions client;
  std::string node;
  std::string address;  // where other nodes reach this one's images: "10.0.0.1:4000"
};

class Catalog {
 public:
  Catalog(bus::Ports ports, LocalImages& local, CatalogOptions options);
  Catalog(const Catalog&) = delete;

  // Returns the digest of an imported image: "kubus.local/web:1"; "" if there is none.
  std::string digest_of(const std::string& name) const;
  // Returns the digests of all imported images of a repository: "kubus.local/web".
  std::vector<std::string> digests_in(const std::string& repository) const;
  // Returns the addresses of other nodes that have images of the repository, in random order.
  std::vector<std::string> sources_of(const std::string& repository) const;
  // Reports soon what this node now has of the repository.
  void check_soon(const std::string& repository);

 private:
  void check_all();
  void reconcile(kit::Pass& pass);
  void remove(kit::Pass& pass, const Object& image);
  void report(kit::Pass& pass, const Object& image);
  bool is_current(const std::string& key, const std::string& name, const std::string& digest);
  void on_listed(const std::string& key, const std::string& name, const std::string& digest,
                 const Result<std::vector<agents::NamedImage>>& all);
  void remove_here(const std::string& key, const std::string& name, const std::string& state);
  void settle(const std::string& key, const std::string& state, const Status& status);

  bus::Ports ports_;
  bus::Instant started_ = ports_.clock.now();
  LocalImages& local_;
  CatalogOptions options_;
  kit::Client client_;
  kit::Informer images_;
  kit::Reconciler reconciler_;
  // By object: the digest that the local name has, if it exists, or the uid of a removed image.
  std::map<std::string, std::string> settled_;
  std::set<std::string> busy_;
  std::map<std::string, int> checks_;  // of downloads that aren't complete yet, by object
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::images
