// The read-only part of the OCI distribution API: manifests and blobs of imported images. Other
// nodes get what this one has. This node's own containerd gets the rest through it, too.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "agents/images/catalog.h"
#include "bus/ports/ports.h"
#include "services/common/host/image/content.h"
#include "services/common/net/http/download.h"
#include "services/common/net/http/http.h"

namespace kubus::images {

// What a request wants.
struct Wanted {
  std::string repository;  // "kubus.local/web"
  std::string reference;   // a digest, or the tag of a manifest
  bool manifest = false;
};
// Reads /v2/NAME/manifests/REFERENCE?ns=REGISTRY and /v2/NAME/blobs/DIGEST?ns=REGISTRY; nullopt: it
// is neither.
std::optional<Wanted> read_wanted(const http::HttpRequest& request);

class Registry {
 public:
  Registry(bus::Log& log, Catalog& catalog, const agents::ContentStore& content,
           http::Downloader& downloader, const std::string& node)
      : log_(log),
        catalog_(catalog),
        content_(content),
        downloader_(downloader),
        user_("system:node:" + node) {}

  void handle(const std::shared_ptr<http::Exchange>& exchange);

 private:
  std::string file_of(const Wanted& wanted) const;
  void send_file(const std::shared_ptr<http::Exchange>& exchange, const Wanted& wanted,
                 const std::string& path);
  void fetch(const std::shared_ptr<http::Exchange>& exchange, const Wanted& wanted);

  bus::Log& log_;
  Catalog& catalog_;
  const agents::ContentStore& content_;
  http::Downloader& downloader_;
  std::string user_;  // this node's
};

// Returns the configuration that makes containerd try the registry at `address` first, for the
// images of all registries.
std::string hosts_text(const std::string& address, const http::DownloadOptions& certificates);
// Returns a hosts.toml by which containerd asks no other server, and never looks the host up.
std::string only_host_text(const std::string& address, const http::DownloadOptions& certificates);

}  // namespace kubus::images
