// The nodes' image servers, as a gateway reaches them (agents/images/pushed_server.h). Loop thread
// only.
#pragma once

#include <boost/json/value.hpp>
#include <map>

#include "bus/kit/client.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/kinds/images/servers.h"
#include "services/common/net/http/download.h"

namespace kubus::gateway::registry {

class ImageServers {
 public:
  using Reply = Result<boost::json::value>;
  // Also gets the node that has answered.
  using Done = std::function<void(const Reply&, const std::string& node)>;

  ImageServers(boost::asio::io_context& loop, bus::Clock& clock, kit::Client& client,
               http::DownloadOptions certificates)
      : loop_(loop), clock_(clock), client_(client), certificates_(std::move(certificates)) {}

  // Lists the nodes, unless it just has. The other functions need one success of it.
  void refresh(std::function<void(Status)> done);
  // Returns the servers in their order, but those last that have just failed.
  std::vector<pushed::Server> all() const;
  http::Downloader& downloader() { return *downloader_; }

  void send(const std::string& node, http::RequestMessage message, Done done,
            bus::Duration timeout = std::chrono::minutes(1));
  // Sends a POST to the first server that doesn't fail.
  void post_to_first(const std::string& target, Done done, size_t tried = 0);

 private:
  Status on_nodes(Result<kit::Page> nodes);

  boost::asio::io_context& loop_;
  bus::Clock& clock_;
  kit::Client& client_;
  http::DownloadOptions certificates_;
  std::unique_ptr<http::Downloader> downloader_;
  std::vector<pushed::Server> servers_;
  bus::Instant listed_;
  std::vector<std::function<void(Status)>> waiting_;  // for the list
  std::map<std::string, bus::Instant> failed_;        // by node
  Lifetime lifetime_;
};

}  // namespace kubus::gateway::registry
