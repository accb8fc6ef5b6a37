// The source's end of a pass.
#include <fmt/format.h>

#include "agents/kubelet/storage/rsync/rsync.h"
#include "agents/kubelet/storage/rsync/rsync_files.h"
#include "agents/kubelet/volumes/disk_use.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kubelet {
namespace {

// Drops the start of a stream, up to and with the first `end`.
struct PreambleFilter {
  std::string_view rest_of(std::string_view bytes) {
    for (; matched < end.size() && !bytes.empty(); bytes.remove_prefix(1))
      matched = bytes.front() == end[matched] ? matched + 1 : 0;
    return bytes;
  }
  bool has_ended() const { return matched == end.size(); }
  std::string_view end;
  size_t matched = 0;
};

// Returns the request's path, with what the target should know about the files. It blocks.
std::string target_of_pass(const CopyPass& pass, const std::string& path) {
  if (!pass.parent.empty()) return "/";
  if (!pass.round.empty()) return fmt::format("/?bytes={}", size_below(path + pass.round).bytes);
  // Looking for zeros doubles the time of the last pass. Before that, holes can appear at any time.
  return !pass.last || size_below(path).has_holes ? "/?holes=1" : "/";
}

}  // namespace

class RsyncFiles::Outgoing {
 public:
  Outgoing(RsyncFiles& files, stream::Ticket ticket, CopyPass pass,
           std::function<void(int64_t)> progress, Done done)
      : files_(files),
        ticket_(std::move(ticket)),
        pass_(std::move(pass)),
        progress_(std::move(progress)),
        done_(std::move(done)) {
    stream::Stream::Handlers h;
    h.data = [this](Channel channel, std::string_view bytes) {
      idle_ = {};
      control_->consumed(bytes.size());
      if (channel == Channel::kOut && !std::exchange(admitted_, true)) survey();
    };
    h.ended = [this](const stream::End& end) { on_end(&remote_, end.status); };
    control_ = files_.dialer_->connect(ticket_, std::move(h));
    watch();
  }

 private:
  using Channel = stream::Channel;

  bool is_round() const { return !pass_.round.empty(); }

  void survey() {
    auto target = std::make_shared<std::string>();
    auto job = [target, pass = pass_, path = files_.path_of(pass_)] {
      *target = target_of_pass(pass, path);
      return Status();
    };
    files_.on_worker(pass_.directory, job,
                     lifetime_.bind([this, target](const Status&) { dial(*target); }));
  }

  void dial(const std::string& target) {
    auto dialed = [this](Result<std::unique_ptr<stream::Stream>> tunnel) {
      if (!tunnel) return finish(tunnel.error());
      if (Status s = is_round() ? start_btrfs() : start_rsync(); !s) return finish(s);
      tunnel_ = *std::move(tunnel);
      forward();
    };
    files_.call_peer(
        ticket_.endpoint, target,
        {{"Connection", "Upgrade"}, {"Upgrade", "rsync"}, {kMoveTicketHeader, ticket_.id}},
        lifetime_.bind(dialed));
  }

  Status start_btrfs() {
    const std::string folder = files_.path_of(pass_);
    std::vector<std::string> words{"--quiet", "send", "--proto", "2"};
    if (!pass_.parent.empty()) words.insert(words.end(), {"-p", folder + pass_.parent});
    words.push_back(folder + pass_.round);
    return program_.start(files_.loop_, pass_, {.argv = words, .reads_all = true});
  }

  // The "remote shell" connects rsync with descriptor 3.
  Status start_rsync() {
    std::vector<std::string> words = rsync_options(pass_.last);
    words.insert(words.end(),
                 {"--protocol=31", "--blocking-io",
                  "--rsh=/bin/sh -c 'exec 4<&0 2>/dev/null; cat <&4 >&3 & exec cat <&3'", "./",
                  "target::volume/"});
    std::string path = files_.path_of(pass_);
    return program_.start(
        files_.loop_, pass_,
        {.argv = words, .directory = path, .third_descriptor = true, .without_links = path});
  }

