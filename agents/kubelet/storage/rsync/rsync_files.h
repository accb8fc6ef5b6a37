// MoveFiles on the node's disk, with rsync and btrfs. ../moves/README.md describes the connections.
// Loop thread only.
#pragma once

#include <set>

#include "agents/kubelet/node/thresholds.h"
#include "agents/kubelet/storage/moves/move_files.h"
#include "services/common/net/bytestream/client.h"
#include "services/common/net/http/http.h"

namespace kubus::kubelet {

class RsyncFiles final : public MoveFiles {
 public:
  struct Options {
    std::string state_dir, ca_file;
    std::vector<Threshold> thresholds;  // no copy fills the disk beyond them
  };
  RsyncFiles(boost::asio::io_context& loop, bus::Ports ports, Options options)
      : loop_(loop), ports_(ports), options_(std::move(options)) {}

  // Takes a request to the kubelet's port if it comes from ask(), or has the ticket of a pass that
  // waits for its bytes.
  bool take(http::Exchange& exchange);

  std::map<std::string, std::string> marks() const override;
  Status set_mark(const std::string& directory, const std::string& text) override;
  bool has_directory(const std::string& directory) const override;
  void ask(const Peer& peer, const std::string& subject,
           std::function<void(const Result<PeerAnswer>&)> done) override;
  void measure(const std::string& directory, std::function<void(Result<int64_t>)> done) override;
  Work send(const Destination& to, const CopyPass& pass, std::function<void(int64_t)> progress,
            Done done) override;
  void retire(const std::string& directory, const std::string& kept_as, Done done) override;
  Status check_room(const std::string& directory, int64_t bytes) const override;
  void discard(const std::string& directory, Done done) override;
  void accept(const CopyRequest& request, const std::string& ticket,
              std::unique_ptr<stream::Stream> stream) override;

 private:
  class Outgoing;
  class Incoming;
  struct Question;

  std::string path_of(const std::string& name) const {
    return path_of_directory(options_.state_dir, name);
  }
  std::string path_of(const CopyPass& pass) const {
    if (pass.round.empty()) return path_of(pass.directory);
    return folder_of_rounds(options_.state_dir, pass.directory);
  }
  // Sends a GET to a kubelet whose certificate is valid. Calls `done` when TCP has connected, or at
  // once with an error.
  void call_peer(const std::string& endpoint, const std::string& target, http::Headers headers,
                 const stream::StreamHost::Dialed& done);
  bool answer_question(http::Exchange& exchange) const;
  // The jobs of one directory run in order.
  void on_worker(const std::string& directory, std::function<Status()> job, Done done);

  boost::asio::io_context& loop_;
  bus::Ports ports_;
  Options options_;
  std::unique_ptr<stream::StreamClient> dialer_;  // null until the first pass
  std::map<std::string, Incoming*> waiting_;      // by ticket
  std::set<std::shared_ptr<Question>> questions_;
  // The space for all rounds so far, and the part that is synced, so that the pool counts it.
  int64_t streamed_bytes_ = 0, synced_bytes_ = 0;
};

}  // namespace kubus::kubelet
