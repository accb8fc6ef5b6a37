// The target's end of a pass.
#include <fcntl.h>
#include <fts.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <cstring>
#include <set>

#include "agents/kubelet/storage/pool/btrfs.h"
#include "agents/kubelet/storage/pool/send_stream.h"
#include "agents/kubelet/storage/rsync/rsync.h"
#include "agents/kubelet/storage/rsync/rsync_files.h"
#include "agents/kubelet/volumes/quota.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/base/numbers.h"
#include "services/common/host/os/file_system.h"

namespace kubus::kubelet {
namespace {

constexpr const char* kRsyncDaemonConfig =
    "reverse lookup = no\nlog file = /dev/null\n[volume]\npath = %KUBUS_COPY%\nuse chroot = yes\n"
    "uid = 0\ngid = 0\nnumeric ids = yes\nmunge symlinks = no\nread only = no\nwrite only = yes\n";

int in_rsync_order(const FTSENT** a, const FTSENT** b) {
  int directories = int{(*a)->fts_info == FTS_D} - int{(*b)->fts_info == FTS_D};
  return directories != 0 ? directories : std::strcmp((*a)->fts_name, (*b)->fts_name);
}

// rsync creates hard links, but never separates names that the source has separated since the last
// pass: it would write both contents into one file. So each file keeps only its first name.
Status drop_further_names(std::string path) {
  char* roots[] = {path.data(), nullptr};
  FTS* tree = ::fts_open(roots, FTS_PHYSICAL | FTS_XDEV | FTS_NOCHDIR, in_rsync_order);
  if (!tree) return errno_error(path);
  Status out;
  std::set<ino_t> linked;
  while (FTSENT* entry = ::fts_read(tree)) {
    if (entry->fts_errno != 0)
      out = Error(Code::kInternal, path + ": " + std::strerror(entry->fts_errno));
    const struct stat& file = *entry->fts_statp;
    if (!out || S_ISDIR(file.st_mode) || file.st_nlink < 2) continue;
    if (!linked.insert(file.st_ino).second && ::unlink(entry->fts_path) != 0)
      out = errno_error(path);
  }
  ::fts_close(tree);
  return out;
}

Status prepare_copy(const CopyPass& pass, const std::string& path) {
  if (!pass.round.empty()) return btrfs::create_folder(path);
  if (pass.directory.starts_with(kInPool)) {
    const auto prepare = btrfs::is_subvolume(path) ? btrfs::set_quota : btrfs::create_subvolume;
    if (Status s = prepare(path, pass.quota_bytes); !s) return s;
    return drop_further_names(path);
  }
  if (::mkdir(path.c_str(), 0700) != 0 && errno != EEXIST) return errno_error(path);
  // The files inherit the project of the quota. Its limit comes with the volume.
  limit_size(path, 0);
  return drop_further_names(path);
}

// A round has no limit in the kernel, which would count an overwritten block twice until a sync.
Status sync_copy(const CopyPass& pass, const std::string& path) {
  if (Status s = sync_file_system(path); !s || pass.round.empty()) return s;
  const auto bytes = btrfs::referenced_bytes(path + pass.round);
  if (!bytes || pass.quota_bytes == 0 || *bytes <= pass.quota_bytes) return {};
  return Error(Code::kInternal, "the copy exceeds the claim's quota");
}

Status complete_copy(const CopyPass& pass, const std::string& uuid, const std::string& path) {
  if (Status s = sync_copy(pass, path); !s || pass.round.empty()) return s;
  return btrfs::check_received(path + pass.round, uuid,
                               pass.parent.empty() ? "" : path + pass.parent);
}

// Each process of a pass holds the directory's lock.
bool has_earlier_pass(const std::string& path) {
  int lock = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  if (lock < 0) return errno != ENOENT;
  bool held = ::flock(lock, LOCK_EX | LOCK_NB) != 0;
  ::close(lock);
  return held;
}

}  // namespace

class RsyncFiles::Incoming final : public Sender {
 public:
  Incoming(RsyncFiles& files, std::string ticket, std::unique_ptr<stream::Stream> control)
      : files_(files), ticket_(std::move(ticket)), control_(std::move(control)) {
    control_->listen({.ended = [this](const stream::End&) {
      finish(trouble_ = Error(Code::kUnavailable, "the source has gone"));
    }});
    control_->open();
  }
  ~Incoming() override { files_.waiting_.erase(ticket_); }

