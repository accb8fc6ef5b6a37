// The port through which a kubelet moves volumes: the directories, their marks, and
// the way to other nodes. Adapters: rsync_files.h, and the simulator's. Loop thread only.
//
// Callbacks come once, after the call has returned. Errors of a copy: kInvalid ends the move,
// kInternal does if it repeats, and all others may pass.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "services/common/host/node/pool/pool_layout.h"
#include "services/common/net/bytestream/ports.h"

namespace kubus::kubelet {

// Follows the name of a directory in the name of its mark.
inline constexpr const char* kMarkSuffix = ".kubus-mark";

// A node can have two directories of a volume. This port calls volumes/NAME "NAME", and
// pool/volumes/NAME "pool@NAME". All marks are in volumes/, so they need no room in the pool.
inline constexpr std::string_view kInPool = "pool@";
inline std::string directory_name(const std::string& volume, bool pooled) {
  return pooled ? std::string(kInPool) + volume : volume;
}
inline std::string volume_of_directory(const std::string& directory) {
  return directory.starts_with(kInPool) ? directory.substr(kInPool.size()) : directory;
}
inline std::string path_of_directory(const std::string& state_dir, const std::string& directory) {
  if (!directory.starts_with(kInPool)) return state_dir + "/volumes/" + directory;
  return pool::PoolLayout(state_dir).volume(volume_of_directory(directory));
}

// Ends with a slash. It has only the volume's snapshots for a standby, by the names of their
// rounds.
inline std::string folder_of_rounds(const std::string& state_dir, const std::string& volume) {
  return pool::PoolLayout(state_dir).rounds_of(volume);
}

// What the target learns from the store's StreamCommand.
struct CopyRequest {
  std::string ns, name, uid;  // of the move
  std::vector<std::string> words;
  bool of_standby = false;  // those are of a VolumeStandby
};

// One run over the files of one volume.
struct CopyPass {
  std::string directory;
  bool last = false;        // compares all contents, and fails if a file vanishes
  int64_t quota_bytes = 0;  // of a copy in a pool
  // With a round, `directory` is the name of a volume, and the pass copies that snapshot from one
  // folder_of_rounds() to the other. Both nodes have `parent`; "": a full copy. Only a success
  // leaves a complete and synced snapshot. The caller deletes whatever else is left there.
  std::string round = {}, parent = {};
};

// What a standby says about the files of its source. A source says the same about its own files if
// it is asked about a round: kSuperseded means that they have never gone through it.
enum class Confirmation : uint8_t {
  kValid,
  kUndecided,   // a switch may happen, or have happened
  kSuperseded,  // by a switch
  kUnknown      // the node has no such standby
};

struct PeerAnswer {
  Confirmation confirmation = Confirmation::kUndecided;
  // The round of the standby's copy; "" if it has none. Release 0.4.0 doesn't set it.
  std::optional<std::string> round = {};
  std::string reply = {};  // to a PairCall, on one line
};

class MoveFiles {
 public:
  using Done = std::function<void(Status)>;
  // Destroying it breaks the work off, without a callback. Its own callback may destroy it.
  using Work = std::shared_ptr<void>;

  // A source that has connected. Destroying it breaks the pass off: the source gets an error.
  class Sender {
   public:
    virtual ~Sender() = default;
    // Makes the directory equal to the source's and syncs it, creating it if needed. Also calls
    // back if the source has gone. `done` may destroy the Sender.
    virtual void receive(const CopyPass& pass, Done done) = 0;
    // Gives the source the result of its send(), with or without receive().
    virtual void answer(Status status) = 0;
  };

  virtual ~MoveFiles() = default;

  // ---- both nodes ----
  // The texts of the marks, by the name of the directory.
  virtual std::map<std::string, std::string> marks() const = 0;
  // Durable when it returns. "": removes the mark.
  virtual Status set_mark(const std::string& directory, const std::string& text) = 0;
  virtual bool has_directory(const std::string& directory) const = 0;

  struct Peer {
    std::string node, endpoint;  // as in its Node's stream::kEndpointAnnotation
  };
  // Gets the answer of the peer's `on_question` within three seconds, without the control plane.
  // kTimeout: its machine is silent or can't be reached. Other errors prove that it runs.
  // `subject` is the uid of a VolumeStandby, the name of a numbered round, or a PairCall.
  virtual void ask(const Peer& peer, const std::string& subject,
                   std::function<void(const Result<PeerAnswer>&)> done) = 0;
  std::function<PeerAnswer(const std::string& subject)> on_question;

  // ---- the source ----
  // Finds the disk space of the files. kInvalid: the directory can't be moved.
  virtual void measure(const std::string& directory, std::function<void(Result<int64_t>)> done) = 0;
  struct Destination {
    stream::Ticket ticket;  // the store has sent `request` to `node` for it
    std::string node;
    CopyRequest request;
  };
  // Leads to a call of the target's `on_sender`. `progress` gets the bytes so far, every 5 seconds.
  virtual Work send(const Destination& to, const CopyPass& pass,
                    std::function<void(int64_t)> progress, Done done) = 0;
  // Renames the directory durably. Succeeds if that has happened already.
  virtual void retire(const std::string& directory, const std::string& kept_as, Done done) = 0;

  // ---- the target ----
  // kInvalid: that many more bytes don't fit into the directory's disk or pool.
  virtual Status check_room(const std::string& directory, int64_t bytes) const = 0;
  // Deletes the directory durably, if it exists.
  virtual void discard(const std::string& directory, Done done) = 0;
  // Gets the byte stream of a ticket. An adapter that uses none calls `on_sender` by itself.
  virtual void accept(const CopyRequest& /*request*/, const std::string& /*ticket*/,
                      std::unique_ptr<stream::Stream> /*stream*/) {}
  // Set while a kubelet has this port in KubeletOptions::move_files. That kubelet also needs
  // NodeOptions::stream_endpoint and stream_key, or the store gives no tickets for it.
  std::function<void(const CopyRequest&, std::shared_ptr<Sender>)> on_sender;
};

}  // namespace kubus::kubelet
