// Serves pushed images to the machines of the cluster. Loop thread only.
//
// This node's containerd reads /v2/NAMESPACE/NAME/…?ns=cluster.kubus.local. Gateways and other
// nodes use the paths below /pushed/FOLDER, whose answers are JSON except for GET:
//   GET blobs/DIGEST        the content, with ranges
//   GET manifests/DIGEST    the content, if it passes the checks of a push
//   POST blobs/DIGEST       keeps it for a push, and returns its size
//   POST manifests/DIGEST   returns the spec of a PushedImage
//   POST uploads/ID         writes a Piece, whose fields are in the query; returns size and digest
//   DELETE uploads/ID
#pragma once

#include <memory>
#include <string>

#include "agents/images/holdings.h"
#include "services/common/kinds/registry/protocol.h"

namespace kubus::images {

class PushedServer {
 public:
  PushedServer(bus::Ports ports, http::Downloader& downloader, const std::string& dir,
               const CatalogOptions& options)
      : ports_(ports),
        downloader_(downloader),
        store_(std::make_shared<BlobStore>(dir)),
        holdings_(ports, downloader, store_, options),
        user_("system:node:" + options.node) {}

  // Returns false if the request is about no pushed image, or doesn't come from a machine.
  bool handle(const std::shared_ptr<http::Exchange>& exchange);

 private:
  void serve_files(const std::shared_ptr<http::Exchange>& exchange);
  void serve_pull(const std::shared_ptr<http::Exchange>& exchange, const Route& route, int tries);

  bus::Ports ports_;
  http::Downloader& downloader_;
  std::shared_ptr<BlobStore> store_;
  Holdings holdings_;
  std::string user_;  // this node's
  std::map<const http::Exchange*, std::unique_ptr<bus::Timer>> waiting_pulls_;
};

}  // namespace kubus::images