  void answer(Status status) override { control_->end({std::move(status)}); }

  void receive(const CopyPass& pass, Done done) override {
    pass_ = pass;
    if (!pass.round.empty()) round_.emplace(pass.round, pass.quota_bytes);
    done_ = std::move(done);
    prepare();
  }

  void connect(http::Exchange& exchange) {
    std::vector<std::string> words = rsync_options(pass_.last);
    if (exchange.request().query_flag("holes")) words.emplace_back("--sparse");
    const auto bytes = leading_integer<int64_t>(exchange.request().query_value("bytes"));
    tunnel_ = exchange.switch_protocols({{"Connection", "Upgrade"}, {"Upgrade", "rsync"}});
    if (!tunnel_) return finish(Error(Code::kUnavailable, "the connection broke"));
    if (round_) return start_btrfs(bytes);
    if (Status s = start_rsync(); !s) return finish(s);
    // What a client would send. The letters after -e are the abilities of rsync 3.2.
    words.insert(words.begin(), {"@RSYNCD: 31.0\nvolume\n--server", "-e.iLsfxCIv"});
    words.insert(words.end(), {".", "volume/", ""});
    for (const std::string& word : words) program_.pipe()->write(Channel::kIn, word + '\0');
    forward();
  }

 private:
  using Channel = stream::Channel;
  using DiskJob = std::function<Status(const std::string& path)>;

  // The source's limit for a stall bounds the wait.
  void prepare() {
    if (has_earlier_pass(files_.path_of(pass_))) {
      timer_ = files_.ports_.clock.after(std::chrono::milliseconds(20), [this] { prepare(); });
      return;
    }
    on_disk(std::bind_front(prepare_copy, pass_), [this] {
      files_.waiting_[ticket_] = this;
      control_->write(Channel::kOut, ".");
    });
    watch();
  }

  Status start_rsync() {
    std::string config = files_.options_.state_dir + "/rsyncd.conf", path = files_.path_of(pass_);
    if (Status s = write_atomically(config, kRsyncDaemonConfig, {.mode = 0600}); !s) return s;
    return program_.start(files_.loop_, pass_,
                          {.argv = {"--server", "--daemon", "--config=" + config, "."},
                           .variables = {{"KUBUS_COPY", path}},
                           .without_links = path,
                           .writes_there = true});
  }

  // Its mount has only this volume's rounds, so it finds no other subvolume to clone from.
  void start_btrfs(int64_t announced_bytes) {
    if (Status s = check_room(announced_bytes); !s) return finish(s);
    const std::string folder = files_.path_of(pass_);
    const Status started = program_.start(files_.loop_, pass_,
                                          {.argv = {"--quiet", "receive", "-e", "--chroot", folder},
                                           .without_links = folder,
                                           .writes_there = true});
    started ? forward() : finish(started);
  }

  Status check_room(int64_t bytes) const {
    if (!round_) return files_.check_room(pass_.directory, bytes);
    Status s = files_.check_room(directory_name(pass_.directory, true), bytes);
    if (s || s.error().code != Code::kInvalid) return s;
    return Error(Code::kInvalid, "the standby's pool has no room for the copy");
  }

  // The pool's free space omits what isn't synced. If that may not fit, the stream waits for a
  // sync.
  Status admit(std::string_view bytes) {
    constexpr int64_t kCheckEveryBytes = 1 << 20;
    const auto space = round_->add(bytes);
    if (!space) return space.error();
    files_.streamed_bytes_ += *space;
    if (awaits_sync_ || files_.streamed_bytes_ < next_check_) return {};
    next_check_ = files_.streamed_bytes_ + kCheckEveryBytes;
    awaits_sync_ = !check_room(files_.streamed_bytes_ - files_.synced_bytes_);
    if (!awaits_sync_) return {};
    sync(std::bind_front(sync_copy, pass_), [this] {
      if (Status s = check_room(kCheckEveryBytes); !s) return finish(s);
      awaits_sync_ = false;
      pace();
    });
    return {};
  }

