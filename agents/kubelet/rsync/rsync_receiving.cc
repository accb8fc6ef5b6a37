// The target's end of a pass.
#include <fcntl.h>
#include <fts.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <cstring>
#include <set>

#include "agents/kubelet/pool/btrfs.h"
#include "agents/kubelet/rsync/rsync.h"
#include "agents/kubelet/rsync/rsync_files.h"
#include "agents/kubelet/volumes/quota.h"
#include "schemas/lib/base/lifetime.h"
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
    done_ = std::move(done);
    prepare();
  }

  void connect(http::Exchange& exchange) {
    std::vector<std::string> words = rsync_options(pass_.last);
    if (exchange.request().query_flag("holes")) words.emplace_back("--sparse");
    tunnel_ = exchange.switch_protocols({{"Connection", "Upgrade"}, {"Upgrade", "rsync"}});
    if (!tunnel_) return finish(Error(Code::kUnavailable, "the connection broke"));
    if (Status s = start_rsync(); !s) return finish(s);
    // What a client would send. The letters after -e are the abilities of rsync 3.2.
    words.insert(words.begin(), {"@RSYNCD: 31.0\nvolume\n--server", "-e.iLsfxCIv"});
    words.insert(words.end(), {".", "volume/", ""});
    for (const std::string& word : words) rsync_.pipe()->write(Channel::kIn, word + '\0');
    forward();
  }

 private:
  using Channel = stream::Channel;

  // The source's limit for a stall bounds the wait.
  void prepare() {
    if (has_earlier_pass(files_.path_of(pass_.directory))) {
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
    std::string config = files_.options_.state_dir + "/rsyncd.conf",
                path = files_.path_of(pass_.directory);
    if (Status s = write_atomically(config, kRsyncDaemonConfig, {.mode = 0600}); !s) return s;
    return rsync_.start(files_.loop_, {.argv = {"--server", "--daemon", "--config=" + config, "."},
                                       .variables = {{"KUBUS_COPY", path}},
                                       .without_links = path,
                                       .writes_there = true});
  }

  void forward() {
    auto credit = [this] { rsync_.pipe()->consumed(std::exchange(owed_, 0)); };
    stream::Stream::Handlers local;
    local.data = [this, credit](Channel, std::string_view bytes) {
      owed_ += bytes.size();
      tunnel_->send(std::string(bytes));
      if (tunnel_->queued_bytes() < http::kRoomBytes) credit();
    };
    local.room = [this] { tunnel_->pause(false); };
    local.ended = [this](const stream::End& end) {
      tunnel_->close();
      Status room = files_.check_room(pass_.directory, 0),
             s = room ? rsync_.result(end, pass_.last) : room;
      s ? on_disk(sync_file_system, [this] { finish({}); }) : finish(s);
    };
    rsync_.pipe()->listen(std::move(local));
    auto on_bytes = [this](std::string_view bytes, bool) {
      rsync_.pipe()->write(Channel::kIn, bytes);
      if (rsync_.pipe()->queued() >= stream::kRoomBytes) tunnel_->pause(true);
    };
    tunnel_->listen({on_bytes, credit, [this] { rsync_.pipe()->close(Channel::kIn); }});
  }

  // The disk writes while the bytes arrive, so little is left for the last sync.
  void watch() {
    timer_ = files_.ports_.clock.after(std::chrono::seconds(1), [this] {
      if (Status s = files_.check_room(pass_.directory, 0); !s) return finish(s);
      bool progress = rsync_.has_progressed(), prepares = jobs_ > 0 && !tunnel_;
      if (progress || prepares) control_->write(Channel::kErr, ".");
      if (progress && jobs_ == 0) on_disk(sync_file_system, [] {});
      watch();
    });
  }

  void on_disk(const std::function<Status(const std::string&)>& job,
               const std::function<void()>& then) {
    ++jobs_;
    files_.on_worker(pass_.directory, std::bind_front(job, files_.path_of(pass_.directory)),
                     lifetime_.bind([this, then](const Status& s) {
                       --jobs_;
                       s&& trouble_ ? then() : finish(s ? trouble_ : s);
                     }));
  }

  void finish(const Status& status) {
    if (Done done = std::exchange(done_, nullptr)) done(status);
  }

  RsyncFiles& files_;
  std::string ticket_;
  std::unique_ptr<stream::Stream> control_;
  CopyPass pass_;
  Done done_;
  Status trouble_;  // the source may go before receive()
  Rsync rsync_;
  std::shared_ptr<http::WebSocket> tunnel_;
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
  return !pass.empty();
}

}  // namespace kubus::kubelet
