// One step of a backup or restore on a node, over a byte stream. While it lasts, the node's restic
// reaches one repository through this process. Destroying it aborts the step. Its calls run the
// session's loop.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "agents/machine/backups/destination.h"
#include "agents/machine/backups/helper.h"
#include "agents/machine/backups/request_gate.h"
#include "agents/machine/session/session.h"
#include "services/common/kinds/backups/job.h"
#include "services/common/net/bytestream/ports.h"
#include "services/common/net/bytestream/program.h"

namespace kubus::machine {

class NodeJob {
 public:
  // `session` and `dialer` outlive it.
  NodeJob(Session& session, stream::StreamDialer& dialer, std::string node)
      : session_(session), dialer_(dialer), node_(std::move(node)) {}
  NodeJob(const NodeJob&) = delete;

  // Aborts the step after that time, with this message. Replaces an earlier deadline.
  void set_deadline(std::chrono::seconds time, std::string message);
  void clear_deadline() { deadline_.reset(); }
  // Subtracts what the node sends from `*room`, and aborts the step below 0. Null: no limit.
  void limit_bytes(int64_t* room) { room_ = room; }
  // Returns when the commands before a backup have run. release() must follow a success.
  Status hold(const backups::Job& job);
  // Returns when the commands after it have run. Also fails if the hold has ended early.
  Status release();
  // Returns when a kSave or kRestore has ended. `repository`: its path from the destination.
  Status transfer(const backups::Job& job, const BackupDestination& destination,
                  const std::string& repository);

  const backups::Reply& reply() const { return reply_; }
  // Whether the node has accepted the stream, and has missed no deadline.
  bool responds() const { return opened_ && !late_; }
  // Whether a transfer has ended because requests got no answer.
  bool has_stalled() const { return stalled_; }

 private:
  Status dial();
  Status connect(const backups::Job& job);
  Status serve(const BackupDestination& destination, const std::string& repository, bool writes);
  void on_data(stream::Channel channel, std::string_view bytes);
  void abort(Error why);
  Status await_end();

  Session& session_;
  stream::StreamDialer& dialer_;
  std::string node_;
  std::unique_ptr<stream::Stream> stream_, rclone_;
  std::optional<stream::Forwarder> requests_, answers_;
  std::optional<RequestGate> gate_;
  std::optional<StallWatch> watch_;
  std::string input_, rclone_error_;
  size_t reply_bytes_ = 0;
  int64_t* room_ = nullptr;
  backups::Reply reply_;
  std::optional<Status> end_;
  std::unique_ptr<bus::Timer> deadline_;
  bool greeted_ = false;  // the node has answered the greeting with a table
  bool opened_ = false, late_ = false, rclone_ended_ = false, stalled_ = false;
};

}  // namespace kubus::machine