  void pace() { tunnel_->pause(awaits_sync_ || program_.pipe()->queued() >= stream::kRoomBytes); }

  void sync(const DiskJob& job, const std::function<void()>& then) {
    on_disk(job, [this, then, streamed = files_.streamed_bytes_] {
      if (round_) files_.synced_bytes_ = std::max(files_.synced_bytes_, streamed);
      then();
    });
  }

  void forward() {
    auto credit = [this] { program_.pipe()->consumed(std::exchange(owed_, 0)); };
    stream::Stream::Handlers local;
    local.data = [this, credit](Channel, std::string_view bytes) {
      owed_ += bytes.size();
      if (!round_) tunnel_->send(std::string(bytes));
      if (tunnel_->queued_bytes() < http::kRoomBytes) credit();
    };
    local.room = [this] { pace(); };
    local.ended = [this](const stream::End& end) {
      tunnel_->close();
      Status s = check_room(0);
      if (s) s = program_.result(end, pass_);
      if (!s) return finish(s);
      sync(std::bind_front(complete_copy, pass_, round_ ? round_->uuid() : ""),
           [this] { finish({}); });
    };
    program_.pipe()->listen(std::move(local));
    auto on_bytes = [this](std::string_view bytes, bool) {
      if (round_) {
        if (Status s = admit(bytes); !s) return finish(s);
      }
      program_.pipe()->write(Channel::kIn, bytes);
      pace();
    };
    auto on_gone = [this] {
      if (round_ && !round_->is_complete())
        return finish(Error(Code::kUnavailable, "the connection broke"));
      program_.pipe()->close(Channel::kIn);
    };
    tunnel_->listen({on_bytes, credit, on_gone});
  }

  // The disk writes while the bytes arrive, so little is left for the last sync.
  void watch() {
    timer_ = files_.ports_.clock.after(std::chrono::seconds(1), [this] {
      if (Status s = check_room(0); !s) return finish(s);
      bool progress = program_.has_progressed(), prepares = jobs_ > 0 && !tunnel_;
      if (progress || prepares) control_->write(Channel::kErr, ".");
      if (progress && jobs_ == 0) sync(std::bind_front(sync_copy, pass_), [] {});
      watch();
    });
  }

  void on_disk(const DiskJob& job, const std::function<void()>& then) {
    ++jobs_;
    files_.on_worker(pass_.directory, std::bind_front(job, files_.path_of(pass_)),
                     lifetime_.bind([this, then](const Status& s) {
                       --jobs_;
                       s&& trouble_ ? then() : finish(s ? trouble_ : s);
                     }));
  }

  void finish(const Status& status) {
    // A broken tunnel would reach the source before the reason does.
    if (round_ && tunnel_) tunnel_->close();
    if (Done done = std::exchange(done_, nullptr)) done(status);
  }

  RsyncFiles& files_;
  std::string ticket_;
  std::unique_ptr<stream::Stream> control_;
  CopyPass pass_;
  Done done_;
  Status trouble_;  // the source may go before receive()
  CopyProgram program_;
  std::shared_ptr<http::WebSocket> tunnel_;
  std::optional<btrfs::SendStream> round_;
  int64_t next_check_ = 0;  // of the room, in streamed_bytes_
  bool awaits_sync_ = false;
  size_t owed_ = 0;
  int jobs_ = 0;
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

void RsyncFiles::accept(const CopyRequest& request, const std::string& ticket,
                        std::unique_ptr<stream::Stream> stream) {
  on_sender(request, std::make_shared<Incoming>(*this, ticket, std::move(stream)));
}

bool RsyncFiles::take(http::Exchange& exchange) {
  auto pass = waiting_.extract(exchange.request().header(kMoveTicketHeader));
  if (pass) pass.mapped()->connect(exchange);
  return !pass.empty() || answer_question(exchange);
}

}  // namespace kubus::kubelet
