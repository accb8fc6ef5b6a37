#include "tests/sim/pools/adapters.h"

#include <fmt/format.h>
#include <sys/mount.h>

#include <boost/asio/io_context.hpp>

#include "agents/kubelet/kubelet.h"
#include "agents/kubelet/storage/rsync/rsync_files.h"
#include "agents/kubelet/storage/snapshots/subvolumes.h"
#include "services/common/host/os/programs.h"
#include "tests/sim/pools/disks.h"
#include "tests/sim/pools/must.h"

namespace kubus::sim::pools {
namespace {

using kubelet::CopyPass;
using kubelet::MoveFiles;
namespace btrfs = kubelet::btrfs;

// The adapter that ships, without its freezer: simulated containers have no cgroups.
class UnfrozenSubvolumes final : public kubelet::Subvolumes {
 public:
  explicit UnfrozenSubvolumes(const std::string& disk)
      : real_(kubelet::make_btrfs_subvolumes(disk)) {}

  Status create_snapshot(const std::string& subvolume, const std::string& path) override {
    return real_->create_snapshot(subvolume, path);
  }
  Status create_clone(const std::string& snapshot, const std::string& path,
                      int64_t quota_bytes) override {
    return real_->create_clone(snapshot, path, quota_bytes);
  }
  Status create_folder(const std::string& path) override { return real_->create_folder(path); }
  Status remove(const std::string& subvolume) override { return real_->remove(subvolume); }
  Status sync(const std::string& pool) override { return real_->sync(pool); }
  void await_deletions(const std::string& pool) override { real_->await_deletions(pool); }
  bool has_changed(const std::string& subvolume, const std::string& snapshot) override {
    return real_->has_changed(subvolume, snapshot);
  }
  Result<int64_t> referenced_bytes(const std::string& subvolume) override {
    return real_->referenced_bytes(subvolume);
  }
  Result<int64_t> exclusive_bytes(const std::string& subvolume) override {
    return real_->exclusive_bytes(subvolume);
  }
  Result<btrfs::Space> space_of(const std::string& pool) override { return real_->space_of(pool); }
  Result<std::string> digest(const std::string& snapshot) override {
    return real_->digest(snapshot);
  }
  Status while_frozen(const std::set<std::string>& /*containers*/,
                      const std::function<Status()>& work) override {
    return work();
  }

 private:
  std::shared_ptr<kubelet::Subvolumes> real_;
};

// Both folders end with a slash. As in the product, the receiver's root is a mount of its folder.
Status send_and_receive(const std::string& from, const std::string& to, const CopyPass& pass) {
  const std::string command =
      fmt::format("{0} --quiet send --proto 2 {1} {2} | {0} --quiet receive -e --chroot {3}",
                  find_program("btrfs"), pass.parent.empty() ? "" : "-p " + from + pass.parent,
                  from + pass.round, to);
  if (::mount(to.c_str(), to.c_str(), nullptr, MS_BIND, nullptr) != 0) must(errno_error(to));
  const auto output = output_of_program({"sh", "-c", command});
  if (::umount(to.c_str()) != 0) must(errno_error(to));
  return output ? Status() : Error(Code::kInternal, output.error().message);
}

// What a machine needs to receive rounds.
struct Receiver {
  const Machine& peer;
  std::string disk;
  bus::Ports ports;
  const MoveFiles& files;
  LastRounds* last_rounds;
};

// A stream arrives in one instant, and is synced a little later.
class RoundSender final : public MoveFiles::Sender {
 public:
  RoundSender(Receiver receiver, std::shared_ptr<Sender> link)
      : receiver_(std::move(receiver)), link_(std::move(link)) {}

  void answer(Status status) override { link_->answer(std::move(status)); }
  void receive(const CopyPass& pass, MoveFiles::Done done) override {
    soon([this, pass, done = std::move(done)] {
      if (Status s = copy(pass); !s) return done(s);
      soon([this, pass, done] {
        // A snapshot can travel like a round.
        if (!exists(receiver_.peer.directory + "/pool/snapshots/" + pass.round))
          (*receiver_.last_rounds)[pass.directory] = pass.round;
        done(btrfs::sync(kubelet::folder_of_rounds(receiver_.disk, pass.directory)));
      });
    });
  }

