// A running rsync or btrfs, and what both ends of a pass agree on. Loop thread only.
#pragma once

#include "agents/kubelet/storage/moves/move_files.h"
#include "services/common/net/bytestream/program.h"

namespace kubus::kubelet {

inline constexpr const char* kMoveTicketHeader = "kubus-move-ticket";

// Returns the options of both ends. `last`: see CopyPass.
std::vector<std::string> rsync_options(bool last);

class CopyProgram {
 public:
  // `options.argv` lacks the program. kInvalid: it isn't installed.
  Status start(boost::asio::io_context& loop, const CopyPass& pass, stream::ProgramOptions options);
  // Null before start().
  stream::Stream* pipe() const { return pipe_.get(); }
  // Returns whether it has read or written anything since the last call.
  bool has_progressed();
  // Returns an error as MoveFiles defines them.
  Status result(const stream::End& end, const CopyPass& pass) const;

 private:
  int pid_ = 0;
  std::string counters_, first_error_;
  std::unique_ptr<stream::Stream> pipe_;
};

}  // namespace kubus::kubelet
