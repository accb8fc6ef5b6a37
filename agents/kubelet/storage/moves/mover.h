// A node's part in VolumeMoves, as their source and as their target. Loop thread only.
#pragma once

#include "agents/kubelet/storage/moves/marks.h"
#include "bus/kit/reconciler.h"

namespace kubus::kubelet {

class VolumeMover {
 public:
  using Uses = std::function<bool(std::string_view ns, const moves::Volume&)>;
  struct Edges {
    kit::Client& client;
    MoveFiles& files;
    Uses pod_uses, backup_uses;  // true if in doubt
    std::function<void()> wake_pods;
  };
  VolumeMover(bus::Ports ports, Edges edges, const std::string& node);
  ~VolumeMover();

  MoveMarks& marks() { return marks_; }

  using SenderPtr = std::shared_ptr<MoveFiles::Sender>;
  using RoundDone = std::function<void(const Result<std::string>& round)>;
  // What a move to a standby needs from it. Callbacks may come before the call has returned.
  class Standbys {
   public:
    virtual ~Standbys() = default;
    virtual bool is_source_of(const std::string& volume) const = 0;
    // Finds a round that the standby has marked, with all writes from before this call.
    virtual void flush(const std::string& uid, RoundDone done) = 0;
    // Replaces the directories of the move's volumes by durable clones of a marked round.
    virtual void clone(const moves::Move& move, const std::string& round, MoveFiles::Done done) = 0;
    // Gets the senders of rounds. Returns why one is refused, or answers it by itself.
    virtual Status admit(const CopyRequest& request, const SenderPtr& sender) = 0;
  };
  void use(Standbys* standbys) { standbys_ = standbys; }
  // Makes a round of the move's standby its verified copy on this node.
  void promote(const Object& object, const std::string& round, const MoveFiles::Done& done);

 private:
  class Run;

  void on_move(const kit::Informer::Change& change);
  void report(kit::Pass& pass);
  bool needs(const std::string& directory, const MoveMark& mark) const;
  // ---- target.cc ----
  // Returns whether the directory has the verified copy of this attempt already.
  Result<bool> check_incoming(const Object& object, const std::string& directory) const;
  void on_sender(const CopyRequest& request, const SenderPtr& sender);
  Status admit(const CopyRequest& request, const Object& object, const SenderPtr& sender);

  bus::Ports ports_;
  Edges edges_;
  MoveMarks marks_;
  kit::Informer moves_;
  kit::Reconciler reconciler_;
  std::map<std::string, std::unique_ptr<Run>> runs_;  // by the move's uid
  std::map<std::string, SenderPtr> senders_;          // by directory
  Standbys* standbys_ = nullptr;
  std::set<std::string> promoting_;  // uids of moves
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