  void forward() {
    up_.emplace(*program_.pipe(), *tunnel_, Channel::kIn);
    down_.emplace(*tunnel_, *program_.pipe(), Channel::kIn);
    stream::Stream::Handlers local, remote;
    local.data = [this](Channel, std::string_view bytes) {
      if (closed_) return program_.pipe()->consumed(bytes.size());
      std::string_view rest = is_round() ? bytes : arguments_.rest_of(bytes);
      sent_ += std::ssize(rest);
      idle_ = {};
      up_->pass(rest, bytes.size());
    };
    local.room = [this] { down_->on_room(); };
    local.ended = [this](const stream::End& end) {
      tunnel_->close(Channel::kIn);
      on_end(&local_, program_.result(end, pass_));
    };
    remote.data = [this, local](Channel, std::string_view bytes) {
      down_->pass(http_head_.rest_of(bytes), bytes.size());
      // Unlike rsync, btrfs doesn't wait for the other end.
      if (is_round() && http_head_.has_ended()) program_.pipe()->listen(local);
    };
    remote.room = [this] { up_->on_room(); };
    remote.ended = [this](const stream::End& end) {
      if (sent_ == 0 && !end.status) return finish(end.status);
      if (is_round()) return;  // the control stream has the reason
      closed_ = true;
      up_->on_room();
      program_.pipe()->close(Channel::kIn);
    };
    if (!is_round()) program_.pipe()->listen(std::move(local));
    tunnel_->listen(std::move(remote));
  }

  // The local rsync prints the errors of both. Only the target knows that a round is complete.
  void on_end(std::optional<Status>* side, const Status& status) {
    *side = status;
    if (is_round() && (remote_ || !status)) return finish(status);
    if (!remote_) return;
    bool refused = !*remote_ && remote_->error().code != Code::kInternal;
    if (!program_.pipe() || (refused && (!local_ || remote_->error().code == Code::kInvalid)))
      return finish(*remote_);
    if (!local_) return;
    if (!*local_ && !*remote_ && !refused) local_->error().code = Code::kInternal;
    finish(*local_ ? *remote_ : *local_);
  }

  void watch() {
    static constexpr std::chrono::seconds kEvery{5}, kMaxIdle{60};
    timer_ = files_.ports_.clock.after(kEvery, [this] {
      // The move's limit for the pause also bounds the search for holes.
      bool searches = (pass_.last || is_round()) && admitted_ && !program_.pipe();
      idle_ = searches || program_.has_progressed() ? bus::Duration() : idle_ + kEvery;
      if (idle_ >= kMaxIdle)
        return finish(
            Error(Code::kTimeout, fmt::format("no progress for {} seconds", kMaxIdle.count())));
      progress_(sent_);
      watch();
    });
  }

  void finish(const Status& status) {
    if (Done done = std::exchange(done_, nullptr)) done(status);
  }

  RsyncFiles& files_;
  stream::Ticket ticket_;
  CopyPass pass_;
  std::function<void(int64_t)> progress_;
  Done done_;
  CopyProgram program_;
  std::unique_ptr<stream::Stream> control_, tunnel_;
  std::optional<stream::Forwarder> up_, down_;
  // The target gives its rsync the greeting and the arguments by itself.
  PreambleFilter arguments_{{"\0\0", 2}}, http_head_{"\r\n\r\n"};
  std::optional<Status> local_, remote_;
  bool admitted_ = false, closed_ = false;
  int64_t sent_ = 0;
  bus::Duration idle_{};
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

MoveFiles::Work RsyncFiles::send(const Destination& to, const CopyPass& pass,
                                 std::function<void(int64_t)> progress, Done done) {
  if (!dialer_) dialer_ = std::make_unique<stream::StreamClient>(loop_, ports_);
  return std::make_shared<Outgoing>(*this, to.ticket, pass, std::move(progress), std::move(done));
}

}  // namespace kubus::kubelet
