#include "services/gateway/registry/image_servers.h"

#include <algorithm>
#include <boost/json/parse.hpp>
#include <utility>

#include "schemas/lib/base/error_codes.h"
#include "schemas/lib/base/lookup.h"
#include "services/common/kinds/registry/protocol.h"

namespace kubus::gateway::registry {
namespace {

constexpr std::chrono::seconds kNodesLast(2), kFailureLasts(60), kFirstAnswerTime(5);
constexpr size_t kMaxTriedServers = 3, kMaxReplyBytes = 1 << 20;

}  // namespace

void ImageServers::refresh(std::function<void(Status)> done) {
  if (!servers_.empty() && clock_.now() - listed_ < kNodesLast) return done({});
  waiting_.push_back(std::move(done));
  if (waiting_.size() > 1) return;
  client_.list_all(schema::builtin_kind("", "nodes"), "", "", "",
                   lifetime_.bind([this](Result<kit::Page> nodes) {
                     Status status = on_nodes(std::move(nodes));
                     for (const auto& each : std::exchange(waiting_, {})) each(status);
                   }));
}

Status ImageServers::on_nodes(Result<kit::Page> nodes) {
  if (!nodes) return nodes.error();
  if (!downloader_) {
    auto created = http::Downloader::create(loop_, certificates_);
    if (!created) return created.error();
    downloader_ = *std::move(created);
  }
  listed_ = clock_.now();
  std::erase_if(failed_, [&](const auto& entry) { return listed_ - entry.second > kFailureLasts; });
  servers_ = pushed::servers_of(std::move(nodes->items));
  return {};
}

std::vector<pushed::Server> ImageServers::all() const {
  std::vector<pushed::Server> out = servers_;
  std::ranges::stable_sort(out, std::less(), [this](const pushed::Server& server) {
    return value_or_empty(failed_, server.node);
  });
  return out;
}

void ImageServers::send(const std::string& node, http::RequestMessage message, Done done,
                        bus::Duration timeout) {
  auto server = std::ranges::find(servers_, node, &pushed::Server::node);
  if (server == servers_.end()) {
    return done(images::refusal(Code::kNotFound, "BLOB_UPLOAD_UNKNOWN",
                                "no Ready node has this upload; push again"),
                node);
  }
  http::ClientRequest request = images::server_request(server->address, std::move(message));
  request.timeout = timeout;
  auto on_answer = [this, to = *server, done](const Result<http::ClientAnswer>& answer) {
    boost::system::error_code ignored;
    if (answer && answer->status == 200)
      return done(boost::json::parse(answer->body, ignored), to.node);
    Error error =
        answer ? images::refusal_in(*answer) : Error(Code::kUnavailable, answer.error().message);
    if (http_status(error.code) >= 500) {
      failed_[to.node] = clock_.now();
      error.message = "the node " + to.node + " at " + to.address + " failed: " + error.message;
    }
    done(error, to.node);
  };
  downloader_->fetch(std::move(request), kMaxReplyBytes, std::move(on_answer));
}

void ImageServers::post_to_first(const std::string& target, Done done, size_t tried) {
  if (servers_.empty()) {
    return done(Error(Code::kForbidden,
                      "no node can keep pushed images: one must be Ready, run the built-in "
                      "containerd, and be newer than 0.2.0"),
                "");
  }
  auto on_reply = [this, target, done, tried](const Reply& reply, const std::string& node) {
    bool failed = !reply && http_status(reply.error().code) >= 500;
    if (!failed || tried + 1 >= std::min(kMaxTriedServers, servers_.size()))
      return done(reply, node);
    post_to_first(target, done, tried + 1);
  };
  // Without another server, a busy one is worth the wait.
  send(all().front().node, {"POST", target}, on_reply,
       servers_.size() > 1 ? kFirstAnswerTime : kFailureLasts);
}

}  // namespace kubus::gateway::registry
