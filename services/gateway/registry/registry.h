// The OCI distribution protocol below /v2. Loop thread only.
#pragma once

#include <memory>
#include <set>

#include "services/common/kinds/registry/protocol.h"
#include "services/gateway/http/http.h"
#include "services/gateway/registry/image_servers.h"

namespace kubus::gateway::registry {

// Uploads at a time, and also downloads.
inline constexpr size_t kMaxBodies = 128, kMaxBodiesOfNamespace = 64;

// An authorized request, and what the store has said about it.
struct Call {
  const HttpRequest& request() const { return exchange->request(); }
  void refuse(const Error& why) const { images::refuse(*exchange, why); }

  std::shared_ptr<Exchange> exchange;
  images::Route route;
  Object ns = {};
  std::vector<Object> present = {};      // the images of the repository
  int64_t max_image = 0, max_total = 0;  // only for pushes
};

class Registry {
 public:
  Registry(boost::asio::io_context& loop, bus::Ports ports, kit::Client& client,
           DownloadOptions certificates)
      : ports_(ports),
        client_(client),
        servers_(loop, ports.clock, client, std::move(certificates)) {}

  // Answers an authenticated request.
  void handle(std::shared_ptr<Exchange> exchange);

 private:
  using Shared = std::shared_ptr<Call>;

  // registry.cc
  void answer_ping(const std::shared_ptr<Exchange>& exchange);
  void authorize(const Shared& call);
  void deny(const Shared& call);
  void read_objects(const Shared& call);
  void dispatch(const Shared& call);
  void check_blob(const Shared& call);
  void send_content(const Shared& call);

  // pushes.cc
  void push(const Shared& call);
  void start_upload(const Shared& call);
  void continue_upload(const Shared& call);
  void receive(const Shared& call, const std::string& node, const std::string& target);
  void commit(const Shared& call, const std::string& node, const std::string& digest);

  bus::Ports ports_;
  kit::Client& client_;
  ImageServers servers_;
  std::multiset<std::string> receiving_;  // the namespaces of the bodies on their way
  std::multiset<std::string> sending_;    // the same for answers with content
  Lifetime lifetime_;
};

}  // namespace kubus::gateway::registry