 private:
  void soon(std::function<void()> f) {
    constexpr uint64_t kMaxMs = 400;
    const std::chrono::milliseconds delay(receiver_.ports.random.below(kMaxMs));
    timer_ = receiver_.ports.clock.after(delay, std::move(f));
  }

  Status copy(const CopyPass& pass) const {
    if (pass.round.empty()) return Error(Code::kInvalid, "the judge moves nothing by rsync");
    if (!receiver_.peer.powered) return Error(Code::kUnavailable, "the source has gone");
    const std::string from = kubelet::folder_of_rounds(receiver_.peer.directory, pass.directory),
                      to = kubelet::folder_of_rounds(receiver_.disk, pass.directory);
    if (!exists(from + pass.round) || !exists(from + pass.parent))
      return Error(Code::kInternal, "a snapshot of the stream is missing");
    Extents extents;
    if (!pass.parent.empty()) extents.add_folder(from + pass.parent);
    const int64_t common = extents.bytes();
    extents.add_folder(from + pass.round);
    Status s = btrfs::create_folder(to);
    const std::string directory = kubelet::directory_name(pass.directory, true);
    if (s) s = receiver_.files.check_room(directory, extents.bytes() - common);
    return s ? send_and_receive(from, to, pass) : s;
  }

  Receiver receiver_;
  std::shared_ptr<Sender> link_;
  std::unique_ptr<bus::Timer> timer_;
};

// The adapter that ships works on the disk, and the simulator's connects the machines.
class RealMoveFiles final : public MoveFiles {
 public:
  RealMoveFiles(const Machine& peer, bus::Ports ports, LastRounds* last_rounds,
                const kubelet::KubeletOptions& options)
      : disk_(unused_loop_, ports, {options.state_dir, "", {}}), links_(options.move_files) {
    const Receiver receiver{peer, options.state_dir, ports, disk_, last_rounds};
    links_->on_question = [this](const auto&... question) { return on_question(question...); };
    links_->on_sender = [this, receiver](const auto& request, std::shared_ptr<Sender> link) {
      on_sender(request, std::make_shared<RoundSender>(receiver, std::move(link)));
    };
  }

  std::map<std::string, std::string> marks() const override { return disk_.marks(); }
  Status set_mark(const std::string& directory, const std::string& text) override {
    return disk_.set_mark(directory, text);
  }
  bool has_directory(const std::string& directory) const override {
    return disk_.has_directory(directory);
  }
  void measure(const std::string& directory, std::function<void(Result<int64_t>)> done) override {
    disk_.measure(directory, std::move(done));
  }
  void retire(const std::string& directory, const std::string& kept_as, Done done) override {
    disk_.retire(directory, kept_as, std::move(done));
  }
  Status check_room(const std::string& directory, int64_t bytes) const override {
    return disk_.check_room(directory, bytes);
  }
  void discard(const std::string& directory, Done done) override {
    disk_.discard(directory, std::move(done));
  }

  void ask(const Peer& peer, const std::string& subject,
           std::function<void(const Result<kubelet::PeerAnswer>&)> done) override {
    links_->ask(peer, subject, std::move(done));
  }
  Work send(const Destination& to, const CopyPass& pass, std::function<void(int64_t)> progress,
            Done done) override {
    return links_->send(to, pass, std::move(progress), std::move(done));
  }

 private:
  boost::asio::io_context unused_loop_;
  kubelet::RsyncFiles disk_;
  std::shared_ptr<MoveFiles> links_;
};

}  // namespace

void use_real_pool(const Machine& peer, bus::Ports ports, LastRounds* last_rounds,
                   kubelet::KubeletOptions* options) {
  options->may_mount = true;
  options->subvolumes = std::make_shared<UnfrozenSubvolumes>(options->state_dir);
  options->move_files = std::make_shared<RealMoveFiles>(peer, ports, last_rounds, *options);
}

}  // namespace kubus::sim::pools
